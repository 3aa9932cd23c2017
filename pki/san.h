/* Subject alternative names as OpenSSL's GENERAL_NAMES, without duplicates and in kubeadm's order: sorted
 * DNS names, then IP addresses in the order given. */
#ifndef PKI_SAN_H
#define PKI_SAN_H

#include "pki/ossl.h"

/* Adds an IPv4 address, an IPv6 address or a DNS name. As in kubeadm, a DNS name follows RFC 1123, is in
 * lower case, and may start with "*.". Returns -EINVAL for any other text. */
int pki_san_add(GENERAL_NAMES *names, const char *text);
int pki_san_add_uri(GENERAL_NAMES *names, const char *uri);

/* Adds the entries of `more` that `names` lacks, keeping the order. Returns 0 or -ENOMEM. */
int pki_san_merge(GENERAL_NAMES *names, const GENERAL_NAMES *more);

bool pki_san_has(const GENERAL_NAMES *names, const GENERAL_NAME *name);
/* Returns true if `names` contains every entry of `wanted`. Either list may be NULL. */
bool pki_san_has_all(const GENERAL_NAMES *names, const GENERAL_NAMES *wanted);
/* Formats a name as "DNS:host1", "IP:10.96.0.1" or "URI:...", truncated to fit. Returns out. */
const char *pki_san_text(const GENERAL_NAME *name, char *out, size_t size);

#endif
