#include "agent/machine/bundle/claims.h"
#include "agent/base/common/clean.h"
#include "agent/machine/runtime/images.h"
#include <elf.h>
#include <errno.h>
#include <fcntl.h>

#define AGAIN "Create the bundle again with `triarch bundle create`"

enum { MAX_KUBELET_SKEW = 3 }; /* minor versions behind the API server */

/* The search for a program's version. Go's linker stores the value of gitVersion between NUL bytes, unlike
 * ordinary strings. A wrapper script has the text that `--version` prints. */
struct version_search {
        char window[4096];
        size_t used;
        char version[TMPL_VERSION_SIZE];
        bool ambiguous;
};
enum { SEARCH_OVERLAP = 64 };

static void take_candidate(struct version_search *s, const char *at) {
        static const char label[] = "Kubernetes ";
        size_t before = (size_t)(at - s->window), n_label = sizeof label - 1;
        char version[TMPL_VERSION_SIZE];
        int n = 0;

        if (!(before && !at[-1]) && !(before >= n_label && !memcmp(at - n_label, label, n_label)))
                return;
        (void)sscanf(at, "v1.%*2[0-9].%*3[0-9]%n", &n);
        if (!n || before + (size_t)n == s->used || !strchr("+- \n\"'", at[n]))
                return;
        snprintf(version, sizeof version, "%.*s", n, at);
        s->ambiguous |= *s->version && strcmp(s->version, version) != 0;
        memcpy(s->version, version, (size_t)n + 1);
}

static void search_block(struct version_search *s, const char *data, size_t size) {
        while (size) {
                size_t keep = s->used < SEARCH_OVERLAP ? s->used : SEARCH_OVERLAP;
                size_t room = sizeof s->window - 1 - keep, n = size < room ? size : room;

                memmove(s->window, s->window + s->used - keep, keep);
                memcpy(s->window + keep, data, n);
                s->used = keep + n;
                s->window[s->used] = '\0';
                for (const char *at = s->window;
                     (at = memmem(at, s->used - (size_t)(at - s->window), "v1.", 3)); at++)
                        take_candidate(s, at);
                data += n;
                size -= n;
        }
}

/* Searches the rest of the program. Returns false unless it has exactly one version. */
static bool search_rest(struct version_search *s, struct block_source *content) {
        const void *block;
        ssize_t n;

        while ((n = content->next(content->userdata, &block)) > 0)
                search_block(s, block, (size_t)n);
        return *s->version && !s->ambiguous;
}

static int check_version(const struct bundle *b, const struct bundle_file *f, const char *found,
                         struct error *e) {
        unsigned minor = tmpl_version_minor(found), claimed = tmpl_version_minor(b->version);
        size_t n = strcspn(b->version, "+-");

        if (strlen(found) == n && !strncmp(found, b->version, n))
                return 0;
        if (!strcmp(f->component, BUNDLE_KUBELET) && (minor > claimed || minor + MAX_KUBELET_SKEW < claimed))
                return error_set(e, EXIT_FAILED,
                                 "the bundle is for Kubernetes %s, but its kubelet is %s. " AGAIN, b->version,
                                 found);
        clean_line(stderr, "triarch: warning: the bundle is for Kubernetes %s, but its %s is %s", b->version,
                   f->name, found);
        return 0;
}

/* Returns the architecture of a little-endian ELF program, or NULL if it is unknown. */
static const char *arch_of(const unsigned char *start, size_t size) {
        static const struct {
                int machine;
                const char *name;
        } machines[] = { { EM_X86_64, "amd64" }, { EM_AARCH64, "arm64" }, { EM_ARM, "arm" },
                         { EM_386, "386" },      { EM_PPC64, "ppc64le" }, { EM_RISCV, "riscv64" } };
        const size_t at = offsetof(Elf64_Ehdr, e_machine);

        if (size < at + 2 || memcmp(start, ELFMAG, SELFMAG) != 0)
                return NULL;
        for (size_t i = 0; i < ARRAY_SIZE(machines); i++)
                if (machines[i].machine == (start[at] | start[at + 1] << 8))
                        return machines[i].name;
        return NULL;
}

static int check_program(const struct bundle *b, const struct bundle_file *f, struct block_source *content,
                         struct error *e) {
        struct version_search s = { 0 };
        const void *block;
        const char *arch;
        ssize_t n = content->next(content->userdata, &block);

        if (n <= 0)
                return 0;
        arch = arch_of(block, (size_t)n);
        if (arch && strcmp(arch, b->arch) != 0)
                return error_set(e, EXIT_FAILED,
                                 "the bundle is for the %s architecture, but its %s is for %s. " AGAIN,
                                 b->arch, f->name, arch);
        if (strcmp(f->component, BUNDLE_KUBELET) != 0 && strcmp(f->component, BUNDLE_KUBECTL) != 0)
                return 0;
        search_block(&s, block, (size_t)n);
        if (!search_rest(&s, content))
                return 0;
        return check_version(b, f, s.version, e);
}

static int check_images(const struct bundle *b, struct block_source *content, struct error *e) {
        CLEANUP(image_archive_freep) struct image_archive *a = NULL;
        int r = image_archive_scan(content, BUNDLE_IMAGES_TAR, &a, e);

        if (r == -EBADMSG) { /* not fatal: only containerd loads the archive */
                clean_line(stderr, "triarch: warning: the bundle's images cannot be loaded: %s", e->message);
                return 0;
        }
        if (r < 0)
                return r;
        for (size_t i = 0; i < json_array_size(b->images); i++) {
                const char *name = json_string_value(json_array_get(b->images, i));
                size_t k = 0;

                while (k < a->n_images && strcmp(a->images[k]->name, name) != 0)
                        k++;
                if (k == a->n_images)
                        return error_set(e, EXIT_FAILED,
                                         "the bundle lists the image %s, but does not contain it. " AGAIN,
                                         name);
        }
        for (size_t i = 0; i < a->n_images; i++)
                if (!bundle_has_image(b, a->images[i]->name))
                        clean_line(stderr,
                                   "triarch: warning: the bundle contains the image %s, but does not list it",
                                   a->images[i]->name);
        return image_archive_check_arch(a, e);
}

int claims_check_file(const struct bundle *b, const struct bundle_file *f, struct block_source *content,
                      struct error *e) {
        if (f != bundle_find(b, BUNDLE_IMAGES, BUNDLE_IMAGES_TAR))
                return check_program(b, f, content, e);
        /* The reader of image archives selects the images for this machine. */
        if (strcmp(b->arch, oci_arch()) != 0)
                return 0;
        return check_images(b, content, e);
}

struct file_source {
        int fd;
        char block[STORE_BLOCK];
};

static ssize_t next_of_file(void *userdata, const void **ret_block) {
        struct file_source *s = userdata;
        ssize_t n = read(s->fd, s->block, sizeof s->block);

        *ret_block = s->block;
        return n < 0 ? -errno : n;
}

int claims_check_store(const struct bundle *b, const struct store *s, struct error *e) {
        char path[PATH_MAX];
        int r = 0;

        for (const struct bundle_file *f = b->files; r == 0 && f < b->files + b->n_files; f++) {
                CLEANUP(closep) int fd = open(store_path(s, f->digest, path), O_RDONLY | O_CLOEXEC);
                struct file_source file = { .fd = fd };
                struct block_source content = { next_of_file, &file };

                r = fd < 0 ? error_errno(e, -errno, path, "failed to read")
                           : claims_check_file(b, f, &content, e);
        }
        return r;
}

const char *claims_program_version(const char *path, char out[TMPL_VERSION_SIZE]) {
        CLEANUP(closep) int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
        struct file_source file = { .fd = fd };
        struct block_source content = { next_of_file, &file };
        struct version_search s = { 0 };

        return fd >= 0 && search_rest(&s, &content) ? memcpy(out, s.version, sizeof s.version) : NULL;
}

bool claims_has_images(const struct bundle *b, const struct config *c) {
        CLEANUP(str_list_done) struct str_list needed = { 0 };
        struct error unused;
        bool all = images_list(c, &needed, &unused) == 0;

        images_drop_optional(&needed);
        for (size_t i = 0; all && i < needed.n; i++)
                all = bundle_has_image(b, needed.items[i]);
        return all;
}

/* Finds the same image with any repository and tag. */
static const char *similar_image(const struct bundle *b, const char *image) {
        const char *last = strrchr(image, '/');

        for (size_t i = 0; i < json_array_size(b->images); i++) {
                const char *name = json_string_value(json_array_get(b->images, i));

                if (!strncmp(strrchr(name, '/'), last, strcspn(last, ":") + 1))
                        return name;
        }
        return NULL;
}

void claims_warn_images(const struct bundle *b, const struct config *c) {
        CLEANUP(str_list_done) struct str_list needed = { 0 };
        const char *moved = NULL, *flannel = NULL;
        struct error unused;

        if (images_list(c, &needed, &unused) < 0)
                return;
        fflush(stdout);
        for (size_t i = 0; i < needed.n; i++) {
                const char *image = needed.items[i], *similar = similar_image(b, image);

                if (bundle_has_image(b, image))
                        continue;
                clean_line(stderr,
                           "triarch: warning: the bundle does not contain the image %s, so nodes must pull "
                           "it%s%s",
                           image, similar ? ". It has " : "", similar ? similar : "");
                if (!similar || strcmp(strrchr(similar, '/'), strrchr(image, '/')) != 0)
                        continue;
                if (strstr(image, "/kube-apiserver:"))
                        moved = similar;
                else if (strstr(image, "/flannel:"))
                        flannel = similar;
        }
        if (flannel && !moved)
                clean_line(
                        stderr,
                        "triarch: warning: to use the bundle's flannel, set flannel.imageRepository to %.*s",
                        (int)(strrchr(flannel, '/') - flannel), flannel);
        if (moved)
                clean_line(stderr,
                           "triarch: warning: to use the bundle's images, set the cluster's imageRepository "
                           "(--image-repository) to %.*s",
                           (int)(strrchr(moved, '/') - moved), moved);
}
