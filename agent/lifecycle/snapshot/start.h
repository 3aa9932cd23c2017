/* The files that a master needs in order to start: its configuration, the manifests, what their flags name,
 * and certificates that match their keys and CAs. A file that a recovery creates again is not required, and
 * neither is a valid date on a certificate that it can renew. Reads only through the callback. */
#ifndef AGENT_SNAPSHOT_START_H
#define AGENT_SNAPSHOT_START_H

#include "agent/lifecycle/snapshot/pack.h"
#include "vrrp/protocol/list.h"

enum { SNAPSHOT_REMARKS = 8 };
struct snapshot_remarks {
        char v[SNAPSHOT_REMARKS][512];
        size_t n;
};
/* Adds a remark, unless the list has it already or is full. */
void snapshot_remark(struct snapshot_remarks *r, const char *fmt, ...) PRINTF_LIKE(2, 3);

struct snapshot_master {                 /* what the operator must know for a restore; "" if unknown */
        char node_ip[64], interface[64]; /* that the new machine must have */
        struct vrrp_list others;         /* the members for --lost */
};

struct snapshot_start {
        const struct snapshot_metadata *about;
        /* Returns the text of the file with this normalized path, for secret_free(); or NULL. */
        char *(*read)(const void *userdata, const char *path);
        const void *userdata;
};
/* Adds what prevents a start to `missing`, and what the operator should know to `notes`. */
void snapshot_start_check(const struct snapshot_start *s, struct snapshot_remarks *missing,
                          struct snapshot_remarks *notes, struct snapshot_master *ret);

#endif
