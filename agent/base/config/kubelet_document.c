#include "agent/base/config/kubelet_document.h"
#include "templates/manifest.h"

int kubelet_document_parse(const char *text, struct ynode **ret) {
        if (!text)
                text = "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n";
        return tmpl_doc_parse(text, strlen(text), "", ret, NULL);
}

int kubelet_document_store(struct config *c, const struct ynode *kubelet) {
        char *text;
        size_t size;
        int r = ynode_render(kubelet, &text, &size);

        if (r < 0)
                return r;
        free(c->kubelet_config_text);
        c->kubelet_config_text = text;
        return 0;
}
