/* The file in the agent's state directory that carries the history and the timeline across a restart. It is a
 * JSON object, and times are milliseconds since 1970:
 *
 *      {"written", "events": [{"time", "what", "from", "to", "reason"}],
 *       "timeline": [{"kind", "time", "since", "subject", "value", "reason"}]}
 *
 * "kind" is an enum timeline_kind. Entries that this release cannot read are skipped. */
#ifndef AGENT_STATUS_EVENTS_FILE_H
#define AGENT_STATUS_EVENTS_FILE_H

#include "agent/failover/status/history.h"
#include "agent/failover/status/timeline.h"

#define EVENTS_FILE "events.json"
enum { EVENTS_FILE_MAX = 256 * 1024 };

/* Returns the file's text, malloc'ed, or NULL if out of memory. Pure. */
char *events_render(const struct history *h, const struct timeline *t, int64_t now_ms);
/* Appends the entries to *h and *t, followed by a gap from the time of writing. Returns 0, or -EBADMSG or
 * -EPROTO without a change. Pure. */
int events_parse(const char *text, size_t size, struct history *h, struct timeline *t);

/* Replaces the file in `dir` atomically, and may block. It does not call fsync: the events are for display
 * only, and neither a new member list nor a restart of the agent may wait for them. Returns 0 or a negative
 * errno. */
int events_store(const char *dir, const struct history *h, const struct timeline *t, int64_t now_ms);
/* Reads the file in `dir` as events_parse() does. Returns -ENOENT if there is none. */
int events_load(const char *dir, struct history *h, struct timeline *t);

#endif
