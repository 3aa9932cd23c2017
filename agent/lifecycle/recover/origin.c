/* The check of which cluster some data belongs to. Unlike a triarch snapshot, an etcd database has no
 * metadata, so the evidence comes from two ConfigMaps in its data and from its member list. */
#include "agent/lifecycle/recover/priv.h"
#include <glob.h>
#include <openssl/err.h>
#include <openssl/pem.h>

#define CONFIG_MAPS "/configmaps/kube-system/"

DEFINE_CLEANUP(BIO *, BIO_free)

struct evidence {
        const char *own_ca; /* PEM */
        struct recover_origin found;
};

static bool has_suffix(struct span s, const char *text) {
        size_t n = strlen(text);

        return s.size >= n && !memcmp(s.data + s.size - n, text, n);
}

/* Returns the rest of `s` from the first occurrence of `text`, or an empty span. */
static struct span find_text(struct span s, const char *text) {
        const uint8_t *at = s.size ? memmem(s.data, s.size, text, strlen(text)) : NULL;

        return (struct span){ at, at ? s.size - (size_t)(at - s.data) : 0 };
}

static bool bundle_has_key(struct span pem, const EVP_PKEY *key) {
        CLEANUP(BIO_freep) BIO *in = BIO_new_mem_buf(pem.data, (int)pem.size);
        bool found = false;

        for (X509 *crt; in && key && !found && (crt = PEM_read_bio_X509(in, NULL, NULL, NULL));
             X509_free(crt))
                found = X509_get0_pubkey(crt) && EVP_PKEY_eq(X509_get0_pubkey(crt), key) == 1;
        return found;
}

/* Compares keys, not certificates: the CA certificate may have been renewed since the backup. */
static bool shares_a_key(const char *own, struct span theirs) {
        CLEANUP(BIO_freep) BIO *in = BIO_new_mem_buf(own, -1);
        bool found = false;

        for (X509 *crt; in && !found && (crt = PEM_read_bio_X509(in, NULL, NULL, NULL)); X509_free(crt))
                found = bundle_has_key(theirs, X509_get0_pubkey(crt));
        ERR_clear_error();
        return found;
}

/* Protocol buffers store strings verbatim, so a text search finds the ConfigMap's data. */
static void note_ca(struct evidence *v, struct span config_map) {
        const struct span pem = find_text(config_map, "-----BEGIN CERTIFICATE-----\n");

        if (span_begins(config_map, "k8s:enc:"))
                v->found.ca = ORIGIN_CA_ENCRYPTED;
        else if (pem.size)
                v->found.ca = shares_a_key(v->own_ca, pem) ? ORIGIN_CA_OURS : ORIGIN_CA_OTHER;
}

static void note_version(struct evidence *v, struct span config_map) {
        const struct span found = find_text(config_map, "\nkubernetesVersion: ");
        char line[96] = "";

        if (!found.size)
                return;
        memcpy(line, found.data, found.size < sizeof line ? found.size : sizeof line - 1);
        (void)sscanf(line, " kubernetesVersion: %63[v0-9.]", v->found.kubernetes);
}

static int on_key(void *userdata, const struct database_key *key) {
        if (has_suffix(key->name, CONFIG_MAPS "kube-root-ca.crt"))
                note_ca(userdata, key->value);
        else if (has_suffix(key->name, CONFIG_MAPS "kubeadm-config"))
                note_version(userdata, key->value);
        return 0;
}

static bool is_same_member(const struct etcd_member *a, const struct etcd_member *b) {
        return a->id == b->id || !strcmp(a->peer_url, b->peer_url) || (*a->name && !strcmp(a->name, b->name));
}

static bool has_known_member(const struct recover *x) {
        const struct etcd_members *theirs = &x->source->db.members;
        bool known = false;

        for (size_t i = 0; i < theirs->n; i++) {
                known |= is_same_member(&theirs->v[i], &x->self);
                for (size_t k = 0; k < x->own_members.n; k++)
                        known |= is_same_member(&theirs->v[i], &x->own_members.v[k]);
        }
        return known;
}

/* A backup from before a rotation has a CA that only the key ring still knows. */
static int add_earlier_cas(const struct recover *x, const struct config *c, char **ca) {
        const struct pki_params p = { .root = x->root, .cert_dir = c->cert_dir };
        char pattern[PATH_MAX];
        glob_t found = { 0 };
        int r = 0;

        if (pki_authority_path(&p, (struct pki_id){ "*" }, PKI_AUTHORITY_PUBLIC, pattern))
                (void)glob(pattern, 0, NULL, &found);
        for (size_t i = 0; i < found.gl_pathc && r == 0; i++) {
                CLEANUP(freep) char *before = NULL, *pem = NULL;

                if (file_read(found.gl_pathv[i], SNAPSHOT_FILE_MAX, &pem, NULL) < 0)
                        continue;
                before = TAKE_PTR(*ca);
                if (asprintf(ca, "%s\n%s", before, pem) < 0) {
                        *ca = NULL;
                        r = -ENOMEM;
                }
        }
        globfree(&found);
        return r;
}

int recover_read_origin(const struct recover *x, const struct config *c, const struct source *s,
                        struct recover_origin *ret, struct error *e) {
        CLEANUP(freep) char *ca = NULL;
        struct evidence v = { 0 };
        char path[PATH_MAX];
        int r;

        snprintf(path, sizeof path, "%s/ca.crt", c->cert_dir);
        ca = recover_file(x, path) ?: strdup("");
        if (!ca || add_earlier_cas(x, c, &ca) < 0)
                return error_memory(e), -ENOMEM;
        v.own_ca = ca;
        r = database_each(&s->db, on_key, &v);
        *ret = v.found;
        return r < 0 ? source_read_failed(s, r, e) : 0;
}

int recover_check_cluster_id(const struct source *s, const char *id, struct error *e) {
        if (!strcmp(id, s->verdict.about.cluster))
                return 0;
        return error_at(
                e, s->name, 0, 0,
                "the snapshot belongs to another cluster (%s) than this machine (%s). Use a snapshot of "
                "this cluster. If you created this cluster by mistake after you had lost the other one, "
                "reset its masters, but no old worker, and restore the snapshot again",
                s->verdict.about.cluster, id);
}

int recover_check_origin(const struct recover *x, struct error *e) {
        struct recover_origin found = { 0 };
        const char *why;
        int r = recover_read_origin(x, x->config, x->source, &found, e);

        if (r < 0)
                return r;
        memcpy(x->source->verdict.about.kubernetes, found.kubernetes, sizeof found.kubernetes);
        if (found.ca == ORIGIN_CA_OTHER)
                why = "its ConfigMap kube-root-ca.crt does not contain this master's CA";
        else if (found.ca == ORIGIN_CA_ABSENT && !has_known_member(x))
                why = "it has neither this cluster's CA nor any of its etcd members";
        else
                return 0;
        return error_at(e, x->from, 0, 0,
                        "the backup belongs to another cluster: %s. Use a backup of this cluster. A new "
                        "installation needs the old cluster's CAs and keys; see " RECOVER_BACKUP_STEPS,
                        why);
}
