#include "agent/base/config/reserve.h"
#include "agent/base/common/root_file.h"
#include "agent/base/config/kubelet_document.h"
#include "templates/reserve.h"
#include <errno.h>

int reserve_add(struct config *c) {
        CLEANUP(ynode_freep) struct ynode *kubelet = NULL;
        int r = kubelet_document_parse(c->kubelet_config_text, &kubelet);

        if (r < 0)
                return r;
        if (tmpl_reserve_is_set(kubelet))
                return 0;
        if ((r = tmpl_reserve_add(kubelet)) < 0)
                return r;
        return kubelet_document_store(c, kubelet);
}

int reserve_inherit(struct config *c, const char *current) {
        CLEANUP(ynode_freep) struct ynode *kubelet = NULL;

        if (kubelet_document_parse(current, &kubelet) == -ENOMEM)
                return -ENOMEM;
        if (!tmpl_reserve_is_default(kubelet))
                return 0;
        return reserve_add(c);
}

bool reserve_fits(const char *root) {
        static const char label[] = "MemTotal:";
        CLEANUP(freep) char *text = root_read(root, "/proc/meminfo");
        const char *line = text ? strstr(text, label) : NULL;

        return !line || strtoull(line + strlen(label), NULL, 10) / 1024 >= MASTER_MEMORY_MB;
}
