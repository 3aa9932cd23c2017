/* Manifests that parse can be packed and unpacked again. The input is also a packed set, the list of images,
 * and a node's report on it. */
#include "agent/base/common/jread.h"
#include "agent/machine/bundle/create.h"
#include "agent/machine/images/list.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_images(const char *text, size_t size) {
        CLEANUP(jread_decref)
        json_t *node = json_pack("{s:{s:{s:s%}}}", "metadata", "annotations", IMAGE_REPORT, text, size);
        CLEANUP(image_list_done) struct image_list list = { 0 };
        struct image_report report;
        struct error e;

        (void)image_list_parse(text, size, &list, &e);
        image_report_read(node, &list, &report);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        CLEANUP(manifest_set_done) struct manifest_set set = { 0 }, again = { 0 };
        CLEANUP(str_list_done) struct str_list images = { 0 };
        struct error e;

        read_images((const char *)data, size);
        if (size > 0 && *data == 'x') { /* as a zlib stream begins */
                (void)manifest_set_unpack(data, size, "x", &set, &e);
                return 0;
        }
        if (manifest_set_parse(&set, (const char *)data, size, "f", &e) < 0 || !set.n ||
            manifest_set_pack(&set, &e) < 0)
                return 0;
        (void)bundle_images_of(&set, &images, &e);
        if (manifest_set_unpack(set.packed, set.packed_size, "x", &again, &e) < 0 || again.n != set.n ||
            strcmp(again.ref, set.ref) != 0)
                abort();
        return 0;
}
