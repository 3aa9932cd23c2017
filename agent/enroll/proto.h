/* The messages of enrolment, over TLS 1.3 (agent/enroll/tls.h) on TCP port 7644. Pure codec.
 *
 * A message is its length as 32 bits, big-endian, and that many bytes of one JSON object. Bytes are
 * lower-case hexadecimal. Every field is required. Refused are wrong types, names and addresses that are
 * none, what exceeds its bound, a key given twice, control characters (but for the line breaks of csr), and
 * anything after the object. Fields that are not known are passed over.
 *
 *   { "version": 2, "type": TYPE, "body": { ... } }
 *
 *   server  hello    cluster: its id; clock_ns: the server's clock, ns since 1970 UTC
 *   joiner  request  token: its ID; role: master or worker; name: RFC 1123 subdomain; address: IPv4 or IPv6
 *                    in canonical form; csr: a worker's certificate request as PEM, of a master "";
 *                    clock_ns; joiner_key; proof (pki/proof.h)
 *   server  grant    bundle: sealed
 *   server  refusal  in the place of hello or grant: code, message, retry_s
 *
 * The server speaks first. So it knows when the joiner read its clock: after hello left, and before request
 * came (agent/enroll/clock.h). More than 2 s between the two prove nothing: busy.
 *
 * The bundle, before it is sealed, is one JSON object, too:
 *
 *   { "version": 2, "role": "master", "entries": { "ca.crt": PEM, ... },  (enroll_entry_place())
 *     "config": YAML without what is a machine's own, "position": N,
 *     "members": [ { "name", "peer_url", "client_url", "learner" }, ... ],
 *     "files": { NAME: TEXT }, "digests": { PATH: DIGEST }: both optional (agent/render/named_files.h),
 *     "replaces": only by a token of `master replace` (agent/members/leaver.h) }
 *
 *   { "version": 2, "role": "worker", "entries": { "ca.crt": PEM }, "config": YAML, "certificate": PEM }
 *
 * Beside an external etcd `members` are the masters, each with an empty client_url. A worker's certificate is
 * for the proven name (pki/node.h). So its token is never good for a CA's key, nor for another name. */
#ifndef AGENT_ENROLL_PROTO_H
#define AGENT_ENROLL_PROTO_H

#include "agent/clients/etcd.h"
#include "agent/enroll/role.h"
#include "agent/members/leaver.h"
#include "agent/render/file_set.h"
#include "pki/pki.h"
#include "pki/proof.h"
#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define ENROLL_EXPORTER_LABEL "EXPORTER-triarch-enroll"
enum {
        ENROLL_VERSION = 2,
        ENROLL_HEADER = 4,
        ENROLL_FRAME_MAX = 256 * 1024,
        ENROLL_REQUEST_MAX = 4 * 1024, /* to the server */
        ENROLL_SEALED_MAX = 120 * 1024,
        ENROLL_CSR_MAX = 1536,       /* with its NUL */
        ENROLL_TEXT_MAX = 64 * 1024, /* of one entry of the bundle */
};

void enroll_header_put(uint8_t out[ENROLL_HEADER], size_t size);
/* Size of what follows: 0, or -EMSGSIZE when it is 0 or above ENROLL_FRAME_MAX. */
int enroll_header_get(const uint8_t in[ENROLL_HEADER], size_t *ret_size);

enum enroll_type { ENROLL_HELLO, ENROLL_REQUEST, ENROLL_GRANT, ENROLL_REFUSAL };
/* The joiner gives up, unless something else is said. */
enum enroll_code {
        ENROLL_DENIED,   /* token unknown or proof wrong: the same answer for both, 1 s after the
                            request */
        ENROLL_NO_TOKEN, /* there is none: instead of hello */
        ENROLL_EXPIRED,
        ENROLL_USED_UP,
        ENROLL_BOUND,       /* the token is for another node or address */
        ENROLL_ROLE,        /* the token is for machines of another role */
        ENROLL_ADDRESS,     /* the address named is not the one that the connection comes from */
        ENROLL_NAME_EXISTS, /* a started member has that name or address, or a master or a node that is
                               Ready has that name; and this joiner has not used the token before */
        ENROLL_CLOCK,       /* the clocks differ by more than timeSync.maxOffset; the message has both */
        ENROLL_SLOW_DOWN,   /* after wrong tries from this address, instead of hello: again after
                               retry_s */
        ENROLL_BUSY,        /* again after retry_s: etcd, the API server or the clocks cannot tell now,
                               another machine joins by that name, or (instead of hello) as many as
                               possible are served */
        ENROLL_MALFORMED,   /* no request of this version */
        ENROLL_FAILED,      /* the master's own trouble; its journal says more */
        ENROLL_CODES
};
const char *enroll_code_name(enum enroll_code code);

struct enroll_hello {
        char cluster_id[PKI_CLUSTER_ID_SIZE];
        int64_t clock_ns;
};
struct enroll_request {
        char token_id[PKI_TOKEN_ID + 1], node_name[254], node_address[46];
        enum enroll_role role;
        char csr[ENROLL_CSR_MAX]; /* PEM, of a worker's kubelet; "" of a master */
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
        unsigned retry_s; /* at most 3600; 0: do not */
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
/* *ret: malloc'ed text without header. -EMSGSIZE, -ENOMEM. */
int enroll_encode(const struct enroll_message *m, char **ret, size_t *ret_size);
/* -EBADMSG: malformed, *ret untouched. -EPROTO: of another version. */
int enroll_decode(const void *data, size_t size, struct enroll_message *ret);
void enroll_message_done(struct enroll_message *m);

/* What the bundle carries: a fixed list, never paths. A worker gets the first of it, and no key. A master
 * gets etcd's CA or, where etcd is the administrator's, as much as is configured of what a client of that
 * needs. */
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
        ENROLL_ENTRIES
};
struct enroll_entry_place {
        /* In the bundle; below the certificates' directory, or absolute; NULL: as configured. */
        const char *name, *file;
        unsigned mode;
        bool agent;  /* of the agent's group */
        bool worker; /* also a worker's */
        enum { ENROLL_ANY_ETCD, ENROLL_OWN_ETCD, ENROLL_EXTERNAL_ETCD } etcd;
};
const struct enroll_entry_place *enroll_entry_place(enum enroll_entry i);
struct external_etcd;
/* Its real path. -ENAMETOOLONG; -ENOENT: of an external etcd, and not configured. */
int enroll_entry_path(enum enroll_entry i, const char *root, const char *cert_dir,
                      const struct external_etcd *etcd, char out[PATH_MAX]);

struct enroll_bundle {
        enum enroll_role role;
        char *entries[ENROLL_ENTRIES]; /* PEM, and the text of the key file; NULL: not of this role; owned */
        char *config;                  /* config_render(shared); owned */
        char *certificate;             /* worker: of its kubelet, PEM; owned */
        unsigned position;             /* master: of the new member; 250 - 20 * position is its priority */
        struct etcd_members members;   /* master: as they are before the joiner */
        struct leaver replaces;        /* master: whom it is to take out */
        struct file_set files;         /* master: the shared files; owned */
        json_t *digests;               /* master: named_files_digests(); owned, may be NULL */
};
/* Does a bundle of that role have the entry? (Those of an external etcd: if they are configured.) */
bool enroll_entry_of(enum enroll_role role, bool external_etcd, enum enroll_entry i);
int enroll_bundle_encode(const struct enroll_bundle *b, char **ret, size_t *ret_size);
int enroll_bundle_decode(const void *data, size_t size, struct enroll_bundle *ret);
/* Wipes: keys are among the entries. */
void enroll_bundle_done(struct enroll_bundle *b);

#endif
