/* The record of the nodes that triarch takes out, each with its applications. The cluster's state cannot show
 * that a node is about to stop, or who has waited longest. The record is one key in etcd, written by
 * compare-and-set. It is apart from the maintenance lock, so that no repair waits for an application. Pure.
 */
#ifndef AGENT_DRAIN_ABSENCE_H
#define AGENT_DRAIN_ABSENCE_H

#include "agent/base/common/node_name.h"
#include "agent/lifecycle/drain/survey.h"
#include "agent/lifecycle/drain/table.h"
#include <stdint.h>

#define ABSENCE_KEY "/triarch/upkeep/absence"

enum {
        ABSENCE_SLOTS = 32,
        ABSENCE_APPLICATIONS = 1000, /* keeps the record below ETCD_VALUE_MAX */
};

struct absence {                   /* of one node, or one batch of workers */
        char node[NODE_NAME_SIZE]; /* the first of a batch; "": the slot is free */
        int64_t batch;             /* identifies a batch; otherwise 0 */
        bool removal;
        bool out;
        int64_t ticket;         /* it waits to leave, and the lowest number is first; otherwise 0 */
        int64_t since_s;        /* wall clock: its last renewal, and then its return */
        int64_t stale_before_s; /* the node has rebooted since then, by its own clock; 0: it has not */
        /* These are not stored, and come from rule_expire(). */
        int64_t seen_s; /* the latest time that `since_s` can mean on the reader's clock */
        bool has_moved; /* it has left or returned since the reader's last call */
};

struct absent_application {
        struct survey_application id;
        int64_t family; /* as in struct rule_application */
        int64_t slots;  /* one bit for each absence that has a pod of it */
        int64_t ready_before;
        bool by_pods;  /* its controller has no status that triarch can read */
        bool standbys; /* most of its pods are unready by design */
};

struct absences { /* initially zero */
        struct absence v[ABSENCE_SLOTS];
        struct survey_table applications; /* of struct absent_application */
        uint64_t revision;
};
void absences_done(struct absences *all);

/* Parses the record into a zeroed *ret. Returns 0, -EBADMSG, -EPROTO or -ENOMEM. */
int absences_parse(const char *text, size_t size, struct absences *ret);
/* Returns a malloc'ed text, or NULL if out of memory. Of too many applications, those of the nodes that are
 * out are kept first. */
char *absences_render(const struct absences *all);

/* Checks whether both describe the same node or batch. */
bool absence_is_same(const struct absence *a, const struct absence *b);
bool absence_is_back(const struct absence *a);
/* Frees a slot, and removes it from all applications. */
void absences_drop(struct absences *all, size_t slot);
/* Stores an absence, and returns its bit. It replaces the same node's earlier one, whose applications it
 * inherits. A ticket has a slot of its own until the node leaves, and gets the bit 0 if none is free. */
int64_t absences_enter(struct absences *all, const struct absence *a);

#endif
