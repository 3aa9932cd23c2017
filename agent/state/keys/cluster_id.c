#include "agent/state/keys/cluster_id.h"
#include "agent/base/common/rootpath.h"

int cluster_id_of(const char *root, const struct config *c, char out[PKI_CLUSTER_ID_SIZE], struct error *e) {
        struct pki_error why = { 0 };
        char path[PATH_MAX];

        if (c->rotation.cluster_id) {
                snprintf(out, PKI_CLUSTER_ID_SIZE, "%s", c->rotation.cluster_id);
                return 0;
        }
        if (root_path_below(path, root, c->cert_dir, "ca.crt") < 0)
                return error_set(
                        e, EXIT_INPUT,
                        "the path of a certificate is longer than 4095 bytes. Use a shorter certificatesDir");
        return pki_cluster_id(path, out, &why) < 0 ? error_from_pki(e, EXIT_FAILED, &why) : 0;
}
