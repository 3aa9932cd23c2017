#include "templates/versions.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define V31 (TMPL_ETCD_LIVEZ | TMPL_V1BETA4 | TMPL_PKI_PARTS | TMPL_NODE_RESOLVER)
#define V32 (V31 | TMPL_SCHEDULER_LIVEZ | TMPL_DNS_UNCACHED)
#define V33 (V32 | TMPL_LOCAL_KUBELET)
#define V34 (V33 | TMPL_PROBE_PORT | TMPL_ETCD_36 | TMPL_INSTANCE_CONFIG | TMPL_ECDSA_P384)
#define V35 (V34 | TMPL_NO_PAUSE_FLAG | TMPL_HTTP_ENDPOINTS | TMPL_CGROUP_V2)
#define V36 (V35 | TMPL_NO_FLEXVOLUME | TMPL_ETCD_36_ALWAYS | TMPL_EXTRA_ARGS_LAST)
#define V37 (V36 | TMPL_PROXY_MODE)

/* The rows are in ascending order. Sources:
 * - 1.31 to 1.38: the kubeadm source code of those releases (cmd/kubeadm/app/constants, phases, features,
 *   util) and their changelogs. kubeadm 1.36.2 was also run.
 * - 1.29 and 1.30: public manifests, and the published output of `kubeadm config images list` for 1.29.0
 *   to 1.29.6, 1.29.9, 1.29.13, 1.30.0 to 1.30.2, 1.30.4, 1.30.5 and 1.30.14. The patch levels in between
 *   use the earlier row.
 *
 * The order of extra arguments changed in 1.32.12, 1.33.8, 1.34.4, 1.35.1 and 1.36.0. */
static const struct tmpl_version versions[] = {
        /* minor and patch, etcd, CoreDNS, pause, the oldest external etcd, traits */
        { 29, 0, "3.5.10-0", "v1.11.1", "3.9", "3.4.13", 0 },
        { 29, 3, "3.5.12-0", "v1.11.1", "3.9", "3.4.13", 0 },
        { 29, 9, "3.5.15-0", "v1.11.1", "3.9", "3.4.13", 0 },
        { 29, 13, "3.5.16-0", "v1.11.1", "3.9", "3.4.13", 0 },
        { 30, 0, "3.5.12-0", "v1.11.1", "3.9", "3.4.13", 0 },
        { 30, 5, "3.5.15-0", "v1.11.3", "3.9", "3.4.13", 0 },
        { 31, 0, "3.5.15-0", "v1.11.1", "3.10", "3.5.11", V31 },
        { 31, 1, "3.5.15-0", "v1.11.3", "3.10", "3.5.11", V31 },
        { 31, 14, "3.5.24-0", "v1.11.3", "3.10", "3.5.24", V31 },
        { 32, 0, "3.5.16-0", "v1.11.3", "3.10", "3.5.11", V32 },
        { 32, 10, "3.5.24-0", "v1.11.3", "3.10", "3.5.24", V32 },
        { 32, 12, "3.5.24-0", "v1.11.3", "3.10", "3.5.24", V32 | TMPL_EXTRA_ARGS_LAST },
        { 33, 0, "3.5.21-0", "v1.12.0", "3.10", "3.5.11", V33 },
        { 33, 6, "3.5.24-0", "v1.12.0", "3.10", "3.5.24", V33 },
        { 33, 8, "3.5.24-0", "v1.12.0", "3.10", "3.5.24", V33 | TMPL_EXTRA_ARGS_LAST },
        { 34, 0, "3.6.4-0", "v1.12.1", "3.10.1", "3.5.21", V34 },
        { 34, 2, "3.6.5-0", "v1.12.1", "3.10.1", "3.5.24", V34 },
        { 34, 4, "3.6.5-0", "v1.12.1", "3.10.1", "3.5.24", V34 | TMPL_EXTRA_ARGS_LAST },
        { 35, 0, "3.6.6-0", "v1.13.1", "3.10.1", "3.5.24", V35 },
        { 35, 1, "3.6.6-0", "v1.13.1", "3.10.1", "3.5.24", V35 | TMPL_EXTRA_ARGS_LAST },
        { 36, 0, "3.6.8-0", "v1.14.2", "3.10.2", "3.5.24", V36 },
        { 37, 0, "3.7.0-0", "v1.14.6", "3.10.2", "3.5.24", V37 },
        { 38, 0, "3.7.3-0", "v1.15.0", "3.10.2", "3.5.24", V37 },
};

enum { N_VERSIONS = sizeof versions / sizeof *versions };

/* The intermediate versions from etcd's upgrade guides. kubeadm uses neither of them. */
static const struct {
        unsigned minor;
        const char *tag;
} intermediates[] = {
        { 5, "3.5.32-0" },
        { 6, "3.6.11-0" },
};

enum {
        MINOR_MAX = 99, /* anything higher is a typing error */
        NOT_REMOVED = MINOR_MAX,
};

/* From kubeadm's documentation of its gates, the removed ones included, and the changelogs. */
static const struct tmpl_gate_rule gates[] = {
        { "ControlPlaneKubeletLocalMode", 31, 35, 35, TMPL_LOCAL_KUBELET },
        { "EtcdLearnerMode", 29, 32, 32, 0 },
        { "NodeLocalCRISocket", 32, 36, 36, TMPL_INSTANCE_CONFIG },
        { "PublicKeysECDSA", 29, 36, 0, 0 },
        { "RootlessControlPlane", 29, NOT_REMOVED, 0, 0 },
        { "UpgradeAddonsBeforeControlPlane", 29, 30, 0, 0 },
        { "WaitForAllControlPlaneComponents", 30, 34, 34, 0 },
};

/* Reads digits without a leading zero. */
static bool parse_number(const char **s, unsigned *ret) {
        size_t n = strspn(*s, "0123456789");

        if (!n || n > 4 || (n > 1 && **s == '0'))
                return false;
        *ret = (unsigned)strtoul(*s, NULL, 10);
        *s += n;
        return true;
}

/* Vendors use both suffixes of a semantic version. Upstream uses "-" only for its pre-releases. */
static bool is_vendor_suffix(const char *s) {
        static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-+";

        return (*s == '+' || *s == '-') && s[1] && !s[strspn(s, allowed)] && strncmp(s, "-alpha", 6) != 0 &&
               strncmp(s, "-beta", 5) != 0 && strncmp(s, "-rc", 3) != 0;
}

static bool parse_release(const char *s, unsigned *ret_minor, unsigned *ret_patch) {
        if (!s || strncmp(s, "v1.", 3) != 0 || strlen(s) >= TMPL_VERSION_SIZE)
                return false;
        s += 3;
        return parse_number(&s, ret_minor) && *s++ == '.' && parse_number(&s, ret_patch) &&
               (!*s || is_vendor_suffix(s)) && *ret_minor >= tmpl_minor_first() && *ret_minor <= MINOR_MAX;
}

const struct tmpl_version *tmpl_version_find(const char *version) {
        const struct tmpl_version *found = NULL;
        unsigned minor, patch;

        if (!parse_release(version, &minor, &patch))
                return NULL;
        for (size_t i = 0; i < N_VERSIONS; i++)
                if (versions[i].minor < minor || (versions[i].minor == minor && versions[i].patch <= patch))
                        found = &versions[i];
        return found;
}

unsigned tmpl_version_minor(const char *version) {
        unsigned minor, patch;

        return parse_release(version, &minor, &patch) ? minor : 0;
}

const char *tmpl_version_upstream(const char *version, char out[TMPL_VERSION_SIZE]) {
        snprintf(out, TMPL_VERSION_SIZE, "%.*s", (int)strcspn(version, "+-"), version);
        return out;
}

static const char *translate(const char *text, char from, char to, char out[TMPL_VERSION_SIZE]) {
        snprintf(out, TMPL_VERSION_SIZE, "%.*s", TMPL_VERSION_SIZE - 1, text);
        for (char *s = out; (s = strchr(s, from));)
                *s = to;
        return out;
}

const char *tmpl_version_to_tag(const char *version, char out[TMPL_VERSION_SIZE]) {
        return translate(version, '+', '_', out);
}

const char *tmpl_version_from_tag(const char *tag, char out[TMPL_VERSION_SIZE]) {
        return translate(tag, '_', '+', out);
}

bool tmpl_version_untested(const char *version, char *out, size_t size) {
        if (tmpl_version_minor(version) <= tmpl_minor_last())
                return false;
        snprintf(
                out, size,
                "Kubernetes %s is newer than this release of triarch, which will use the manifests, etcd and "
                "CoreDNS of 1.%u. Check the Kubernetes release notes, or update triarch",
                version, tmpl_minor_last());
        return true;
}

unsigned tmpl_minor_first(void) {
        return versions[0].minor;
}

unsigned tmpl_minor_last(void) {
        return versions[N_VERSIONS - 1].minor;
}

const char *tmpl_etcd_intermediate(unsigned minor) {
        for (size_t i = 0; i < sizeof intermediates / sizeof *intermediates; i++)
                if (intermediates[i].minor == minor)
                        return intermediates[i].tag;
        return NULL;
}

const struct tmpl_gate_rule *tmpl_gate_find(const char *name) {
        for (size_t i = 0; i < sizeof gates / sizeof *gates; i++)
                if (!strcmp(gates[i].name, name))
                        return &gates[i];
        return NULL;
}

bool tmpl_version_has(const char *version, const struct tmpl_gate *given, size_t n, enum tmpl_trait trait) {
        const struct tmpl_version *v = tmpl_version_find(version);

        if (!v)
                return false;
        for (size_t i = 0; i < n; i++) {
                const struct tmpl_gate_rule *g = tmpl_gate_find(given[i].name);

                if (g && g->trait == trait && v->minor >= g->first && v->minor < g->locked)
                        return given[i].on;
        }
        return v->traits & trait;
}
