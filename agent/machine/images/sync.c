#include "agent/machine/images/sync.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/progress.h"
#include "agent/machine/bundle/install.h"
#include "agent/machine/images/edit.h"
#include "agent/machine/images/needs.h"
#include "agent/machine/runtime/image_pin.h"
#include "agent/machine/runtime/images.h"
#include <errno.h>

struct pass {
        const struct image_node *node;
        struct image_list list;
        struct image_report reported;
        struct containerd *containerd;
};

/* The work on one archive. */
struct job {
        const struct listed_image *of; /* its first image */
        struct str_list missing;       /* its images that the runtime lacks */
        uint64_t bytes;                /* their size in the runtime */
        bool import_failed;
};

static void job_done(struct job *j) {
        str_list_done(&j->missing);
}

static void pass_done(struct pass *p) {
        image_list_done(&p->list);
        containerd_free(p->containerd);
}

static int report(struct pass *p, enum image_state state, const struct error *why, struct error *e) {
        struct image_report next = { .state = state };
        int r;

        if (why)
                snprintf(next.why, sizeof next.why, "%.100s%s%.400s", why->file, *why->file ? ": " : "",
                         why->message);
        clean_blank(next.why);
        if (next.state == p->reported.state && !strcmp(next.why, p->reported.why))
                return 0;
        if ((r = image_report_write(p->node->kube, p->node->config->node_name, &p->list, &next, e)) == 0)
                p->reported = next;
        return r;
}

/* Lists the images of an archive that the runtime lacks, and adds up their sizes. */
static int find_missing(struct pass *p, const char *archive, struct str_list *ret, uint64_t *ret_bytes,
                        struct error *e) {
        for (const struct listed_image *x = p->list.v; x < p->list.v + p->list.n; x++) {
                int r = strcmp(x->archive, archive) ? 1 : images_has(p->containerd, x->name, x->digest, e);

                if (r < 0)
                        return r;
                if (r == 0 && str_list_add(ret, x->name) < 0)
                        return error_memory(e);
                *ret_bytes += r == 0 ? (uint64_t)x->disk_size : 0;
        }
        return 0;
}

static int begin_copy(struct pass *p, struct error *e) {
        int r = report(p, IMAGES_COPYING, NULL, e);

        if (r < 0)
                return r;
        return image_archives_create(e);
}

static int fetch_blobs(struct pass *p, struct image_needs *needs, struct error *e) {
        const struct fetch_queue files = { image_needs_next, needs, "the images" };
        struct bundle_file first;
        int r = image_needs_next(needs, &first, e);

        if (r <= 0) /* no master is asked if nothing is missing */
                return r;
        r = begin_copy(p, e);
        if (r < 0)
                return r;
        return bundle_fetch_files_as_node(p->node->from, &files, &image_blobs, e);
}

static int load_blobs(struct pass *p, struct job *j, enum images_origin origin, struct error *e) {
        CLEANUP(image_needs_done)
        struct image_needs needs = {
                .of = j->of,
                .names = &j->missing,
                .cri_socket = p->node->config->cri_socket,
                .containerd = p->containerd,
                .all = p->node->serves || origin != IMAGES_TRUSTED_BLOBS,
        };
        int r = fetch_blobs(p, &needs, e);

        if (r < 0 || !j->missing.n)
                return r;
        if ((r = report(p, IMAGES_LOADING, NULL, e)) < 0)
                return r;
        r = images_import(p->node->config, needs.archive, origin, e);
        j->import_failed = r < 0;
        return r;
}

/* Stored blobs are verified again only after a failure, which a damaged one may have caused. */
static int sync_blobs(struct pass *p, struct job *j, struct error *e) {
        char path[PATH_MAX];
        int r;

        /* After a recovery, the bundle may be the only source. */
        if (p->node->serves && *j->of->bundled &&
            access(image_archives_toc_path(j->of->archive, path), F_OK) < 0)
                image_list_restore_bundled(p->node->config, j->of);
        r = load_blobs(p, j, IMAGES_TRUSTED_BLOBS, e);
        if (!j->import_failed || r == -ENOSPC)
                return r;
        progress_print("[images] verifying all blobs after this error: %s", e->message);
        image_needs_drop_damaged(j->of);
        return load_blobs(p, j, IMAGES_BLOBS, e);
}

static int fetch_whole(struct pass *p, const struct listed_image *of, struct error *e) {
        struct bundle_file file = { .name = "the archive", .size = (uint64_t)of->archive_size };
        int r;

        if (store_has(&image_archives, of->archive))
                return 0;
        memcpy(file.digest, of->archive, sizeof file.digest);
        if ((r = begin_copy(p, e)) < 0)
                return r;
        if ((r = bundle_fetch_file_as_node(p->node->from, &file, &image_archives, e)) != -ENOENT)
                return r;
        return error_file(e, r, NULL,
                          "no reachable master has the archive with %.200s. Check that no firewall blocks "
                          "port 7646, or add the archive again",
                          of->name);
}

/* A list that an older release has stored names only whole files. */
static int sync_whole(struct pass *p, struct job *j, struct error *e) {
        uint64_t bytes = store_lacks(&image_archives, j->of->archive, (uint64_t)j->of->archive_size);
        char path[PATH_MAX];
        int r;

        if ((r = image_archives_check_space(p->node->config->cri_socket, bytes, j->bytes, e)) < 0)
                return r;
        r = fetch_whole(p, j->of, e);
        if (r < 0 || !j->missing.n)
                return r;
        if ((r = report(p, IMAGES_LOADING, NULL, e)) < 0)
                return r;
        r = images_load(p->node->config, &j->missing, store_path(&image_archives, j->of->archive, path), e);
        if (r == -EBADMSG || (r == 0 && !p->node->serves))
                unlink(path); /* if it is damaged, the next pass gets another copy */
        return r;
}

static int check_loaded(struct pass *p, const struct str_list *names, struct error *e) {
        for (size_t i = 0; i < names->n; i++) {
                const struct listed_image *x = image_list_find(&p->list, names->items[i]);
                int r = images_has(p->containerd, x->name, x->digest, e);

                if (r < 0)
                        return r;
                if (r == 0)
                        return error_set(e, EXIT_FAILED,
                                         "%s does not have the listed digest. Add its archive again",
                                         x->name);
        }
        return 0;
}

static int sync_archive(struct pass *p, const struct listed_image *of, struct error *e) {
        CLEANUP(job_done) struct job j = { .of = of };
        int r = find_missing(p, of->archive, &j.missing, &j.bytes, e);
        char path[PATH_MAX];

        if (r < 0 || (!j.missing.n && !p->node->serves))
                return r;
        r = image_archives_have(of->archive) ? -ENOENT : sync_blobs(p, &j, e);
        if (r == -ENOENT)
                r = sync_whole(p, &j, e);
        if (r < 0)
                return r;
        if (!p->node->serves) { /* the next archive may need the space */
                unlink(image_archives_toc_path(of->archive, path));
                image_archives_prune(&p->list);
        }
        return check_loaded(p, &j.missing, e);
}

static bool is_first_of_archive(const struct image_list *l, size_t at) {
        for (size_t i = 0; i < at; i++)
                if (!strcmp(l->v[i].archive, l->v[at].archive))
                        return false;
        return true;
}

/* An image whose newer version failed to load keeps its pin. An older release named no image by its digest.
 */
static int pin(struct pass *p, struct error *e) {
        CLEANUP(str_list_done) struct str_list names = { 0 };
        struct oci_blob target;

        for (size_t i = 0; i < p->list.n; i++) {
                int r = containerd_get_image(p->containerd, p->list.v[i].name, &target, e);

                if (r == -ENOENT)
                        continue;
                if (r < 0)
                        return r;
                r = images_name_by_digest(p->containerd, p->list.v[i].name, target.digest, &target, e);
                if (r < 0)
                        return r;
                if (str_list_add(&names, p->list.v[i].name) < 0)
                        return error_memory(e);
        }
        return image_pin_listed(p->containerd, &names, e);
}

/* Returns the first error. One archive that fails does not hold up the others. */
static int sync_archives(struct pass *p, struct error *e) {
        int first_error = 0, r;
        struct error why;

        for (size_t i = 0; i < p->list.n; i++) {
                if (!is_first_of_archive(&p->list, i))
                        continue;
                r = sync_archive(p, &p->list.v[i], &why);
                if (r < 0 && first_error == 0) {
                        *e = why;
                        first_error = r;
                }
        }
        return first_error;
}

static int sync_all(struct pass *p, struct error *e) {
        struct error why;
        int r, k;

        if (p->node->serves) {
                if ((r = bundle_service_ensure(e)) != 0)
                        return r;
        }
        if (p->list.n && strcmp(p->list.arch, oci_arch()) != 0)
                return error_set(
                        e, EXIT_FAILED,
                        "the images are for %s, but this node is %s. Use `triarch config images load` here",
                        p->list.arch, oci_arch());
        if ((r = containerd_open(cri_socket_path(p->node->config->cri_socket), &p->containerd, e)) < 0)
                return r;
        r = sync_archives(p, e);
        /* Only now, because a new version may share blobs with the one that it replaces. */
        image_archives_prune(r == 0 && !p->node->serves ? NULL : &p->list);
        k = pin(p, r < 0 ? &why : e);
        return r < 0 ? r : k;
}

static int sync_and_report(struct pass *p, json_t *object, struct error *e) {
        CLEANUP(jread_decref) json_t *node = json_incref(object);
        struct error unused;
        int r = node ? 0
                     : kube_get(p->node->kube,
                                &(struct kube_ref){ "v1", "Node", NULL, p->node->config->node_name }, &node,
                                e);

        if (r < 0)
                return r;
        image_report_read(node, &p->list, &p->reported);
        if ((r = sync_all(p, e)) == 0)
                return report(p, IMAGES_READY, NULL, e);
        (void)report(p, IMAGES_FAILED, e, &unused);
        return r;
}

int image_sync_with(const struct image_node *n, json_t *object, struct error *e) {
        CLEANUP(pass_done) struct pass p = { .node = n };
        CLEANUP(closep) int lock = -1;
        int r;

        if ((r = image_archives_lock(&lock, e)) < 0 || (r = image_list_load(n->kube, &p.list, e)) < 0)
                return r;
        if (!*p.list.id)
                return 0; /* the cluster has no list */
        return sync_and_report(&p, object, e);
}

int image_sync(const struct image_node *n, struct error *e) {
        return image_sync_with(n, NULL, e);
}
