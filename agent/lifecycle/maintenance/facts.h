/* The facts that lock.h needs, collected by probing: the current health of the other masters, the lock
 * record in etcd, this machine's health, and the effect of the step in the journal. Blocks for a few
 * seconds at most. */
#ifndef AGENT_MAINTENANCE_FACTS_H
#define AGENT_MAINTENANCE_FACTS_H

#include "agent/base/clients/etcd.h"
#include "agent/base/config/settings.h"
#include "agent/lifecycle/maintenance/lock.h"
#include "agent/lifecycle/maintenance/probe.h"

#define FACTS_PAUSED_KEY "/triarch/upkeep/paused" /* exists while paused; says by whom and when */
/* The value of a pause that ends with the cluster shutdown. */
#define FACTS_PAUSED_BY_SHUTDOWN "{\"format\":1,\"shutdown\":true}"
/* Returns the key's value for this machine and the current time. It is malloc'ed, or NULL if out of
 * memory. */
char *facts_paused_text(const struct config *c);

/* The client for this machine's etcd. It is valid as long as `config` and `files` are. */
struct facts_etcd {
        struct etcd_files files;
        struct etcd_client client;
        uint64_t at;      /* the store's revision at the last read of the record; 0 if that read failed */
        char detour[256]; /* the URL of another member (detour.h), or "" */
        uint64_t detour_until_us;
};
[[nodiscard]] int facts_etcd_init(struct facts_etcd *x, const struct config *c, struct error *e);
/* Returns the client for keys, which may take the detour. It borrows *x. */
struct etcd_client facts_store(const struct facts_etcd *x);

/* Returns CLOCK_BOOTTIME, which keeps running while the machine is suspended. */
uint64_t facts_now_us(void);

/* Collects all facts except `due`, `ineffective` and `force`, which are planned elsewhere. *probe
 * receives the details for display. */
void facts_gather(const struct config *c, struct facts_etcd *x, struct probe_connections *kept,
                  const struct lock_journal *j, struct cluster_probe *probe, struct lock_facts *ret);

struct standby_state;
/* Fills in f->masters, and adds the reason why a member is slow to the probe. Pure. */
void facts_masters(struct cluster_probe *probe, const struct standby_state *standby_now,
                   struct lock_facts *f);

/* Reads only the lock record. */
enum lock_read facts_record(struct facts_etcd *x, struct lock_record *ret, uint64_t *ret_revision);

#endif
