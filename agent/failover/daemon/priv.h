/* The agent's internal state, and the functions that its source files share. */
#ifndef AGENT_DAEMON_PRIV_H
#define AGENT_DAEMON_PRIV_H

#include "agent/failover/balance/rules.h"
#include "agent/failover/daemon/agent.h"
#include "agent/failover/daemon/cleaner.h"
#include "agent/failover/daemon/journal.h"
#include "agent/failover/daemon/thread.h"
#include "agent/failover/decision/node.h"
#include "agent/failover/health/expiry.h"
#include "agent/failover/health/identity.h"
#include "agent/failover/health/probe.h"
#include "agent/failover/status/control.h"
#include "agent/failover/status/report.h"
#include "vrrp/protocol/keyring.h"
#include "vrrp/router/host.h"
#include <net/if.h>

struct agent;
struct ifaddrs;
struct local_addresses;
struct lost;

enum { AGENT_PROBLEM = 256, AGENT_TRANSPORTS = 8, AGENT_WAITING = 16 };
constexpr uint64_t AGENT_FRESH_INTERVALS = 10;
enum {                            /* for work that no event announces, and whose time is not critical */
       AGENT_SOON_US = 100000,    /* while a change is expected */
       AGENT_ACCURACY_US = 10000, /* of such timers */
};
constexpr uint64_t AGENT_ROUTINE_US = 1000000;

/* The VIP keys of the sealed transport, as last read from one file. */
struct agent_keys {
        const char *path; /* borrowed from the configuration */
        struct vrrp_keys keys;
        bool good, reading;
        bool again;                  /* a reload was requested during a read, which may be stale */
        char problem[AGENT_PROBLEM]; /* why the newest file is not in use, or "" */
        uint64_t read_us;            /* time of the last attempt */
        unsigned loads;              /* number of successful reads */
};

/* The sealed transport of one interface. It carries the groups on that interface and the health exchange. */
struct agent_transport {
        struct agent *agent;
        const struct vip_config *vip; /* one of its groups; all have the same members, key and port */
        struct agent_keys *keys;
        struct vrrp_sealed *sealed;  /* owned by the host */
        uint64_t self;               /* local member ID */
        struct vrrp_ip address;      /* the node IP */
        struct vrrp_list list;       /* the newest list on disk (lease rule 12) */
        bool incomplete;             /* some members have no socket yet */
        bool loading;                /* the worker reads the first list */
        char problem[AGENT_PROBLEM]; /* why that has failed, or "" */
        uint64_t storing;            /* generation being written; 0: none */
        char path[PATH_MAX];         /* the agent's copy of the member list */
        struct agent_growth {
                uint64_t count, at_us; /* a counter, and when it was first seen with that value */
        } unknown_senders, unauthenticated, generation;
};

/* One virtual router. Each configured group has one, or with transport ip, one per address family. */
struct agent_group {
        struct agent *agent;
        struct vip_config *vip;
        uint8_t family;                    /* ip: its address family; sealed: AF_UNSPEC for all addresses */
        struct vrrp_router *router;        /* NULL: not started yet, see `problem` */
        struct agent_transport *transport; /* only with the sealed transport */
        /* during a round of bringup.h */
        bool resolved; /* nothing has stopped this attempt yet */
        struct vrrp_password password;
        struct vrrp_router *opening; /* becomes `router` */
        bool link_up, standby;       /* standby: configured or requested */
        bool standby_for_step;       /* only a maintenance step wants the standby */
        char problem[AGENT_PROBLEM];
        char configured[IF_NAMESIZE]; /* vip.interface before it followed the node IP, or "" */
        struct vrrp_ip node_ip;       /* as last seen on the interface */
        uint64_t became_active, lost_active;
        uint64_t probed_conflicts;  /* see conflicts.h */
        char released[INFO_REASON]; /* why this node last gave up the VIP */
        uint64_t released_us;       /* when, by vrrp_now_us(); 0: never */
};

struct agent {
        struct config *config;
        sd_event *loop;
        struct journal journal;
        struct history history;
        struct health health;    /* read it directly, but change it only through `node` */
        struct health_node node; /* health relative to the other masters */
        sd_event_source *health_timer, *sigterm, *sigint, *sighup;
        struct http *http;
        struct http_probe *api_server, *kubelet;
        struct etcd_probe *etcd;
        char probe_fault[HEALTH_REASON]; /* why the kubelet's API server probes fail, or "" */
        sd_event_source *probe_fault_timer;
        struct identity identity;
        sd_event_source *identity_timer;
        struct clock_probe *clock;
        bool probing;
        bool keep; /* see agent_run() */
        struct cleaner cleaner;
        struct heartbeat *heartbeat;
        struct rescue *rescue;
        struct agent_bringup *bringup;
        struct vrrp_host *host;
        struct agent_keys *keys;
        size_t n_keys;
        struct agent_transport *transports[AGENT_TRANSPORTS];
        size_t n_transports;
        struct agent_transport *exchange; /* carries the health exchange; NULL: none yet */
        bool role_changed;                /* the peers need a new report */
        bool maintenance;                 /* a maintenance step may have stopped a component here */
        bool withheld;                    /* a fault is withheld, as last logged */
        uint64_t withheld_since_us;       /* 0: none is */
        unsigned asked;                   /* checks that peers have requested */
        bool several_interfaces;          /* sealed groups use more than one interface */
        struct vrrp_list root_list;       /* as written by the root services; gen 0: none yet */
        sd_event_source *root_watch;
        struct lost *lost;           /* lost machines, as written by the root services, or NULL */
        char retired[AGENT_PROBLEM]; /* why this machine is retired, or "" */
        struct agent_group *groups;
        size_t n_groups;
        struct agent_links *links;
        struct agent_conflicts *conflicts;
        struct worker *worker;
        struct copies *copies; /* of the files that `http` uses */
        sd_event_source *disk_timer;
        struct report_disk disk;
        sd_event_source *certs_timer;
        struct expiry expiry;                       /* as last read; n 0: unknown */
        long told_days;                             /* days until the first expiry, as last logged */
        struct control *socket, *loopback, *remote; /* remote: the metrics for other machines */
        struct agent_overview *overview;
        struct agent_takeover *takeover;
        struct control_ticket *waits_for_keys[AGENT_WAITING];
        size_t n_waits_for_keys;
        struct agent_move { /* a move request that was forwarded to the VIP owner */
                struct control_ticket *ticket;
                const struct agent_group *group;
                uint64_t nonce, until_us;
                char from[VRRP_LIST_NAME], to[VRRP_LIST_NAME];
        } moves[AGENT_WAITING];
        size_t n_moves;
        sd_event_source *move_timer;
        struct agent_balance *balance;   /* apiServerLoadBalancing; NULL: disabled */
        struct agent_clients *clients;   /* API server clients on the VIP; NULL without a cluster */
        struct agent_services *services; /* services.h; NULL without serviceAddresses */
        uint64_t started_us, class_changes;
        struct role_actions role_actions;
};

/* pages.c */
[[nodiscard]] int agent_pages_open(struct agent *a, struct error *e);
void agent_pages_close(struct agent *a);
/* Calls fn with the current report. Does nothing if out of memory. */
void agent_with_report(struct agent *a, void (*fn)(struct agent *a, const struct report *r));

/* overview.c: what the status page needs beyond the agent's own state. It exchanges INFO messages, reads the
 * summary, keeps the timeline, and stores the events. */
int agent_overview_init(struct agent *a); /* loads the stored events; call it before the first new one */
void agent_overview_receive(struct agent *a, uint64_t src, const uint8_t *body, size_t size);
void agent_overview_role_changed(struct agent_group *g, enum vrrp_state from, const char *reason);
void agent_overview_stopping(struct agent *a); /* tells the peers why the VIPs were released */
void agent_overview_fill(const struct agent *a, struct report *r);
const struct summary *agent_overview_summary(const struct agent *a); /* NULL: none */
/* Returns the recent information of a peer, or NULL. */
const struct member_info *agent_overview_peer(const struct agent *a, uint64_t id);
void agent_overview_done(struct agent *a); /* after the worker has stopped */

/* takeover.c: the checks whether clients can use each master, and whether the others could take over */
int agent_takeover_init(struct agent *a);
void agent_takeover_receive(struct agent *a, uint64_t src, const uint8_t *body, size_t size);
/* Adds a fault of the local KMS, load balancer, default route or disk to the result of a check. */
void agent_takeover_amend(const struct agent *a, enum health_check c, struct health_result *r);
const struct takeover_problems *agent_takeover_problems(const struct agent *a);
/* Tells whether a member's API server fails on its node IP, for this node or for most members. */
bool agent_takeover_fails(const struct agent *a, uint64_t id);
/* Tell whether the VIP's new connections should avoid this master, and whether they go to that member. */
bool agent_roles_diverts(const struct agent *a);
bool agent_roles_diverts_to(const struct agent *a, uint64_t id);
/* Lists the node IPs of the masters whose forwarded connections must be reset, and returns their number. */
size_t agent_roles_failed_targets(const struct agent *a, struct vrrp_ip ret[VRRP_LIST_MEMBERS]);
void agent_takeover_done(struct agent *a); /* before agent_probes_close() */

/* roles.c: the request of nodes/orders.h */
void agent_control_roles(void *userdata, const struct control_request *q, struct control_page *ret);

/* balance.c: optional load balancing of new connections to the API server */
int agent_balance_init(struct agent *a);
void agent_balance_changed(struct agent *a); /* after a change of role or of any master's health */
/* Returns the active rules, or NULL if balancing is disabled or its state is unknown. Sets *ret_problem to
 * the reason why balancing fails, or to "". */
const struct balance *agent_balance_now(const struct agent *a, const char **ret_problem);
/* Adds the masters that may get new connections to *b. */
void agent_balance_targets(const struct agent_group *g, const struct vrrp_router_status *s,
                           struct balance *b);
/* Tells whether connections to the VIP may have a translated destination. */
bool agent_balance_translates(const struct agent *a);
/* Reports that there was no such connection in a list that began at begun_us. */
void agent_balance_unused(struct agent *a, uint64_t begun_us);
void agent_balance_done(struct agent *a);

/* clients.c: the holder of the VIP resets the connections of the previous one, and of a failed target */
int agent_clients_init(struct agent *a);
void agent_clients_receive(struct agent *a, const uint8_t *body, size_t size); /* any health message */
void agent_clients_role_changed(struct agent_group *g);
void agent_clients_health_changed(struct agent *a);
void agent_clients_list_now(struct agent *a); /* and reset those on a failed target */
void agent_clients_done(struct agent *a);     /* after the worker has stopped */

/* control.c: control socket requests that change state */
struct agent_request {
        const char *to;  /* member name, or NULL; borrowed from the JSON document */
        int64_t vrid;    /* 0: not given */
        int on, force;   /* on is -1 if not given */
        int maintenance; /* sent by automatic maintenance, not by the operator */
        int services;    /* the maintenance step may stop the machine, so Service addresses must move */
};
/* Parses a request. Returns false with an error response in *ret. The caller owns *ret_doc in either case. */
bool agent_request_parse(const struct control_request *q, json_t **ret_doc, struct agent_request *req,
                         struct control_page *ret);
/* Returns the single group that the request selects, or NULL with an error response in *ret. */
struct agent_group *agent_request_group(struct agent *a, const struct agent_request *req,
                                        struct control_page *ret);
void agent_answer(struct control_page *ret, json_t *o); /* responds with 200; takes ownership of o */
void agent_control_standby(void *userdata, const struct control_request *q, struct control_page *ret);
void agent_control_reload(void *userdata, const struct control_request *q, struct control_page *ret);
void agent_control_maintenance(void *userdata, const struct control_request *q, struct control_page *ret);
void agent_control_keys_read(struct agent *a); /* answers requests that wait for a key reload */

/* move.c: POST /v1/vip/move */
void agent_control_move(void *userdata, const struct control_request *q, struct control_page *ret);
/* Receives the VIP owner's reply to a move request. A callback of the health node. */
void agent_moved(void *userdata, uint64_t nonce, enum exchange_moved result);
/* Returns true if another node could take over the group's VIP now. */
bool agent_other_is_fit(const struct agent_group *g);
int agent_move_init(struct agent *a);
void agent_move_done(struct agent *a);

/* health.c: derives the health status from the checks and passes it to the routers */
int agent_health_init(struct agent *a);
[[nodiscard]] int agent_probes_open(struct agent *a, struct error *e);
void agent_probes_close(struct agent *a);
void agent_health_tell(struct agent_group *g); /* passes the health status to its router */
/* Updates the link check (links.h). */
void agent_health_link(struct agent *a);

/* Arms the timer for the next deadline. */
void agent_health_arm(struct agent *a);

/* disk.c: fails the etcd check before etcd's disk is full */
int agent_disk_init(struct agent *a);
void agent_disk_done(struct agent *a);
/* Describes a shortage of free bytes (`left`) or inodes (`files`), or writes "" if there is none. Pure. */
void agent_disk_judge(const char *dir, uint64_t left, uint64_t files, char out[HEALTH_REASON]);

/* certs.c: reads the certificate expiry dates for the metrics, and logs upcoming expiries once a day */
int agent_certs_init(struct agent *a);
void agent_certs_done(struct agent *a);

/* exchange.c: the health exchange with the other masters */
struct health_when agent_health_now(void);
/* Starts the exchange on the first transport that runs; later calls do nothing. Returns 0 or a negative
 * errno. */
int agent_exchange_join(struct agent *a, struct agent_transport *t);
/* Schedules a report to the peers for the next loop iteration. Call it when the role, standby, the member
 * list or the keys have changed. */
void agent_exchange_changed(struct agent *a);
void agent_exchange_due(struct agent *a); /* does the scheduled work */
/* Callbacks of the health node. */
void agent_exchange_send(void *userdata, uint64_t dst, const uint8_t *body, size_t size);
void agent_exchange_probe(void *userdata, unsigned checks);
int agent_exchange_give_up(void *userdata, uint32_t group, uint64_t succ, const char *reason);

/* router.c */
int agent_groups_init(struct agent *a);
/* The steps that start a group (bringup.h). The first one also has the worker read the group's files. A group
 * that must wait has the reason in `problem`, and the later steps skip it. Each returns a negative errno
 * only for a permanent failure. */
[[nodiscard]] int agent_group_resolve(struct agent_group *g, const struct ifaddrs *interfaces,
                                      const struct local_addresses *addresses, struct error *e);
[[nodiscard]] int agent_group_create(struct agent_group *g, struct error *e);
[[nodiscard]] int agent_group_start(struct agent_group *g, struct error *e);
void agent_groups_stop(struct agent *a);
void agent_groups_done(struct agent *a);

/* Turns standby on or off. On a witness and while the identity check fails, it is effectively always on. */
void agent_group_standby(struct agent_group *g, bool on);
/* Returns the group's name, which is its first VIP. */
struct vrrp_ip_text agent_group_name(const struct agent_group *g);

/* transport.c */
/* Get the transport of the group's interface in two steps (bringup.h). For the first group, the first step
 * has the worker read the member list, and the second creates the transport. Both return 0, 1 with *e if it
 * cannot start yet, or a negative errno with *e for a permanent failure. */
[[nodiscard]] int agent_transport_prepare(struct agent *a, const struct vip_config *v, struct error *e);
[[nodiscard]] int agent_transport_open(struct agent *a, const struct vip_config *v,
                                       struct agent_transport **ret, struct error *e);
/* Writes the list to disk in the worker, then passes it to all its users. Returns 0, or -EAGAIN if the
 * worker is busy. */
int agent_transport_store(struct agent_transport *t, const struct vrrp_list *list);
void agent_transport_connect(struct agent_transport *t);
void agent_transports_done(struct agent *a);

/* members.c: the sources of the member list */
/* Reads the existing files at startup, before the loop runs. Returns 0, or a negative errno with *e. */
[[nodiscard]] int agent_members_init(struct agent *a, struct error *e);
void agent_members_done(struct agent *a);
/* Has the worker determine the initial member list and this node's ID, as a job of bringup.h. Returns 0 or a
 * negative errno. */
int agent_members_first(struct agent_transport *t);
/* Pure functions that build the static list from the configuration, explain why a list may not follow the
 * stored one (NULL if it may), and format a list for messages. */
void agent_members_of_config(const struct config *c, const struct vip_config *v, struct vrrp_list *ret);
const char *agent_members_conflict(const struct vrrp_list *stored, const struct vrrp_list *given);
void agent_members_text(const struct vrrp_list *list, char *out, size_t size);
/* Logs a warning about the effect of node failures if the number of members is unsuitable. */
void agent_members_warn(struct agent *a, const struct vip_config *v, const struct vrrp_list *list);

/* lost.c: the machines that a recovery has removed, and whether this machine is retired */
void agent_lost_init(struct agent *a);        /* reads the files before the loop runs */
void agent_lost_reload(struct agent *a);      /* reads them in the worker */
void agent_lost_apply(struct agent_group *g); /* updates a running group and its transport */

/* keys.c */
int agent_keys_init(struct agent *a); /* reads the files before the loop runs */
struct agent_keys *agent_keys_find(struct agent *a, const char *path);
/* Reloads the files in the worker, and calls agent_control_keys_read() after each one. */
void agent_keys_reload(struct agent *a);
void agent_keys_retry(struct agent *a); /* retries files that have never loaded; rate-limited */
bool agent_keys_reading(const struct agent *a);
void agent_keys_done(struct agent *a);

/* agent.c */
uint64_t agent_now_us(const struct agent *a);
/* Adds an event to the history and the journal, and builds its message. */
void agent_record(struct agent *a, const struct journal_entry *e);
/* Records an event that is not a state transition. */
void agent_note(struct agent *a, int priority, const char *what, const char *text);
void agent_notify_status(struct agent *a);
/* bringup.c: retries starting the groups, because something that they wait for may have become available. */
void agent_recheck(struct agent *a);

#endif
