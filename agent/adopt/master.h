/* `triarch adopt`: a master of kubeadm's whose address keepalived has becomes one of triarch's, while it
 * runs.
 *
 * No file of Kubernetes is made or changed: what runs must be what the same configuration would give here.
 * The router is as keepalived's was (VRID, version, interval, priority, peers), so that masters which are
 * adopted and masters which are not go on electing one owner. */
#ifndef AGENT_ADOPT_MASTER_H
#define AGENT_ADOPT_MASTER_H

#include "agent/adopt/keepalived_conf.h"
#include "agent/adopt/pod.h"
#include "agent/base/opt.h"
#include "agent/init/phase.h"
#include "agent/preflight/checks.h"

#define ADOPT_FILE "/var/lib/triarch/adopt.json"

/* The command line; borrowed. */
struct adopt_input {
        struct common common;
        struct config_flags flags;  /* node_name, advertise_address, patches, ignore_preflight_errors */
        const char *kubeadm_config; /* NULL: the cluster's ConfigMaps */
        const char *keepalived_conf, *unit; /* NULL: what runs here */
        bool dry_run, undo;
};

/* What this master says of itself in the files it runs from; "" where a file does not tell. */
struct adopt_node {
        char name[256], advertise_address[64], bind_port[16], cri_socket[256];
        char version[128];          /* the tag of the API server's image */
        char initial_cluster[4096]; /* "": it was the first member */
        bool socket_by_flag;        /* the kubelet has cri_socket on its command line */
};

/* How far it has come; on disk (0600) before each step. */
enum adopt_step { ADOPT_BEGUN, ADOPT_MASKED, ADOPT_DONE };
struct adopt_state {
        enum adopt_step step;
        char unit[256];               /* keepalived's, or the path of a static pod's manifest */
        bool was_enabled, was_active; /* before the first run */
        bool made_config;             /* TRIARCH_CONFIG_FILE was not there before */
};

struct adopt {
        const struct adopt_input *in;
        const char *root;
        struct adopt_pods pods;
        char unit[256]; /* as in the state */
        struct keepalived_conf *keepalived;
        struct adopt_node node;
        unsigned kubelet_line; /* where the ConfigMap kubelet-config begins in what was read; 0: nowhere */
        unsigned proxy_line;   /* likewise for the ConfigMap kube-proxy */
        struct config *config;
        struct phase_ctx ctx;
        struct adopt_state state;
        struct preflight found; /* findings */
};

/* node.c. -EINVAL with *e: a file is there and cannot be understood. */
int adopt_node_read(const char *root, struct adopt_node *ret, struct error *e);

/* config.c */
/* Pure: the AgentConfiguration of what keepalived does, as a YAML document. `endpoint`: host of the cluster's
 * endpoint, whose group comes first; NULL: not known. `prefix_of` gives the prefix length of the network that
 * holds an address keepalived has as a host's alone; 0: not known, and one that holds `self`, too, is taken.
 * malloc'ed. -ENOMEM. */
struct adopt_vip {
        const struct keepalived_conf *keepalived;
        const char *node_name, *self, *endpoint;
        unsigned balancer_port; /* of the endpoint, where it is not the API server's; 0: it is */
        uint8_t (*prefix_of)(const struct vrrp_ip *ip);
};
int adopt_vip_text(const struct adopt_vip *v, char **ret, size_t *ret_size);
/* The i-th of that document: the endpoint's is the first. i < n_instances. */
const struct keepalived_instance *adopt_instance(const struct keepalived_conf *k, const char *endpoint,
                                                 size_t i);
/* load.c: keepalived's file, the node and kubeadm's configuration into a->config. */
int adopt_load(struct adopt *a, struct error *e);

/* check.c: 0, or -EPERM with *e (EXIT_PREFLIGHT) after the findings were printed. */
int adopt_check(struct adopt *a, struct error *e);

/* pki.c: findings for what is missing, has ended or belongs to another cluster. Writes nothing. */
int adopt_check_pki(struct adopt *a, struct error *e);
/* pki.c: issues triarch's own certificates. With an external CA, writes their keys and signing requests. */
int adopt_own_certs(struct adopt *a, struct error *e);

/* state.c. load: -ENOENT no adoption was begun here. */
bool adopt_is_pod(const char *unit); /* of a state: a manifest's path, and no service */
int adopt_state_load(const char *root, struct adopt_state *ret, struct error *e);
int adopt_state_save(const char *root, const struct adopt_state *s, struct error *e);
void adopt_state_remove(const char *root);

/* supervisor.c: `unit` is as in the state. state: "active" as unit_state(). end: for good, and without a
 * word to the others where the agent has the address (`active`); waits until it is gone. */
int adopt_supervisor_state(struct unit_bus *bus, const char *unit, char out[32], struct error *e);
int adopt_supervisor_end(struct unit_bus *bus, const char *unit, bool active, struct error *e);
int adopt_supervisor_start(struct unit_bus *bus, const struct adopt_state *s, struct error *e);

/* run.c: each takes up what an earlier run has left. */
int adopt_run(struct adopt *a, struct error *e);
int adopt_undo(const struct adopt_input *in, struct error *e);

/* For `triarch reset`: keepalived stays as `triarch adopt` left it, for there is no API server here any more.
 * Says so, and the way back; while the files of triarch are still there. */
void adopt_tell_reset(const char *root);

#endif
