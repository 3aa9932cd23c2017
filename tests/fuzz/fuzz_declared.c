/* The record of what is declared, a question, a plan, a kubelet's flags, and configurations that are merged.
 * What is accepted as a record can be gone on with, and is read again as the same. */
#include "agent/lifecycle/rollout/core/plan.h"
#include "agent/lifecycle/rollout/propose/preview_check.h"
#include "agent/state/generation/merge.h"
#include "agent/state/generation/progress.h"
#include "tests/fuzz/exact.h"

static void again(struct record *d) {
        CLEANUP(jread_decref) json_t *listed = json_pack("[s, s]", "a", "b");
        CLEANUP(record_done) struct record same = { 0 };
        CLEANUP(freep) char *first = record_render(d), *second = NULL;

        if (!first || record_parse(first, strlen(first), &same) < 0 || !(second = record_render(&same)) ||
            strcmp(first, second) != 0)
                abort();
        progress_advance(d, listed);
        if (progress_next_master(d, listed))
                progress_fail(d, listed, "a", "no");
}

static void again_plan(const char *text, size_t size) {
        CLEANUP(plan_freep) struct plan *plan = NULL, *same = NULL;
        CLEANUP(freep) char *first = NULL, *second = NULL;

        if (plan_parse(text, size, &plan) < 0)
                return;
        if (!(first = plan_render(plan)) || plan_parse(first, strlen(first), &same) < 0 ||
            !(second = plan_render(same)) || strcmp(first, second) != 0)
                abort();
}

static int count(void *userdata, const struct field_difference *d) {
        const char *name;

        *(size_t *)userdata += field_fixed(d->path) || field_fixed_argument(d, &name);
        return 0;
}

/* Three texts, parted by form feeds. */
static void merge(char *own) {
        char *from = strchr(own, '\f'), *to = from ? strchr(from + 1, '\f') : NULL;
        size_t fixed = 0;

        if (!to)
                return;
        *from++ = *to++ = '\0';
        (void)fields_differing(from, to, count, &fixed);
        for (enum merge_mode mode = MERGE_KEEP; mode <= MERGE_COMMON; mode++) {
                CLEANUP(freep) char *text = NULL;

                (void)merge_texts(&(struct merge){ .mode = mode }, own, from, to, &text);
        }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        CLEANUP(jread_decref) json_t *o = jread_parse(data, size), *findings = json_array();
        CLEANUP(freep) char *text = strndup((const char *)data, size);
        CLEANUP(record_done) struct record d = { 0 };
        struct preview_request q;

        if (!text)
                return 0;
        if (record_parse((const char *)data, size, &d) == 0)
                again(&d);
        again_plan((const char *)data, size);
        (void)preview_request_read(o, &q);
        (void)preview_master_of(o);
        preview_check_flags("f", text, "v1.37.0", findings);
        merge(text);
        return 0;
}
