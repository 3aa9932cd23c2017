/* Internal definitions of the interpreter for keepalived.conf. */
#ifndef AGENT_ADOPT_KEEPALIVED_PRIV_H
#define AGENT_ADOPT_KEEPALIVED_PRIV_H

#include "agent/lifecycle/adopt/keepalived_conf.h"
#include "agent/lifecycle/adopt/ktree.h"

enum { KEEPALIVED_OWNER = 255 };
constexpr uint64_t KEEPALIVED_SECOND_US = 1000000;
#define KEEPALIVED_THREE_INTERVALS   "triarch takes over after three intervals plus the skew time"
#define KEEPALIVED_OWN_ANNOUNCEMENTS "triarch announces the VIP on its own schedule"
#define KEEPALIVED_SAFE_CHANGE                                                                               \
        "Routers that differ in this setting each take the VIP, so stop keepalived on all backups, edit "    \
        "the file on all routers, reload keepalived on the VIP holder, and then start the backups"

struct keepalived_group { /* a multicast group; all zero if it is not given */
        const struct kstatement *statement;
        struct vrrp_ip ip;
};
struct keepalived_global {
        const char *root; /* of tracked files; NULL: they are not read */
        bool local;       /* see keepalived_conf_load_local() */
        struct keepalived_group group4, group6;
        bool script_security, script_user;
        unsigned version;
        bool strict;
        char interface[16];
};
struct keepalived_parsing {
        struct keepalived_conf *conf;
        struct keepalived_global global;
        struct error *e;
        const struct kstatement *no_address; /* the first invalid address, or instance without addresses */
        /* The state of the current instance. A statement is NULL if it is absent or keepalived ignores it. */
        struct keepalived_instance *instance;
        const struct kstatement *state, *priority_at, *nopreempt, *preempt_delay, *interval, *authentication,
                *source;
        unsigned priority;
        bool master, strict, vrid_given, version_given, unicast;
        const char *auth_type, *auth_pass;
        struct keepalived_group group;
};

/* How triarch treats a keyword. */
enum keepalived_meaning {
        NO_MATTER, /* internal to keepalived, or triarch has an equivalent */
        LEFT,      /* not imported; produces a note */
        REFUSED,   /* cannot be dropped safely; an error named after the keyword */
        TAKEN,
        LATER, /* looked up after the whole instance has been read */
};
struct keepalived_keyword {
        const char *word;
        enum keepalived_meaning meaning;
        const char *why; /* LEFT, REFUSED */
        int (*take)(struct keepalived_parsing *p, const struct kstatement *s);
};

/* Adds a note for the operator. With `refusal`, the note is a preflight error that can be ignored by this
 * name. */
void keepalived_add_note(struct keepalived_parsing *p, const struct kstatement *s, const char *refusal,
                         const char *fmt, ...) PRINTF_LIKE(4, 5);
/* Adds a note that keepalived interprets a statement differently from how it is written. triarch uses
 * keepalived's interpretation. */
void keepalived_read_as(struct keepalived_parsing *p, const struct kstatement *s, const char *fmt, ...)
        PRINTF_LIKE(3, 4);
/* Reports an invalid statement. Returns -EINVAL with *p->e. */
int keepalived_error(const struct keepalived_parsing *p, const struct kstatement *s, const char *what);
/* Adds a note that keepalived ignores the statement because its value is not `expected`. Returns 0. */
int keepalived_ignored(struct keepalived_parsing *p, const struct kstatement *s, const char *expected);

/* Parse a value from the statement's second word, or from a string. */
int keepalived_whole(const struct keepalived_parsing *p, const struct kstatement *s, uint64_t min,
                     uint64_t max, uint64_t *ret);
bool keepalived_number(const char *text, uint64_t min, uint64_t max, uint64_t *ret);
bool keepalived_seconds(const char *text, uint64_t max_s, uint64_t *ret_us);
int keepalived_truth(const struct kstatement *s);
int keepalived_interface(const struct keepalived_parsing *p, const struct kstatement *s, char out[16]);

/* Returns the VRRP version, 2 or 3. For any other value, which keepalived ignores, adds a note and returns
 * 0. */
unsigned keepalived_version(struct keepalived_parsing *p, const struct kstatement *s);

/* The keywords of a vrrp_instance. */
extern const struct keepalived_keyword keepalived_words[];
extern const size_t keepalived_n_words;

/* Resolves the settings that depend on other statements, after the whole instance `s` has been read. Drops
 * an instance that has no addresses. */
int keepalived_finish_instance(struct keepalived_parsing *p, const struct kstatement *s);

/* keepalived_address.c */
int keepalived_take_addresses(struct keepalived_parsing *p, const struct kstatement *s);

/* keepalived_packet.c */
int keepalived_take_authentication(struct keepalived_parsing *p, const struct kstatement *s);
int keepalived_take_group(struct keepalived_parsing *p, const struct kstatement *s);
void keepalived_finish_packet(struct keepalived_parsing *p, const struct kstatement *s);

/* keepalived_track.c: returns what the trackers add to the priority of the instance `s`; it may be negative.
 */
int keepalived_weights(struct keepalived_parsing *p, const struct kstatement *s);
/* Tells whether two top-level statements are a sync group and one of its instances. */
bool keepalived_in_sync_group(const struct kstatement *group, const struct kstatement *instance);

#endif
