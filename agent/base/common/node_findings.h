/* The findings of the checks that each node repeats (agent/lifecycle/recheck/checks.h). They are warnings: no
 * decision depends on them. A node keeps its own in the annotation NODE_FINDINGS_KEY, and each master's
 * watcher collects all of them in NODE_FINDINGS_FILE. Both have this form:
 *
 *      [{"node": "host2", "check": "Swap", "message": TEXT, "command": TEXT}]
 *
 * A last entry without a message is the writer's stamp:
 *
 *      {"node": "host2", "worker": false, "checked": UNIX TIME, "uptime": SECONDS, "validSeconds": 180}
 *
 * A kubelet can write anything on its own Node, so the reader bounds and cleans every text. */
#ifndef AGENT_BASE_NODE_FINDINGS_H
#define AGENT_BASE_NODE_FINDINGS_H

#include "agent/base/common/jread.h"
#include "agent/base/common/node_name.h"
#include "agent/base/util/macros.h"

#define NODE_FINDINGS_DIR  "/run/triarch-watch"
#define NODE_FINDINGS_FILE NODE_FINDINGS_DIR "/findings.json"
#define NODE_FINDINGS_KEY  "triarch.dev/findings" /* also a label, which selects the Nodes that have any */
#define NODE_FINDING_CLOCK "Clock"                /* the check of a worker's clock, which the masters run */

enum { NODE_FINDINGS_EACH = 24, NODE_FINDINGS_MAX = 256, NODE_FINDING_TEXT = 640 };

struct node_finding {
        char node[NODE_NAME_SIZE];
        char check[96];
        char message[NODE_FINDING_TEXT]; /* the cause and the consequence, without the node's name */
        char command[NODE_FINDING_TEXT]; /* the remedy, for root's shell on that node; "": see the message */
};
/* A list, which starts as zeros. It drops duplicates, and what exceeds its limits or the memory. */
struct node_findings {
        const char *node, *check; /* of the next findings; borrowed */
        struct node_finding *v;
        size_t n;
        bool dropped; /* the last addition */
};
void node_findings_done(struct node_findings *all);

void node_findings_add(struct node_findings *all, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Sets the command of the finding that was just added, unless it is too long or not printable. `all` may be
 * NULL. The command must do no harm if the finding is false, and docs/reference/host-changes.md must list it.
 */
void node_findings_remedy(struct node_findings *all, const char *fmt, ...) PRINTF_LIKE(2, 3);
void node_findings_copy(struct node_findings *all, const struct node_finding *f);

/* Quotes a text if the shell would interpret it. */
struct shell_word {
        char v[NODE_FINDING_TEXT + 8];
};
struct shell_word shell_word(const char *text);

/* Lists the nodes that have the same finding as number i: "host1, host2". Returns false if an earlier finding
 * is the same, so that each is shown once. */
bool node_findings_nodes(const struct node_findings *all, size_t i, char out[NODE_FINDING_TEXT]);

json_t *node_findings_json(const struct node_findings *all);
/* Adds the valid entries of a text, which may be NULL. If `node` is given, all of them count as that node's.
 */
void node_findings_parse(const char *text, const char *node, struct node_findings *all);
/* Adds those of NODE_FINDINGS_FILE, and one more if its stamp has expired. */
void node_findings_load(struct node_findings *all);
/* Adds only the latter. */
void node_findings_load_expiry(struct node_findings *all);
/* Returns the merge patch that puts a text on a Node, or removes it if it is NULL. */
json_t *node_findings_patch(const char *text);

/* The time of a node's last checks. */
struct node_stamp {
        char node[NODE_NAME_SIZE];
        bool worker;
        int64_t checked_s; /* only for display, because the wall clock can step */
        int64_t uptime_s;  /* the same time by CLOCK_MONOTONIC */
        int64_t valid_s;   /* a working node renews the stamp well within this time */
};
json_t *node_stamp_json(const struct node_stamp *stamp);
/* Returns false if the text, which may be NULL, has no valid stamp. */
bool node_stamp_parse(const char *text, struct node_stamp *ret);
/* Adds the finding that a node's checks no longer run. */
void node_findings_add_unchecked(struct node_findings *all, const char *node, bool worker, int64_t since_s);
bool node_finding_is_unchecked(const struct node_finding *f); /* it is such a finding */
/* Adds a finding if the node's triarch release is too old (release.h). */
void node_findings_check_release(struct node_findings *all, const char *node, const char *version);

#endif
