/* The check that every file which a flag names exists, is mounted, and equals the cluster's copy. */
#include "agent/setup/preflight/checks.h"
#include "agent/state/render/named_files.h"

static void check_file(struct preflight *p, const struct named_file *f) {
        const char *digest = json_string_value(json_object_get(p->digests, f->host ? f->host : ""));
        char name[96], text[NAMED_TEXT_SIZE];

        preflight_path_name(name, PREFLIGHT_FILE_CHECK, f->path);
        /* The operator may still add files to a tree before a machine boots from it. */
        if (named_file_problem(f, text))
                preflight_add(
                        p, f->optional || (*p->ctx->root && !f->shared) ? PREFLIGHT_WARNING : PREFLIGHT_ERROR,
                        name, "%s", text);
        else if (digest && *f->digest && strcmp(digest, f->digest) != 0)
                preflight_add(p, named_file_is_encryption(f) ? PREFLIGHT_ERROR : PREFLIGHT_WARNING, name,
                              "%s: %s differs from the file on the master that enrolled this machine. Copy "
                              "the file from that master",
                              f->program, f->host);
}

void preflight_files(struct preflight *p, const struct preflight_check *c) {
        CLEANUP(named_files_done) struct named_files list = { 0 };
        struct error e;

        if (named_files_of_config(p->ctx, &list, &e) < 0)
                preflight_add(p, c->level, c->name, "%s", e.message);
        for (size_t i = 0; i < list.n; i++)
                check_file(p, &list.v[i]);
}
