#include "pki/item.h"
#include "agent/base/util/file.h"
#include "pki/authority_priv.h"
#include "pki/check.h"
#include "pki/conf.h"
#include "pki/csr.h"
#include "pki/fail.h"
#include "pki/key.h"
#include <errno.h>
#include <sys/stat.h>

/* ---- specification ---- */

static bool is_ca(const struct pki_row *row) {
        return row->form == PKI_PAIR && !row->signer;
}

static void init_spec(const struct pki_run *x, struct pki_item *t) {
        t->spec = (struct pki_spec){
                .cn = t->cn,
                .o = t->row->o,
                .former_o = t->row->flags & PKI_WAS_ADMIN ? "kubeadm:cluster-admins" : NULL,
                .ca = is_ca(t->row),
                .as_old_as_ca = t->row->dir == PKI_KUBE_DIR,
                .eku = t->row->eku,
                .valid_s = is_ca(t->row) ? x->p->ca_s : x->p->leaf_s,
                .sans = t->sans,
        };
}

static int item_paths(const struct pki_run *x, struct pki_item *t, struct pki_error *e) {
        const struct pki_row *row = t->row;

        if (pki_row_path(row, x->p, pki_row_key(row), t->pair.key_path) < 0 ||
            pki_row_path(row, x->p, pki_row_crt(row), t->pair.crt_path) < 0)
                return pki_fail(e, -ENAMETOOLONG, t->pair.key_path, NULL, "the path is too long");
        memcpy(t->path, t->pair.crt_path, sizeof t->path);
        return 0;
}

int pki_item_init(const struct pki_run *x, const struct pki_row *row, struct pki_item *t,
                  struct pki_error *e) {
        const char *node = row->flags & PKI_OF_NODE ? x->p->node_name : "";
        bool for_agent = row->flags & PKI_FOR_AGENT;
        int r;

        *t = (struct pki_item){ .row = row, .sans = GENERAL_NAMES_new() };
        t->pair.key_mode = x->p->runs ? PKI_ANY_MODE : for_agent ? 0640 : 0600;
        t->pair.key_gid = for_agent ? x->agent_gid : (gid_t)-1;
        init_spec(x, t);
        if (!t->sans)
                return pki_fail_crypto(e, NULL, "build the list of SANs");
        if (snprintf(t->cn, sizeof t->cn, "%s%s", row->cn, node) >= (int)sizeof t->cn)
                return pki_fail(e, -EINVAL, NULL, "use a shorter name", "the name \"%.100s\" is too long",
                                node);
        r = row->sans ? row->sans(row, x->p, t->sans, e) : 0;
        return r < 0 ? r : item_paths(x, t, e);
}

void pki_item_done(struct pki_item *t) {
        pki_pair_done(&t->pair);
        GENERAL_NAMES_free(t->sans);
        t->sans = NULL;
}

int pki_item_check(const struct pki_run *x, const struct pki_item *t, const struct pki_pair *pair,
                   struct pki_error *e) {
        const struct pki_check check = {
                .path = pair->crt_path,
                .crt = pair->crt,
                .spec = &t->spec,
                .ca = t->ca ? t->ca->crt : NULL,
                .ca_path = t->ca ? t->ca->crt_path : NULL,
                .now = x->p->now,
                .in_use = x->p->runs,
        };

        return pki_cert_check(&check, e);
}

int pki_fail_external(struct pki_error *e, const char *path, const struct pki_pair *ca) {
        char remedy[256];

        snprintf(remedy, sizeof remedy,
                 "have the CA sign the CSRs from `triarch certs generate-csr`, or copy the CA key to %.100s",
                 ca->key_path);
        return pki_fail(e, -EINVAL, path, remedy,
                        "failed to issue a certificate: the key of the CA (%.200s) is not on this machine",
                        ca->crt_path);
}

/* ---- load ---- */

/* Returns the path of an existing file that this CA signed and that a new CA would invalidate, or NULL.
 * triarch's own certificates are skipped because they are validated later, and the kubelet's serving
 * certificate works under any CA. */
static const char *find_dependent(const struct pki_params *p, const struct pki_row *ca, char out[PATH_MAX]) {
        for (const struct pki_row *row = pki_rows; row < pki_rows + PKI_ROWS; row++)
                if (row->signer && !strcmp(row->signer, ca->name) && row->dir < PKI_TRIARCH_DIR &&
                    pki_row_path(row, p, pki_row_crt(row), out) == 0 && access(out, F_OK) == 0)
                        return out;
        return NULL;
}

/* Returns true if the file contains more than one certificate. kube-controller-manager does not start with
 * such a signing certificate file, so it signs from the key ring during a rotation. */
static bool holds_several(const char *path) {
        static const char begin[] = "-----BEGIN CERTIFICATE-----";
        CLEANUP(freep) char *text = NULL;
        const char *first;

        if (file_read(path, PKI_MAX_FILE, &text, NULL) < 0)
                return false;
        first = strstr(text, begin);
        return first && strstr(first + 1, begin);
}

static int load_ca(const struct pki_run *x, struct pki_item *t, struct pki_error *e) {
        const struct pki_pair *pair = &t->pair;
        int r = pki_pair_load(&t->pair, e);
        char path[PATH_MAX];

        if (r < 0)
                return r;
        if (pair->lost_key) /* an external CA: the certificates that it signs must exist */
                return 0;
        if (pair->key && !strcmp(t->row->name, PKI_CLUSTER_CA) && !find_dependent(x->p, t->row, path) &&
            holds_several(pair->crt_path) && !authority_is_in_ring(pair->crt_path, pair->crt))
                return pki_fail(e, -EINVAL, pair->crt_path,
                                "keep only the cluster's CA certificate, and remove its parent CAs",
                                "the file contains more than one certificate, which prevents "
                                "kube-controller-manager from starting");
        if (!pair->key && find_dependent(x->p, t->row, path))
                return pki_fail(e, -EINVAL, pair->crt_path,
                                "restore the CA certificate and key, or remove that file too if you want to "
                                "create a new cluster",
                                "the CA certificate and its key are missing, but %s, which this CA signed, "
                                "still exists",
                                path);
        return 0;
}

int pki_ca_load(const struct pki_run *x, const char *name, struct pki_item *ca, struct pki_error *e) {
        char remedy[64];
        int r;

        if ((r = pki_item_init(x, pki_row_find(name), ca, e)) < 0 || (r = pki_pair_load(&ca->pair, e)) < 0)
                return r;
        if (ca->pair.crt)
                return pki_item_check(x, ca, &ca->pair, e);
        snprintf(remedy, sizeof remedy, "run `triarch init phase certs %s` first", name);
        return pki_fail(e, -EINVAL, ca->path, remedy, "the CA certificate is missing");
}

static void drop_crt(struct pki_pair *pair) {
        X509_free(pair->crt);
        pair->crt = NULL;
}

/* Checks that the agent's group can read the key. */
static int check_group(const struct pki_pair *pair, struct pki_error *e) {
        char remedy[64];
        struct stat st;

        if (!pair->key || pair->key_gid == (gid_t)-1 || stat(pair->key_path, &st) < 0)
                return 0;
        if (st.st_gid == pair->key_gid && (st.st_mode & 0040))
                return 0;
        snprintf(remedy, sizeof remedy, "change its owner to root:%u and its mode to 0640",
                 (unsigned)pair->key_gid);
        return pki_fail(e, -EINVAL, pair->key_path, remedy,
                        "the agent cannot read the key, which has group %u and mode %04o",
                        (unsigned)st.st_gid, (unsigned)st.st_mode & 07777);
}

/* Loads a leaf. A certificate without its key is useless and is treated as missing. */
static int load_leaf(struct pki_pair *pair, struct pki_error *e) {
        int r = pki_pair_load(pair, e);

        if (r == 0 && pair->lost_key)
                drop_crt(pair);
        return r < 0 ? r : check_group(pair, e);
}

int pki_item_load(const struct pki_run *x, struct pki_item *t, struct pki_error *e) {
        if (t->row->dir == PKI_KUBE_DIR)
                return pki_conf_load(x, t, e);
        if (t->row->form == PKI_KEYS)
                return pki_pair_load_keys(&t->pair, e);
        return is_ca(t->row) ? load_ca(x, t, e) : load_leaf(&t->pair, e);
}

/* ---- sign, check, write ---- */

static int sign(const struct pki_run *x, struct pki_item *t, struct pki_error *e) {
        struct pki_pair *pair = &t->pair;

        if (t->ca && !t->ca->key)
                return pki_fail_external(e, t->path, t->ca);
        if (pki_cert_issue(&t->spec, pair->key, t->ca ? t->ca->crt : NULL, t->ca ? t->ca->key : pair->key,
                           x->p->now, &pair->crt) < 0)
                return pki_fail_crypto(e, t->path, "issue a certificate");
        pair->new_crt = true;
        return 0;
}

int pki_item_settle(const struct pki_run *x, struct pki_item *t, struct pki_error *e) {
        if (t->row->form == PKI_KEYS)
                return 0;
        /* An expired leaf is useless, and the table has everything that is needed to issue it again. */
        if (t->ca && t->pair.crt && pki_cert_expired(t->pair.crt, x->p->now)) {
                drop_crt(&t->pair);
                t->pair.ended = true;
        }
        return t->pair.crt ? pki_item_check(x, t, &t->pair, e) : sign(x, t, e);
}

int pki_item_write(const struct pki_run *x, const struct pki_item *t, struct pki_error *e) {
        return t->row->dir == PKI_KUBE_DIR ? pki_conf_write(x, t, e) : pki_pair_write(x, &t->pair, e);
}

int pki_item_request(const struct pki_run *x, struct pki_item *t, struct pki_error *e) {
        bool conf = t->row->dir == PKI_KUBE_DIR;
        EVP_PKEY **keys[] = { &t->pair.key };
        char path[PATH_MAX];
        int r;

        if (t->satisfied || (t->pair.crt && !pki_cert_expired(t->pair.crt, x->p->now)))
                return 0;
        t->pair.new_key = !t->pair.key;
        if (pki_keys_generate(x->p->alg, keys, 1) < 0)
                return pki_fail_crypto(e, t->path, "generate a key");
        if (pki_row_path(t->row, x->p, conf ? "conf.csr" : "csr", path) < 0)
                return pki_fail(e, -ENAMETOOLONG, t->path, NULL, "the path is too long");
        r = conf ? pki_conf_write(x, t, e) : pki_pair_write_key(x, &t->pair, e);
        return r < 0 ? r : pki_csr_write(x, path, &t->spec, t->pair.key, e);
}
