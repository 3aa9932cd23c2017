/* The codec for enrollment messages, which are sent over TLS 1.3 (agent/setup/enroll/conn.h) on TCP port
 * 7644. Pure.
 *
 * A message is a 32-bit big-endian length, followed by that many bytes of one JSON object. Binary values are
 * lower-case hexadecimal. Fields are required unless noted. The decoder rejects wrong types, invalid names
 * and addresses, values that exceed their limit, duplicate keys, control characters (except the line breaks
 * in csr), and trailing data. It ignores unknown fields.
 *
 *   { "version": 2, "type": TYPE, "body": { ... } }
 *
 *   server  hello    cluster: its ID; clock_ns: the server's clock, ns since 1970 UTC
 *   joiner  request  token: its ID; role: master or worker; name: RFC 1123 subdomain; address: IPv4 or IPv6
 *                    in canonical form; csr: a worker's certificate request as PEM, "" for a master;
 *                    clock_ns; joiner_key; proof (pki/proof.h); node_ips, optional: the kubelet's other
 *                    addresses, in canonical form. The proof covers them only through the TLS session
 *   server  grant    bundle: encrypted
 *   server  refusal  instead of hello or grant: code, message, retry_s
 *
 * The server sends first, so it knows that the joiner read its clock between the sending of hello and the
 * arrival of request (agent/setup/enroll/clock.h). If that takes more than 2 s, the comparison is meaningless
 * and the server answers busy.
 *
 * Before encryption, the payload is also one JSON object:
 *
 *   { "version": 2, "role": "master", "entries": { "ca.crt": PEM, ... },  (enroll_entry_place())
 *     "config": YAML without node-specific values, "position": N,
 *     "members": [ { "name", "peer_url", "client_url", "learner" }, ... ],
 *     "files": { NAME: TEXT }, "digests": { PATH: DIGEST }: both optional (agent/state/render/named_files.h),
 *     "keys": only if Secrets are encrypted or a key was rotated (agent/state/keys/ring.h),
 *     "ring": all encryption keys that the server keeps, if any (agent/state/keys/ring_files.h),
 *     "generation": the number of the cluster's current generation, if the server knows it,
 *     "replaces": only for a token from `master replace` (agent/state/members/master_ref.h) }
 *
 *   { "version": 2, "role": "worker", "entries": { "ca.crt": PEM }, "config": YAML, "certificate": PEM }
 *
 * Both may have "machine", a digest of the server's machine ID (agent/machine/host/identity.h), and
 * "release", the server's version of triarch.
 *
 * With an external etcd, `members` lists the masters, each with an empty client_url. A worker's certificate
 * is issued for the name that the proof covers (pki/node.h). A worker's token therefore never yields a CA key
 * or a certificate for another name. */
#ifndef AGENT_ENROLL_PROTO_H
#define AGENT_ENROLL_PROTO_H

#include "agent/base/clients/etcd.h"
#include "agent/base/common/release.h"
#include "agent/machine/host/identity.h"
#include "agent/setup/enroll/role.h"
#include "agent/state/keys/ring_files.h"
#include "agent/state/members/master_ref.h"
#include "agent/state/render/file_set.h"
#include "pki/pki.h"
#include "pki/proof.h"
#include <limits.h>
#include <stddef.h>
#include <stdint.h>

#define ENROLL_EXPORTER_LABEL "EXPORTER-triarch-enroll"
enum {
        ENROLL_VERSION = 2,
        ENROLL_REQUEST_MAX = 4 * 1024, /* limit for messages to the server */
        ENROLL_SEALED_MAX = 120 * 1024,
        ENROLL_CSR_MAX = 1536,       /* including the NUL */
        ENROLL_TEXT_MAX = 64 * 1024, /* per payload entry */
};

/* The addresses in the kubelet's --node-ip, except the one that the joiner connects from. */
enum { ENROLL_NODE_IPS = 2 };
struct enroll_node_ips {
        char v[ENROLL_NODE_IPS][46];
        size_t n;
};

enum enroll_type { ENROLL_HELLO, ENROLL_REQUEST, ENROLL_GRANT, ENROLL_REFUSAL };
/* Refusal codes. The joiner does not retry, unless stated otherwise. */
enum enroll_code {
        ENROLL_DENIED,   /* unknown token or wrong proof; identical, 1 s after the request */
        ENROLL_NO_TOKEN, /* no token exists; sent instead of hello */
        ENROLL_EXPIRED,
        ENROLL_USED_UP,
        ENROLL_BOUND,       /* the token is for another node or address */
        ENROLL_ROLE,        /* the token is for another role */
        ENROLL_ADDRESS,     /* the stated address is not the connection's source */
        ENROLL_NAME_EXISTS, /* a started member has that name or address, or a master or a Ready node has that
                               name, and this joiner has not used the token before */
        ENROLL_CLOCK,       /* the clocks differ by more than timeSync.maxOffset; the message has both */
        ENROLL_SLOW_DOWN,   /* sent instead of hello after failed attempts from this address; retry after
                               retry_s */
        ENROLL_BUSY, /* retry after retry_s: etcd, the API server or the clock check is unavailable, another
                        machine is joining under that name, or (instead of hello) the connection limit is
                        reached */
        ENROLL_MALFORMED, /* not a request of this protocol version */
        ENROLL_FAILED,    /* internal error; see the master's journal */
        ENROLL_FAMILY,    /* the address is not of the cluster's family; retry over the other one */
        ENROLL_CODES
};
const char *enroll_code_name(enum enroll_code code);

struct enroll_hello {
        char cluster_id[PKI_CLUSTER_ID_SIZE];
        int64_t clock_ns;
};
struct enroll_request {
        char token_id[PKI_TOKEN_ID + 1], node_name[254], node_address[46];
        struct enroll_node_ips node_ips;
        enum enroll_role role;
        char csr[ENROLL_CSR_MAX]; /* a worker's kubelet CSR in PEM; "" for a master */
        int64_t clock_ns;
        uint8_t joiner_pub[PKI_X25519_SIZE], proof[PKI_MAC_SIZE];
};
struct enroll_grant {
        uint8_t *sealed; /* owned */
        size_t size;
};
struct enroll_refusal {
        enum enroll_code code;
        char message[1024];
        unsigned retry_s; /* at most 3600; 0 means do not retry */
};
struct enroll_message {
        enum enroll_type type;
        union {
                struct enroll_hello hello;
                struct enroll_request request;
                struct enroll_grant grant;
                struct enroll_refusal refusal;
        };
};
/* Encodes a message. *ret is malloc'ed text without the header. May return -EMSGSIZE or -ENOMEM. */
int enroll_encode(const struct enroll_message *m, char **ret, size_t *ret_size);
/* Decodes a message. Returns -EBADMSG if it is malformed, leaving *ret untouched, or -EPROTO if it has
 * another protocol version. */
int enroll_decode(const void *data, size_t size, struct enroll_message *ret);
void enroll_message_done(struct enroll_message *m);

/* The files in a payload. The list is fixed, and the payload never contains paths for them. A worker
 * receives only the first entry, and no key. A master receives etcd's CA or, with an external etcd, those
 * etcd client files that are configured. */
enum enroll_entry {
        ENROLL_CA_CRT,
        ENROLL_CA_KEY,
        ENROLL_FRONT_PROXY_CA_CRT,
        ENROLL_FRONT_PROXY_CA_KEY,
        ENROLL_ETCD_CA_CRT,
        ENROLL_ETCD_CA_KEY,
        ENROLL_SA_KEY,
        ENROLL_SA_PUB,
        ENROLL_VIP_KEY,
        ENROLL_EXTERNAL_ETCD_CA,
        ENROLL_EXTERNAL_ETCD_CRT,
        ENROLL_EXTERNAL_ETCD_KEY,
        ENROLL_VRRP_PASSWORDS, /* only if the configuration names the file */
        ENROLL_ENTRIES
};
struct enroll_entry_place {
        /* `name` is the key in the payload. `file` is absolute or relative to the certificate directory, or
         * NULL if the path comes from the configuration. */
        const char *name, *file;
        unsigned mode;
        bool agent;  /* owned by the agent's group */
        bool worker; /* also sent to workers */
        enum { ENROLL_ANY_ETCD, ENROLL_OWN_ETCD, ENROLL_EXTERNAL_ETCD } etcd;
};
const struct enroll_entry_place *enroll_entry_place(enum enroll_entry i);
struct external_etcd;
/* Builds the real path of an entry. Returns -ENAMETOOLONG, or -ENOENT for an external etcd file that is
 * not configured. */
int enroll_entry_path(enum enroll_entry i, const char *root, const char *cert_dir,
                      const struct external_etcd *etcd, char out[PATH_MAX]);

struct enroll_payload {
        enum enroll_role role;
        char *entries[ENROLL_ENTRIES];    /* owned; PEM or key file text; NULL if not for this role */
        char *config;                     /* config_render(shared); owned */
        char *certificate;                /* worker: the kubelet's certificate in PEM; owned */
        unsigned position;                /* master: for config_default_priority() */
        int64_t generation;               /* master: the number of the current generation; 0: unknown */
        struct etcd_members members;      /* master: the members before this join */
        struct master_ref replaces;       /* master: the master that it replaces */
        struct keyring keys;              /* master: the keys that the configuration names */
        struct ring_files ring;           /* master: all encryption keys, for older backups */
        struct file_set files;            /* master: the shared files; owned */
        char machine[HOST_IDENTITY_SIZE]; /* host_identity() of the server; may be "" */
        char release[RELEASE_SIZE];       /* of the server; "" if it does not say */
        json_t *digests;                  /* master: named_files_digests(); owned, may be NULL */
};
/* Returns true if a payload for this role has the entry. The entries for an external etcd are present only
 * if they are configured. */
bool enroll_entry_of(enum enroll_role role, bool external_etcd, enum enroll_entry i);
int enroll_payload_encode(const struct enroll_payload *payload, char **ret, size_t *ret_size);
int enroll_payload_decode(const void *data, size_t size, struct enroll_payload *ret);
/* Wipes and frees the payload, whose entries include keys. */
void enroll_payload_done(struct enroll_payload *payload);

#endif
