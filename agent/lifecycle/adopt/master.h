/* The implementation of `triarch adopt`, which converts a running kubeadm master that uses keepalived for
 * its VIP into a triarch master.
 *
 * No Kubernetes file is created or changed: the existing files must match what triarch would render from
 * the same configuration. The virtual router keeps keepalived's settings (VRID, version, interval,
 * priority, peers), so that masters that are adopted and masters that are not still elect a single VIP
 * owner. */
#ifndef AGENT_ADOPT_MASTER_H
#define AGENT_ADOPT_MASTER_H

#include "agent/base/common/opt.h"
#include "agent/lifecycle/adopt/keepalived_conf.h"
#include "agent/lifecycle/adopt/pod.h"
#include "agent/setup/init/phase.h"
#include "agent/setup/preflight/checks.h"

#define ADOPT_FILE "/var/lib/triarch/adopt.json"

/* The command line; borrowed. */
struct adopt_input {
        struct common common;
        struct config_flags flags;  /* node_name, advertise_address, patches, ignore_preflight_errors */
        const char *kubeadm_config; /* NULL: the cluster's ConfigMaps */
        const char *keepalived_conf, *unit; /* NULL: detect them on this machine */
        bool dry_run, undo, finish, service;
};

/* This master's settings, read from its manifests and kubelet files. A field is "" if they do not contain
 * it. */
struct adopt_node {
        char name[256], advertise_address[64], bind_port[16], cri_socket[256];
        char version[128];          /* the tag of the API server's image */
        char initial_cluster[4096]; /* "": it was the first member */
        bool socket_by_flag;        /* cri_socket comes from the kubelet's command line */
};

/* The progress of an adoption. It is saved to disk (mode 0600) before each step. */
enum adopt_step { ADOPT_BEGUN, ADOPT_MASKED, ADOPT_DONE };
struct adopt_state {
        enum adopt_step step;
        char unit[256];               /* keepalived's unit, or the path of its static pod manifest */
        bool was_enabled, was_active; /* before the first run */
        bool made_config;             /* TRIARCH_CONFIG_FILE did not exist before */
};

struct adopt {
        const struct adopt_input *in;
        const char *root;
        struct adopt_pods pods;
        char unit[256]; /* as in struct adopt_state */
        struct keepalived_conf *keepalived;
        struct adopt_node node;
        unsigned kubelet_line; /* first line of the ConfigMap kubelet-config in the combined text, or 0 */
        unsigned proxy_line;   /* likewise for the ConfigMap kube-proxy */
        struct config *config;
        struct phase_ctx ctx;
        struct adopt_state state;
        struct preflight found; /* findings */
};

/* node.c: returns -EINVAL with *e if a file exists but cannot be parsed. */
[[nodiscard]] int adopt_node_read(const char *root, struct adopt_node *ret, struct error *e);

/* config.c */
/* The input of adopt_vip_text(), a pure function that renders keepalived's settings as an
 * AgentConfiguration in YAML. The caller frees the result; the only error is -ENOMEM.
 *
 * `endpoint` is the host of the control plane endpoint, whose group comes first, or NULL if unknown. For
 * an address that keepalived configures as /32 or /128, `prefix_of` returns the prefix length of the
 * network that contains it. If it returns 0, a network that also contains `self` is used. */
struct adopt_vip {
        const struct keepalived_conf *keepalived;
        const char *node_name, *self, *endpoint;
        unsigned balancer_port; /* the endpoint's port if it differs from the API server's, or 0 */
        uint8_t (*prefix_of)(const struct vrrp_ip *ip);
};
int adopt_vip_text(const struct adopt_vip *v, char **ret, size_t *ret_size);
/* Returns the instance for the i-th group of that document; the endpoint's group is first.
 * i must be less than n_instances. */
const struct keepalived_instance *adopt_instance(const struct keepalived_conf *k, const char *endpoint,
                                                 size_t i);
/* load.c: combines keepalived's file, the node's settings and kubeadm's configuration into a->config. */
[[nodiscard]] int adopt_load(struct adopt *a, struct error *e);

/* check.c: runs the preflight checks. Returns 0, or prints the findings and returns -EPERM with *e
 * (EXIT_PREFLIGHT). */
[[nodiscard]] int adopt_check(struct adopt *a, struct error *e);

/* pki.c: adds findings for files that are missing, expired or from another cluster. Writes nothing. */
[[nodiscard]] int adopt_check_pki(struct adopt *a, struct error *e);
/* pki.c: issues triarch's own certificates. With an external CA, writes their keys and signing requests. */
[[nodiscard]] int adopt_own_certs(struct adopt *a, struct error *e);

/* state.c: adopt_state_load() returns -ENOENT if no adoption was started on this machine. */
bool adopt_is_pod(const char *unit); /* true if `unit` is a manifest's path, not a service */
[[nodiscard]] int adopt_state_load(const char *root, struct adopt_state *ret, struct error *e);
[[nodiscard]] int adopt_state_save(const char *root, const struct adopt_state *s, struct error *e);
[[nodiscard]] int adopt_state_remove(const char *root, struct error *e);
/* Stores keepalived's passwords for the agent, if there are any (agent/state/members/passwords.h). */
[[nodiscard]] int adopt_passwords_save(struct adopt *a, struct error *e);
[[nodiscard]] int adopt_passwords_remove(struct error *e);

/* supervisor.c: `unit` is as in struct adopt_state. adopt_supervisor_state() reports states such as
 * "active", like unit_state(). adopt_supervisor_stop() stops keepalived permanently and waits until it has
 * exited. If the agent holds the VIP (`active`), keepalived is killed so that it cannot notify its peers. */
[[nodiscard]] int adopt_supervisor_state(struct unit_bus *bus, const char *unit, char out[32],
                                         struct error *e);
[[nodiscard]] int adopt_supervisor_stop(struct unit_bus *bus, const char *unit, bool active, struct error *e);
[[nodiscard]] int adopt_supervisor_start(struct unit_bus *bus, const struct adopt_state *s, struct error *e);

/* run.c: both functions resume the work of an interrupted run. */
[[nodiscard]] int adopt_run(struct adopt *a, struct error *e);
[[nodiscard]] int adopt_undo(const struct adopt_input *in, struct error *e);

/* Tells the user of `triarch reset` that keepalived stays disabled, because this machine no longer has an
 * API server, and how to enable it again. Must be called before triarch's files are removed. */
void adopt_print_reset_note(const char *root);

#endif
