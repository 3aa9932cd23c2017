/* The four signing keys of a cluster, and which of their versions a machine uses during a rotation. */
#ifndef PKI_KIND_H
#define PKI_KIND_H

#include <string.h>

#define PKI_RING_DIR "ring" /* in the certificates directory */

enum pki_kind { PKI_KIND_CLUSTER, PKI_KIND_ETCD, PKI_KIND_FRONT_PROXY, PKI_KIND_SERVICE_ACCOUNT, PKI_KINDS };

/* Returns the name for command lines, such as "front-proxy". */
const char *pki_kind_word(enum pki_kind kind);
/* Returns the name for sentences, such as "front proxy CA". */
const char *pki_kind_title(enum pki_kind kind);
/* Returns the name of the kind's row in pki/table.h, which is also the `signer` of its leaves. */
const char *pki_kind_row(enum pki_kind kind);

enum { PKI_ID_DIGITS = 16 };
/* The beginning of the SHA-256 hash of a CA certificate, or of the public service account key, in hex. */
struct pki_id {
        char v[PKI_ID_DIGITS + 1];
};
static inline bool pki_id_same(struct pki_id a, struct pki_id b) {
        return !strcmp(a.v, b.v);
}
/* Parses the first PKI_ID_DIGITS characters. Returns false unless they are lowercase hex digits. */
bool pki_id_parse(const char *text, struct pki_id *ret);

/* What the files of one kind contain. */
struct pki_trust_set {
        struct pki_id issuer; /* signs certificates or tokens */
        struct pki_id other;  /* its predecessor or successor */
        bool both;            /* `other` is accepted too */
};

#endif
