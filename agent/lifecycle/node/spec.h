/* What the masters publish for the workers, in a ConfigMap that every kubelet may read:
 *
 *      {"format": 1, "generation": 4, "paused": false, "pollS": 1, "settleS": 20, "timeoutS": 240,
 *       "masters": [NODE IP], "spec": SPEC, "previous": SPEC,
 *       "ca": {"accepted": PEM, "cross": PEM, "signs": true}}
 *      SPEC: {"id": HEX, "settings": YAML, "kubelet": YAML, "vip": IP, "images": [NAME], "ca": RECORD}
 *
 * The spec is the workers' share of a generation. "settings" has only the fields in the table of spec.c, so
 * that it contains no secret, and so that a worker with an older triarch can read it. "kubelet" is the text
 * of the ConfigMap kubelet-config, without a detected resolvConf. "id" is a digest, and is the same for
 * generations that differ only for the masters. No field is a command, or names a file that a worker would
 * write. Both "ca" fields exist only after a rotation of the cluster CA has begun. Pure. */
#ifndef AGENT_NODE_SPEC_H
#define AGENT_NODE_SPEC_H

#include "agent/base/common/jread.h"
#include "agent/base/config/rotation_state.h"

#define NODE_CONFIG_MAP     "triarch-workers" /* in kube-system */
#define NODE_CONFIG_MAP_KEY "workers.json"

enum { NODE_SPEC_ID = 17, NODE_IP = 46, NODE_MASTERS = 16 };

struct node_spec { /* all fields are owned */
        char id[NODE_SPEC_ID];
        char *settings;
        char *kubelet;         /* NULL: unknown, in a worker's record of its own past */
        char vip[NODE_IP];     /* the address behind the endpoint's name; "" if the endpoint is an address */
        json_t *images;        /* the names of the images that workers run */
        struct rotation ca;    /* of the cluster CA */
        struct config *config; /* parsed from `settings` */
};
void node_spec_done(struct node_spec *s);

/* These three return 0, or a negative errno with *e. *ret needs node_spec_done() in every case. */
[[nodiscard]] int node_spec_make(const struct config *c, struct node_spec *ret, struct error *e);
[[nodiscard]] int node_spec_read(const json_t *o, struct node_spec *ret, struct error *e);
/* Derives what a worker of unknown origin is assumed to have: the spec without its registries, time servers
 * and kubelet configuration, for another Kubernetes version if `version` is not NULL. */
[[nodiscard]] int node_spec_assume(const struct node_spec *s, const char *version, struct node_spec *ret,
                                   struct error *e);
/* Returns NULL if out of memory. */
json_t *node_spec_json(const struct node_spec *s);
/* Formats the control plane endpoint as "https://HOST:PORT". */
const char *node_spec_endpoint(const struct node_spec *s, char out[CONFIG_URL_SIZE]);
/* Returns the name of the sandbox image, or "". Borrowed. */
const char *node_spec_sandbox(const struct node_spec *s);

/* The values are stored in a worker's state file. */
enum node_change {
        NODE_CHANGE_VERSION = 1,
        NODE_CHANGE_KUBELET = 2,
        NODE_CHANGE_ENDPOINT = 4,
        NODE_CHANGE_VIP = 8,
        NODE_CHANGE_REGISTRIES = 16,
        NODE_CHANGE_TIME = 32,
        NODE_CHANGE_SANDBOX = 64,
        NODE_CHANGE_CA = 128,
        NODE_CHANGE_RUNTIME = 256,
};
/* Returns the mask of the differences. */
unsigned node_spec_changes(const struct node_spec *from, const struct node_spec *to);
/* Formats a mask: "kubelet version, time servers". */
enum { NODE_CHANGES_TEXT = 160 };
const char *node_changes_text(unsigned changes, char out[NODE_CHANGES_TEXT]);

/* The certificates that belong to the spec's record. The texts are owned. */
struct node_ca {
        char *accepted; /* with the issuer first; NULL: the CA was never rotated */
        char *cross;    /* the issuer's; may be NULL */
        bool signs;     /* false: the CA is external, so the cluster does not sign CSRs */
};

/* The content of the ConfigMap. */
struct node_desired {
        int64_t generation;
        bool paused;       /* workers must not prepare */
        int64_t poll_s;    /* how often a prepared worker checks for its signal; 0: on its timer only */
        int64_t settle_s;  /* how long the new kubelet must stay healthy */
        int64_t timeout_s; /* how long it may take to become healthy */
        char masters[NODE_MASTERS][NODE_IP]; /* they may serve a bundle */
        size_t n_masters;
        struct node_spec spec;
        struct node_spec previous; /* the current generation's, while the masters roll out `spec`; optional */
        struct node_ca ca;
};
void node_desired_done(struct node_desired *d);
/* Returns 0, or a negative errno with *e. *ret needs node_desired_done() in every case. */
[[nodiscard]] int node_desired_parse(const char *text, size_t size, struct node_desired *ret,
                                     struct error *e);
/* Returns a malloc'ed text, or NULL if out of memory. */
char *node_desired_render(const struct node_desired *d);

#endif
