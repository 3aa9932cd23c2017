/* What `triarch status` could not check (agent/failover/status/subjects.h). */
#include "agent/base/common/clean.h"
#include "agent/cli/status/priv.h"

struct fact status_fact_failed(const char *why) {
        if (geteuid() != 0)
                return fact_skipped(FACT_UNPRIVILEGED);
        return fact_unknown(FACT_FAILED, "%s", why);
}

struct fact status_fact_of(int r, const struct error *e) {
        char why[FACT_REASON_SIZE * 2];

        if (r >= 0)
                return fact_good();
        snprintf(why, sizeof why, "%.300s%s%.700s", e->file, *e->file ? ": " : "", e->message);
        return status_fact_failed(why);
}

/* The command's own look is newer than the agent's, so the agent's counts only if the command took none. */
static struct fact choose(const struct status *s, enum subject subject) {
        const struct fact *own = &s->found.facts.v[subject], *agent = &s->report->facts.v[subject];
        const bool has_looked = own->state != FACT_UNKNOWN || fact_is_missing(own);

        if (!subject_table[subject].by_command)
                return *agent;
        if (!s->report->kubernetes)
                return fact_skipped(FACT_DISABLED);
        return !has_looked && subject_table[subject].by_agent && fact_is_missing(agent) ? *agent : *own;
}

struct facts status_facts(const struct status *s) {
        struct facts all;

        for (enum subject subject = 0; subject < SUBJECTS; subject++)
                all.v[subject] = choose(s, subject);
        return all;
}

void status_unknown_text(FILE *f, const struct facts *all, const struct status_verdict *verdict) {
        struct facts_text text;

        for (size_t i = 0; facts_missing_at(all, i, &text); i++)
                if (!strstr(verdict->line, text.v))
                        clean_line(f, "unknown  %s", text.v);
}
