#include "agent/lifecycle/snapshot/size.h"
#include "agent/base/util/macros.h"
#include <stdio.h>

const char *snapshot_size_text(uint64_t bytes, char out[SNAPSHOT_TEXT]) {
        static const char *const units[] = { "KiB", "MiB", "GiB", "TiB" };
        double n = (double)bytes / 1024;
        size_t i = 0;

        for (; n >= 1024 && i + 1 < ARRAY_SIZE(units); i++)
                n /= 1024;
        snprintf(out, SNAPSHOT_TEXT, "%.1f %s", n, units[i]);
        return out;
}
