/* `triarch certs`: the dispatcher for its subcommands. */
#include "agent/cli/verbs.h"

static const struct verb verbs[] = {
        { "check-expiration", certs_check_expiration },
        { "renew", certs_renew },
        { "kubeconfig", certs_kubeconfig },
        { "rotate-ca", certs_rotate },
        { "generate-csr", certs_generate_csr },
        { 0 },
};

int cmd_certs(int argc, char **argv) {
        return verbs_dispatch("certs", verbs, argc, argv);
}
