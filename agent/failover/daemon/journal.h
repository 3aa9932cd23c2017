/* Structured logging. Under systemd (JOURNAL_STREAM is set), entries go to journald over its native
 * protocol; otherwise they go to stderr as text lines. Logging never blocks: an entry that cannot be
 * written immediately is dropped, and the number of dropped entries is logged with the next one.
 * sd_journal_send() is not used because it waits for a stuck journald, which would delay VIP failover. */
#ifndef AGENT_DAEMON_JOURNAL_H
#define AGENT_DAEMON_JOURNAL_H

#include "agent/base/util/macros.h"
#include <stdint.h>
#include <syslog.h>

struct journal {
        int fd;           /* journald's socket; -1: stderr */
        const char *node; /* borrowed */
        uint64_t dropped;
};
struct journal_entry {
        int priority;           /* LOG_INFO, ... */
        const char *message_id; /* 32 hex digits, or NULL */
        const char *message;
        const char *what, *from, *to, *reason; /* TRIARCH_WHAT=, ..._FROM=, ..._TO=, ..._REASON=; or NULL */
};

/* Message IDs for a change of state (backup, active), a change of health status, the agent's start, and a
 * notice. */
#define JOURNAL_ID_STATE   "6f0d6c7a2c3c4f7f9a0b8c4d1e5f2a31"
#define JOURNAL_ID_CLASS   "b1d3a0c56e0f4d2c8a4e7b90c2f61d58"
#define JOURNAL_ID_STARTED "2c9e4f1b7d864a539d5a1f3c80e7b642"
#define JOURNAL_ID_NOTICE  "e84b52d9037f4c1aa6d20f95b7c3184e"

void journal_open(struct journal *j, const char *node);
void journal_send(struct journal *j, const struct journal_entry *e);
void journal_close(struct journal *j);
/* Formats the datagram of an entry. Line breaks in values become spaces. Returns the length, or 0 if the
 * entry does not fit. Pure. */
size_t journal_format(const struct journal_entry *e, const char *node, char *out, size_t size);

#endif
