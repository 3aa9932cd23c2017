#include "agent/state/render/kubeconfig_server.h"
#include "agent/base/common/text_file.h"
#include "agent/base/util/file.h"
#include "pki/kubeconfig.h"

bool kubeconfig_server_is(const char *path, const char *url) {
        CLEANUP(pki_kubeconfig_done) struct pki_kubeconfig k = { 0 };
        CLEANUP(secret_freep) char *text = NULL;
        char why[200];

        return text_file_read(path, &text, NULL) == 0 && text &&
               pki_kubeconfig_parse(text, strlen(text), &k, why) == 0 && !strcmp(k.server, url);
}

int kubeconfig_server_replace(const char *path, const char *old, const char *new, struct error *e) {
        CLEANUP(secret_freep) char *text = NULL;
        size_t n = strlen(old);
        int r = text_file_read(path, &text, e);

        if (r < 0 || !text || !kubeconfig_server_is(path, old))
                return r;
        for (size_t from = 0; strstr(text + from, old);) {
                size_t at = (size_t)(strstr(text + from, old) - text);
                char *next;

                from = at + n;
                if (text[from] >= '0' && text[from] <= '9') /* a different port */
                        continue;
                if (asprintf(&next, "%.*s%s%s", (int)at, text, new, text + from) < 0)
                        return error_memory(e);
                secret_free(text);
                text = next;
                from = at + strlen(new);
        }
        return text_file_replace(path, 0600, text, e);
}
