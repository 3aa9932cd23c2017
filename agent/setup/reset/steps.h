/* The steps of `triarch reset`, which returns a machine to its state before init or join. Reset deletes
 * exactly what triarch creates. It can be interrupted at any point and run again, because the files that
 * describe what to delete are deleted last. */
#ifndef AGENT_RESET_STEPS_H
#define AGENT_RESET_STEPS_H

#include "agent/base/clients/etcd.h"
#include "agent/base/clients/unit.h"
#include "agent/base/common/paths.h"
#include "agent/base/config/settings.h"
#include "agent/setup/pods/control.h"
#include "agent/state/members/self.h"
#include <jansson.h>

/* What an interrupted reset had found out or kept, and cannot find out again. */
struct reset_journal {
        bool left;          /* a reset or the operator has removed this master, and the cluster continues */
        bool others_silent; /* an external etcd lists other masters, but no API server of theirs responds */
        bool node_gone;     /* its Node is deleted, and the name may have been reused */
        char cluster[9];    /* the cluster's ID as in the names of snapshots; "": unknown */
        char upgrade[64];   /* the version that a running upgrade started from; "": none; "*": unknown */
        char snapshot[NAME_MAX + 1]; /* the last snapshot, in TRIARCH_SNAPSHOT_DIR, or "" */
        char copy[NAME_MAX + 1];     /* the directory there with the kept files, or "" */
};

/* The machine's state. Unknown fields are "" or have their default. */
struct reset {
        const char *root;      /* "" or DIR; with DIR, only files are reset */
        struct config *config; /* /etc/triarch/config.yaml, or the join journal's copy; may be NULL */
        char cert_dir[PATH_MAX], etcd_dir[PATH_MAX], wal_dir[PATH_MAX], etcd_manifest[PATH_MAX];
        bool keep_kubernetes; /* another tool set up the static pods, the keys and the kubelet */
        bool keep_certs; /* no node was set up here, so the operator has provided the files in cert_dir */
        bool own_etcd;   /* etcd's manifest and certificates belong to triarch */
        bool own_data;   /* so does the data in etcd_dir and wal_dir */

        bool worker, join_began, join_added_member; /* according to the join journal */
        bool last_master;                           /* all other members are witnesses */
        bool discard;                               /* --discard-all */
        struct reset_journal journal;
        bool kept_ring;         /* Secrets in an external etcd may need the encryption keys */
        enum self_verdict self; /* unless it is SELF_GENUINE, no step changes the cluster */
        struct error not_self;  /* the reason */
        char node_name[254];
        char *found;    /* owned; what to keep, in JOIN_FOUND's format, or NULL */
        char *provided; /* owned; the operator's certificates and keys in that format, or NULL */
        unsigned removed, warnings;
};

/* Loads the state from config.yaml and the join journal. cert_dir is the value of --cert-dir, or NULL. */
[[nodiscard]] int reset_load(const char *root, const char *cert_dir, struct reset *ret, struct error *e);
/* Fills in the paths and what belongs to triarch, as a part of reset_load(). */
void reset_find_scope(struct reset *r);
/* Tests by the VIP's member list whether all other members are witnesses. */
bool reset_leaves_only_witnesses(const struct reset *r);
void reset_done(struct reset *r);
bool reset_keeps(const struct reset *r, const char *name); /* true if r->found or r->provided lists it */
void reset_warn(struct reset *r, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* Decides whether the running machine is the node that its files describe, and sets r->self. Call it before
 * any step that changes the cluster. `masters` is their current list, or NULL to ask for it. */
void reset_identify(struct reset *r, const struct etcd_members *masters);
/* Says what has stayed in the cluster because of r->self. */
void reset_print_spared(const struct reset *r);
const char *reset_node_name(const struct reset *r); /* or NULL */

/* ---- the cluster ---- */

/* The answer of an etcd with a quorum. It points into itself, and must not be copied. */
struct reset_cluster {
        struct etcd_files files;
        char endpoint[256];
        struct etcd_client client;
        struct etcd_members masters;
        struct vrrp_ip node_ip;
        const struct etcd_member *own; /* NULL: not listed */
};
/* Asks the other masters, and then this one, with short timeouts. Needs only etcd's manifest, or the
 * configuration of an external etcd. Returns -ENOENT without either, or else the error of the last endpoint.
 */
[[nodiscard]] int reset_ask_cluster(const struct reset *r, struct reset_cluster *ret, struct error *e);
/* Sets r->journal.left and .upgrade from that answer, which is NULL if there is none. A master that a
 * recovery has removed has not left, because it may have newer data than the cluster. */
void reset_note_standing(struct reset *r, const struct reset_cluster *c);
/* Removes this node's etcd member through the other members, and sets r->journal.left. Fails only if the
 * member of a local etcd is still listed, or may be. Calls `leave_by_journal` instead if no manifest
 * describes the member. */
[[nodiscard]] int reset_etcd_member(struct reset *r, void (*leave_by_journal)(struct reset *r),
                                    struct error *e);
/* Deletes a master's Node object. Call it after the master has left etcd, and its kubelet and pods have
 * stopped. Never fails: a problem is a warning. */
void reset_node(struct reset *r);
[[nodiscard]] int reset_node_delete(const struct reset *r, const char *name,
                                    struct error *e); /* the same, but can fail */
/* Marks a worker's Node as not Ready, with the kubelet's own credentials. Call it after the kubelet has
 * stopped, or the kubelet would overwrite the status. Never fails, as above; takes at most 20 seconds. */
void reset_node_not_ready(struct reset *r);
/* Removes this machine from the VIP member list. Call it before the etcd member is removed (lease rule
 * 12). Never fails, as above; waits at most 30 seconds. */
void reset_vip_member(struct reset *r);
/* Stops the agent and the enrollment service, removes the VIP from the interface, and stops all static
 * pods except etcd. With --root, b is NULL here and below. */
[[nodiscard]] int reset_control_plane_off(struct reset *r, struct unit_bus *b, struct error *e);
/* Stops etcd, then the kubelet, and then the other pods. This is the next step. */
[[nodiscard]] int reset_etcd_off(struct reset *r, struct unit_bus *b, struct error *e);
/* Restores the host's settings and calls reset_files(). This is the last step. */
[[nodiscard]] int reset_machine(struct reset *r, struct unit_bus *b, struct error *e);
/* Deletes flannel's interfaces and its subnet file. Call it after the pods have stopped. */
[[nodiscard]] int reset_pod_network(struct reset *r, struct error *e);
/* Deletes the static pod manifests. If `etcd` is set, then moves etcd's to RESET_ETCD_MANIFEST. */
[[nodiscard]] int reset_manifests(struct reset *r, bool etcd, struct error *e);
/* Waits at most a minute, and only if the kubelet is running, until the ports of the deleted static pods
 * are closed. If `etcd` is set, also waits until the kubelet has cleaned up the static pods. */
void reset_wait_for_pods(struct reset *r, struct unit_bus *b, bool etcd);
/* Counts the directories of static pods, or of all other pods, in the kubelet's pod directory. */
unsigned reset_count_pods(const char *dir, bool of_static);
/* Returns the kubelet's --root-dir. `c` may be NULL. */
const char *reset_kubelet_dir(const struct config *c);
/* Tests whether reset_etcd_data() would delete a database. */
bool reset_has_data(const struct reset *r);
[[nodiscard]] int reset_etcd_data(struct reset *r, struct error *e);
/* Unmounts and deletes the pods' Secrets and tokens. Leaves their persistent volumes as they are. */
[[nodiscard]] int reset_secret_volumes(struct reset *r, struct error *e);
/* Deletes etcd's data and all other files that triarch created. */
[[nodiscard]] int reset_files(struct reset *r, struct error *e);

/* ---- keeping (agent/base/common/destroy.h) ---- */

/* Tests whether a running master has the cluster's keys. `leaves` assumes that this one will leave it. */
bool reset_others_have_keys(const struct reset *r, bool leaves);
/* Returns the set of losses, data and keys, of which this machine may have the last copy. */
unsigned reset_last_copies(const struct reset *r, bool leaves);
/* Copies those that are not in the last snapshot to a directory beside the snapshots. Call it after etcd has
 * stopped. */
[[nodiscard]] int reset_keep_last_copies(struct reset *r, struct error *e);
/* Deletes the snapshots that the cluster does not need, and says which have stayed, and why. */
[[nodiscard]] int reset_snapshots(struct reset *r, struct error *e);
void reset_print_snapshots(const struct reset *r);

#define RESET_JOURNAL_FILE TRIARCH_STATE_DIR "/reset.json"
/* Returns 0, -EBADMSG or -EPROTO. Pure. */
int reset_journal_parse(const char *text, size_t size, struct reset_journal *ret);
/* Sets r->journal from the file, unless that is from an earlier life of this machine. */
void reset_journal_load(struct reset *r);
/* Stores r->journal, or removes the file if there is nothing to remember. A failure is only a warning,
 * because a full disk must not prevent a reset. Without the journal, a repeated reset keeps more, never less.
 */
void reset_journal_store(struct reset *r);

/* ---- deleting; all paths are without the root, and reset_keeps() is obeyed ---- */

/* Removes the file, and the temporary file that an interrupted run may have left (agent/base/util/file.h). */
[[nodiscard]] int reset_remove_file(struct reset *r, const char *path, struct error *e);
/* Deletes the entries that match one of the NULL-terminated fnmatch(3) patterns (NULL: all), except
 * lost+found and the paths in `except` (may be NULL). `dir` may be a link or a mount point. Below it, links
 * are not followed, and mounted file systems are kept with a warning. */
[[nodiscard]] int reset_dir_clear(struct reset *r, const char *dir, const char *const *patterns,
                                  const char *const *except, struct error *e);
/* Returns true if `dir` exists inside the root. Warns about a link that leads elsewhere. */
bool reset_can_enter(struct reset *r, const char *dir);
bool reset_is_link(const struct reset *r, const char *path);
/* Prints one line about the remaining entries of `dir`, if there are any. */
void reset_dir_print_kept(const struct reset *r, const char *dir, const char *reason);

/* etcd's settings, from the command line in its static pod manifest. Parsing them is pure. */
struct reset_etcd {
        char name[254], peer_url[256], initial_cluster[2048], data_dir[PATH_MAX], ca_file[PATH_MAX];
};
[[nodiscard]] int reset_etcd_parse(const char *text, size_t size, struct reset_etcd *ret, struct error *e);
/* Reads the manifest of this machine's member. Returns false if there is no valid one. */
bool reset_etcd_load(const struct reset *r, struct reset_etcd *ret);
/* Returns the address in peer_url, or none. Pure. */
struct vrrp_ip reset_etcd_address(const struct reset_etcd *m);
/* Derives the client URL of the i-th other member from initial_cluster ("a=https://x:2380,..."), skipping
 * peer_url. Returns false past the end. Pure. */
bool reset_etcd_other(const struct reset_etcd *m, size_t i, char out[256]);

#endif
