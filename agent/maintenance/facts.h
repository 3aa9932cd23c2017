/* What lock.h wants to know, gathered by asking: the others now, etcd's record, this machine, and what became
 * of the step that the journal names. Blocking, some seconds at most. */
#ifndef AGENT_MAINTENANCE_FACTS_H
#define AGENT_MAINTENANCE_FACTS_H

#include "agent/clients/etcd.h"
#include "agent/config/settings.h"
#include "agent/maintenance/lock.h"
#include "agent/maintenance/probe.h"

#define UPKEEP_PAUSED "/triarch/upkeep/paused" /* there: a person paused upkeep; who, and when */
/* Its value, for this machine and now; malloc'ed, NULL without memory. */
char *upkeep_paused_text(const struct config *c);

/* Whom it asks: this machine's etcd, as long as `config` and `files` live. */
struct upkeep_etcd {
        struct etcd_files files;
        struct etcd_client client;
        uint64_t at; /* the store's revision when the record was last read, 0: it could not be */
};
int upkeep_etcd_init(struct upkeep_etcd *x, const struct config *c, struct error *e);

/* CLOCK_BOOTTIME: it goes on while the machine sleeps. */
uint64_t upkeep_now_us(void);

/* All but `due`, `ineffective` and `force`, which are planned elsewhere. *look is what was seen, for people.
 */
void facts_gather(const struct config *c, struct upkeep_etcd *x, const struct lock_journal *j,
                  struct cluster_probe *cluster_probe, struct lock_facts *ret);

/* The record alone. */
enum lock_read facts_record(struct upkeep_etcd *x, struct lock_record *ret, uint64_t *ret_revision);

#endif
