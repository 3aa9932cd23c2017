#include "agent/lifecycle/snapshot/space.h"
#include "agent/base/common/yaml.h"
#include <sys/param.h>

enum { MARGIN_PERCENT = 5 };

static const struct {
        const char *field, *signal, *otherwise;
} thresholds[] = {
        { "evictionHard", "imagefs.available", "15%" },
        { "evictionHard", "nodefs.available", "10%" },
        { "evictionSoft", "imagefs.available", "" },
        { "evictionSoft", "nodefs.available", "" },
};

/* Converts a percentage or a quantity. Returns 0 for other text, and for 100%, which disables a threshold. */
static uint64_t threshold_bytes(const char *text, uint64_t disk_size) {
        static const char prefixes[] = "kMGT";
        char *unit;
        double bytes = strtod(text, &unit);
        const char *prefix = *unit ? strchr(prefixes, *unit == 'K' ? 'k' : *unit) : NULL;

        if (*unit == '%')
                bytes = bytes * (double)disk_size / 100;
        for (const char *p = prefixes; prefix && p <= prefix; p++)
                bytes *= unit[1] == 'i' ? 1024 : 1000;
        return bytes > 0 && bytes < (double)disk_size ? (uint64_t)bytes : 0;
}

struct snapshot_limits snapshot_limits(const struct snapshot_disk *disk, const char *kubelet_config) {
        CLEANUP(ydocs_done) struct ydocs docs = { 0 };
        const struct ynode *kubelet = NULL;
        uint64_t reserve = MAX(disk->size / 100 * SNAPSHOT_FREE_PERCENT, disk->etcd_needs), highest = reserve;

        if (kubelet_config && ydocs_parse(kubelet_config, strlen(kubelet_config), "", &docs, NULL) == 0 &&
            docs.n > 0)
                kubelet = docs.items[0];
        for (size_t i = 0; i < ARRAY_SIZE(thresholds); i++) {
                const char *text = ynode_text(ynode_get(kubelet, thresholds[i].field), thresholds[i].signal);
                const uint64_t bytes = threshold_bytes(*text ? text : thresholds[i].otherwise, disk->size);

                highest = MAX(highest, bytes);
                if (bytes <= disk->available)
                        reserve = MAX(reserve, bytes);
        }
        return (struct snapshot_limits){ reserve, highest + disk->size / 100 * MARGIN_PERCENT };
}
