/* The client of the other masters' log servers. The caller must ignore SIGPIPE. */
#ifndef AGENT_LOGS_REMOTE_H
#define AGENT_LOGS_REMOTE_H

#include "agent/diagnostics/logs/masters.h"
#include "agent/diagnostics/logs/tls.h"

struct log_remote {
        const struct log_master *master;
        struct log_conn conn;
        bool open;
        int64_t offset_ns, offset_error_ns; /* how far its clock is ahead of this machine's */
        struct error failure;               /* why it is not open, or "" */
};

/* Sends the request to all masters except this machine, in parallel. remotes[i] belongs to m->v[i]. A master
 * that cannot be asked is not open. Close each with log_remote_close(). */
void log_remotes_open(const char *root, const struct log_masters *m, const struct log_request *request,
                      struct log_remote *remotes);
/* Receives the next frame, which is valid until the next call. Returns 1; 0 for END; or a negative errno with
 * r->failure set. The last two close the connection. */
int log_remote_next(struct log_remote *r, struct log_frame *ret);
/* Closes the connection because a frame is invalid. Sets r->failure and returns -EBADMSG. */
int log_remote_reject(struct log_remote *r);
void log_remote_close(struct log_remote *r);

#endif
