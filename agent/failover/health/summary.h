/* The summary of snapshots, rollouts and the maintenance lock, for the agent's status page and metrics. The
 * agent can read neither etcd nor root's files, so triarch-watch.service writes these facts to a
 * world-readable file on a tmpfs. Except for the endpoint, they are for display only.
 *
 * The file is a JSON object with the fields of the table in summary.c. Times are seconds since 1970. */
#ifndef AGENT_HEALTH_SUMMARY_H
#define AGENT_HEALTH_SUMMARY_H

#include "agent/base/common/node_name.h"
#include <stddef.h>
#include <stdint.h>

#define SUMMARY_FILE "/run/triarch-watch/summary.json"

enum {
        SUMMARY_WORD = 32,
        SUMMARY_TEXT = 1024,
        SUMMARY_FILE_MAX = 64 * 1024,
        SUMMARY_SNAPSHOT_LATE_S = 2 * 86400, /* a daily snapshot of this age is overdue */
        SUMMARY_STALE_S = 30,                /* the writer reads etcd every 10 s */
};

struct summary {
        int64_t written_s;
        char kubernetes[SUMMARY_WORD];      /* the configured version; the agent reads it only at startup */
        char endpoint_host[NODE_NAME_SIZE]; /* the same for the control plane endpoint; "": unknown */
        int64_t endpoint_port;
        bool takes_snapshots;
        int64_t snapshot_s; /* of the newest daily snapshot; 0: none */

        /* The remaining fields are from etcd, and keep their values while etcd does not respond. */
        int64_t checked_s;                            /* 0: never */
        int64_t current, desired;                     /* generations; desired 0: no rollout */
        char kind[SUMMARY_WORD], stage[SUMMARY_WORD]; /* the words of agent/state/generation/record.h */
        bool back, irreversible;
        int64_t masters_done, masters; /* in this stage */
        char waits_for[NODE_NAME_SIZE], step[SUMMARY_TEXT], why[SUMMARY_TEXT];
        char failed_on[NODE_NAME_SIZE], failure[SUMMARY_TEXT]; /* of this or the last rollout */
        char lock_holder[NODE_NAME_SIZE], lock_step[SUMMARY_WORD];
        int64_t lock_since_s;
        bool lock_halted;             /* the holder failed to roll back, and waits for the operator */
        char lock_note[SUMMARY_TEXT]; /* about the holder's scheduled shutdown, or "" */
};

enum summary_rollout {
        SUMMARY_IDLE,
        SUMMARY_RUNNING,
        SUMMARY_ROLLING_BACK,
        SUMMARY_HALTED,
        SUMMARY_ROLLOUTS
};
enum summary_rollout summary_rollout(const struct summary *s);
/* Tells whether the fields from etcd are recent. Pure. */
bool summary_is_fresh(const struct summary *s, int64_t now_s);

/* Returns the file's text, malloc'ed, or NULL if out of memory. Control characters become spaces. Pure. */
char *summary_render(const struct summary *s);
/* Returns 0, -EBADMSG if the text is malformed, or -EPROTO if a newer release wrote it. Pure. */
int summary_parse(const char *text, size_t size, struct summary *ret);

#endif
