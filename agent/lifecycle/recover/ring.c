/* The key ring in a recovery. The data may be under providers that this master no longer accepts, or not yet.
 * The master then accepts them too, and keeps its active provider (agent/state/keys/rules.h). */
#include "agent/base/common/text_file.h"
#include "agent/base/util/encoding.h"
#include "agent/base/util/file.h"
#include "agent/lifecycle/features/encryption/purge.h"
#include "agent/lifecycle/recover/priv.h"
#include "agent/lifecycle/rollout/core/plan.h"
#include "agent/setup/init/phase.h"
#include "agent/state/keys/rules.h"
#include "agent/state/render/encryption.h"
#include "agent/state/render/live_config.h"
#include <glob.h>
#include <inttypes.h>

#define STATE_FILE RECOVER_DIR "/keys" /* key_state_path() of the new state; only if the state changes */

/* ---- planning ---- */

struct census {
        char prefix[SECRETS_PREFIX];
        struct key_state used; /* may be empty */
        bool too_many;
};

static int note_provider(void *userdata, const struct database_key *key) {
        struct census *c = userdata;
        char provider[SECRETS_PROVIDER];
        struct key_id id;

        if (!span_begins(key->name, c->prefix))
                return 0;
        secrets_provider(key->value.data, key->value.size, provider);
        if (!key_id_parse(provider, strlen(provider), &id))
                return 0;
        if (c->used.n == 0)
                c->used.v[c->used.n++] = id;
        c->too_many = !key_state_accept(&c->used, id);
        return c->too_many; /* ends the walk */
}

/* Each EncryptionConfiguration of the ring has a copy of its keys. */
static bool add_from_configuration(struct keyring *ring, struct key_id id, const char *text) {
        static const char mark[] = "secret: \"";
        uint8_t secret[RING_KEY_SIZE + 1]; /* base64 decodes to a multiple of three bytes */
        char hex[2 * RING_KEY_SIZE + 1];
        bool found = false;

        for (const char *s = text; !found && (s = strstr(s, mark));) {
                s += strlen(mark);
                if (base64_decode(s, strcspn(s, "\""), secret, sizeof secret) != RING_KEY_SIZE)
                        continue;
                hex_encode(secret, RING_KEY_SIZE, hex);
                found = keyring_add_text(ring, id, hex);
        }
        secret_wipe(secret, sizeof secret);
        secret_wipe(hex, sizeof hex);
        return found;
}

static bool add_from_configurations(const char *root, const char *dir, struct keyring *ring,
                                    struct key_id id) {
        CLEANUP(globfree) glob_t files = { 0 };
        char pattern[PATH_MAX];
        bool found = false;

        if (snprintf(pattern, sizeof pattern, "%s%s/" KEY_RING_DIR "/*%s*.yaml", root, dir, id.v) < PATH_MAX)
                (void)glob(pattern, 0, NULL, &files);
        for (size_t i = 0; i < files.gl_pathc && !found; i++) {
                CLEANUP(secret_freep) char *text = NULL;

                found = file_read(files.gl_pathv[i], SNAPSHOT_FILE_MAX, &text, NULL) == 0 &&
                        add_from_configuration(ring, id, text);
        }
        return found;
}

static bool add_key(const struct recover *x, const struct config *c, struct keyring *ring, struct key_id id) {
        const struct source *snapshot = x->donor ?: x->source;
        CLEANUP(secret_freep) char *text = NULL;
        const struct source_file *f = NULL;
        char path[PATH_MAX];

        if (keyring_key_path(c->cert_dir, id, path))
                text = recover_file(x, path);
        if (snapshot && keyring_key_path(snapshot->verdict.about.cert_dir, id, path))
                f = source_file(snapshot, path);
        return keyring_add_text(ring, id, text) || (f && keyring_add_text(ring, id, f->text)) ||
               add_from_configurations(x->root, c->cert_dir, ring, id);
}

const struct key_id *recover_ring_load(const struct recover *x, const struct config *c,
                                       const struct key_state *keys, struct keyring *ret) {
        const struct key_id *missing;

        while ((missing = keyring_missing(ret, keys)) && add_key(x, c, ret, *missing))
                ;
        return missing;
}

/* A new key takes the place of a lost active one, so that Secrets stay encrypted. */
static int give_up_key(struct recover *x, size_t i, struct error *e) {
        struct key_state *s = &x->keys;

        x->keys_change = true;
        recover_warn(x, "the encryption key %s is lost%s", s->v[i].v, i ? "" : ", so a new key replaces it");
        if (i == 0)
                return keyring_generate(&x->ring, &s->v[0], e);
        s->has_next &= i != s->n - 1;
        s->n--;
        memmove(&s->v[i], &s->v[i + 1], (s->n - i) * sizeof *s->v);
        return 0;
}

static int find_keys(struct recover *x, struct error *e) {
        const struct key_id *lost;
        char path[PATH_MAX];
        int r;

        while ((lost = recover_ring_load(x, x->config, &x->keys, &x->ring))) {
                if (x->drop_unreadable) {
                        if ((r = give_up_key(x, (size_t)(lost - x->keys.v), e)) < 0)
                                return r;
                        continue;
                }
                (void)keyring_key_path(x->config->cert_dir, *lost, path);
                error_set(e, EXIT_PREFLIGHT,
                          "the Secrets need the encryption key %s, which this machine does not have. Copy %s "
                          "from another master's disk or from a snapshot",
                          lost->v, path);
                return recover_key_is_lost(e);
        }
        return 0;
}

int recover_ring_plan(struct recover *x, const struct static_pod *api, struct error *e) {
        const struct key_state configured = key_state_of(x->config);
        struct key_state runs = configured;
        struct census c = { 0 };
        int r;

        x->keys = KEY_STATE_OFF;
        if (api ? !encryption_of_pod(api, &runs)
                : config_argument(&x->config->api_server.extra_args, KEY_FLAG) != NULL)
                return 0;
        if (x->files_only) { /* the state stays */
                x->keys = runs;
                return find_keys(x, e);
        }
        secrets_prefix(api ? static_pod_flag(api, "etcd-prefix")
                           : config_argument(&x->config->api_server.extra_args, "etcd-prefix"),
                       c.prefix);
        if ((r = database_each(&x->source->db, note_provider, &c)) < 0)
                return source_read_failed(x->source, r, e);
        if (c.too_many || !key_recovered(&runs, &configured, &c.used, &x->keys))
                return error_set(e, EXIT_PREFLIGHT,
                                 "this master and the data together need more than %d encryption keys. Use a "
                                 "newer snapshot",
                                 KEY_STATE_MAX);
        x->keys_change = !key_state_same(&x->keys, &runs) || !key_state_same(&x->keys, &configured);
        return find_keys(x, e);
}

/* ---- changing the master ---- */

int recover_ring_store(struct recover *x, struct error *e) {
        const char *dir = x->config->cert_dir;
        char file[PATH_MAX], path[PATH_MAX];
        int r;

        if ((r = keyring_store(x->root, dir, &x->ring, e)) < 0 ||
            (r = keyring_install(x->root, dir, &x->keys, e)) < 0)
                return r;
        if ((r = root_path(file, x->root, STATE_FILE)) == 0)
                r = x->keys_change && key_state_path(&x->keys, dir, path) ? file_write_text(file, 0600, path)
                                                                          : file_remove(file);
        return r < 0 ? error_errno(e, r, STATE_FILE, "failed to write") : 0;
}

/* Edits the text, because the manifest may have manual changes. Returns NULL if there is no place for it. */
static char *with_flag(const char *manifest, const struct static_pod *api, const char *path) {
        const char *old = static_pod_flag(api, KEY_FLAG);
        const char *value = old && *old ? strstr(manifest, old) : NULL;
        const char *next = strstr(manifest, "- --etcd-servers=");
        const char *line = next ? memrchr(manifest, '\n', next - manifest) : NULL;
        char *text;
        int n;

        if (value)
                n = asprintf(&text, "%.*s%s%s", (int)(value - manifest), manifest, path, value + strlen(old));
        else if (line)
                n = asprintf(&text, "%.*s- --" KEY_FLAG "=%s%s", (int)(next - manifest), manifest, path,
                             line);
        else
                return NULL;
        return n < 0 ? NULL : text;
}

static int put_manifest(const struct recover *x, const char *path, struct error *e) {
        CLEANUP(static_pod_done) struct static_pod api = { 0 };
        CLEANUP(secret_freep) char *old = NULL, *new = NULL;
        char file[PATH_MAX];
        int r;

        if ((r = root_path_below(file, x->root, POD_PARKED_DIR, control_pod_file(POD_APISERVER))) < 0)
                return r;
        if ((r = text_file_read(file, &old, e)) < 0)
                return r;
        if (!old) /* a witness has no API server */
                return 0;
        if ((r = static_pod_parse(old, strlen(old), file, &api, e)) < 0)
                return r;
        if (!(new = with_flag(old, &api, path)))
                return error_file(e, -EINVAL, file, "failed to edit the manifest. Add --" KEY_FLAG "=%s",
                                  path);
        return text_file_replace(file, 0600, new, e);
}

static int put_keys(struct config *c, const void *keys) {
        return key_state_put(keys, c);
}

int recover_ring_apply(struct recover *x, struct error *e) {
        CLEANUP(freep) char *path = NULL;
        char file[PATH_MAX];
        struct key_state keys;
        int r;

        if ((r = root_path(file, x->root, STATE_FILE)) < 0 || (r = text_file_read(file, &path, e)) < 0)
                return r;
        if (!path)
                return 0;
        if (!key_state_from_path(path, &keys))
                return error_file(e, -EBADMSG, file, "the file is damaged");
        recover_log("adding the encryption keys that the recovered Secrets need");
        if ((r = put_manifest(x, path, e)) < 0)
                return r;
        return recover_config_edit(x, put_keys, &keys, e);
}

/* ---- after the API server has started ---- */

/* Tells whether a stored ClusterConfiguration names this master's encryption file. It is searched as text,
 * because kubeadm or any release may have written it. */
static bool names_own_keys(const struct config *c, const char *text) {
        const struct key_state keys = key_state_of(c);
        char path[PATH_MAX];

        if (key_state_is_off(&keys))
                return !strstr(text, "/" KEY_RING_DIR "/encryption-");
        return key_state_path(&keys, c->cert_dir, path) && strstr(text, path);
}

/* The other settings in the ConfigMap stay as the data has them. */
int recover_ring_publish(const struct recover *x, struct kube *k, struct error *e) {
        static const struct kube_ref ref = { "v1", "ConfigMap", "kube-system", "kubeadm-config" };
        CLEANUP(config_freep) struct config *live = NULL;
        CLEANUP(jread_decref) json_t *map = NULL;
        const char *text;
        int r = kube_get(k, &ref, &map, e);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        text = kube_string(map, "data", "ClusterConfiguration", NULL);
        if (!text)
                return 0;
        /* The files with which the controller manager signs depend on the stage of the cluster CA. */
        if (!x->config->rotation.records[PKI_KIND_CLUSTER] && names_own_keys(x->config, text))
                return 0;
        if ((r = live_config_by(x->config, x->root, k, &live, e)) < 0)
                return r;
        return phase_upload_config(&(struct phase_ctx){ .config = live ? live : x->config, .root = x->root },
                                   "kubeadm", e);
}

void recover_ring_rewrite(const struct recover *x, struct kube *k) {
        const struct key_state keys = key_state_of(x->config);
        struct secrets_rewrite w = { 0 };
        char prefix[SECRETS_PREFIX];
        struct error e;
        int r = 0;

        if (keys.n == 1)
                return;
        purge_prefix(x->config, prefix);
        while (k && !key_id_is_identity(keys.v[0]) && r == 0 && !w.clean)
                r = secrets_rewrite_page(&(struct secrets_store){ &x->client, prefix }, k, keys.v[0], &w, &e);
        if (r < 0)
                recover_log("warning: %s", e.message);
        else if (w.rewritten)
                recover_log("rewrote %" PRIu64 " Secrets with the key %s", w.rewritten, keys.v[0].v);
        recover_log("the API server accepts more than one encryption provider. After `triarch maintenance "
                    "resume`, "
                    "run `triarch secrets-encrypt %s` to drop the others",
                    key_id_is_identity(keys.v[0]) && !keys.has_next ? "disable" : "enable");
}
