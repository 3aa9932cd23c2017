/* The interpreter for keepalived.conf(5) of version 2.x. It extracts only the settings that another router
 * with the same VRID must know. A setting that is not imported produces a note with its file and line. A
 * setting that cannot be dropped safely produces a named preflight error. No note or error
 * contains a password. */
#ifndef AGENT_ADOPT_KEEPALIVED_CONF_H
#define AGENT_ADOPT_KEEPALIVED_CONF_H

#include "agent/base/common/error.h"
#include "vrrp/protocol/wire.h"

enum { KEEPALIVED_ADDRESSES = 32, KEEPALIVED_PEERS = 15, KEEPALIVED_INSTANCES = 16, KEEPALIVED_NOTES = 64 };

struct keepalived_address {
        struct vrrp_ip ip;
        uint8_t prefix; /* as keepalived sets it on the interface; default 32 or 128 */
};

/* One vrrp_instance, with keepalived's defaults filled in. */
struct keepalived_instance {
        const char *name, *file; /* borrowed from struct keepalived_conf */
        unsigned line;
        char interface[16]; /* "": not given */
        uint8_t vrid;       /* 1..255 */
        uint8_t priority;   /* 1..255, including the weights of all healthy trackers */
        uint8_t version;    /* 2, 3 */
        uint32_t interval_us;
        bool nopreempt, no_accept;
        bool strict; /* no_accept is only implied by strict mode */
        bool use_vmac;
        struct vrrp_password password; /* empty unless keepalived sends it */
        uint32_t preempt_delay_us;
        struct vrrp_ip source; /* unicast_src_ip, mcast_src_ip; none: the interface's */
        struct vrrp_ip peers[KEEPALIVED_PEERS];
        size_t n_peers; /* 0: multicast */
        struct keepalived_address addresses[KEEPALIVED_ADDRESSES];
        size_t n_addresses; /* at least one, all of the same family */
};

struct keepalived_note {
        const char *file; /* borrowed */
        unsigned line;
        const char *refusal; /* borrowed; for --ignore-preflight-errors; NULL: not an error */
        bool read_as;        /* true: keepalived's interpretation is used; false: not imported */
        char text[384];
};

struct ktree;
struct keepalived_conf {
        struct ktree *tree;
        struct keepalived_instance instances[KEEPALIVED_INSTANCES];
        size_t n_instances;
        struct keepalived_note notes[KEEPALIVED_NOTES];
        size_t n_notes, n_notes_more; /* n_notes_more: notes that did not fit */
};

/* Returns the line and file of a statement in an instance (e.g. "priority"), or those of the instance
 * itself if it has no such statement. */
unsigned keepalived_conf_line(const struct keepalived_conf *c, const struct keepalived_instance *i,
                              const char *word, const char **ret_file);

/* Loads a configuration file. Returns -EINVAL with *e (EXIT_INPUT), including file and line, if keepalived
 * itself would not start with it, or if no vrrp_instance has an address. `root` is as for ktree_load(). */
[[nodiscard]] int keepalived_conf_load(const char *root, const char *file, struct keepalived_conf **ret,
                                       struct error *e);
/* Loads the file of a keepalived that sees this machine's programs and users. The priority then excludes the
 * weights of the scripts that keepalived cannot run. */
[[nodiscard]] int keepalived_conf_load_local(const char *file, struct keepalived_conf **ret, struct error *e);
/* Parses a configuration from memory. Includes are not supported. */
[[nodiscard]] int keepalived_conf_parse(const char *text, size_t size, const char *name,
                                        struct keepalived_conf **ret, struct error *e);
void keepalived_conf_free(struct keepalived_conf *c);
DEFINE_CLEANUP(struct keepalived_conf *, keepalived_conf_free)

#endif
