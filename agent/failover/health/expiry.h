/* The expiry dates of this machine's certificates, for the agent. The agent's user can read neither the
 * kubeconfigs nor the kubelet's certificates. Root therefore writes the dates, which are not secret, to a
 * world-readable file: at boot, daily and after each renewal. Renewals by other tools, such as `kubeadm
 * certs renew`, appear within a day.
 *
 * The file is on a tmpfs (/run), so reading it never waits for a disk. It is a JSON object, with times in
 * seconds since 1970 (UTC):
 * {"written": SECONDS, "certificates": [{"name": "apiserver", "ends": SECONDS}]} */
#ifndef AGENT_HEALTH_EXPIRY_H
#define AGENT_HEALTH_EXPIRY_H

#include "agent/base/common/error.h"
#include <time.h>

#define EXPIRY_FILE "/run/triarch-certificates.json"
/* The dates when triarch-watch.service started. They apply to a new master, until EXPIRY_FILE exists. */
#define EXPIRY_FIRST_FILE "/run/triarch-watch/certificates.json"

enum { EXPIRY_MAX = 32, EXPIRY_NAME = 32, EXPIRY_TEXT = 200 };
struct expiry {
        time_t written;
        struct expiry_one {
                char name[EXPIRY_NAME]; /* as in struct pki_leaf */
                time_t ends;            /* 0: the certificate exists but is unreadable */
        } v[EXPIRY_MAX];
        size_t n;
};

/* Writes the file below p->root, with every existing certificate that pki_leaf_at() finds. An unreadable
 * certificate does not exclude the others. p->now is the current time. Returns 0, or a negative errno with
 * *e. `e` may be NULL. */
[[nodiscard]] int expiry_write(const struct pki_params *p, struct error *e);
/* Does the same with another file below p->root. */
[[nodiscard]] int expiry_write_to(const struct pki_params *p, const char *file, struct error *e);

/* Reads the file into *ret; ret->n is 0 after an error. Returns 0, -ENOENT if the file has not been
 * written since boot, -EBADMSG if it is malformed, -EPROTO if its format is from a newer release, or
 * another negative errno. */
int expiry_read(const char *path, struct expiry *ret);

/* Returns how long before its expiry a certificate is reported: 30 days, or one twelfth of the lifetime if
 * that is shorter. `life_s` 0 means one year. Normally, all certificates have been renewed by then. */
time_t expiry_notice_s(unsigned life_s);

/* Describes the certificates that expire within `within_s`, for example "certificate apiserver expires in
 * 12 days; 3 others also expire soon". Sets *ret_days to the days until the first expiry, negative if it
 * has passed. Returns false if there are none. Pure. */
bool expiry_soon(const struct expiry *x, time_t now, time_t within_s, long *ret_days, char out[EXPIRY_TEXT]);

#endif
