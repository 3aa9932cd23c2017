#include "agent/lifecycle/node/kubelet.h"
#include "agent/base/common/duration.h"
#include "agent/base/util/text.h"
#include "agent/state/generation/fields.h"
#include "templates/removed.h"
#include "templates/reserve.h"
#include <errno.h>

/* kubeadm writes "0s" for a duration that is not set. */
static bool is_empty(const struct ynode *n) {
        return !n || (n->kind == YNODE_SCALAR && (ynode_is_null(n) || !*n->value || !strcmp(n->value, "0s")));
}

/* It also writes 0 for three fields of `logging`. Any other 0, such as readOnlyPort's, is deliberate. */
static bool is_unset(const char *key, const struct ynode *n) {
        return is_empty(n) ||
               (!strcmp(field_text(n), "0") && (!strcmp(key, "flushFrequency") || !strcmp(key, "verbosity") ||
                                                !strcmp(key, "infoBufferSize")));
}

/* kubeadm also normalizes durations: "1m" becomes "1m0s". */
static bool is_same(const struct ynode *a, const struct ynode *b) {
        uint64_t x, y;

        if (is_empty(a) || is_empty(b))
                return is_empty(a) && is_empty(b);
        return ynode_equal(a, b) || (a->value && b->value && duration_parse(a->value, &x) == 0 &&
                                     duration_parse(b->value, &y) == 0 && x == y);
}

static bool is_map(const struct ynode *n) {
        return n && n->kind == YNODE_MAP;
}

static void note_kept(struct kubelet_merge *m, const char *key) {
        text_append(m->kept, sizeof m->kept, "%s%s", *m->kept ? ", " : "", key);
}

/* `old` and `new` may be NULL. Returns the number of changes, or -ENOMEM. */
static int merge_map(struct kubelet_merge *m, const struct ynode *old, const struct ynode *new,
                     struct ynode *live);

static int merge_key(struct kubelet_merge *m, const char *key, const struct ynode *old,
                     const struct ynode *new, struct ynode *map) {
        struct ynode *live = ynode_get(map, key);

        if (is_same(old, new) || is_same(live, new))
                return 0;
        if (is_map(live) && (new ? is_map(new) : is_map(old) && !is_same(live, old)))
                return merge_map(m, is_map(old) ? old : NULL, new, live);
        if (!is_same(live, old) && !is_unset(key, live)) {
                note_kept(m, key);
                return 0;
        }
        if (new)
                return ynode_put(map, key, ynode_copy(new)) < 0 ? -ENOMEM : 1;
        ynode_free(ynode_take(map, key));
        return 1;
}

static int merge_map(struct kubelet_merge *m, const struct ynode *old, const struct ynode *new,
                     struct ynode *live) {
        int changes = 0, r = 0;

        for (size_t i = 0; new && i < new->n && r >= 0; i++) {
                const char *key = new->keys[i]->value;

                changes += r = merge_key(m, key, ynode_get(old, key), new->items[i], live);
        }
        for (size_t i = 0; old && i < old->n && r >= 0; i++)
                if (!ynode_get(new, old->keys[i]->value))
                        changes += r = merge_key(m, old->keys[i]->value, old->items[i], NULL, live);
        return r < 0 ? r : changes;
}

static int parse_map(const char *text, const char *name, struct ydocs *ret, struct error *e) {
        int r = ydocs_parse(text, strlen(text), name, ret, e);

        if (r == 0 && (ret->n == 0 || !is_map(ret->items[0])))
                return error_at(e, name, 0, 0, "expected a KubeletConfiguration");
        return r;
}

static bool has_reserve_flag(const char *flags) {
        char name[32], value[256];

        for (const char *s = flags ?: ""; (s = strstr(s, "--")); s += 2)
                if (sscanf(s, "--%31[^= ]=%255s", name, value) == 2 && tmpl_reserve_is_flag(name, value))
                        return true;
        return false;
}

/* The same workers go without the default reserve as at a join (templates/component.h). */
static bool omits_default_reserve(const struct kubelet_merge *m, const struct ynode *old,
                                  const struct ynode *live) {
        if (tmpl_reserve_is_default(live))
                return false;
        return m->small || m->enforces || has_reserve_flag(m->flags) || tmpl_reserve_node_declines(old, live);
}

int kubelet_config_merge(struct kubelet_merge *m, char **ret, struct error *e) {
        CLEANUP(ydocs_done) struct ydocs old = { 0 }, new = { 0 }, live = { 0 };
        struct ynode *before;
        size_t size;
        int r;

        *ret = NULL;
        *m->kept = '\0';
        if (m->old) {
                if ((r = parse_map(m->old, "the previous kubelet configuration", &old, e)) < 0)
                        return r;
        }
        if ((r = parse_map(m->new, "the cluster's kubelet configuration", &new, e)) < 0 ||
            (r = parse_map(m->live, KUBELET_CONFIG_FILE, &live, e)) < 0)
                return r;
        before = m->old ? old.items[0] : NULL;
        if (omits_default_reserve(m, before, live.items[0])) {
                tmpl_reserve_remove(before);
                tmpl_reserve_remove(new.items[0]);
        }
        r = merge_map(m, before, new.items[0], live.items[0]);
        if (r > 0) /* a value has changed */
                r = ynode_render_as_kubeadm(live.items[0], ret, &size);
        return r < 0 ? error_memory(e) : 0;
}

/* ---- flags ---- */

#define WORD_END " \t\r\n\"'"

int kubelet_flags_upgrade(const char *flags, const char *version, char **ret) {
        static const char flag[] = "--pod-infra-container-image=";
        const char *begin = strstr(flags, flag), *end;
        char unused[512];

        *ret = NULL;
        if (!begin ||
            !tmpl_removed_arg("kubelet", version, "pod-infra-container-image", "", unused, sizeof unused))
                return 0;
        end = begin + strcspn(begin, WORD_END);
        if (*end == ' ')
                end++;
        else if (begin > flags && begin[-1] == ' ')
                begin--;
        if (asprintf(ret, "%.*s%s", (int)(begin - flags), flags, end) >= 0)
                return 0;
        *ret = NULL;
        return -ENOMEM;
}

/* A flag overrides the field. */
static void find_setting(const char *flags, const char *flag, const struct ynode *field, const char *unset,
                         char *out, size_t size) {
        const char *at = flags ? strstr(flags, flag) : NULL,
                   *found = at ? at + strlen(flag) : field_text(field);

        if (!*found)
                found = unset;
        snprintf(out, size, "%.*s", (int)strcspn(found, WORD_END), found);
}

static const struct ynode *top_of(const char *config, struct ydocs *docs) {
        struct error unused;

        return config && parse_map(config, "", docs, &unused) == 0 ? docs->items[0] : NULL;
}

const char *kubelet_cri_socket(const char *config, const char *flags, char out[KUBELET_SOCKET]) {
        CLEANUP(ydocs_done) struct ydocs docs = { 0 };

        find_setting(flags, "--container-runtime-endpoint=",
                     ynode_get(top_of(config, &docs), "containerRuntimeEndpoint"),
                     "unix:///var/run/containerd/containerd.sock", out, KUBELET_SOCKET);
        return out;
}

void kubelet_tls_of(const char *config, const char *flags, struct kubelet_tls *ret) {
        CLEANUP(ydocs_done) struct ydocs docs = { 0 };
        const struct ynode *top = top_of(config, &docs),
                           *x509 = ynode_get(ynode_get(top, "authentication"), "x509");
        char requests[8];

        find_setting(flags, "--client-ca-file=", ynode_get(x509, "clientCAFile"), "", ret->client_ca,
                     PATH_MAX);
        find_setting(flags, "--tls-cert-file=", ynode_get(top, "tlsCertFile"),
                     "/var/lib/kubelet/pki/kubelet.crt", ret->crt, PATH_MAX);
        find_setting(flags, "--rotate-server-certificates", ynode_get(top, "serverTLSBootstrap"), "false",
                     requests, sizeof requests);
        ret->requests = !strcasestr(requests, "false");
}
