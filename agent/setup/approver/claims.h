/* The addresses that nodes report in their status, but that the record (addresses.h) does not give to them. A
 * kubelet requests a certificate for all of its reported addresses, so each of these blocks its request until
 * the operator approves it with `triarch node approve`. */
#ifndef AGENT_APPROVER_CLAIMS_H
#define AGENT_APPROVER_CLAIMS_H

#include "agent/base/clients/kube.h"
#include "agent/setup/approver/review.h"

struct node_claim {
        char node[PKI_SERVING_NAME_SIZE], address[PKI_SERVING_NAME_SIZE];
        char refusal[PKI_SERVING_NAME_SIZE + 64]; /* completes "ADDRESS ..."; "" if it can be approved */
        char rival[PKI_SERVING_NAME_SIZE];        /* another node that reports the address, or "" */
        const char *remedy;                       /* static; for a refusal */
};
struct node_claims {
        struct node_claim *v; /* grouped by node */
        size_t n, room;
};
void node_claims_done(struct node_claims *c);

/* Lists the Nodes with only their names, roles and addresses, the last in canonical form. `cached` is as in
 * kube_query.h. */
[[nodiscard]] int node_claims_list_nodes(struct kube *k, bool cached, json_t **ret, struct error *e);
/* Finds the claims in an array of Nodes. A master approves its name and the addresses of its interfaces
 * itself. The interfaces of another master are unknown here, so its internal IPs are claims only if it has
 * left one of its own `requests` (CertificateSigningRequests) pending. Returns 0 or -ENOMEM; *ret needs
 * node_claims_done() in every case. */
int node_claims_find(const struct config *c, const json_t *record, const json_t *nodes,
                     const json_t *requests, struct node_claims *ret);
/* Reads the Nodes and the record, and finds the claims. If `names` is not empty, only the claims of these
 * nodes are kept, and an unknown name is an error. */
[[nodiscard]] int node_claims_load(struct kube *k, const struct config *c, char *const *names, size_t n_names,
                                   struct node_claims *ret, struct error *e);
/* Fails if a claim has a refusal, or if two nodes claim the same address. Pure. */
[[nodiscard]] int node_claims_check(const struct node_claims *claims, struct error *e);
/* Records all claims, or none if node_claims_check() fails. */
[[nodiscard]] int node_claims_approve(struct kube *k, const struct node_claims *claims, struct error *e);

#endif
