#include "agent/base/config/flannel.h"
#include "agent/base/config/fields.h"
#include <errno.h>
#include <fnmatch.h>

#define UPSTREAM        "ghcr.io/flannel-io"
#define UPSTREAM_CHOSEN "ghcr.io:443/flannel-io"

static bool follows_image_repository(const struct config *c) {
        /* Public repositories that have only Kubernetes' own images. */
        static const char *const without_flannel[] = { "registry.k8s.io", "k8s.gcr.io",
                                                       "registry*.aliyuncs.com/google_containers",
                                                       "k8s.m.daocloud.io", "m.daocloud.io/registry.k8s.io" };

        for (size_t i = 0; i < ARRAY_SIZE(without_flannel); i++)
                if (fnmatch(without_flannel[i], c->image_repository, FNM_PATHNAME) == 0)
                        return false;
        return !c->flannel_image_repository || !strcmp(c->flannel_image_repository, UPSTREAM);
}

/* Recognizes a configuration that triarch wrote by unrelated fields that operators rarely set. */
static bool lists_all_defaults(const struct config_reader *r) {
        return config_place(r, &r->c->flannel_backend) && config_place(r, &r->c->enroll_port) &&
               config_place(r, &r->c->socket_path);
}

int config_derive_flannel(struct config_reader *r) {
        struct config *c = r->c;

        if (!config_place(r, &c->flannel_image_repository) || lists_all_defaults(r) ||
            !follows_image_repository(c))
                return 0;
        free(c->flannel_image_repository);
        c->flannel_image_repository = strdup(UPSTREAM_CHOSEN);
        return c->flannel_image_repository ? 0 : -ENOMEM;
}

bool config_keep_flannel(const struct config *stored, struct config *c) {
        if (!stored->cluster || !follows_image_repository(stored) || !c->flannel_image_repository ||
            strcmp(c->flannel_image_repository, UPSTREAM_CHOSEN) != 0)
                return false;
        memcpy(c->flannel_image_repository, UPSTREAM, sizeof UPSTREAM); /* the shorter text */
        return true;
}

const char *config_flannel_repository(const struct config *c) {
        const char *given = c->flannel_image_repository;

        if (follows_image_repository(c))
                return c->image_repository;
        return given && strcmp(given, UPSTREAM_CHOSEN) != 0 ? given : UPSTREAM;
}
