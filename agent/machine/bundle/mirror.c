#include "agent/machine/bundle/mirror.h"
#include <strings.h>

/* DaoCloud's public mirrors: github.com/DaoCloud/public-binary-files-mirror and public-image-mirror. */
#define CN_FILES "https://files.m.daocloud.io"
static const struct {
        const char *origin, *mirror;
} cn_registries[] = {
        { "registry.k8s.io", "k8s.m.daocloud.io" },
        { "ghcr.io", "ghcr.m.daocloud.io" },
        { "docker.io", "docker.m.daocloud.io" },
        { "quay.io", "quay.m.daocloud.io" },
};

int mirror_parse(const char *text, struct mirror *ret, struct error *e) {
        const char *scheme, *host;
        size_t n;

        *ret = (struct mirror){ 0 };
        if (!text)
                return 0;
        text += strspn(text, " \t");
        for (n = strlen(text); n && strchr("/ \t\r\n", text[n - 1]);)
                n--;
        if (n == 2 && !strncasecmp(text, "cn", 2)) {
                *ret = (struct mirror){ CN_FILES, true };
                return 0;
        }
        scheme = strstr(text, "://") ? "" : "https://";
        host = *scheme ? text : strstr(text, "://") + 3;
        if (host >= text + n || *host == '/' || strcspn(text, " ?#@") < n ||
            (*scheme ? !strpbrk(text, ".:")
                     : strncasecmp(text, "http://", 7) != 0 && strncasecmp(text, "https://", 8) != 0) ||
            snprintf(ret->url, sizeof ret->url, "%s%.*s", scheme, (int)n, text) >= (int)sizeof ret->url)
                return error_set(
                        e, EXIT_INPUT,
                        "--mirror: invalid value \"%s\": expected cn, or a URL without credentials such "
                        "as https://mirror.example.com/files",
                        text);
        return 0;
}

const char *mirror_file(const struct mirror *m, const char *place, char out[MIRROR_URL]) {
        snprintf(out, MIRROR_URL, "%s/%s", m && *m->url ? m->url : "https:/", place);
        return out;
}

const char *mirror_repository(const struct mirror *m, const char *image, char out[MIRROR_URL]) {
        const char *path = strchr(image, '/'), *host;
        int n_path = (int)strcspn(path, ":@");
        char origin[256];

        snprintf(origin, sizeof origin, "%.*s", (int)(path - image), image);
        if (m && *m->url && !m->cn) {
                const char *prefix = strchrnul(strstr(m->url, "://") + 3, '/');

                snprintf(out, MIRROR_URL, "%.*s/v2%s/%s%.*s", (int)(prefix - m->url), m->url, prefix, origin,
                         n_path, path);
                return out;
        }
        host = strcmp(origin, "docker.io") ? origin : "registry-1.docker.io";
        for (size_t i = 0; m && m->cn && i < ARRAY_SIZE(cn_registries); i++)
                if (!strcmp(origin, cn_registries[i].origin))
                        host = cn_registries[i].mirror;
        snprintf(out, MIRROR_URL, "https://%s/v2%.*s", host, n_path, path);
        return out;
}

const char *mirror_configured(const char *url, const char *image, char out[MIRROR_URL]) {
        const char *prefix = strchrnul(strstr(url, "://") + 3, '/'), *path = strchr(image, '/');
        bool has_api = !strncmp(prefix, "/v2/", 4) || !strcmp(prefix, "/v2");
        size_t n = strlen(prefix);

        while (n && prefix[n - 1] == '/')
                n--;
        snprintf(out, MIRROR_URL, "%.*s%s%.*s%.*s", (int)(prefix - url), url, has_api ? "" : "/v2", (int)n,
                 prefix, (int)strcspn(path, ":@"), path);
        return out;
}
