/* Reads any bytes as the record of an absence. A valid record must survive a renewal unchanged, and the rules
 * must accept its numbers. */
#include "agent/lifecycle/drain/rule.h"
#include "tests/fuzz/exact.h"

static void facts_done(struct rule_facts *f) {
        absences_done(&f->record);
        survey_table_done(&f->applications);
}

/* Lets the node run every application of the record. */
static void add_applications(struct rule_facts *f) {
        for (size_t i = 0; i < f->record.applications.n; i++) {
                const struct absent_application *known = f->record.applications.v[i];
                char key[SURVEY_APPLICATION_TEXT_SIZE];
                struct rule_application *app = survey_table_ensure(
                        &f->applications, survey_application_text(&known->id, key), sizeof *app);

                if (!app)
                        abort();
                *app = (struct rule_application){ .id = known->id, .wanted = 3, .ready = 2, .here = 1 };
        }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        CLEANUP(facts_done)
        struct rule_facts f = { .self = { .node = "self" }, .now_s = 1000, .uptime_s = 1 };
        CLEANUP(absences_done) struct absences second = { 0 };
        CLEANUP(freep) char *input = (char *)exact_copy(data, size), *text = NULL, *again = NULL;
        struct rule_memory memory = { 0 };

        if (absences_parse(input, size, &f.record) < 0)
                return 0;
        text = absences_render(&f.record);
        if (!text || absences_parse(text, strlen(text), &second) < 0)
                abort();
        again = absences_render(&second);
        if (!again || strcmp(text, again) != 0)
                abort();
        add_applications(&f);
        f.limit_given = true; /* of 0, as for a repair */
        rule_expire(&f, &memory);
        if (rule_decide(&f, &memory).waits)
                abort();
        f.self.out = true;
        if (!rule_enter(&f) && f.applications.n > 0)
                abort();
        return 0;
}
