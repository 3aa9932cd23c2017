#include "agent/lifecycle/features/encryption/lost_key.h"
#include "agent/base/util/file.h"
#include "agent/lifecycle/features/encryption/purge.h"
#include "agent/state/render/encryption.h"

enum { CONFIGURATION_MAX = 1 << 20 };

/* A file that cannot be found or read for another reason may have the key. */
static bool operator_lacks(const char *name) {
        CLEANUP(static_pod_done) struct static_pod api = { 0 };
        CLEANUP(secret_freep) char *text = NULL;
        char path[PATH_MAX];
        const char *flag;
        int r;

        if (static_pod_load("", "kube-apiserver", &api, NULL) < 0)
                return false;
        if (!(flag = static_pod_flag(&api, KEY_FLAG)))
                return true;
        if (static_pod_host_path(&api, flag, path) < POD_MOUNT_FILE)
                return false;
        r = file_read(path, CONFIGURATION_MAX, &text, NULL);
        return r == -ENOENT || (r == 0 && !strstr(text, name));
}

bool lost_key_is(const struct config *own, const char *provider) {
        CLEANUP(keyring_done) struct keyring ring = { 0 };
        const char *colon = strrchr(provider, ':');
        struct key_state state = { .n = 1 };

        if (!key_id_parse(provider, strlen(provider), state.v))
                return colon && operator_lacks(colon + 1);
        keyring_load("", own->cert_dir, &state, &ring);
        return keyring_missing(&ring, &state) && operator_lacks(provider);
}

struct search {
        const struct config *own;
        char last[SECRETS_PROVIDER]; /* most Secrets have the same provider */
};

static int stop_at_lost(void *userdata, const char *, const char *provider) {
        struct search *s = userdata;

        if (!strcmp(s->last, provider))
                return 0;
        snprintf(s->last, sizeof s->last, "%s", provider);
        return lost_key_is(s->own, provider) ? -ENOKEY : 0;
}

int lost_key_find(const struct config *own, const struct etcd_client *etcd, char ret[SECRETS_PROVIDER],
                  struct error *e) {
        struct search s = { .own = own };
        char prefix[SECRETS_PREFIX];
        int r;

        purge_prefix(own, prefix);
        r = secrets_each(&(struct secrets_store){ etcd, prefix }, stop_at_lost, &s, e);
        if (r != -ENOKEY)
                return r < 0 ? r : 0;
        memcpy(ret, s.last, sizeof s.last);
        return 1;
}

const char *lost_key_remedy(const struct config *own, const char *provider, char *out, size_t size) {
        char path[PATH_MAX];
        struct key_id id;

        if (key_id_parse(provider, strlen(provider), &id) && keyring_key_path(own->cert_dir, id, path))
                snprintf(out, size, "Copy %.500s from another master or from a snapshot. " LOST_KEY_ADVICE,
                         path);
        else
                snprintf(out, size, "Add the key to the API server's --" KEY_FLAG " file. " LOST_KEY_ADVICE);
        return out;
}
