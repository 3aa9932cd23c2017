/* Internal interfaces of the recovery. Functions return 0, or a negative errno with *e. Steps are
 * idempotent. */
#ifndef AGENT_RECOVER_PRIV_H
#define AGENT_RECOVER_PRIV_H

#include "agent/base/common/rootpath.h"
#include "agent/lifecycle/recover/job.h"
#include "agent/setup/pods/control.h"
#include "agent/setup/pods/data_dir.h"
#include "agent/state/render/static_pod.h"

#define RECOVER_BARE RECOVER_DIR "/bare" /* exists once a run has begun to restore this machine's files */

#define RECOVER_BACKUP_STEPS "\"Restore from an etcdctl backup\" in docs/operations/backup-restore.md"

void recover_log(const char *fmt, ...) PRINTF_LIKE(1, 2);
/* Adds to the warnings of the plan. */
void recover_warn(struct recover *x, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* machine.c */
/* Fills in config, bare, client, the directories and self. */
[[nodiscard]] int recover_machine_read(struct recover *x, struct error *e);
[[nodiscard]] int recover_client(const struct recover *x, const struct config *c,
                                 struct etcd_files *ret_files, struct etcd_client *ret, struct error *e);
/* Reads a file as it will be after the recovery: this machine's copy, or the one that will be restored.
 * Returns NULL if there is none. Release the result with secret_free(). */
char *recover_file(const struct recover *x, const char *path);
/* Fails if the file exists but cannot be read. A permission error must not look like a lost file. */
[[nodiscard]] int recover_check_readable(const struct recover *x, const char *path, struct error *e);
[[nodiscard]] int recover_pod(const struct recover *x, const char *name, struct static_pod *ret,
                              struct error *e);
[[nodiscard]] int recover_machine_set_up(struct recover *x, struct error *e);
/* Applies `edit`, which fails only if out of memory, to the configuration file and to x->config. */
[[nodiscard]] int recover_config_edit(struct recover *x, int (*edit)(struct config *c, const void *userdata),
                                      const void *userdata, struct error *e);

/* files_plan.c: fills in the fields about lost files. If it keeps the data, it makes the snapshot of --from
 * the donor. */
[[nodiscard]] int recover_files_plan(struct recover *x, struct error *e);

/* files.c */
int recover_files_add(struct recover *x, const char *path, unsigned mode, const char *text, size_t size);
[[nodiscard]] int recover_files_render(struct recover *x, const struct config *c, const char *path,
                                       struct error *e);
void recover_files_forget(struct recover *x);
bool recover_is_control_plane_manifest(const char *path);
/* Writes the missing files, or all files of a bare machine. */
[[nodiscard]] int recover_files_put(const struct recover *x, struct error *e);
/* Runs a plan with files_only. */
[[nodiscard]] int recover_files_run(struct recover *x, struct error *e);

/* certs.c */
/* Fails if a certificate that the control plane needs is expired, and cannot be issued here. */
[[nodiscard]] int recover_certs_check(const struct recover *x, struct error *e);
[[nodiscard]] int recover_certs_renew(const struct recover *x, struct error *e);
[[nodiscard]] int recover_certs_issue(const struct recover *x, struct error *e);

/* resume.c */
/* Sets x->resume, and leaves journal.next empty unless the run continues from the journal. */
[[nodiscard]] int recover_resume_plan(struct recover *x, struct error *e);
/* Removes the journal, and starts the services that its recovery has stopped. */
[[nodiscard]] int recover_discard(const struct recover *x, struct error *e);

/* programs.c: for a bare machine */
/* Fails if the kubelet or containerd is missing. Another version is only a warning, because it may work. */
[[nodiscard]] int recover_programs_check(struct recover *x, struct error *e);
/* Removes bundle.id from the configuration if that bundle was lost with the masters. Every new worker would
 * wait for it, and the next upgrade could not be undone. The stored bundle then counts as the first one. */
[[nodiscard]] int recover_forget_lost_bundle(struct recover *x, struct error *e);

/* origin.c */
struct recover_origin { /* what a database says about its cluster */
        enum { ORIGIN_CA_ABSENT, ORIGIN_CA_ENCRYPTED, ORIGIN_CA_OTHER, ORIGIN_CA_OURS } ca;
        char kubernetes[64]; /* "": unknown */
};
[[nodiscard]] int recover_read_origin(const struct recover *x, const struct config *c, const struct source *s,
                                      struct recover_origin *ret, struct error *e);
/* Rejects a snapshot of another cluster than `id`. */
[[nodiscard]] int recover_check_cluster_id(const struct source *s, const char *id, struct error *e);
/* Rejects a SOURCE_BACKUP of another cluster, and fills in its Kubernetes version. */
[[nodiscard]] int recover_check_origin(const struct recover *x, struct error *e);

/* lost.c */
/* Fails if the cluster has a quorum, with or without this master, or if this machine lacks its node IP. */
[[nodiscard]] int recover_refuse_quorum(struct recover *x, struct error *e);
/* Fills in the journal's two lists. Every master except this machine must be listed in --lost and be
 * unreachable. */
[[nodiscard]] int recover_find_lost(struct recover *x, struct error *e);
/* Adds to the message in *e that another master is running, if one is. */
void recover_name_survivor(const struct recover *x, const struct config *c, struct error *e);
/* After a recovery of files: sets awaits_others, or fails if too few masters respond for a quorum. */
[[nodiscard]] int recover_expect_quorum(struct recover *x, struct error *e);
/* Gives each member of the source that has no name its name from a member list, or else its IP address. */
void recover_name_members(const struct recover *x);
bool recover_is_self(const struct recover *x, const struct vrrp_list_member *m);

/* ring.c */
/* Fills in keys and ring. `api` is NULL on a witness. */
[[nodiscard]] int recover_ring_plan(struct recover *x, const struct static_pod *api, struct error *e);
/* Adds the keys of the state to *ret, from this machine or a snapshot. Returns one that is lost, or NULL. */
const struct key_id *recover_ring_load(const struct recover *x, const struct config *c,
                                       const struct key_state *keys, struct keyring *ret);
/* Stores the keys, and records the new state for recover_ring_apply(). Changes nothing that is in use. */
[[nodiscard]] int recover_ring_store(struct recover *x, struct error *e);
/* Writes the new state into the configuration, and into the manifest of the stopped API server. */
[[nodiscard]] int recover_ring_apply(struct recover *x, struct error *e);
/* Updates the encryption flag in kubeadm-config, because `kubeadm upgrade` would bring the old one back. */
struct kube;
[[nodiscard]] int recover_ring_publish(const struct recover *x, struct kube *k, struct error *e);
/* Rewrites the Secrets with the active key. A failure is only a warning. `k` is NULL on a witness. */
void recover_ring_rewrite(const struct recover *x, struct kube *k);

/* keys.c */
/* Fails with -ENOKEY if the API server could not decrypt the source. With drop_unreadable, removes those
 * objects from the source instead. */
[[nodiscard]] int recover_keys_check(struct recover *x, const struct static_pod *api, struct error *e);
/* Returns -ENOKEY, and adds the ways without the key to the message in *e. */
[[nodiscard]] int recover_key_is_lost(struct error *e);
[[nodiscard]] int recover_dropped_store(const struct recover *x, struct error *e);

/* catch_up.c */
/* Records the configuration that the source's objects were made from, if the source shows it. */
[[nodiscard]] int recover_generation_store(const struct recover *x, struct error *e);
/* Gives the ConfigMaps and add-ons this master's version and configuration. A failure is only a warning.
 * `k` is NULL on a witness. */
void recover_catch_up(const struct recover *x, struct kube *k);

/* data.c */
/* Fails unless etcd's disk has space for the recovered data, and for etcd to work with it. */
[[nodiscard]] int recover_data_check_space(const struct recover *x, struct error *e);
/* Returns the highest revision that the old data can have had when the recovery was planned. */
uint64_t recover_data_planned_for(const struct recover_journal *j);
bool recover_data_is_swapped(const struct recover *x);
void recover_data_discard(const struct recover *x);
[[nodiscard]] int recover_data_make(struct recover *x, struct error *e);
[[nodiscard]] int recover_data_swap(struct recover *x, struct error *e);

/* pods.c: until they start, the pods are parked. Their manifests then have their full paths below
 * RECOVER_DIR. */
[[nodiscard]] int recover_pods_stop(struct recover *x, struct error *e);
[[nodiscard]] int recover_etcd_start(struct recover *x, struct error *e);
[[nodiscard]] int recover_pods_start(struct recover *x, struct error *e);

/* objects.c */
/* Turns a failure into a warning. A webhook whose pods ran on the lost machines may reject every write,
 * but the cluster is recovered nevertheless. */
void recover_leave_to_operator(const struct error *e, const char *command, const char *what);
[[nodiscard]] int recover_objects(struct recover *x, struct error *e);

#endif
