#include "agent/state/render/rotation_pods.h"
#include "agent/state/keys/rotation_rules.h"
#include "pki/authority.h"
#include <errno.h>
#include <fnmatch.h>

#define KIND(k) (1U << PKI_KIND_##k)

/* The mark is a hash of the views and not of the records, so that a stage that changes no file restarts
 * nothing. FNV-1a is enough, because the IDs are hashes already. */
static void mark_views(const struct rotations *all, unsigned kinds, char out[17]) {
        uint64_t hash = UINT64_C(0xcbf29ce484222325);
        char text[2 * PKI_ID_DIGITS + 1];

        *out = '\0';
        for (enum pki_kind k = 0; k < PKI_KINDS; k++) {
                const struct pki_trust_set v = rotation_trust(&all->v[k]);

                if (!(kinds >> k & 1) || all->v[k].stage == ROTATION_NONE)
                        continue;
                snprintf(text, sizeof text, "%s%s", v.issuer.v, v.both ? v.other.v : "");
                for (const char *c = text; *c; c++)
                        hash = (hash ^ (uint8_t)*c) * UINT64_C(0x100000001b3);
                snprintf(out, 17, "k%015llx", (unsigned long long)(hash >> 4));
        }
}

void rotation_marks_of(const struct config *c, struct rotation_marks *ret) {
        const struct rotations all = rotations_of(c);
        const unsigned etcd = rotation_etcd_restarts(&all.v[PKI_KIND_ETCD]);

        *ret = (struct rotation_marks){ 0 };
        if (etcd > 0)
                snprintf(ret->etcd, sizeof ret->etcd, "k%u", etcd);
        mark_views(&all, KIND(CLUSTER) | KIND(ETCD) | KIND(FRONT_PROXY) | KIND(SERVICE_ACCOUNT),
                   ret->apiserver);
        mark_views(&all, KIND(CLUSTER) | KIND(SERVICE_ACCOUNT), ret->controller_manager);
        mark_views(&all, KIND(CLUSTER), ret->scheduler);
}

size_t rotation_signing_of(const struct config *c, struct rotation_signing *ret) {
        const struct rotations all = rotations_of(c);
        const struct pki_trust_set v = rotation_trust(&all.v[PKI_KIND_CLUSTER]);
        const struct pki_params p = { .root = "", .cert_dir = c->cert_dir };

        if (!v.both || !pki_authority_path(&p, v.issuer, PKI_AUTHORITY_PUBLIC, ret->paths[0]) ||
            !pki_authority_path(&p, v.issuer, PKI_AUTHORITY_KEY, ret->paths[1]))
                return 0;
        ret->args[0] = (struct name_value){ (char *)"cluster-signing-cert-file", ret->paths[0] };
        ret->args[1] = (struct name_value){ (char *)"cluster-signing-key-file", ret->paths[1] };
        return ROTATION_SIGNING_ARGS;
}

int rotation_render_cluster(const struct config *c, bool external_ca, char **ret, size_t *ret_size) {
        const struct name_values *own = &c->controller_manager.extra_args;
        CLEANUP(freep) struct name_value *args = calloc(own->n + ROTATION_SIGNING_ARGS, sizeof *args);
        struct config all = *c; /* a shallow copy */
        struct rotation_signing signing;
        const size_t n = external_ca ? 0 : rotation_signing_of(c, &signing);
        size_t used = 0;

        if (!args)
                return -ENOMEM;
        for (size_t i = 0; i < own->n; i++)
                args[used++] = own->items[i];
        for (size_t i = 0; i < n; i++)
                if (!config_argument(own, signing.args[i].name))
                        args[used++] = signing.args[i];
        all.controller_manager.extra_args = (struct name_values){ args, used };
        return config_render_cluster(&all, ret, ret_size);
}

bool rotation_is_signing_file(const char *path) {
        return fnmatch("/*" PKI_RING_DIR "/" PKI_AUTHORITY_PREFIX "????????????????.???", path, 0) == 0;
}
