/* A witness joins by a master's token, bundle and steps. Its configuration says `witness: true`, and each
 * phase leaves out by that what a witness has not. */
#include "agent/join/run.h"
#include <errno.h>

/* 1, 0; negative: the journal does not tell, which the step that needs it will say. */
static int was_witness(const struct join *j) {
        CLEANUP(config_freep) struct config *c = NULL;
        CLEANUP(freep) char *text = NULL;
        struct error unused;
        size_t size;
        int r;

        if ((r = join_file_get(j->root, JOIN_CONFIG, &text, &size, &unused)) < 0 ||
            (r = config_parse(text, size, JOIN_CONFIG, NULL, &c, &unused)) < 0)
                return r;
        return c->witness;
}

int join_witness_same(const struct join *j, struct error *e) {
        int was = *j->state.cluster_id ? was_witness(j) : -ENOENT;

        if (was < 0 || was == j->flags.witness || (was && !j->host))
                return 0;
        return error_set(e, EXIT_INPUT,
                         "this machine %s the cluster as a %s; %s --witness, or take it back to before by "
                         "`triarch reset`",
                         j->state.finished ? "is in" : "is on its way into",
                         was ? "witness, not as a master" : "master, not as a witness",
                         was ? "give" : "leave out");
}

int join_witness_useful(const struct config *c, struct error *e) {
        if (!c->witness || !c->etcd_external.endpoints.n || config_by_majority(c))
                return 0;
        return error_set(e, EXIT_INPUT,
                         "--witness: this cluster needs none, for its etcd is external and no majority "
                         "elects its address; "
                         "join as a master or a worker, with a new token");
}
