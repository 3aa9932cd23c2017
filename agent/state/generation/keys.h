/* The keys of a generation, and their transfer between masters. A generation holds only the IDs of its keys
 * (agent/base/config/key_state.h and rotation_state.h). A master that lacks a key asks for it through etcd,
 * and any master that has all keys of the desired generation answers:
 *
 *      keys/request/PUBLIC-KEY   the public half of a key pair that is made for this one request, encrypted
 *                                with a key derived from sa.key, in hex
 *      keys/answer/PUBLIC-KEY    the keys, in an envelope for that public key
 * (agent/state/members/vip_envelope.h)
 *
 * Only a master can ask, because etcd never has sa.key. The private half is never stored, so etcd's history
 * and backups do not reveal the keys even together with a master's disk. Both entries are deleted after the
 * transfer, or expire with a lease. */
#ifndef AGENT_GENERATION_KEYS_H
#define AGENT_GENERATION_KEYS_H

#include "agent/state/generation/record.h"
#include "agent/state/keys/ring.h"
#include "agent/state/members/vip_envelope.h"
#include "pki/crypt.h"

/* Reads the state of encryption from a generation. */
[[nodiscard]] int generation_keys(const json_t *g, const struct config *own, struct key_state *ret,
                                  struct error *e);
/* Reads the state of the rotations from a generation. */
[[nodiscard]] int generation_rotations(const json_t *g, const struct config *own, struct rotations *ret,
                                       struct error *e);
/* Returns true if the text of a configuration has such a state. */
bool generation_names_rotation(const char *text);

/* Gets the keys of `s` that this master lacks from another master, and stores them. Blocks for some seconds.
 * Returns -ENOKEY if no master has answered. */
[[nodiscard]] int generation_keys_fetch(const struct etcd_client *c, const struct config *own,
                                        const struct key_state *s, struct error *e);
/* Does the same for the CAs and service account keys of the records that differ. */
[[nodiscard]] int generation_signers_fetch(const struct etcd_client *c, const struct config *own,
                                           const struct rotations *from, const struct rotations *to,
                                           struct error *e);
/* Answers the open requests for the keys of the desired generation. Errors are as in
 * agent/base/clients/etcd.h. */
[[nodiscard]] int generation_keys_answer(const struct etcd_client *c, const struct config *own,
                                         const struct record *rec, struct error *e);

/* ---- the messages (keys_wire.c). `shared` is derived from sa.key. Functions return 0 or a negative errno */

enum { KEYS_REQUEST_SIZE = 2 * (PKI_X25519_SIZE + PKI_AEAD_EXTRA) + 1 };
int keys_request_make(const uint8_t shared[PKI_AEAD_KEY], struct vip_envelope_pair *ret_pair,
                      char out[KEYS_REQUEST_SIZE]);
/* Returns -EBADMSG for a request that no master has made. */
int keys_request_open(const uint8_t shared[PKI_AEAD_KEY], const char *text, uint8_t ret[PKI_X25519_SIZE]);
/* *ret is malloc'ed text. */
int keys_answer_make(const uint8_t public[PKI_X25519_SIZE], const struct keyring *r, char **ret);
int keys_answer_open(const struct vip_envelope_pair *pair, const char *text, struct keyring *ret);

#endif
