#include "agent/setup/join/witness.h"
#include <errno.h>

/* Returns 1 if the journal is a witness's, else 0. A negative value means that the journal is unreadable,
 * which a later step reports. */
static int was_witness(const struct join *join) {
        CLEANUP(config_freep) struct config *c = NULL;
        CLEANUP(freep) char *text = NULL;
        struct error unused;
        size_t size;
        int r;

        if ((r = join_file_get(join->root, JOIN_CONFIG, &text, &size, &unused)) < 0 ||
            (r = config_parse(text, size, JOIN_CONFIG, NULL, &c, &unused)) < 0)
                return r;
        return c->witness;
}

int join_witness_same(const struct join *join, struct error *e) {
        if (!*join->state.cluster_id) /* not enrolled yet */
                return 0;

        const int was = was_witness(join);

        if (was < 0 || was == join->flags.witness || (was && !join->host))
                return 0;
        return error_set(
                e, EXIT_INPUT,
                "this machine %s the cluster as a %s. %s --witness, or run `triarch reset` to start over",
                join->state.finished ? "has joined" : "is already joining",
                was ? "witness, not as a master" : "master, not as a witness", was ? "Add" : "Omit");
}

int join_witness_useful(const struct config *c, struct error *e) {
        if (!c->witness || !c->etcd_external.endpoints.n || config_by_majority(c))
                return 0;
        return error_set(
                e, EXIT_INPUT,
                "--witness: this cluster does not need a witness, because its etcd is external and its VIP "
                "is not elected by majority. Join as a master or a worker, with a new token");
}
