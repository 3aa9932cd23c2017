/* Patches belong to the generation, so a master that joins has those of the others. They come from etcd:
 * the bundle has a fixed list of entries, which masters of older releases share. */
#include "agent/clients/etcd_own.h"
#include "agent/declared/record.h"
#include "agent/setup/join_etcd.h"

static int ask(struct join *j, struct declared *ret, struct error *e) {
        struct join_etcd x;
        int r = join_etcd_begin(&x, j, "the cluster's patches", j->config->timeouts.etcd_call_us, e);

        if (r == 0 && join_etcd_is_external(j))
                r = etcd_own_client(j->config, j->root, JOIN_ETCD_CALL_MS, &x.files, &x.client, e);
        while (r == 0) {
                if (join_etcd_is_external(j))
                        etcd_own_pick(j->config, &x.client);
                if ((join_etcd_is_external(j) || join_etcd_list(&x)) &&
                    declared_load(&x.client, ret, &x.why) == 0)
                        break;
                r = join_etcd_pause(&x, e);
        }
        return r;
}

int join_patches(struct join *j, struct error *e) {
        CLEANUP(declared_done) struct declared d = { 0 };
        CLEANUP(freep) char *text = NULL;
        char dir[PATH_MAX];
        size_t size;
        int r;

        if (*j->root || j->config->patches_dir) /* --patches, or an earlier run */
                return 0;
        if ((r = ask(j, &d, e)) < 0 || !generation_patches_dir(generation_patches(d.proven), dir))
                return r;
        if ((r = generation_patches_write(generation_patches(d.proven), dir, e)) < 0)
                return r;
        printf("[join] the patches of generation %lld are in %s\n", (long long)generation_number(d.proven),
               dir);
        if (!(j->config->patches_dir = strdup(dir)) || config_render(j->config, false, &text, &size) < 0)
                return error_memory(e);
        return join_file_put(j->root, JOIN_CONFIG, text, size, e);
}
