/* The steps of `images add` that need no cluster, on this machine's store. The master is 127.0.0.1.
 *
 *      imageblobs add FILE           stores an archive, and prints ARCHIVE TOC
 *      imageblobs space FILE         prints the MiB that containerd needs for its images
 *      imageblobs load ARCHIVE TOC   fetches the blobs that containerd lacks, and loads the images
 *      imageblobs whole ARCHIVE TOC  fetches the whole archive, as for a list without a TOC
 *      imageblobs keep ARCHIVE TOC   deletes all other archives */
#include "agent/machine/bundle/node_fetch.h"
#include "agent/machine/images/ingest.h"
#include "agent/machine/images/needs.h"
#include "agent/machine/runtime/containerd.h"

static const struct str_list all = { 0 };
static char master[] = "127.0.0.1";
static const struct node_sources from = { KUBE_PKI_DIR, NULL, &(struct str_list){ (char *[]){ master }, 1 } };

static int add(const char *file, struct error *e) {
        CLEANUP(image_archive_freep) struct image_archive *a = NULL;
        struct listed_image x;
        int r;

        if ((r = image_archive_skim(file, &a, e)) < 0 || (r = image_archive_select(a, &all, e)) < 0)
                return r;
        image_ingest_plan(a);
        if ((r = image_ingest(a, &x, e)) == 0)
                printf("%s %s\n", x.archive, x.toc);
        return r;
}

static int print_space(const char *file, struct error *e) {
        CLEANUP(containerd_freep) struct containerd *containerd = NULL;
        CLEANUP(image_archive_freep) struct image_archive *a = NULL;
        int r;

        if ((r = image_archive_skim(file, &a, e)) < 0 || (r = image_archive_select(a, &all, e)) < 0 ||
            (r = containerd_open("/run/containerd/containerd.sock", &containerd, e)) < 0)
                return r;
        printf("%u\n", (unsigned)(image_space_needed(a, containerd) >> 20));
        return 0;
}

static int load(const struct listed_image *x, struct error *e) {
        CLEANUP(image_needs_done) struct image_needs needs = { .of = x, .names = &all };
        CLEANUP(containerd_freep) struct containerd *containerd = NULL;
        CLEANUP(config_freep) struct config *c = NULL;
        int r;

        if ((r = config_load(TRIARCH_CONFIG_FILE, NULL, &c, e)) < 0 ||
            (r = containerd_open(cri_socket_path(c->cri_socket), &containerd, e)) < 0)
                return r;
        needs.cri_socket = c->cri_socket;
        needs.containerd = containerd;
        r = bundle_fetch_files_as_node(&from, &(struct fetch_queue){ image_needs_next, &needs, "the images" },
                                       &image_blobs, e);
        return r < 0 ? r : images_import(c, needs.archive, IMAGES_TRUSTED_BLOBS, e);
}

static int fetch_whole(const struct listed_image *x, struct error *e) {
        struct bundle_file file = { .name = "the archive", .size = BUNDLE_MAX_FILE_SIZE };

        memcpy(file.digest, x->archive, sizeof file.digest);
        return bundle_fetch_file_as_node(&from, &file, &image_archives, e);
}

int main(int argc, char **argv) {
        struct listed_image x = { 0 };
        struct error e;
        int r = 0;

        if (argc < 3)
                return EXIT_INPUT;
        snprintf(x.archive, sizeof x.archive, "%s", argv[2]);
        snprintf(x.toc, sizeof x.toc, "%s", argv[argc - 1]);
        if (!strcmp(argv[1], "add"))
                r = add(argv[2], &e);
        else if (!strcmp(argv[1], "space"))
                r = print_space(argv[2], &e);
        else if (!strcmp(argv[1], "load"))
                r = load(&x, &e);
        else if (!strcmp(argv[1], "whole"))
                r = fetch_whole(&x, &e);
        else
                image_archives_prune(&(struct image_list){ .v = &x, .n = 1 });
        return r < 0 ? error_print(&e) : 0;
}
