#include "agent/state/generation/keys.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/wait.h"
#include "agent/base/util/file.h"
#include "agent/state/generation/fields.h"

#define KEY_REQUESTS RECORD_PREFIX "keys/request/"
#define KEY_ANSWERS  RECORD_PREFIX "keys/answer/"
#define KEY_LABEL    "triarch key requests v1"

enum { NAME = 128, LEASE_S = 60, ANSWER_MS = 8000, PAUSE_MS = 50 };

int generation_keys(const json_t *g, const struct config *own, struct key_state *ret, struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        int r;

        *ret = KEY_STATE_OFF;
        if (!strstr(generation_text(g), "\nkeys:")) /* an upgrade's generation may not be valid yet */
                return 0;
        if ((r = generation_config(g, own, &c, e)) == 0)
                *ret = key_state_of(c);
        return r;
}

bool generation_names_rotation(const char *text) {
        static const char *const field[] = { "keys.rotation", NULL };

        return strstr(text, "\nkeys:") && fields_differ_in("", text, field);
}

int generation_rotations(const json_t *g, const struct config *own, struct rotations *ret, struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        int r;

        *ret = (struct rotations){ 0 };
        if (!generation_names_rotation(generation_text(g)))
                return 0;
        if ((r = generation_config(g, own, &c, e)) == 0)
                *ret = rotations_of(c);
        return r;
}

static const char *name_of(const char *prefix, const uint8_t public[PKI_X25519_SIZE], char out[NAME]) {
        hex_encode(public, PKI_X25519_SIZE, stpcpy(out, prefix));
        return out;
}

struct transfer {
        const struct etcd_client *client;
        uint8_t shared[PKI_AEAD_KEY];
        struct vip_envelope_pair pair;
        struct keyring ring;
        struct error *e;
};

static void transfer_done(struct transfer *t) {
        keyring_done(&t->ring);
        secret_wipe(t, sizeof *t);
}

static int derive_shared(const struct config *own, struct transfer *t) {
        char path[PATH_MAX];
        int r = root_path_below(path, "", own->cert_dir, "sa.key");

        if (r == 0)
                r = pki_derive_key(path, KEY_LABEL, t->shared);
        return r < 0 ? error_errno(t->e, r, path, "failed to derive the key for the transfer of keys") : 0;
}

/* ---- asking ---- */

static int await_answer(struct transfer *t) {
        const struct waiting w = wait_begin(ANSWER_MS * UINT64_C(1000), PAUSE_MS);
        char name[NAME];

        do {
                CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
                int r = etcd_get(t->client, name_of(KEY_ANSWERS, t->pair.public, name), &v, t->e);

                if (r < 0 || (v.data && keys_answer_open(&t->pair, v.data, &t->ring) == 0))
                        return r;
        } while (wait_more(&w));
        return 0;
}

static int ask(struct transfer *t) {
        char request[KEYS_REQUEST_SIZE], name[NAME];
        struct etcd_value absent = { 0 };
        struct error unused;
        int r;

        if ((r = keys_request_make(t->shared, &t->pair, request)) < 0)
                return error_errno(t->e, r, NULL, "failed to create a request for the encryption keys");
        if ((r = etcd_lease_grant(t->client, LEASE_S, &absent.lease, t->e)) < 0 ||
            (r = etcd_put_over(t->client, name_of(KEY_REQUESTS, t->pair.public, name), &absent, request,
                               strlen(request), t->e)) < 0)
                return r;
        r = await_answer(t);
        (void)etcd_delete(t->client, name, &unused);
        (void)etcd_delete(t->client, name_of(KEY_ANSWERS, t->pair.public, name), &unused);
        return r;
}

int generation_keys_fetch(const struct etcd_client *c, const struct config *own, const struct key_state *s,
                          struct error *e) {
        CLEANUP(transfer_done) struct transfer t = { .client = c, .e = e };
        const struct key_id *missing;
        int r;

        keyring_load("", own->cert_dir, s, &t.ring);
        if (!keyring_missing(&t.ring, s))
                return 0;
        if ((r = derive_shared(own, &t)) < 0 || (r = ask(&t)) < 0)
                return r;
        if (!(missing = keyring_missing(&t.ring, s)))
                return keyring_store("", own->cert_dir, &t.ring, e);
        return error_file(e, -ENOKEY, NULL,
                          "waiting for the encryption key %s from another master. If the master that began "
                          "this change is lost, roll back with `triarch rollout undo`",
                          missing->v);
}

int generation_signers_fetch(const struct etcd_client *c, const struct config *own,
                             const struct rotations *from, const struct rotations *to, struct error *e) {
        CLEANUP(transfer_done) struct transfer t = { .client = c, .e = e };
        const struct pki_id *missing;
        int r;

        keyring_load_signers("", own->cert_dir, from, to, &t.ring);
        if (!keyring_missing_signer(&t.ring, from, to))
                return 0;
        if ((r = derive_shared(own, &t)) < 0 || (r = ask(&t)) < 0)
                return r;
        if (!(missing = keyring_missing_signer(&t.ring, from, to)))
                return keyring_store_signers("", own->cert_dir, &t.ring, e);
        return error_file(e, -ENOKEY, NULL,
                          "waiting for the signing key %s from another master. If the master that began this "
                          "change is lost, roll back with `triarch rollout undo`",
                          missing->v);
}

/* ---- answering ---- */

/* If several masters answer, the first one wins. A late answer would outlast its request. */
static int answer_one(void *userdata, const struct etcd_value *v) {
        const struct transfer *t = userdata;
        CLEANUP(freep) char *answer = NULL;
        uint8_t public[PKI_X25519_SIZE];
        char name[NAME], request[NAME];
        int r;

        if (!v->data || keys_request_open(t->shared, v->data, public) < 0 ||
            keys_answer_make(public, &t->ring, &answer) < 0)
                return 0;
        r = etcd_put_reply(t->client, name_of(KEY_ANSWERS, public, name),
                           name_of(KEY_REQUESTS, public, request), v, answer, t->e);
        return r < 0 ? r : 0;
}

int generation_keys_answer(const struct etcd_client *c, const struct config *own, const struct record *rec,
                           struct error *e) {
        CLEANUP(transfer_done) struct transfer t = { .client = c, .e = e };
        struct rotations from, to;
        struct key_state s;

        if (!record_desired(rec) || generation_keys(record_desired(rec), own, &s, e) < 0 ||
            generation_rotations(rec->current_gen, own, &from, e) < 0 ||
            generation_rotations(record_desired(rec), own, &to, e) < 0 ||
            (key_state_is_off(&s) && rotations_same(&from, &to)))
                return 0;
        keyring_load("", own->cert_dir, &s, &t.ring);
        keyring_load_signers("", own->cert_dir, &from, &to, &t.ring);
        if (keyring_missing(&t.ring, &s) || keyring_missing_signer(&t.ring, &from, &to) ||
            derive_shared(own, &t) < 0)
                return 0;
        return etcd_each(c, KEY_REQUESTS, answer_one, &t, e);
}
