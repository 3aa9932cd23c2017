/* Prints what triarch creates on a master, from its own tables. tests/removals.py removes each entry in turn.
 *
 * inventory CONFIG      one line each: "file PATH", "unit NAME", or "object KIND NAMESPACE|- NAME"
 */
#include "agent/state/manifests/inventory.h"
#include "agent/base/clients/unit_table.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/node_findings.h"
#include "agent/base/common/paths.h"
#include "agent/failover/nodes/account.h"
#include "agent/failover/services/objects.h"
#include "agent/lifecycle/certs/leaves.h"
#include "agent/lifecycle/node/workers/api.h"
#include "agent/machine/bundle/store.h"
#include "agent/machine/images/list.h"
#include "agent/state/keys/ring.h"
#include "agent/state/manifests/stored.h"
#include "agent/state/render/object_list.h"
#include "pki/kubelet.h"
#include "pki/table.h"
#include "templates/render.h"

static void print_object(struct kube_ref ref) {
        printf("object %s %s %s\n", ref.kind, ref.namespace && *ref.namespace ? ref.namespace : "-",
               ref.name);
}

static void print_files(const struct config *c) {
        const struct pki_params p = leaves_params("", c);
        const struct key_state keys = key_state_of(c);
        static const char *const own[] = { TRIARCH_CONFIG_FILE,      TRIARCH_MEMBERS_FILE,
                                           TRIARCH_MEMBER_ID,        TRIARCH_MASTER_ID,
                                           TRIARCH_CLUSTER_UID,      TRIARCH_VIP_KEY,
                                           TRIARCH_VIP_ENVELOPE_KEY, (TRIARCH_SNAPSHOT_DIR),
                                           TRIARCH_SOCKET,           (NODE_FINDINGS_FILE),
                                           (PKI_KUBELET_CURRENT),    (KUBE_ETCD_DIR "/member"),
                                           TRIARCH_SERVICES_FILE,    (BUNDLE_STORE) };
        char path[PATH_MAX];

        for (size_t i = 0; i < ARRAY_SIZE(own); i++)
                printf("file %s\n", own[i]);
        for (const struct pki_row *row = pki_rows; row < pki_rows + PKI_ROWS; row++) {
                if (pki_row_path(row, &p, pki_row_crt(row), path) == 0)
                        printf("file %s\n", path);
                if (row->dir != PKI_KUBE_DIR && pki_row_path(row, &p, pki_row_key(row), path) == 0)
                        printf("file %s\n", path);
        }
        for (size_t i = 0; i < keys.n; i++)
                if (!key_id_is_identity(keys.v[i]) && keyring_key_path(c->cert_dir, keys.v[i], path))
                        printf("file %s\n", path);
        if (!key_state_is_off(&keys) && key_state_path(&keys, c->cert_dir, path))
                printf("file %s\n", path);
        for (size_t i = 0; tmpl_pod(i); i++)
                printf("file %s\n", tmpl_path(tmpl_pod(i), NULL));
        for (size_t i = 0; tmpl_kubelet_file(i); i++)
                printf("file %s\n", tmpl_path(tmpl_kubelet_file(i), NULL));
}

static void print_array(const json_t *objects) {
        struct error unused;
        struct kube_ref ref;

        for (size_t i = 0; i < json_array_size(objects); i++)
                if (kube_ref_of(json_array_get(objects, i), &ref, &unused) == 0)
                        print_object(ref);
}

static int print_objects(const struct config *c, struct error *e) {
        CLEANUP(jread_decref)
        json_t *failover = NULL, *services = NULL, *workers = workers_api_objects(""),
               *images = image_list_roles();
        const struct object_group admins = { .name = "cluster-admins" };
        struct listed_object o;
        int r;

        if ((r = loss_objects(&failover, e)) < 0 || (r = service_objects(c, &services, e)) < 0)
                return r;
        for (size_t i = 0; object_group_at(&admins, i, &o); i++)
                print_object(listed_object_ref(&o));
        for (const struct object_group *g = object_groups; g->name; g++)
                for (size_t i = 0; object_group_at(g, i, &o); i++)
                        print_object(listed_object_ref(&o));
        print_array(failover);
        print_array(services);
        print_array(workers);
        print_array(images);
        print_object(image_list_ref);
        print_object(inventory_ref);
        for (size_t i = 0; i < c->manifests.n; i++) {
                char name[MANIFESTS_SECRET_NAME];

                print_object(manifests_secret_of(c->manifests.items[i], 0, name));
        }
        return 0;
}

int main(int argc, char **argv) {
        CLEANUP(config_freep) struct config *c = NULL;
        struct error e = { .status = EXIT_INPUT, .message = "usage: inventory CONFIG" };

        if (argc != 2 || config_load(argv[1], NULL, &c, &e) < 0)
                return error_print(&e);
        print_files(c);
        for (const struct unit_row *u = unit_table; u->name; u++)
                printf("unit %s\n", u->name);
        return print_objects(c, &e) < 0 ? error_print(&e) : 0;
}
