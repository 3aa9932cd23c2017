/* Client for etcd's v3 API (gRPC, mutual TLS). Calls block, so they must never run on the agent's event
 * loop. */
#ifndef AGENT_CLIENTS_ETCD_H
#define AGENT_CLIENTS_ETCD_H

#include "agent/base/clients/kept_connection.h"
#include "agent/base/common/error.h"
#include <signal.h>
#include <stdint.h>

/* The cluster and master on whose behalf a client uses an external etcd (etcd_tenant.h). Zero elsewhere. */
struct etcd_tenant {
        char id[17];                /* "": keys are not translated */
        const char *node, *address; /* borrowed; address may be NULL */
        enum etcd_place { ETCD_PLACE_UNKNOWN, ETCD_PLACE_TOP, ETCD_PLACE_OWN } place;
};
struct etcd_client {
        const char *endpoint; /* "https://172.18.0.154:2379", borrowed */
        /* Real paths, borrowed. If ca_file is "", the system trust store or plain HTTP is used. If the
         * others are "", no client certificate is sent. */
        const char *ca_file, *cert_file, *key_file;
        unsigned timeout_ms; /* per call; a write needs more than 7 s to receive etcd's own timeout error */
        struct etcd_tenant tenant;
        /* Optional and borrowed. Reads use this connection, so the client and its copies belong to one
         * thread. */
        struct kept_connection *kept;
        const volatile sig_atomic_t *cancel; /* optional: a watch ends within a second once this is set */
};
struct etcd_member {
        uint64_t id;
        char name[254];                      /* "" until the member has started */
        char peer_url[256], client_url[256]; /* the first URL of each list, or "" */
        bool learner;
};
enum { ETCD_MAX_MEMBERS = 16 };
struct etcd_members {
        struct etcd_member v[ETCD_MAX_MEMBERS];
        size_t n;
        uint64_t from; /* ID of the member that responded; 0: not reported */
};
/* The real paths of the etcd client certificate that kubeadm creates, its key and its CA. */
struct etcd_files {
        char ca[PATH_MAX], crt[PATH_MAX], key[PATH_MAX];
};
/* Builds the paths below the certificate directory of the tree at `root`. Opens no file. Returns 0 or
 * -ENAMETOOLONG. */
int etcd_files_init(struct etcd_files *f, const char *root, const char *cert_dir);
/* Returns a client that borrows `f` and `endpoint`. */
struct etcd_client etcd_client_with(const struct etcd_files *f, const char *endpoint, unsigned timeout_ms);

/* All calls return 0, or a negative errno with etcd's message in *e:
 *  - -EAGAIN: a temporary failure (unavailable, connection reset, learner not in sync, too many learners,
 *    unhealthy). Read the member list before retrying, because the call may have taken effect.
 *  - -ENOENT: the member does not exist.
 *  - -EEXIST: the peer URL or ID already exists.
 *  - -EALREADY: the member to be promoted is already a voter.
 *  - -EACCES, -ENOKEY: the client or server certificate is rejected or unusable.
 *  - -EBADMSG: the response is not a valid etcd response.
 * Other negative errno values are possible. */

/* Reads the linearizable member list, which includes every change committed before the call. Decisions to
 * add, promote or remove a member, or to treat it as removed, must use only this list. Returns -EAGAIN if
 * there is no quorum or the member is partitioned from the others. */
[[nodiscard]] int etcd_member_list(const struct etcd_client *c, struct etcd_members *ret, struct error *e);
/* Reads the queried member's local view of the member list, which also works without a quorum. For display
 * only. */
[[nodiscard]] int etcd_member_list_local(const struct etcd_client *c, struct etcd_members *ret,
                                         struct error *e);
/* The versions that etcd reports to any client, regardless of its permissions. */
enum { ETCD_VERSION_SIZE = 32 };
struct etcd_version {
        char server[ETCD_VERSION_SIZE];  /* "3.6.8": the queried member */
        char cluster[ETCD_VERSION_SIZE]; /* "3.5.0": the oldest member; initially "not_decided" */
};
[[nodiscard]] int etcd_version(const struct etcd_client *c, struct etcd_version *ret, struct error *e);
[[nodiscard]] int etcd_member_add_learner(const struct etcd_client *c, const char *peer_url, uint64_t *ret_id,
                                          struct etcd_members *ret, struct error *e);
[[nodiscard]] int etcd_member_promote(const struct etcd_client *c, uint64_t id, struct error *e);
[[nodiscard]] int etcd_member_remove(const struct etcd_client *c, uint64_t id, struct error *e);

#endif
