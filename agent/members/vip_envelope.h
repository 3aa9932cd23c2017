/* The keys of the virtual address as they lie in etcd: sealed to each listed master. A machine that was taken
 * out may still open etcd with its certificate; the keys that came after it, it cannot read. Each master has
 * a pair of keys for this, whose public half lies in etcd too. Pure but for vip_envelope_pair(). */
#ifndef AGENT_MEMBERS_VIP_ENVELOPE_H
#define AGENT_MEMBERS_VIP_ENVELOPE_H

#include "agent/base/error.h"
#include "pki/proof.h"
#include "vrrp/protocol/list.h"

struct vip_envelope_pair { /* wipe it */
        uint8_t private[PKI_X25519_SIZE], public[PKI_X25519_SIZE];
};
struct vip_envelope_to { /* whom it is sealed to: public halves */
        uint8_t v[VRRP_LIST_MEMBERS][PKI_X25519_SIZE];
        size_t n;
};

/* This machine's, of root's file at `path`, which is made when there is none. */
int vip_envelope_pair(const char *path, struct vip_envelope_pair *ret, struct error *e);

bool vip_envelope_has(const struct vip_envelope_to *to, const uint8_t public[PKI_X25519_SIZE]);
/* In any order. */
bool vip_envelope_same(const struct vip_envelope_to *a, const struct vip_envelope_to *b);

/* *ret is malloc'ed text. */
int vip_envelope_seal(const struct vip_envelope_to *to, const char *plain, size_t size, char **ret,
                      size_t *ret_size);
/* -EBADMSG: not what vip_envelope_seal() makes (keys in plain text, as older versions have them, are not). */
int vip_envelope_read_to(const char *text, size_t size, struct vip_envelope_to *ret);
/* -EACCES: not sealed to this one. *ret holds keys: wipe it. */
int vip_envelope_open(const char *text, size_t size, const struct vip_envelope_pair *own, char **ret,
                      size_t *ret_size);

#endif
