/* The files that flags name, on a joining machine. They are checked before etcd gains or loses a member. */
#include "agent/setup/join/run.h"
#include "agent/setup/preflight/checks.h"
#include <errno.h>

int join_files(struct join *j, struct error *e) {
        CLEANUP(enroll_payload_done) struct enroll_payload b = { 0 };
        const struct key_state keys = key_state_of(j->config);
        int r = join_payload_load(j, &b, e);

        if ((r < 0 && r != -ENOENT) || (r = ring_store(j->root, j->config->cert_dir, &b.keys, e)) < 0 ||
            (r = ring_install(j->root, j->config->cert_dir, &keys, e)) < 0 ||
            (r = file_set_store(j->root, &b.files, e)) < 0)
                return r;
        if (r > 0)
                printf("[join] stored %zu shared file%s in %s\n", b.files.n, b.files.n == 1 ? "" : "s",
                       b.files.dir);
        host_identity_check(j->root, b.machine);
        return preflight_run_files(&j->ctx, b.digests, e);
}

int join_patches_checked(struct join *j, struct error *e) {
        int r = join_patches(j, e);

        return r < 0 || !j->config->patches_dir ? r : preflight_run_files(&j->ctx, NULL, e);
}
