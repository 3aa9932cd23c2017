#include "agent/failover/status/subjects.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/text.h"
#include "agent/failover/status/html.h"

// clang-format off
const struct subject_info subject_table[SUBJECTS] = {
        [SUBJECT_COMPONENTS]      = { "components",     "the scheduler and controller manager", .by_agent = true, .limits_tolerance = true },
        [SUBJECT_CERTIFICATES]    = { "certificates",   "the certificates",         .by_agent = true, .by_command = true, .limits_tolerance = true },
        [SUBJECT_REPEATED_CHECKS] = { "repeatedChecks", "the machine's settings",   .by_agent = true },
        [SUBJECT_ETCD_SPACE]      = { "etcdSpace",      "etcd's space",             .by_agent = true },
        [SUBJECT_READ_PROBE]      = { "readProbe",      "the API server's path to etcd", .by_agent = true },
        [SUBJECT_CLOCKS]          = { "clocks",         "the clocks",               .by_agent = true },
        [SUBJECT_OTHER_MASTERS]   = { "otherMasters",   "the other masters",        .by_agent = true, .limits_tolerance = true },
        [SUBJECT_ETCD_MEMBERS]    = { "etcdMembers",    "etcd's members",           .by_command = true },
        [SUBJECT_ETCD_ALARMS]     = { "etcdAlarms",     "etcd's alarms",            .by_command = true },
        [SUBJECT_ROLLOUT]         = { "rollout",        "the rollouts",             .by_agent = true, .by_command = true },
        [SUBJECT_LOCK]            = { "lock",           "the maintenance lock",     .by_command = true },
        [SUBJECT_SHUTDOWN]        = { "shutdown",       "the shutdown state",       .by_command = true },
        [SUBJECT_ENDPOINT]        = { "endpoint",       "the endpoint",             .by_command = true },
        [SUBJECT_SNAPSHOTS]       = { "snapshots",      "the snapshots",            .by_command = true },
        [SUBJECT_CAPACITY]        = { "capacity",       "the number of nodes",      .by_command = true },
        [SUBJECT_ADDONS]          = { "addons",         "the add-ons",              .by_command = true },
        [SUBJECT_SERVICES]        = { "services",       "the Services' addresses",  .by_command = true },
};
// clang-format on

struct facts facts_all(struct fact f) {
        struct facts all;

        for (enum subject s = 0; s < SUBJECTS; s++)
                all.v[s] = f;
        return all;
}

unsigned facts_missing(const struct facts *all) {
        unsigned bits = 0;

        for (enum subject s = 0; s < SUBJECTS; s++)
                bits |= (unsigned)fact_is_missing(&all->v[s]) << s;
        return bits;
}

/* ---- text ---- */

struct facts_text subjects_text(unsigned bits) {
        struct facts_text text = { "" };

        for (enum subject s = 0; s < SUBJECTS; s++) {
                const char *separator = bits >> (s + 1) ? ", " : " and ";

                if (bits >> s & 1)
                        text_append(text.v, sizeof text.v, "%s%s", *text.v ? separator : "",
                                    subject_table[s].label);
        }
        return text;
}

static unsigned with_same_reason(const struct facts *all, unsigned bits, const struct fact *model) {
        for (enum subject s = 0; s < SUBJECTS; s++)
                if (strcmp(all->v[s].reason, model->reason) != 0)
                        bits &= ~(1U << s);
        return bits;
}

static struct facts_text describe(unsigned bits, const struct fact *f) {
        struct facts_text text = { "" };

        text_append(text.v, sizeof text.v, "cannot check %s", subjects_text(bits).v);
        if (f->age_s > 0)
                text_append(text.v, sizeof text.v, " (for %s)", html_duration(f->age_s).v);
        text_append(text.v, sizeof text.v, ": %s", *f->reason ? f->reason : "the check has not run");
        return text;
}

bool facts_missing_at(const struct facts *all, size_t i, struct facts_text *ret) {
        for (unsigned left = facts_missing(all); left;) {
                const struct fact *first = &all->v[__builtin_ctz(left)];
                const unsigned group = with_same_reason(all, left, first);

                if (i-- == 0) {
                        *ret = describe(group, first);
                        return true;
                }
                left &= ~group;
        }
        return false;
}

/* ---- JSON ---- */

static json_t *fact_json(enum subject s, struct fact f) {
        clean_blank(f.reason); /* JSON requires valid UTF-8 */
        return json_pack("{s:s, s:s, s:b, s:I, s:s}", "subject", subject_table[s].name, "cause",
                         fact_cause_name(f.cause), "expected", !fact_is_missing(&f), "ageSeconds",
                         (json_int_t)f.age_s, "reason", f.reason);
}

json_t *facts_json(const struct facts *all) {
        json_t *list = json_array();

        for (enum subject s = 0; s < SUBJECTS; s++)
                if (all->v[s].state == FACT_UNKNOWN && all->v[s].cause != FACT_DISABLED)
                        json_array_append_new(list, fact_json(s, all->v[s]));
        return list;
}

/* A newer release may have further causes. */
static enum fact_cause read_cause(const json_t *o) {
        for (enum fact_cause cause = 0; cause <= FACT_OLDER_RELEASE; cause++)
                if (!strcmp(json_text(o, "cause"), fact_cause_name(cause)))
                        return cause;
        return json_flag(o, "expected") ? FACT_STARTING : FACT_FAILED;
}

struct facts facts_read(const json_t *list) {
        struct facts all = facts_all(json_is_array(list) ? fact_good() : fact_skipped(FACT_OLDER_RELEASE));

        for (enum subject s = 0; s < SUBJECTS; s++) {
                const json_t *o = json_find(list, "subject", subject_table[s].name);

                if (!o)
                        continue;
                all.v[s] = fact_unknown(read_cause(o), "%s", json_text(o, "reason"));
                all.v[s].age_s = json_int(o, "ageSeconds");
        }
        return all;
}
