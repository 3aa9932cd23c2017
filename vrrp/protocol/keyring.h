/* The VIP keys of the sealed transport: one key for sending, and several that are accepted. A rotation has
 * three steps: accept the new key, send with the new key, and drop the old key.
 *
 * The file (root:triarch 0640) has one key per line, and # starts a comment:
 *
 *     send 2 8f1c...   64 hex digits
 *     accept 1 03aa...
 *
 * There is exactly one send key, and there are at most VRRP_KEYS keys. IDs range from 1 to 65535. IDs and
 * keys must be unique. */
#ifndef VRRP_PROTOCOL_KEYRING_H
#define VRRP_PROTOCOL_KEYRING_H

#include <stddef.h>
#include <stdint.h>

enum {
        VRRP_KEYS = 4,
        VRRP_KEY_SIZE = 32,
        VRRP_TAG_SIZE = 32,                 /* HMAC-SHA-256 */
        VRRP_KEYS_TEXT = VRRP_KEYS * 80 + 1 /* always enough for the rendered file */
};
struct vrrp_keys {      /* wipe after use with vrrp_keys_wipe() */
        size_t n, send; /* send: index of the send key */
        struct vrrp_key {
                uint16_t id;
                uint8_t key[VRRP_KEY_SIZE];
        } v[VRRP_KEYS];
};
/* Parses a key file. Pure (vrrp/protocol/keys.c). Returns 0 or -EINVAL. On error, it sets *ret_line and
 * *ret_problem (static text), and wipes *ret. */
int vrrp_keys_parse(const char *text, size_t size, struct vrrp_keys *ret, unsigned *ret_line,
                    const char **ret_problem);
/* Renders the NUL-terminated text of the file. Returns 0 or -ENOBUFS. */
int vrrp_keys_render(const struct vrrp_keys *k, char *out, size_t size);
void vrrp_keys_wipe(struct vrrp_keys *k);
bool vrrp_keys_accepts(const struct vrrp_keys *k, uint16_t id);

/* The next three functions are the steps of a rotation. They change only the value; the caller must ensure
 * that the members agree before each step.
 *
 * vrrp_keys_add() adds a key. The first key becomes the send key, and later keys are only accepted. The
 * new ID follows the highest one; after 65535, the lowest free ID is used. Returns -ENOSPC if there are
 * already VRRP_KEYS keys, or -EEXIST if this key is already present. */
int vrrp_keys_add(struct vrrp_keys *k, const uint8_t key[VRRP_KEY_SIZE], uint16_t *ret_id);
int vrrp_keys_send(struct vrrp_keys *k, uint16_t id); /* selects the send key; -ENOENT */
int vrrp_keys_drop(struct vrrp_keys *k, uint16_t id); /* -ENOENT; -EBUSY: it is the send key */

struct vrrp_keyring; /* keys prepared for libcrypto (keyring.c); a copy that is wiped when freed */
/* Creates a keyring. Returns -EINVAL if k is empty or `send` is out of range, or -ENOMEM. */
int vrrp_keyring_new(const struct vrrp_keys *k, struct vrrp_keyring **ret);
void vrrp_keyring_free(struct vrrp_keyring *ring);
uint16_t vrrp_keyring_send_id(const struct vrrp_keyring *ring);
bool vrrp_keyring_accepts(const struct vrrp_keyring *ring, uint16_t id);
/* Computes the HMAC-SHA-256 of data, without allocating memory. Returns -ENOENT if there is no such key,
 * or -EIO if libcrypto fails. */
int vrrp_keyring_tag(struct vrrp_keyring *ring, uint16_t id, const void *data, size_t size,
                     uint8_t ret[VRRP_TAG_SIZE]);

#endif
