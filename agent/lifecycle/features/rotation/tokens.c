#include "agent/lifecycle/features/rotation/tokens.h"
#include "agent/base/clients/kube.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/time_text.h"
#include "agent/base/util/file.h"
#include "pki/base64.h"
#include <sys/param.h>

enum { DAY_S = 86400, RELOAD_S = 600 };

/* The plugins of flannel and Cilium do not contact the API server. Canal has a container of Calico too. */
static bool needs_no_token(const json_t *spec) {
        const json_t *container;
        size_t i;

        json_array_foreach(json_object_get(spec, "containers"), i, container) {
                const char *image = json_text(container, "image"), *slash = strrchr(image, '/'),
                           *name = slash ? slash : image;

                if (!strstr(name, "flannel") && !strstr(name, "cilium"))
                        return false;
        }
        return true;
}

static bool is_unsearched_cni_dir(const json_t *volume, bool searched) {
        const char *dir = json_text(json_object_get(volume, "hostPath"), "path");

        return token_files_cover(dir) ? !searched : strstr(dir, "/net.d") != NULL;
}

/* A kubelet replaces a token after 80% of its lifetime, or after a day. */
static bool has_long_token(const json_t *volume, time_t elapsed_s) {
        const json_t *source;
        size_t i;

        json_array_foreach(json_at(volume, "projected", "sources"), i, source) {
                const json_t *token = json_object_get(source, "serviceAccountToken");
                json_int_t lifetime_s = json_int(token, "expirationSeconds");
                json_int_t kept_s = MIN(lifetime_s / 5 * 4, DAY_S) + RELOAD_S;

                if (kept_s > ROTATION_TOKENS_S && kept_s > elapsed_s)
                        return true;
        }
        return false;
}

/* The pod's start counts, because a restarted container gets the token that its volume already has. */
bool rotation_pod_keeps_token(const json_t *pod, bool searched, time_t issued, time_t now) {
        const json_t *spec = json_object_get(pod, "spec"), *status = json_object_get(pod, "status"), *volume;
        const char *started = json_text(status, "startTime"), *phase = json_text(status, "phase");
        size_t i;

        if (!*started || time_text_seconds(started) >= issued || !strcmp(phase, "Succeeded") ||
            !strcmp(phase, "Failed"))
                return false;
        json_array_foreach(json_object_get(spec, "volumes"), i, volume) {
                if (has_long_token(volume, now - issued) ||
                    (is_unsearched_cni_dir(volume, searched) && !needs_no_token(spec)))
                        return true;
        }
        return false;
}

bool rotation_secret_has_token(const json_t *secret, struct pki_id signer, time_t now) {
        const json_t *value;
        const char *key;

        json_object_foreach(json_object_get(secret, "data"), key, value) {
                CLEANUP(secret_freep) char *text = NULL;
                struct pki_id found;

                if (!json_is_string(value) || pki_base64_decode(json_string_value(value), &text) < 0)
                        continue;
                for (const char *at = text; token_files_next_signer(&at, now, &found);)
                        if (pki_id_same(found, signer))
                                return true;
        }
        return false;
}
