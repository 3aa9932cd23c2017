/* The rules for kubelet serving certificates. The cluster's CA signs them, so a node that got one for a
 * foreign name could impersonate an API server or another kubelet. A request is approved only if the node
 * itself sent it, and if each SAN is that node's name or an address that the record (addresses.h) gives to
 * it. */
#ifndef AGENT_APPROVER_REVIEW_H
#define AGENT_APPROVER_REVIEW_H

#include "agent/base/config/settings.h"
#include "pki/serving.h"
#include <jansson.h>

enum review_verdict {
        REVIEW_IGNORED, /* not a pending request of a node for a serving certificate */
        REVIEW_APPROVED,
        REVIEW_UNKNOWN, /* the operator can approve the address */
        REVIEW_REFUSED,
};
struct review {
        enum review_verdict verdict;
        char node[PKI_SERVING_NAME_SIZE];
        char why[1024]; /* for the last two verdicts; may contain text from the node */
};

/* Returns the name of the node that has sent a CertificateSigningRequest, or NULL. Borrowed. Pure. */
const char *review_sender(const json_t *csr);
/* Reviews a CertificateSigningRequest on the master whose configuration is `c`. That master also approves its
 * own requests for the addresses of its interfaces. */
void review_request(const struct config *c, const json_t *record, const json_t *csr, struct review *ret);

/* Returns what the address is ("a VIP") if no node may have it, or NULL. A master may have the names in the
 * API server's certificate, because it has the key of that certificate anyway. Pure. */
const char *review_reserved(const struct config *c, const char *address, bool master);
/* Returns the advice for an address that is reserved, or else belongs to another node. Pure. */
const char *review_remedy(const struct config *c, const char *address, bool master);
/* Tells whether the address is this master's name, or is on one of its interfaces. */
bool review_is_of_this_master(const struct config *c, const char *address);
/* Tells whether the address is the node's name and needs no approval. A joining node chooses its name, so
 * that name must not be an IP address or match a wildcard in the API server's certSANs. Pure. */
bool review_is_own_name(const struct config *c, const char *node, const char *address);
/* Tells whether the record gives the address to the node. A node in the record also owns its name. Pure. */
bool review_owns(const struct config *c, const json_t *record, const char *node, const char *address);

/* Tells whether a Node is a master or a witness. A kubelet cannot set these labels. Pure. */
bool review_is_master(const json_t *node);

#endif
