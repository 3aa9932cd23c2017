/* The tables of configuration fields. Each field is one row, and generic loops read, write, default and
 * free all of them. Private to this folder and its tests. */
#ifndef AGENT_CONFIG_FIELDS_H
#define AGENT_CONFIG_FIELDS_H

#include "agent/base/common/yaml.h"
#include "agent/base/config/settings.h"

struct field;
struct config_reader;
struct config_writer;

/* The operations that read, write and free one type of value. `target` points to the struct member. */
struct field_ops {
        /* Returns 0, or a negative errno with the reader's error filled. */
        int (*read)(struct config_reader *r, const struct field *f, const struct ynode *n, void *target);
        /* Emits the key and value, or nothing if the value is unset. Errors are recorded in the writer. */
        void (*write)(struct config_writer *w, const struct field *f, const void *target);
        void (*done)(const struct field *f, void *target); /* NULL if the value owns no memory */
};

struct choice {
        const char *name;
        int value;
};

/* What the agent needs after a rollout has changed the field. */
enum field_agent {
        FIELD_AGENT_UNSTATED,
        FIELD_AGENT_RESTART,    /* it reads the configuration only when it starts */
        FIELD_AGENT_NO_RESTART, /* it does not use the field, learns it otherwise, or no rollout changes it */
};
/* The nodes that get the field when they join. The previous release rejects a new field. */
enum field_nodes { FIELD_NODES_UNSTATED, FIELD_NODES_ALL, FIELD_NODES_MASTERS };

struct field {
        const char *key;
        const struct field_ops *ops; /* NULL: a known but unsupported field */
        size_t offset;               /* of the member in the enclosing struct */
        size_t size;                 /* of an op_int member, or of one list item */
        const struct field *sub;     /* the fields of a map or of a list's items */
        const struct choice *choices;
        const char *def; /* the default as YAML text; NULL: none, or derived */
        uint64_t min, max;
        const char *(*check)(const char *value); /* validates a string: returns NULL or "must be ..." */
        bool required;                           /* in a list item */
        bool own;                                /* node-specific: omitted from the shared configuration */
        bool cluster;                            /* accepted, defaulted and written only in a cluster */
        bool once;                               /* for one run, or a secret: never written */
        bool if_true;                            /* false, or the choice 0, is not written */
        const char *refused;                     /* without ops: the reason and the alternative */
        enum field_agent agent;
        enum field_nodes nodes;
};

extern const struct field_ops op_ignore;   /* apiVersion, kind: handled earlier */
extern const struct field_ops op_string;   /* char * */
extern const struct field_ops op_secret;   /* char *, never shown in messages, wiped when freed */
extern const struct field_ops op_bool;     /* bool */
extern const struct field_ops op_int;      /* unsigned of 1, 2 or 4 bytes; 0: not set */
extern const struct field_ops op_duration; /* uint32_t, microseconds; min and max too */
extern const struct field_ops op_seconds;  /* double, seconds; min and max in microseconds */
extern const struct field_ops op_choice;   /* an enum */
extern const struct field_ops op_strings;  /* struct str_list */
extern const struct field_ops op_list;     /* { T *items; size_t n; } of maps */
extern const struct field_ops op_map;      /* a group; offset is the base of its fields */
extern const struct field_ops op_period;   /* uint32_t, seconds; min and max too */
extern const struct field_ops op_time;     /* int64_t, Unix time, read as RFC 3339 */
/* { T *items; size_t n; } for a YAML map. sub[0] reads each key into the char * at the start of T. Each
 * value is a map with the fields sub[1..], or is read by sub[1] alone if that field has the key "". */
extern const struct field_ops op_keyed;
extern const struct field_ops op_only;          /* accepts only the default; no member */
extern const struct field_ops op_taints;        /* an op_list that records whether it is set */
extern const struct field_ops op_local_etcd;    /* an op_map that is not written with an external etcd */
extern const struct field_ops op_control_plane; /* an op_map that records whether it is set */
extern const struct field_ops op_check;         /* a health check: a map that begins with `bool enabled` */
extern const struct field_ops op_one_or_list;   /* an op_list that also accepts a single map */
extern const struct field_ops op_addresses; /* { struct vip_address *; size_t n; }: "ADDR/PREFIX" or a list */
extern const struct field_ops op_pool;      /* struct pool: one entry or a list */
extern const struct field_ops op_ip;        /* struct vrrp_ip, a host address */
extern const struct field_ops op_id;        /* uint64_t, 16 hexadecimal digits; 0: not set */
extern const struct field_ops op_endpoint;  /* endpoint_host, "HOST[:PORT]"; also sets endpoint_port */
extern const struct field_ops op_join_endpoint; /* join.endpoint_host, "HOST:PORT" */
extern const struct field_ops op_node_name;     /* char *, in lower case */
extern const struct field_ops op_networks;      /* char *, "NET/PREFIX[,NET/PREFIX]" without host bits */
extern const struct field_ops op_cri_socket;    /* char *, "unix:///PATH" */
extern const struct field_ops op_version;       /* char *, "v1.36.2" */
extern const struct field_ops op_local_port;    /* metrics_port, "IP:PORT"; also sets metrics_family */

/* A document kind. The table of kinds is terminated by a NULL kind. */
struct config_kind {
        const char *api_version, *kind;
        const struct field *fields; /* NULL: passed through as text, or unsupported */
        bool cluster;               /* its presence implies a cluster */
        bool old;                   /* an old API version: read, but written as the current one */
        bool join;                  /* applied when joining, otherwise only validated */
        bool masters_only;          /* workers do not get the text */
        const char *restart_field;  /* of the text: the agent reads it when it starts; may be NULL */
        size_t text;                /* offset of the char * that receives the whole document; 0: none */
        const char *refused;        /* if unsupported: the reason and the alternative */
};
extern const struct config_kind config_kinds[];
extern const struct field fields_cluster[], fields_init[], fields_join[], fields_agent[], fields_vip[];
extern const struct field fields_cluster3[], fields_init3[], fields_join3[]; /* v1beta3 */

/* The position at which a value was set, for later error messages. */
struct config_place {
        const void *target;
        const char *file; /* the file, or a flag's name */
        unsigned line, column;
};
struct config_reader {
        struct config *c;
        struct error *e;
        const char *file;
        char path[192];   /* the field being read, such as "vip.members[1].name" */
        bool any_address; /* from config_flags */
        bool judge, join;
        bool before_enrollment; /* of a join: the cluster's settings are only defaults */
        bool empty_is_default;  /* in kubeadm's kinds, an empty string is the same as an omitted field */
        struct config_place *places;
        size_t n_places;
        bool needs_cluster; /* the error is a cluster's field in a file without a ClusterConfiguration */
};

/* Works like config_parse(), and also returns the reader's `needs_cluster`. */
[[nodiscard]] int config_parse_detailed(const char *text, size_t size, const char *name,
                                        const struct config_flags *flags, struct config **ret,
                                        bool *ret_needs_cluster, struct error *e);

/* Declares the functions behind the ops. value*.c and read.c implement the readers, and emit.c the
 * writers. */
#define FIELD_OPS(name)                                                                                      \
        int config_read_##name(struct config_reader *r, const struct field *f, const struct ynode *n,        \
                               void *target);                                                                \
        void config_write_##name(struct config_writer *w, const struct field *f, const void *target);        \
        void config_done_##name(const struct field *f, void *target)
FIELD_OPS(ignore);
FIELD_OPS(string);
int config_read_secret(struct config_reader *r, const struct field *f, const struct ynode *n, void *target);
void config_done_secret(const struct field *f, void *target);
FIELD_OPS(bool);
FIELD_OPS(int);
FIELD_OPS(duration);
FIELD_OPS(seconds);
FIELD_OPS(choice);
FIELD_OPS(strings);
FIELD_OPS(list);
FIELD_OPS(map);
FIELD_OPS(check);
FIELD_OPS(one_or_list);
FIELD_OPS(addresses);
FIELD_OPS(ip);
FIELD_OPS(pool);
FIELD_OPS(id);
FIELD_OPS(endpoint);
int config_read_node_name(struct config_reader *r, const struct field *f, const struct ynode *n,
                          void *target);
int config_read_networks(struct config_reader *r, const struct field *f, const struct ynode *n, void *target);
int config_read_cri_socket(struct config_reader *r, const struct field *f, const struct ynode *n,
                           void *target);
FIELD_OPS(version);
FIELD_OPS(local_port);
FIELD_OPS(period);
FIELD_OPS(time);
FIELD_OPS(keyed);
void config_write_local_etcd(struct config_writer *w, const struct field *f, const void *target);
FIELD_OPS(only);
FIELD_OPS(taints);
FIELD_OPS(control_plane);
FIELD_OPS(join_endpoint);

/* The layout of { T *items; size_t n; } for any T. */
struct any_list {
        char *items;
        size_t n;
};

int config_fail(struct config_reader *r, const struct ynode *n, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* Works like config_fail(), with the value in front: "VALUE" must be ... */
int config_bad_value(struct config_reader *r, const struct ynode *n, const char *what);
/* Rejects a value that YAML does not read as a string. */
int config_want_string(struct config_reader *r, const struct ynode *n);
/* Tells whether the address was given without its network, which config_resolve() then finds. */
bool config_prefix_unknown(const struct vip_address *a);
/* Tells whether a host can have the address: it is not loopback, multicast or reserved. */
bool config_is_host(const struct vrrp_ip *ip);
/* Returns why a host cannot have the address in its network, or NULL. */
const char *config_address_problem(const struct vip_address *a);
/* Reads a duration within f's min and max, in microseconds. */
int config_take_duration(struct config_reader *r, const struct field *f, const struct ynode *n,
                         uint64_t *ret_us);
int config_no_memory(struct config_reader *r);
/* Reads a map into the struct at `base`, using the table. */
int config_read_fields(struct config_reader *r, const struct field *table, const struct ynode *map,
                       void *base);
/* Reads one value and records its position. */
int config_read_value(struct config_reader *r, const struct field *f, const struct ynode *n, void *base);
int config_read_defaults(struct config_reader *r, const struct field *table, void *base);
/* Determines the kind of each document (NULL if it is empty), and whether there is a cluster. */
int config_survey(struct config_reader *r, const struct ydocs *docs, const struct config_kind **kinds);
/* Tells whether a JoinConfiguration is the only document. */
bool config_only_join(const struct ydocs *docs, const struct config_kind *const *kinds);
/* Reads all documents into r->c. A JoinConfiguration is applied last if flags->join is set; otherwise it
 * is only validated. */
int config_read_documents(struct config_reader *r, const struct ydocs *docs,
                          const struct config_kind *const *kinds, const struct config_flags *flags);

int config_read_flags(struct config_reader *r, const struct config_flags *flags);
/* config_derive() fills the derived values: addresses, priority and endpoints. The config_check functions
 * then validate the constraints between fields. */
int config_derive(struct config_reader *r);
int config_check(struct config_reader *r);
int config_check_vips(struct config_reader *r);
int config_check_networks(struct config_reader *r);
int config_check_pool(struct config_reader *r);
int config_check_kubeadm(struct config_reader *r);
/* Returns the reason and remedy if two groups conflict on the same interface, or NULL. Two interfaces that
 * are both unresolved count as the same. */
const char *config_conflict(const struct vip_config *a, const struct vip_config *b);
/* Derives the values that depend on the advertise address. Call it again after config_resolve(). */
int config_derive_local(struct config *c);
/* Reports an error at the position of the first target that was set explicitly. `targets` is
 * NULL-terminated. */
int config_blame(struct config_reader *r, const void *const *targets, const char *fmt, ...) PRINTF_LIKE(3, 4);
const struct config_place *config_place(const struct config_reader *r, const void *target);
int config_remember(struct config_reader *r, const void *target, const struct ynode *n);
void config_fields_done(const struct field *table, void *base);
/* Finds a field by a path such as "networking.podSubnet". Its offset is relative to struct config. Returns
 * NULL if there is no such field. */
const struct field *config_find(const struct field *table, const char *path);
void config_write_fields(struct config_writer *w, const struct field *table, const void *base);
struct ifaddrs;
/* Works like config_resolve(), with the given host addresses. */
[[nodiscard]] int config_resolve_from(struct config *c, const struct ifaddrs *addresses, struct error *e);

#define BLAME(...) ((const void *const[]){ __VA_ARGS__, NULL })

/* Parses "HOST", "HOST:PORT", "[IPv6]:PORT" or "IPv6". *ret_port is 0 if there is no port. Returns NULL,
 * or "must be ...". */
const char *config_parse_host_port(const char *text, char host[256], uint16_t *ret_port);

/* The validators for single values (syntax*.c). Each returns NULL, or "must be ...". */
const char *syntax_node_name(const char *s);
const char *syntax_dns_name(const char *s);
const char *syntax_label(const char *s);
const char *syntax_ip_or_dns(const char *s);
const char *syntax_path(const char *s);
const char *syntax_directory(const char *s); /* a path that leaves room for file names */
const char *syntax_socket_path(const char *s);
const char *syntax_cri_socket(const char *s);
const char *syntax_interface(const char *s);
const char *syntax_repository(const char *s);
const char *syntax_image_tag(const char *s);
const char *syntax_networks(const char *s); /* one network, or one of each family */
const char *syntax_label_key(const char *s);
const char *syntax_label_value(const char *s);
const char *syntax_taint_effect(const char *s);
const char *syntax_token(const char *s);
const char *syntax_token_usage(const char *s);
const char *syntax_token_group(const char *s);
const char *syntax_pin(const char *s);
const char *syntax_join_phase(const char *s);
const char *syntax_path_or_empty(const char *s);
const char *syntax_etcd_url(const char *s);
const char *syntax_mirror_url(const char *s);
const char *syntax_registry(const char *s); /* HOST[:PORT] */
const char *syntax_mirrored(const char *s); /* the same, or "*" */
const char *syntax_time_source(const char *s);
const char *syntax_host_address(const char *s);
const char *syntax_arg_name(const char *s);
const char *syntax_env_name(const char *s);
const char *syntax_path_type(const char *s);
const char *syntax_https_url(const char *s);
const char *syntax_http_url(const char *s);
const char *syntax_http_base(const char *s);
const char *syntax_not_empty(const char *s);
const char *syntax_key_id(const char *s);
const char *syntax_rotation(const char *s);
const char *syntax_cluster_id(const char *s);
const char *syntax_seal_key(const char *s); /* a public key of pki/seal.h */
const char *syntax_bundle_key(const char *s);
const char *syntax_bundle_id(const char *s);
const char *syntax_bundle_manifests(const char *s);
const char *syntax_manifests(const char *s);

struct network {
        struct vrrp_ip address;
        unsigned prefix;
};
/* Parses "10.96.0.0/12" or "fd00:96::/112". Host bits may be set. Returns false if the text is not a
 * network. */
bool network_parse(const char *s, struct network *ret);
/* networks_parse() parses "A" or "A,B". It returns the number of networks, or 0 if one is invalid or there
 * are more than two. */
enum { NETWORKS_MAX = 2 };
size_t networks_parse(const char *s, struct network ret[NETWORKS_MAX]);
bool network_holds(const struct network *n, const struct vrrp_ip *address);
bool network_has_host_bits(const struct network *n);
bool network_overlap(const struct network *a, const struct network *b);

#endif
