/* Manifests that parse can be packed and unpacked again. The input is also a packed set, the list of images,
 * a node's report on it, and an archive's table of contents. */
#include "agent/base/common/jread.h"
#include "agent/machine/bundle/create.h"
#include "agent/machine/bundle/toc.h"
#include "agent/machine/images/list.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static int count(void *total, const void *data, size_t size) {
        (void)data;
        *(int64_t *)total += (int64_t)size;
        return 0;
}

static void read_toc(const char *text, size_t size) {
        CLEANUP(toc_done) struct toc t = { 0 };
        int64_t total = 0;

        if (toc_parse(text, size, &t) < 0)
                return;
        for (size_t i = 0; i <= t.n_blobs; i++) {
                toc_write_framing(&t, i, count, &total);
                total += i < t.n_blobs ? t.blobs[i].size : 0;
        }
        if (total != toc_archive_size(&t))
                abort();
}

static void read_images(const char *text, size_t size) {
        CLEANUP(jread_decref)
        json_t *node = json_pack("{s:{s:{s:s%}}}", "metadata", "annotations", IMAGE_REPORT, text, size);
        CLEANUP(image_list_done) struct image_list list = { 0 };
        struct image_report report;
        struct error e;

        (void)image_list_parse(text, size, &list, &e);
        image_report_read(node, &list, &report);
        read_toc(text, size);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        CLEANUP(manifest_set_done) struct manifest_set set = { 0 }, again = { 0 };
        CLEANUP(application_done) struct application application = { 0 };
        struct error e;

        read_images((const char *)data, size);
        if (size > 0 && *data == 'x') { /* as a zlib stream begins */
                (void)manifest_set_unpack(data, size, "x", &set, &e);
                return 0;
        }
        if (manifest_set_parse(&set, (const char *)data, size, "f", &e) < 0 || !set.n ||
            manifest_set_pack(&set, &e) < 0)
                return 0;
        (void)application_add_manifests(&application, &set, &e);
        if (manifest_set_unpack(set.packed, set.packed_size, "x", &again, &e) < 0 || again.n != set.n ||
            strcmp(again.ref, set.ref) != 0)
                abort();
        return 0;
}
