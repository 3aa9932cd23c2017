/* The envelope in which etcd stores the VIP keys, encrypted for each listed master. A removed machine may
 * still be able to access etcd with its certificate, but it cannot read keys that were created after its
 * removal. Each master has a key pair for this purpose, and its public key is also in etcd. All functions
 * except vip_envelope_pair() are pure. */
#ifndef AGENT_MEMBERS_VIP_ENVELOPE_H
#define AGENT_MEMBERS_VIP_ENVELOPE_H

#include "agent/base/common/error.h"
#include "pki/proof.h"
#include "vrrp/protocol/list.h"

struct vip_envelope_pair { /* wipe it after use */
        uint8_t private[PKI_X25519_SIZE], public[PKI_X25519_SIZE];
};
struct vip_envelope_to { /* the public keys of the recipients */
        uint8_t v[VRRP_LIST_MEMBERS][PKI_X25519_SIZE];
        size_t n;
};

/* Loads this machine's key pair from the root-only file at `path`. Creates the file if it does not exist. */
[[nodiscard]] int vip_envelope_pair(const char *path, struct vip_envelope_pair *ret, struct error *e);

bool vip_envelope_has(const struct vip_envelope_to *to, const uint8_t public[PKI_X25519_SIZE]);
/* Returns true if both have the same recipients, in any order. */
bool vip_envelope_same(const struct vip_envelope_to *a, const struct vip_envelope_to *b);

/* Encrypts `plain` for the recipients. *ret is malloc'ed text. */
int vip_envelope_seal(const struct vip_envelope_to *to, const char *plain, size_t size, char **ret,
                      size_t *ret_size);
/* Reads the recipients. Returns -EBADMSG if the text is not from vip_envelope_seal(). This includes the
 * plain text keys that older releases store. */
int vip_envelope_read_to(const char *text, size_t size, struct vip_envelope_to *ret);
/* Decrypts the envelope. Returns -EACCES if `own` is not a recipient. *ret contains keys, so the caller
 * must wipe it. */
int vip_envelope_open(const char *text, size_t size, const struct vip_envelope_pair *own, char **ret,
                      size_t *ret_size);

#endif
