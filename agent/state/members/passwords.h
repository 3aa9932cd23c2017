/* The file with the passwords of VRRP version 2 (RFC 2338 section 5.3.6.2). It is the vip.keyFile of a group
 * with transport ip. `triarch adopt` writes it, and masters that join before `adopt --finish` receive it.
 *
 * Each line is "VRID HEX", where HEX is the 8 bytes of the packet's authentication data. A password may
 * contain any byte, and the size of the file does not reveal its length. No error quotes the content. */
#ifndef AGENT_MEMBERS_PASSWORDS_H
#define AGENT_MEMBERS_PASSWORDS_H

#include "agent/base/common/error.h"
#include "vrrp/protocol/wire.h"

#define PASSWORDS_FILE "/etc/triarch/vrrp.key"
enum { PASSWORDS_LINE_SIZE = sizeof "255 0123456789abcdef\n" };

/* Writes one line, and returns its length. Pure. */
size_t passwords_line(uint8_t vrid, const struct vrrp_password *password, char out[PASSWORDS_LINE_SIZE]);
/* Finds the password of a VRID in the text of the file `path`. Fails with *e if it has none, or if an earlier
 * line is malformed. Pure. */
[[nodiscard]] int passwords_find(const char *text, const char *path, uint8_t vrid, struct vrrp_password *ret,
                                 struct error *e);
/* Reads the file, and calls passwords_find(). */
[[nodiscard]] int passwords_load(const char *path, uint8_t vrid, struct vrrp_password *ret, struct error *e);

#endif
