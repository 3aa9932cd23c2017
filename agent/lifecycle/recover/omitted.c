/* The operator's choices in the keys that a recovery omits. */
#include "agent/lifecycle/node/workers/goal.h"
#include "agent/lifecycle/recover/aftermath.h"
#include "agent/lifecycle/recover/priv.h"

/* An empty file that exists if the operator has left the workers out of the last rollout. */
#define WORKERS_SKIPPED RECOVER_DIR "/workers-skipped"

static bool workers_were_skipped(const struct record *rec, const char *options) {
        const struct record settled = { .current_gen = rec->current_gen };
        struct workers_options o;

        if (!options || workers_options_parse(options, strlen(options), &o) < 0)
                return false;
        return workers_goal_of(rec, &o).skipped || workers_goal_of(&settled, &o).skipped;
}

int recover_omitted_store(const struct recover *x, struct error *e) {
        CLEANUP(freep) char *record = NULL;
        CLEANUP(freep) char *options = NULL;
        CLEANUP(record_done) struct record rec = { 0 };
        char path[PATH_MAX];
        int r;

        if ((r = database_own_text(&x->source->db, RECORD_KEY, &record)) < 0 ||
            (r = database_own_text(&x->source->db, WORKERS_OPTIONS_KEY, &options)) < 0)
                return source_read_failed(x->source, r, e);
        if (record && record_parse(record, strlen(record), &rec) == 0 && record_desired(&rec) && !rec.back)
                recover_log(
                        "the data has an unfinished rollout (%s), which does not continue. The cluster "
                        "gets this master's configuration. Repeat the command if you still need the change",
                        record_kind_word(rec.kind));
        if (workers_were_skipped(&rec, options))
                r = root_store(x->root, WORKERS_SKIPPED, 0600, "");
        else if (root_has(x->root, WORKERS_SKIPPED) && (r = root_path(path, x->root, WORKERS_SKIPPED)) == 0)
                r = file_remove(path); /* an abandoned recovery has left it */
        return r < 0 ? error_errno(e, r, WORKERS_SKIPPED, "failed to write") : 0;
}

/* The stored options cannot be copied, because the generations are counted from 1 again. */
int recover_omitted_apply(const struct recover *x, struct error *e) {
        struct workers_options o;
        int r;

        if (!root_has(x->root, WORKERS_SKIPPED))
                return 0;
        if ((r = workers_options_load(&x->client, &o, e)) < 0)
                return r;
        o.skip_from = o.skip_to = 1;
        if ((r = workers_options_store(&x->client, &o, e)) < 0)
                return r;
        recover_log("the workers stay left out, as in the last rollout. `triarch node rollout` updates them");
        return 0;
}
