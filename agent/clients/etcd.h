/* etcd's v3 API over its JSON gateway, or gRPC where that refuses (libcurl, mutual TLS), blocking: for
 * commands, never for the agent's loop. Decides on the numeric code in the body, never on the HTTP status. */
#ifndef AGENT_CLIENTS_ETCD_H
#define AGENT_CLIENTS_ETCD_H

#include "agent/base/error.h"
#include <stdbool.h>
#include <stdint.h>

/* The cluster and master on whose behalf a client uses an external etcd (etcd_tenant.h). Zero elsewhere. */
struct etcd_tenant {
        char id[17];                /* "": keys are used as they are given */
        const char *node, *address; /* borrowed; address may be NULL */
        enum etcd_place { ETCD_PLACE_UNKNOWN, ETCD_PLACE_TOP, ETCD_PLACE_OWN } place;
};
struct etcd_client {
        const char *endpoint; /* "https://172.18.0.154:2379", borrowed */
        /* Real paths, borrowed. ca_file "": the system's anchors, or http; the others "": no certificate. */
        const char *ca_file, *cert_file, *key_file;
        unsigned timeout_ms; /* of one call; writes need more than 7 s to hear etcd's own verdict */
        struct etcd_tenant tenant;
};
struct etcd_member {
        uint64_t id;
        char name[254];                      /* "" until it has started */
        char peer_url[256], client_url[256]; /* the first of each; "" when none */
        bool learner;
};
enum { ETCD_MAX_MEMBERS = 16 };
struct etcd_members {
        struct etcd_member v[ETCD_MAX_MEMBERS];
        size_t n;
        uint64_t from; /* id of the member that told it; 0: it did not say */
};
/* The client certificate that kubeadm makes for questions to etcd, as real paths. */
struct etcd_files {
        char ca[PATH_MAX], crt[PATH_MAX], key[PATH_MAX];
};
/* Below the certificates' directory of the tree at `root`; opens nothing. -ENAMETOOLONG. */
int etcd_files_init(struct etcd_files *f, const char *root, const char *cert_dir);
/* Borrows both. */
struct etcd_client etcd_client_with(const struct etcd_files *f, const char *endpoint, unsigned timeout_ms);

/* 0; -EAGAIN: try again (unavailable, connection reset, learner not in sync, too many learners,
 * unhealthy), and look at the members first, for the call may have been done; -ENOENT: no such member;
 * -EEXIST: peer URL or id exists; -EALREADY: to promote a voter; -EACCES, -ENOKEY: one side's certificate;
 * -EBADMSG: no reply of etcd; other negative errno. *e says what etcd said. */

/* The members as the cluster has them: who is added, promoted, removed or taken for gone is judged by this
 * list alone. It holds every change that was committed before the call. -EAGAIN without a quorum, and from a
 * member that is cut off from the others. */
int etcd_member_list(const struct etcd_client *c, struct etcd_members *ret, struct error *e);
/* The members as the one that is asked knows them, also without a quorum: for people to read. */
int etcd_member_list_local(const struct etcd_client *c, struct etcd_members *ret, struct error *e);
/* What is told to everybody, whatever his rights. */
enum { ETCD_VERSION_SIZE = 32 };
struct etcd_version {
        char server[ETCD_VERSION_SIZE];  /* "3.6.8": of the member that is asked */
        char cluster[ETCD_VERSION_SIZE]; /* "3.5.0": of the oldest member; "not_decided" at first */
};
int etcd_version(const struct etcd_client *c, struct etcd_version *ret, struct error *e);
int etcd_member_add_learner(const struct etcd_client *c, const char *peer_url, uint64_t *ret_id,
                            struct etcd_members *ret, struct error *e);
int etcd_member_promote(const struct etcd_client *c, uint64_t id, struct error *e);
int etcd_member_remove(const struct etcd_client *c, uint64_t id, struct error *e);

#endif
