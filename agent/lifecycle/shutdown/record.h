/* The state of a cluster shutdown in etcd, and its pause of automatic maintenance. The value is
 * {"state": WORD}. Calls block, and errors are as in agent/base/clients/etcd.h. */
#ifndef AGENT_SHUTDOWN_RECORD_H
#define AGENT_SHUTDOWN_RECORD_H

#include "agent/base/clients/etcd.h"

enum shutdown_state {
        SHUTDOWN_NONE,     /* also if the key is missing */
        SHUTDOWN_STOPPING, /* the command is running, or has not succeeded */
        SHUTDOWN_STOPPED,  /* the machines can be switched off */
        SHUTDOWN_RESUMING, /* each node is released as soon as it is ready */
};
const char *shutdown_state_word(enum shutdown_state state);

struct shutdown_record {
        enum shutdown_state state;
        uint64_t revision; /* 0: the key is missing */
};

[[nodiscard]] int shutdown_record_load(const struct etcd_client *c, struct shutdown_record *ret,
                                       struct error *e);
/* Changes the state if the record is still `old`, and returns -EBUSY otherwise. */
[[nodiscard]] int shutdown_record_change(const struct etcd_client *c, const struct shutdown_record *old,
                                         enum shutdown_state state, struct error *e);
/* Changes the state, whatever it is. */
[[nodiscard]] int shutdown_record_set(const struct etcd_client *c, enum shutdown_state state,
                                      struct error *e);

/* These begin and end the pause. Both leave a pause of the operator in place. */
[[nodiscard]] int shutdown_pause(const struct etcd_client *c, struct error *e);
[[nodiscard]] int shutdown_unpause(const struct etcd_client *c, struct error *e);
/* Loads the record, and returns -ECANCELED unless the cluster is stopping or stopped. */
[[nodiscard]] int shutdown_record_load_active(const struct etcd_client *etcd, struct shutdown_record *ret,
                                              struct error *e);

#endif
