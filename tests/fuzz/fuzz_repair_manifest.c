/* Removing the repair's flags from any manifest gives the text from before they were added. */
#include "agent/lifecycle/repair/manifest.h"
#include <stdint.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        CLEANUP(freep) char *text = strndup((const char *)data, size);
        CLEANUP(freep) char *before = text ? repair_manifest_edit(text, NULL) : NULL;
        CLEANUP(freep)
        char *joining = before ? repair_manifest_edit(before, "a=https://[fd00::1]:2380") : NULL;
        CLEANUP(freep) char *after = joining ? repair_manifest_edit(joining, NULL) : NULL;

        if (after && strcmp(before, after) != 0)
                abort();
        return 0;
}
