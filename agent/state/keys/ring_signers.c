/* The CAs and service account keys in the key ring. */
#include "agent/state/keys/ring.h"
#include <errno.h>

const struct pki_authority *ring_signer(const struct ring *r, struct pki_id id) {
        for (size_t i = 0; i < r->n_signers; i++)
                if (pki_id_same(r->signers[i].id, id))
                        return &r->signers[i];
        return NULL;
}

bool ring_take_signer(struct ring *r, struct pki_authority *a) {
        if (ring_signer(r, a->id))
                return true;
        if (r->n_signers == ARRAY_SIZE(r->signers))
                return false;
        r->signers[r->n_signers++] = *a;
        *a = (struct pki_authority){ 0 };
        return true;
}

/* Returns NULL if the i-th signer of `to` is not needed. */
static const struct pki_id *needed(const struct rotations *from, const struct rotations *to, size_t i) {
        const struct rotation *r = &to->v[i / 2];

        if (r->stage == ROTATION_NONE || (from && rotation_same(&from->v[i / 2], r)))
                return NULL;
        return i % 2 ? &r->new : &r->old;
}

void ring_load_signers(const char *root, const char *cert_dir, const struct rotations *from,
                       const struct rotations *to, struct ring *ret) {
        const struct pki_params p = { .root = root, .cert_dir = cert_dir };

        for (size_t i = 0; i < ARRAY_SIZE(ret->signers); i++) {
                CLEANUP(pki_authority_done) struct pki_authority a = { 0 };
                const struct pki_id *id = needed(from, to, i);

                if (id && pki_authority_load(&p, *id, &a, NULL) == 0)
                        (void)ring_take_signer(ret, &a);
        }
}

const struct pki_id *ring_missing_signer(const struct ring *r, const struct rotations *from,
                                         const struct rotations *to) {
        for (size_t i = 0; i < ARRAY_SIZE(r->signers); i++) {
                const struct pki_id *id = needed(from, to, i);

                if (id && !ring_signer(r, *id))
                        return id;
        }
        return NULL;
}

json_t *ring_signers_to_json(const struct ring *r) {
        CLEANUP(jread_decref) json_t *list = json_array();

        for (const struct pki_authority *a = r->signers; a < r->signers + r->n_signers; a++)
                if (json_array_append_new(list, json_pack("{s:s, s:s*, s:s*}", "public", a->public, "key",
                                                          a->key, "cross", a->cross)) < 0)
                        return NULL;
        return TAKE_PTR(list);
}

int ring_signers_from_json(const json_t *list, struct ring *ret) {
        if (list && (!json_is_array(list) || json_array_size(list) > ARRAY_SIZE(ret->signers)))
                return -EBADMSG;
        for (size_t i = 0; i < json_array_size(list); i++) {
                CLEANUP(pki_authority_done) struct pki_authority a = { 0 };
                const char *public, *key = NULL, *cross = NULL;

                if (json_unpack(json_array_get(list, i), "{s:s, s?:s, s?:s}", "public", &public, "key", &key,
                                "cross", &cross) < 0 ||
                    pki_authority_parse(public, key, cross, &a) < 0 || !ring_take_signer(ret, &a))
                        return -EBADMSG;
        }
        return 0;
}

int ring_store_signers(const char *root, const char *cert_dir, const struct ring *r, struct error *e) {
        const struct pki_params p = { .root = root, .cert_dir = cert_dir };
        struct pki_error why = { 0 };

        for (size_t i = 0; i < r->n_signers; i++)
                if (pki_authority_store(&p, &r->signers[i], &why) < 0)
                        return error_from_pki(e, EXIT_FAILED, &why);
        return 0;
}
