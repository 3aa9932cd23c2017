/* What `triarch status` finds out itself, because the agent has no access to it. Most of it needs root. A
 * part that is unavailable stays zero, and its fact says why. Its strings are not sanitized. */
#ifndef AGENT_CLI_STATUS_FINDINGS_H
#define AGENT_CLI_STATUS_FINDINGS_H

#include "agent/base/clients/etcd.h"
#include "agent/base/common/fact.h"
#include "agent/base/common/node_findings.h"
#include "agent/cli/change/summary.h"
#include "agent/cli/status/certs.h"
#include "agent/cli/status/report.h"
#include "agent/failover/status/verdict.h"
#include "agent/lifecycle/maintenance/capacity.h"
#include "agent/lifecycle/maintenance/probe.h"
#include "agent/lifecycle/maintenance/work.h"
#include "agent/lifecycle/shutdown/record.h"
#include "agent/machine/runtime/pod_reason.h"
#include "agent/setup/init/addon_health.h"
#include "templates/releases.h"

struct status_names {
        const char *v[STATUS_MASTERS_MAX]; /* borrowed */
        size_t n;
};
/* The VIP's members and etcd's voters should be equal, except for a few seconds during a membership change.
 * Otherwise, a single failure can cost one of them its quorum but not the other. */
struct status_voters {
        bool compared;
        struct status_names etcd_only, vip_only;
        bool minority; /* the local etcd is the suspect */
};

struct status_etcd {
        enum { STATUS_MEMBERS_NO_ACCESS, STATUS_MEMBERS_FAILED, STATUS_MEMBERS_LISTED } listing;
        struct error error;
        bool is_root; /* NO_ACCESS then means that the client key is missing */
        struct etcd_members members;
        uint64_t leader; /* the ID that the local member follows; 0: none or unknown */
        enum status_flag responds[ETCD_MAX_MEMBERS]; /* absent unless the member was asked */
        struct status_voters voters;
        struct status_space space[ETCD_MAX_MEMBERS]; /* of the members that the report lacks */
        size_t n_space;
        bool nospace;
        char nospace_why[STATUS_LINE_SIZE]; /* why automatic maintenance is waiting, or "" */
};

/* This master's damaged etcd member, or else the member of a failed master that does not respond. */
struct status_repair {
        const char *state, *node; /* NULL: there is neither */
        bool local;
        char problem[STATUS_LINE_SIZE], advice[STATUS_LINE_SIZE];
};

/* What keeps this master down until the operator runs `triarch recover`, or supplies a key. */
struct status_recovery {
        const char *cause; /* NULL: nothing */
        char problem[STATUS_LINE_SIZE], advice[STATUS_LINE_SIZE];
};

/* The components that do not start on this master, each before those that depend on it. */
struct status_pods {
        struct status_pod {
                const char *name;
                char cause[POD_CAUSE_SIZE];
        } v[3 + COMPONENTS]; /* with the kubelet, etcd and the API server */
        size_t n;
};

struct status_snapshot {
        bool expected, exists; /* a daily snapshot */
        char file[PATH_MAX];
        long long age_s;
};

struct status_rollout {
        struct change_summary summary;
        json_t *json;                   /* owned; the same status for -o json */
        const char *kubernetes_version; /* of the current configuration, or NULL */
};

struct status_end_of_life {
        const char *date;              /* of the cluster's Kubernetes version; NULL: unknown */
        char notice[TMPL_NOTICE_SIZE]; /* "" until that date is near. It never affects the verdict */
};

struct status_addon {
        struct addon_health health;
        bool manifests; /* the operator's manifests, with objects in the place of pods */
        bool policies_counted;
        size_t ignored_policies;               /* NetworkPolicies that have no effect with flannel */
        char policies_cause[ADDON_CAUSE_SIZE]; /* why triarch's controller does not enforce them, or "" */
};
struct status_addons {
        bool known;
        struct fact access; /* of admin.conf to the API; bad if it is refused */
        struct status_addon v[ADDONS_MAX + 1];
        size_t n;
};

struct status_lock {
        bool known;
        struct lock_record record;
        char note[WORK_TEXT_SIZE]; /* as in work_schedule_text_load() */
};

struct status_shutdown {
        enum shutdown_state state;
        int nodes, restarted; /* 0 if the API server does not respond */
};

/* The probes of a cluster without a VIP, whose agents do not exchange their health. */
struct status_probed_master {
        struct master_probe probe;
        enum status_health health;
        enum health_fault fault;
        char reason[PROBE_REASON_SIZE + 16]; /* "CHECK: ...", like an agent's */
};
struct status_endpoint {
        char url[CONFIG_URL_SIZE]; /* "": nothing was probed */
        bool ready, is_master;
        char failure[PROBE_REASON_SIZE];
        struct status_probed_master masters[ETCD_MAX_MEMBERS]; /* without learners */
        size_t n;
};

struct status_findings {
        struct facts facts; /* of the command's subjects: good if they were read, whatever that has shown */
        struct status_etcd etcd;
        struct status_endpoint endpoint;
        struct status_repair repair;
        struct status_recovery recovery;
        struct status_pods pods;
        struct status_certs certs;
        struct status_snapshot snapshot;
        struct status_rollout rollout;
        struct status_end_of_life end_of_life;
        bool has_capacity;
        struct capacity capacity;
        struct status_addons addons;
        struct status_lock lock;
        struct status_shutdown shutdown;
        struct node_findings nodes; /* from triarch-watch.service */
};

struct status_options {
        bool verbose; /* also print protocol details, passing checks and the history */
        bool external_etcd;
        const char *retired;                             /* why this master is retired, or NULL */
        const char *lock_holder, *lock_step, *lock_note; /* from the summary, unless found.lock is known */
        const char *chrony_unit;                         /* as in struct status_cluster */
        bool lock_halted;
        bool address_changed, no_etcd_data; /* on this master */
};

/* Everything that the verdict, the text and the JSON follow from. */
struct status {
        const struct status_report *report; /* NULL: the agent is not running */
        struct status_findings found;
        struct status_options options;
};

/* Fills the zeroed s->found of a cluster, which then borrows from s->report and `c`. Blocks for a few seconds
 * in an outage. */
void status_collect(struct status *s, struct config *c);
void status_done(struct status *s);

/* Compares the two lists by IP address, and borrows their names. Pure. */
struct status_voters status_voters_compare(const struct etcd_members *members, const struct status_report *r);

#endif
