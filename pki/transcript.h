/* The transcript of an enrollment: the encoding of the values that both sides must agree on. Each field is
 * prefixed with its length (4 bytes, big-endian), so that the encoding is unambiguous. The fields are:
 *
 *   1   "triarch enroll v2"
 *   2   the cluster ID: 32 hex digits
 *   3   the token's ID
 *   4   the requested role: "master" or "worker"
 *   5   the joiner's node name
 *   6   the joiner's node IP, as text
 *   7   the joiner's clock: 8 bytes, nanoseconds since 1970-01-01 UTC, two's complement
 *   8   32 bytes from the TLS exporter (RFC 8446 section 7.5), label "EXPORTER-triarch-enroll", no context;
 *       this binds the proof to one connection
 *   9   the joiner's X25519 public key: 32 bytes
 *   10  a worker's certificate request exactly as it is sent; empty for a master */
#ifndef PKI_TRANSCRIPT_H
#define PKI_TRANSCRIPT_H

#include "pki/proof.h"

enum { PKI_TRANSCRIPT_MAX = 4096 };

/* Encodes the transcript. Returns -EINVAL if a string is NULL or the result is too long. */
int pki_transcript_encode(const struct pki_transcript *t, uint8_t out[PKI_TRANSCRIPT_MAX], size_t *ret_size);

#endif
