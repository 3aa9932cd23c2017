#include "agent/lifecycle/snapshot/start.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/lifecycle/snapshot/decrypt.h"
#include "agent/state/members/list.h"
#include "agent/state/render/encryption.h"
#include "agent/state/render/references.h"
#include "pki/fits.h"
#include "pki/kubeconfig.h"
#include "pki/table.h"
#include "templates/render.h"
#include "vrrp/protocol/keyring.h"
#include <stdarg.h>

enum { MAX_NESTING = 4 };

struct check {
        const struct snapshot_start *start;
        struct snapshot_remarks *missing, *notes;
        struct pki_params pki;
        bool named[PKI_ROWS];      /* a flag names the row's certificate */
        char client_cas[PATH_MAX]; /* the API server's --client-ca-file, on the host */
};

void snapshot_remark(struct snapshot_remarks *r, const char *fmt, ...) {
        va_list ap;

        if (r->n == SNAPSHOT_REMARKS)
                return;
        va_start(ap, fmt);
        vsnprintf(r->v[r->n], sizeof r->v[0], fmt, ap);
        va_end(ap);
        for (size_t i = 0; i < r->n; i++)
                if (!strcmp(r->v[i], r->v[r->n]))
                        return;
        r->n++;
}

static char *read_file(const struct check *c, const char *path) {
        char clean[PATH_MAX];

        return reference_resolve("/", path, clean) ? c->start->read(c->start->userdata, clean) : NULL;
}

static char *require(const struct check *c, const char *path) {
        char *text = read_file(c, path);

        if (!text)
                snapshot_remark(c->missing, "%s is missing", path);
        return text;
}

/* ---- certificates ---- */

struct row_file {
        char path[PATH_MAX];
};

static struct row_file file_of(const struct check *c, const struct pki_row *row, const char *ending) {
        struct row_file f = { "" };
        char raw[PATH_MAX];

        if (pki_row_path(row, &c->pki, ending, raw) == 0)
                (void)reference_resolve("/", raw, f.path);
        return f;
}

static struct pki_bytes bytes_of(const char *text) {
        return (struct pki_bytes){ text, strlen(text) };
}

/* During a rotation, the public file has two entries. */
static bool any_fits(const char *public, const char *private) {
        for (const char *at = public; (at = strstr(at, "-----BEGIN")); at++)
                if (pki_fits(bytes_of(at), bytes_of(private)) == 0)
                        return true;
        return false;
}

/* Checks a CA or the service account key pair. */
static void check_signer(const struct check *c, const struct pki_row *row) {
        const struct row_file crt = file_of(c, row, pki_row_crt(row)), key = file_of(c, row, "key");
        const bool is_ca = row->form == PKI_PAIR;
        CLEANUP(secret_freep) char *public = require(c, crt.path);
        CLEANUP(secret_freep) char *private = is_ca ? read_file(c, key.path) : require(c, key.path);

        if (!public)
                return;
        if (private && !any_fits(public, private))
                snapshot_remark(c->missing, "%s does not match %s", key.path, crt.path);
        else if (is_ca && pki_all_expired(bytes_of(public), c->pki.now))
                snapshot_remark(c->missing, "the CA %s has expired or is damaged", crt.path);
        else if (is_ca && !private)
                snapshot_remark(
                        c->notes,
                        "%s is not in the snapshot. New certificates must be signed by the external CA "
                        "that has this key",
                        key.path);
}

/* The kubelets and the extension servers may trust other CAs, and a start does not depend on them. */
static bool must_verify(const struct pki_row *row) {
        return strcmp(row->name, "apiserver-kubelet-client") != 0 &&
               strcmp(row->name, "front-proxy-client") != 0;
}

/* The API server may also accept the client certificates of other CAs. */
static bool is_accepted_client(const struct check *c, const struct pki_row *row, const char *crt) {
        const bool is_client = row->form == PKI_CONF || !strcmp(row->name, "healthcheck-client");
        CLEANUP(secret_freep) char *cas = is_client && *c->client_cas ? read_file(c, c->client_cas) : NULL;

        return cas && pki_is_trusted(bytes_of(crt), bytes_of(cas));
}

static void check_leaf(const struct check *c, const struct pki_row *row, const char *path, const char *crt,
                       const char *key) {
        const struct pki_row *signer = pki_row_find(row->signer);
        const struct row_file ca_path = file_of(c, signer, "crt"), ca_key_path = file_of(c, signer, "key");
        CLEANUP(secret_freep) char *ca = read_file(c, ca_path.path), *ca_key = read_file(c, ca_key_path.path);
        const bool is_own = ca && pki_is_trusted(bytes_of(crt), bytes_of(ca));

        if (pki_fits(bytes_of(crt), bytes_of(key)) < 0)
                snapshot_remark(c->missing, "the certificate in %s is damaged or does not match its key",
                                path);
        else if (!ca || !must_verify(row))
                return;
        else if (!is_own && !is_accepted_client(c, row, crt))
                snapshot_remark(c->missing, "the certificate in %s is not signed by %s", path, ca_path.path);
        else if (!pki_has_expired(bytes_of(crt), c->pki.now))
                return;
        else if (is_own && ca_key)
                snapshot_remark(c->notes,
                                "certificates in the snapshot have expired. A recovery renews them");
        else
                snapshot_remark(c->missing,
                                "the certificate in %s has expired, and only the external CA can renew it",
                                path);
}

static void check_pair(const struct check *c, const struct pki_row *row) {
        const struct row_file crt_path = file_of(c, row, "crt"), key_path = file_of(c, row, "key");
        CLEANUP(secret_freep) char *crt = require(c, crt_path.path), *key = require(c, key_path.path);

        if (crt && key)
                check_leaf(c, row, crt_path.path, crt, key);
}

static void check_kubeconfig(const struct check *c, const struct pki_row *row) {
        const struct row_file f = file_of(c, row, "conf");
        CLEANUP(pki_kubeconfig_done) struct pki_kubeconfig k = { 0 };
        CLEANUP(secret_freep) char *text = require(c, f.path);
        char why[200];

        if (!text)
                return;
        if (pki_kubeconfig_parse_context(text, strlen(text), PKI_CURRENT_CONTEXT, &k, why) < 0)
                snapshot_remark(c->missing, "%s is not a valid kubeconfig", f.path);
        else if (k.crt_pem && k.key_pem)
                check_leaf(c, row, f.path, k.crt_pem, k.key_pem);
}

/* No flag names the files with which triarch itself connects to etcd and the API server. */
static bool is_used(const struct check *c, const struct pki_row *row) {
        return c->named[row - pki_rows] || !strcmp(row->name, "etcd-healthcheck-client") ||
               (!strcmp(row->name, "admin") && !c->pki.witness);
}

static void check_certificates(const struct check *c) {
        for (const struct pki_row *row = pki_rows; row < pki_rows + PKI_ROWS; row++) {
                if (!pki_row_needed(row, &c->pki))
                        continue;
                if (!row->signer)
                        check_signer(c, row);
                else if (is_used(c, row) && row->form == PKI_PAIR)
                        check_pair(c, row);
                else if (is_used(c, row) && row->form == PKI_CONF)
                        check_kubeconfig(c, row);
        }
}

/* ---- the static pods ---- */

/* A recovery derives the EncryptionConfiguration from these files. */
static void check_key_ring(const struct check *c, const struct key_state *state) {
        for (size_t i = 0; i < state->n; i++) {
                CLEANUP(keyring_done) struct keyring ring = { 0 };
                CLEANUP(secret_freep) char *text = NULL;
                char path[PATH_MAX];

                if (key_id_is_identity(state->v[i]) || !keyring_key_path(c->pki.cert_dir, state->v[i], path))
                        continue;
                if ((text = require(c, path)) && !keyring_add_text(&ring, state->v[i], text))
                        snapshot_remark(c->missing, "the encryption key %s is damaged", path);
        }
}

static void check_encryption(const struct check *c, const char *path, const char *text) {
        CLEANUP(decrypt_keys_freep) struct decrypt_keys *keys = NULL;

        if (decrypt_keys_new(text, NULL, &keys) == 0 && decrypt_keys_problem(keys))
                snapshot_remark(c->missing, "%s: %s", path, decrypt_keys_problem(keys));
}

struct search {
        struct check *check;
        const struct static_pod *pod;
        const char *parent; /* the file that has the reference, or "/" for a flag */
        unsigned depth;
};

static void check_reference(void *userdata, const struct reference *r) {
        const struct search *s = userdata;
        struct check *c = s->check;
        CLEANUP(secret_freep) char *text = NULL;
        char path[PATH_MAX], raw[PATH_MAX], host[PATH_MAX];
        struct key_state ring;
        enum pod_mount mount;

        if (r->optional || !reference_resolve(s->parent, r->path, path) || !strncmp(path, "/dev/", 5))
                return;
        mount = static_pod_host_path(s->pod, path, raw);
        /* Any other file may be part of the image. */
        if (mount < POD_MOUNT_FILE && span_begins(span_of(path), KUBE_DIR "/"))
                snapshot_remark(c->missing, "a manifest names %s, but has no hostPath volume for it", path);
        if (mount < POD_MOUNT_FILE || !reference_resolve("/", raw, host))
                return;
        if (key_state_from_path(host, &ring)) {
                check_key_ring(c, &ring);
                return;
        }
        for (size_t i = 0; i < PKI_ROWS; i++)
                c->named[i] |= !strcmp(host, file_of(c, &pki_rows[i], pki_row_crt(&pki_rows[i])).path);
        if (!strcmp(r->by, "--client-ca-file") &&
            !strcmp(ynode_text(s->pod->container, "name"), "kube-apiserver"))
                memcpy(c->client_cas, host, sizeof host);
        if (!(text = require(c, host)))
                return;
        if (!strcmp(r->by, "--" KEY_FLAG))
                check_encryption(c, host, text);
        else if (s->depth < MAX_NESTING)
                references_in_file(text, static_pod_flag(s->pod, "enable-admission-plugins"), check_reference,
                                   &(struct search){ c, s->pod, path, s->depth + 1 });
}

/* `config` is NULL if the snapshot has none. */
static bool runs_pod(const struct check *c, const struct config *config, const char *name) {
        char phase[64];

        if (!strcmp(name, "etcd"))
                return !c->pki.external_etcd;
        snprintf(phase, sizeof phase, "control-plane/%s", name + strlen("kube-"));
        return !config || (!config->witness && !str_list_has(&config->skip_phases, phase));
}

static void check_pod(struct check *c, const struct config *config, const char *name) {
        CLEANUP(static_pod_done) struct static_pod pod = { 0 };
        CLEANUP(secret_freep) char *text = NULL;
        char path[PATH_MAX];

        snprintf(path, sizeof path, KUBE_MANIFESTS_DIR "/%s.yaml", name);
        if (!(text = runs_pod(c, config, name) ? require(c, path) : read_file(c, path)))
                return;
        if (static_pod_parse(text, strlen(text), path, &pod, NULL) < 0 ||
            !*ynode_text(pod.container, "image"))
                snapshot_remark(c->missing, "%s is not a valid manifest", path);
        else
                references_in_flags(&pod, check_reference, &(struct search){ c, &pod, "/", 1 });
}

/* ---- triarch's own files ---- */

static void check_vip_key(const struct check *c, const char *path) {
        CLEANUP(secret_freep) char *text = require(c, path);
        struct vrrp_keys keys;
        const char *problem;
        unsigned line;

        if (text && vrrp_keys_parse(text, strlen(text), &keys, &line, &problem) < 0)
                snapshot_remark(c->missing, "%s is not a valid VIP key", path);
        secret_wipe(&keys, sizeof keys);
}

static void read_members(const struct check *c, struct snapshot_master *ret) {
        CLEANUP(secret_freep) char *text = read_file(c, TRIARCH_MEMBERS_FILE);
        struct vrrp_list all = { 0 };
        struct vrrp_ip self = { 0 };
        struct error unused;

        if (text && members_parse(text, strlen(text), TRIARCH_MEMBERS_FILE, &all, &unused) < 0) {
                snapshot_remark(c->missing, TRIARCH_MEMBERS_FILE " is not a valid member list");
                return;
        }
        (void)vrrp_ip_parse(ret->node_ip, &self);
        ret->others.gen = all.gen;
        for (size_t i = 0; i < all.n; i++)
                if (!vrrp_ip_equal(&all.v[i].address, &self))
                        ret->others.v[ret->others.n++] = all.v[i];
}

/* An agent that cannot probe its API server does not take the VIP. It probes anonymously while its
 * certificate waits for an external CA. */
static void check_probe(const struct check *c, const struct http_check *probe) {
        CLEANUP(secret_freep) char *request = read_file(c, TRIARCH_HEALTH_CSR);

        if (!c->pki.witness && !request &&
            (!probe->cert_file || !strcmp(probe->cert_file, TRIARCH_HEALTH_CRT)))
                check_pair(c, pki_row_find("healthcheck-client"));
}

static void check_agent(const struct check *c, const struct config *config, struct snapshot_master *ret) {
        CLEANUP(secret_freep) char *retired = read_file(c, TRIARCH_RETIRED_FILE);
        const struct key_state keys = key_state_of(config);

        if (retired)
                snapshot_remark(c->missing, "this master had been removed from the cluster");
        if (config->advertise_address)
                snprintf(ret->node_ip, sizeof ret->node_ip, "%s", config->advertise_address);
        if (config->vips.n && config->vips.items[0].interface)
                snprintf(ret->interface, sizeof ret->interface, "%s", config->vips.items[0].interface);
        for (size_t i = 0; i < config->vips.n; i++)
                if (config->vips.items[i].transport == VIP_TRANSPORT_SEALED && config->vips.items[i].key_file)
                        check_vip_key(c, config->vips.items[i].key_file);
        check_probe(c, &config->health.api_server);
        check_key_ring(c, &keys);
        read_members(c, ret);
}

static struct config *read_config(const struct check *c) {
        CLEANUP(secret_freep) char *text = require(c, TRIARCH_CONFIG_FILE);
        struct config *config = NULL;
        struct error why;

        if (text && config_parse(text, strlen(text), TRIARCH_CONFIG_FILE, NULL, &config, &why) < 0)
                snapshot_remark(c->missing, TRIARCH_CONFIG_FILE " is not valid: %s", why.message);
        return config;
}

void snapshot_start_check(const struct snapshot_start *s, struct snapshot_remarks *missing,
                          struct snapshot_remarks *notes, struct snapshot_master *ret) {
        struct check c = { .start = s,
                           .missing = missing,
                           .notes = notes,
                           .pki = { .root = "",
                                    .cert_dir = s->about->cert_dir,
                                    .kube_dir = KUBE_DIR,
                                    .external_etcd = s->about->external_etcd,
                                    .now = time(NULL) } };
        CLEANUP(config_freep) struct config *config = read_config(&c);
        const char *name;

        *ret = (struct snapshot_master){ 0 };
        c.pki.witness = config && config->witness;
        for (size_t i = 0; (name = tmpl_pod(i)); i++)
                check_pod(&c, config, name);
        check_certificates(&c);
        if (config)
                check_agent(&c, config, ret);
}
