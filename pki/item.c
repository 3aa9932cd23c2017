#include "pki/item.h"
#include "agent/util/file.h"
#include "pki/check.h"
#include "pki/conf.h"
#include "pki/csr.h"
#include "pki/fail.h"
#include "pki/key.h"
#include <errno.h>
#include <sys/stat.h>

/* ---- what the row asks for ---- */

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
                return pki_fail(e, -ENAMETOOLONG, t->pair.key_path, NULL, "is too long a path");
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
                return pki_fail_crypto(e, NULL, "listing SANs");
        if (snprintf(t->cn, sizeof t->cn, "%s%s", row->cn, node) >= (int)sizeof t->cn)
                return pki_fail(e, -EINVAL, NULL, "shorten it", "the name \"%.100s\" is too long", node);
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
                 "let the CA sign what `triarch certs generate-csr` writes, or put the key there: %.100s",
                 ca->key_path);
        return pki_fail(e, -EINVAL, path, remedy,
                        "needs a certificate, and the key of its CA (%.200s) is not here", ca->crt_path);
}

/* ---- load ---- */

/* What this CA has signed, and would be worthless under a new one; NULL: nothing is there. triarch's own are
 * refused when their turn comes, and the kubelet goes on with its own under any CA. */
static const char *find_dependent(const struct pki_params *p, const struct pki_row *ca, char out[PATH_MAX]) {
        for (const struct pki_row *row = pki_rows; row < pki_rows + PKI_ROWS; row++)
                if (row->signer && !strcmp(row->signer, ca->name) && row->dir < PKI_TRIARCH_DIR &&
                    pki_row_path(row, p, pki_row_crt(row), out) == 0 && access(out, F_OK) == 0)
                        return out;
        return NULL;
}

/* kube-controller-manager signs with a file of one certificate, and does not start with another. */
static bool holds_several(const char *path) {
        static const char begin[] = "-----BEGIN CERTIFICATE-----";
        CLEANUP(freep) char *text = NULL;
        const char *first;
        size_t n;

        if (file_read(path, PKI_MAX_FILE, &text, &n) < 0)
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
        if (pair->lost_key) /* an external CA: what it has signed must be there */
                return 0;
        if (pair->key && !strcmp(t->row->name, PKI_CLUSTER_CA) && !find_dependent(x->p, t->row, path) &&
            holds_several(pair->crt_path))
                return pki_fail(
                        e, -EINVAL, pair->crt_path,
                        "keep that of the cluster's CA alone, without those above it",
                        "holds several certificates, with which kube-controller-manager does not start");
        if (!pair->key && find_dependent(x->p, t->row, path))
                return pki_fail(
                        e, -EINVAL, pair->crt_path,
                        "put certificate and key back; to begin a new cluster instead, remove that too",
                        "is missing, and so is its key, but %s, which it has signed, is there", path);
        return 0;
}

int pki_ca_load(const struct pki_run *x, const char *name, struct pki_item *ca, struct pki_error *e) {
        char remedy[64];
        int r;

        if ((r = pki_item_init(x, pki_row_find(name), ca, e)) < 0 || (r = pki_pair_load(&ca->pair, e)) < 0)
                return r;
        if (ca->pair.crt)
                return pki_item_check(x, ca, &ca->pair, e);
        snprintf(remedy, sizeof remedy, "make it first: init phase certs %s", name);
        return pki_fail(e, -EINVAL, ca->path, remedy, "is missing");
}

static void drop_crt(struct pki_pair *pair) {
        X509_free(pair->crt);
        pair->crt = NULL;
}

/* A key that the agent cannot read is as good as none. */
static int check_group(const struct pki_pair *pair, struct pki_error *e) {
        char remedy[64];
        struct stat st;

        if (!pair->key || pair->key_gid == (gid_t)-1 || stat(pair->key_path, &st) < 0)
                return 0;
        if (st.st_gid == pair->key_gid && (st.st_mode & 0040))
                return 0;
        snprintf(remedy, sizeof remedy, "chown it to root:%u and chmod it to 0640", (unsigned)pair->key_gid);
        return pki_fail(e, -EINVAL, pair->key_path, remedy,
                        "cannot be read by the agent: group %u, mode %04o", (unsigned)st.st_gid,
                        (unsigned)st.st_mode & 07777);
}

/* Without its key a certificate is of no use, and counts as missing. */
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
                return pki_fail_crypto(e, t->path, "issuing a certificate");
        pair->new_crt = true;
        return 0;
}

int pki_item_settle(const struct pki_run *x, struct pki_item *t, struct pki_error *e) {
        if (t->row->form == PKI_KEYS)
                return 0;
        /* A leaf that has ended serves nobody any more, and what it said is in the table. */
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
                return pki_fail_crypto(e, t->path, "making a key");
        if (pki_row_path(t->row, x->p, conf ? "conf.csr" : "csr", path) < 0)
                return pki_fail(e, -ENAMETOOLONG, t->path, NULL, "is too long a path");
        r = conf ? pki_conf_write(x, t, e) : pki_pair_write_key(x, &t->pair, e);
        return r < 0 ? r : pki_csr_write(x, path, &t->spec, t->pair.key, e);
}
