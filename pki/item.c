#include "pki/item.h"
#include "agent/base/util/file.h"
#include "pki/authority_priv.h"
#include "pki/check.h"
#include "pki/conf.h"
#include "pki/csr.h"
#include "pki/fail.h"
#include "pki/key.h"
#include <assert.h>
#include <errno.h>
#include <sys/stat.h>

/* ---- specification ---- */

static bool is_ca(const struct pki_row *row) {
        return row->form == PKI_PAIR && !row->signer;
}

static void init_spec(const struct pki_run *run, struct pki_item *item) {
        item->spec = (struct pki_spec){
                .cn = item->cn,
                .o = item->row->o,
                .former_o = item->row->flags & PKI_WAS_ADMIN ? "kubeadm:cluster-admins" : NULL,
                .ca = is_ca(item->row),
                .as_old_as_ca = item->row->dir == PKI_KUBE_DIR,
                .eku = item->row->eku,
                .valid_s = is_ca(item->row) ? run->p->ca_s : run->p->leaf_s,
                .sans = item->sans,
        };
}

static int item_paths(const struct pki_run *run, struct pki_item *item, struct pki_error *e) {
        const struct pki_row *row = item->row;

        if (pki_row_path(row, run->p, pki_row_key(row), item->pair.key_path) < 0 ||
            pki_row_path(row, run->p, pki_row_crt(row), item->pair.crt_path) < 0)
                return pki_fail(e, -ENAMETOOLONG, item->pair.key_path, NULL, "the path is too long");
        memcpy(item->path, item->pair.crt_path, sizeof item->path);
        return 0;
}

int pki_item_init(const struct pki_run *run, const struct pki_row *row, struct pki_item *item,
                  struct pki_error *e) {
        const char *node = row->flags & PKI_OF_NODE ? run->p->node_name : "";
        bool for_agent = row->flags & PKI_FOR_AGENT;
        int r;

        *item = (struct pki_item){ .row = row, .sans = GENERAL_NAMES_new() };
        item->pair.key_mode = for_agent ? 0640 : 0600;
        if (run->p->in_use)
                item->pair.key_mode = PKI_ANY_MODE;
        item->pair.key_gid = for_agent ? run->agent_gid : (gid_t)-1;
        init_spec(run, item);
        if (!item->sans)
                return pki_fail_crypto(e, NULL, "build the list of SANs");
        if (snprintf(item->cn, sizeof item->cn, "%s%s", row->cn, node) >= (int)sizeof item->cn)
                return pki_fail(e, -EINVAL, NULL, "use a shorter name", "the name \"%.100s\" is too long",
                                node);
        if (row->sans) {
                if ((r = row->sans(row, run->p, item->sans, e)) < 0)
                        return r;
        }
        return item_paths(run, item, e);
}

void pki_item_done(struct pki_item *item) {
        pki_pair_done(&item->pair);
        GENERAL_NAMES_free(item->sans);
        item->sans = NULL;
}

int pki_item_check(const struct pki_run *run, const struct pki_item *item, const struct pki_pair *pair,
                   struct pki_error *e) {
        const struct pki_check check = {
                .path = pair->crt_path,
                .crt = pair->crt,
                .spec = &item->spec,
                .ca = item->ca ? item->ca->crt : NULL,
                .ca_path = item->ca ? item->ca->crt_path : NULL,
                .now = run->p->now,
                .in_use = run->p->in_use,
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

static int load_ca(const struct pki_run *run, struct pki_item *item, struct pki_error *e) {
        const struct pki_pair *pair = &item->pair;
        int r = pki_pair_load(&item->pair, e);
        char path[PATH_MAX];

        if (r < 0)
                return r;
        if (pair->lost_key) /* an external CA: the certificates that it signs must exist */
                return 0;
        if (pair->key && !strcmp(item->row->name, PKI_CLUSTER_CA) &&
            !find_dependent(run->p, item->row, path) && holds_several(pair->crt_path) &&
            !authority_is_in_keyring(pair->crt_path, pair->crt))
                return pki_fail(e, -EINVAL, pair->crt_path,
                                "keep only the cluster's CA certificate, and remove its parent CAs",
                                "the file contains more than one certificate, which prevents "
                                "kube-controller-manager from starting");
        if (!pair->key && find_dependent(run->p, item->row, path))
                return pki_fail(e, -EINVAL, pair->crt_path,
                                "restore the CA certificate and key, or remove that file too if you want to "
                                "create a new cluster",
                                "the CA certificate and its key are missing, but %s, which this CA signed, "
                                "still exists",
                                path);
        return 0;
}

int pki_ca_load(const struct pki_run *run, const char *name, struct pki_item *ca, struct pki_error *e) {
        char remedy[64];
        int r;

        if ((r = pki_item_init(run, pki_row_find(name), ca, e)) < 0 || (r = pki_pair_load(&ca->pair, e)) < 0)
                return r;
        if (ca->pair.crt)
                return pki_item_check(run, ca, &ca->pair, e);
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

        if (r < 0)
                return r;
        if (pair->lost_key)
                drop_crt(pair);
        return check_group(pair, e);
}

int pki_item_load(const struct pki_run *run, struct pki_item *item, struct pki_error *e) {
        if (item->row->dir == PKI_KUBE_DIR)
                return pki_conf_load(run, item, e);
        if (item->row->form == PKI_KEYS)
                return pki_pair_load_keys(&item->pair, e);
        if (is_ca(item->row))
                return load_ca(run, item, e);
        return load_leaf(&item->pair, e);
}

/* ---- sign, check, write ---- */

static int sign(const struct pki_run *run, struct pki_item *item, struct pki_error *e) {
        struct pki_pair *pair = &item->pair;

        assert(!pair->crt);
        if (item->ca && !item->ca->key)
                return pki_fail_external(e, item->path, item->ca);
        if (pki_cert_issue(&item->spec, pair->key, item->ca ? item->ca->crt : NULL,
                           item->ca ? item->ca->key : pair->key, run->p->now, &pair->crt) < 0)
                return pki_fail_crypto(e, item->path, "issue a certificate");
        pair->new_crt = true;
        return 0;
}

int pki_item_settle(const struct pki_run *run, struct pki_item *item, struct pki_error *e) {
        if (item->row->form == PKI_KEYS)
                return 0;
        /* An expired leaf is useless, and the table has everything that is needed to issue it again. */
        if (item->ca && item->pair.crt && pki_cert_expired(item->pair.crt, run->p->now)) {
                drop_crt(&item->pair);
                item->pair.ended = true;
        }
        if (item->pair.crt)
                return pki_item_check(run, item, &item->pair, e);
        return sign(run, item, e);
}

int pki_item_write(const struct pki_run *run, const struct pki_item *item, struct pki_error *e) {
        if (item->row->dir == PKI_KUBE_DIR)
                return pki_conf_write(run, item, e);
        return pki_pair_write(run, &item->pair, e);
}

int pki_item_request(const struct pki_run *run, struct pki_item *item, struct pki_error *e) {
        bool conf = item->row->dir == PKI_KUBE_DIR;
        EVP_PKEY **keys[] = { &item->pair.key };
        char path[PATH_MAX];
        int r;

        if (item->satisfied || (item->pair.crt && !pki_cert_expired(item->pair.crt, run->p->now)))
                return 0;
        item->pair.new_key = !item->pair.key;
        if (pki_keys_generate(run->p->alg, keys, 1) < 0)
                return pki_fail_crypto(e, item->path, "generate a key");
        if (pki_row_path(item->row, run->p, conf ? "conf.csr" : "csr", path) < 0)
                return pki_fail(e, -ENAMETOOLONG, item->path, NULL, "the path is too long");
        /* The key comes first, because a CSR without it is useless. */
        if (conf)
                r = pki_conf_write(run, item, e);
        else
                r = pki_pair_write_key(run, &item->pair, e);
        if (r < 0)
                return r;
        return pki_csr_write(run, path, &item->spec, item->pair.key, e);
}
