#include "agent/machine/images/sync.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/machine/bundle/install.h"
#include "agent/machine/images/archives.h"
#include "agent/machine/runtime/image_pin.h"
#include "agent/machine/runtime/images.h"
#include <errno.h>
#include <sys/stat.h>

struct pass {
        const struct image_node *node;
        struct image_list list;
        struct image_report reported;
        struct containerd *containerd;
};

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

static int fetch(struct pass *p, const struct listed_image *of, struct error *e) {
        struct bundle_file file = { .name = "the archive", .size = (uint64_t)of->archive_size };
        int r;

        memcpy(file.digest, of->archive, sizeof file.digest);
        if ((r = report(p, IMAGES_COPYING, NULL, e)) < 0 || (r = image_archives_create(e)) < 0)
                return r;
        if ((r = bundle_fetch_file_as_node(p->node->from, &file, &image_archives, e)) != -ENOENT)
                return r;
        return error_file(e, r, NULL,
                          "no reachable master has the archive with %.200s. Check that no firewall blocks "
                          "port 7646, or add the archive again",
                          of->name);
}

static int load(struct pass *p, const char *archive, const struct str_list *names, struct error *e) {
        char path[PATH_MAX];
        int r = report(p, IMAGES_LOADING, NULL, e);

        if (r == 0 && (r = images_load(p->node->config, names, store_path(&image_archives, archive, path),
                                       e)) == -EBADMSG)
                unlink(path); /* the next pass gets another copy */
        for (size_t i = 0; r == 0 && i < names->n; i++)
                if ((r = images_has(p->containerd, names->items[i],
                                    image_list_find(&p->list, names->items[i])->digest, e)) >= 0)
                        r = r ? 0
                              : error_set(e, EXIT_FAILED,
                                          "%s does not have the listed digest. Add its archive again",
                                          names->items[i]);
        return r;
}

static uint64_t bytes_to_fetch(const struct listed_image *of) {
        char name[OCI_DIGEST + 8], path[PATH_MAX];
        struct stat st = { 0 };

        snprintf(name, sizeof name, "%s.part", of->archive);
        if (stat(store_path(&image_archives, name, path), &st) < 0 || st.st_size > of->archive_size)
                st.st_size = 0;
        return (uint64_t)(of->archive_size - st.st_size);
}

static int sync_archive(struct pass *p, const struct listed_image *of, struct error *e) {
        CLEANUP(str_list_done) struct str_list missing = { 0 };
        uint64_t bytes = 0;
        int r = find_missing(p, of->archive, &missing, &bytes, e);
        bool stored;

        if (r < 0 || (!missing.n && !p->node->serves))
                return r;
        stored = image_archives_have(of->archive);
        if ((stored && !missing.n) ||
            (r = image_archives_check_space(p->node->config->cri_socket, stored ? 0 : bytes_to_fetch(of),
                                            bytes, e)) < 0 ||
            (!stored && (r = fetch(p, of, e)) < 0) ||
            (missing.n && (r = load(p, of->archive, &missing, e)) < 0))
                return r;
        if (!p->node->serves)
                unlink(store_path(&image_archives, of->archive, (char[PATH_MAX]){ 0 }));
        return 0;
}

static bool is_first_of_archive(const struct image_list *l, size_t at) {
        for (size_t i = 0; i < at; i++)
                if (!strcmp(l->v[i].archive, l->v[at].archive))
                        return false;
        return true;
}

/* An image whose newer version failed to load keeps its pin. */
static int pin(struct pass *p, struct error *e) {
        CLEANUP(str_list_done) struct str_list names = { 0 };
        struct oci_blob unused;

        for (size_t i = 0; i < p->list.n; i++) {
                int r = containerd_get_image(p->containerd, p->list.v[i].name, &unused, e);

                if (r < 0 && r != -ENOENT)
                        return r;
                if (r == 0 && str_list_add(&names, p->list.v[i].name) < 0)
                        return error_memory(e);
        }
        return image_pin_listed(p->containerd, &names, e);
}

/* One archive that fails does not hold up the others. */
static int sync_all(struct pass *p, struct error *e) {
        struct error why;
        int r, k;

        if (p->list.n && strcmp(p->list.arch, oci_arch()) != 0)
                return error_set(
                        e, EXIT_FAILED,
                        "the images are for %s, but this node is %s. Use `triarch config images load` here",
                        p->list.arch, oci_arch());
        if ((r = containerd_open(cri_socket_path(p->node->config->cri_socket), &p->containerd, e)) < 0)
                return r;
        image_archives_prune(&p->list);
        for (size_t i = 0; i < p->list.n; i++)
                if (is_first_of_archive(&p->list, i) && (k = sync_archive(p, &p->list.v[i], &why)) < 0 &&
                    r == 0) {
                        *e = why;
                        r = k;
                }
        if (r == 0 && !p->node->serves)
                image_archives_prune(NULL);
        k = pin(p, r < 0 ? &why : e);
        return r < 0 ? r : k;
}

static int sync_and_report(struct pass *p, struct error *e) {
        CLEANUP(jread_decref) json_t *node = NULL;
        struct error unused;
        int r = kube_get(p->node->kube, &(struct kube_ref){ "v1", "Node", NULL, p->node->config->node_name },
                         &node, e);

        if (r < 0)
                return r;
        image_report_read(node, &p->list, &p->reported);
        if ((!p->node->serves || (r = bundle_service_ensure(e)) == 0) && (r = sync_all(p, e)) == 0)
                return report(p, IMAGES_READY, NULL, e);
        (void)report(p, IMAGES_FAILED, e, &unused);
        return r;
}

int image_sync(const struct image_node *n, struct error *e) {
        CLEANUP(pass_done) struct pass p = { .node = n };
        CLEANUP(closep) int lock = -1;
        int r = n->serves ? image_archives_lock(&lock, e) : 0;

        if (r < 0 || (r = image_list_load(n->kube, &p.list, e)) < 0 || !*p.list.id)
                return r;
        return sync_and_report(&p, e);
}
