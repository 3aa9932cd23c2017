/* The measurements that `triarch check` makes inside its pods.
 *
 * A pod runs `triarch check-probe KIND TARGET PORT...` with the node's own release, so the arguments and the
 * results are a stable format. The results are the container's termination message, which reaches the API
 * server even if the pod network and the kubelet's port are blocked. The message is a JSON array with one
 * entry for each probe: [OUTCOME, VALUE, VALUE, VALUE, DETAIL]. A newer release may add kinds, and append to
 * an entry. */
#ifndef AGENT_CHECK_PROBE_H
#define AGENT_CHECK_PROBE_H

#include "agent/base/common/error.h"
#include <stdint.h>

#define CHECK_GREETING    "triarch check\n" /* a server sends it to each client, and to its log */
#define CHECK_PORT        7648
#define CHECK_CLOSED_PORT 7650
enum { CHECK_POD_PROBES = 160, CHECK_DETAIL_SIZE = 200 };
enum { CHECK_PROBE_MAX_S = 30 }; /* the time in which all probes of a pod complete */

enum check_kind {
        CHECK_PATH,    /* to a server pod: the outcome is that of TCP, and the values are those of pings */
        CHECK_SERVICE, /* repeated connections to a ClusterIP */
        CHECK_DNS,     /* repeated lookups; the detail is the address */
        CHECK_API,     /* repeated requests with the pod's token; the target is unused */
        CHECK_TCP,     /* a connection to a node's port */
        CHECK_SESSION, /* whether the agent with this metrics port reaches the member with this name */
        CHECK_FSYNC,   /* the fsync times of the etcd with this metrics URL */
        CHECK_ALLOWED, /* to a closed port that a NetworkPolicy allows; a refusal is a success */
        CHECK_DENIED,  /* to an open port that a NetworkPolicy denies; the outcome is that of TCP */
        CHECK_KINDS,
};
enum check_outcome {
        CHECK_UNTESTED,
        CHECK_OK,
        CHECK_TIMEOUT,
        CHECK_REFUSED,
        CHECK_UNREACHABLE,
        CHECK_ERROR, /* see the detail */
};

struct check_reading {
        enum check_outcome outcome;
        union {
                int values[3];
                struct {
                        int mtu;      /* of the pod's route; 0 if pings cannot be sent */
                        int largest;  /* the largest packet that was answered, or 0 */
                        int path_mtu; /* after ICMP errors have lowered it */
                } path;
                struct {
                        int tries, failures;
                } repeated;
                struct {
                        int mean_us, p99_us; /* since etcd started; the percentile is a bucket's bound */
                        int recent_us;       /* the mean during the probe; 0: too few writes */
                } fsync;
        };
        char detail[CHECK_DETAIL_SIZE];
};

struct check_probe {
        enum check_kind kind;
        char target[320];
        uint16_t port;
        struct check_reading reading;
};

extern const char *const check_kind_names[CHECK_KINDS];

/* Runs the probes in parallel, and fills their readings. An unknown kind stays untested. */
void check_probes_run(struct check_probe *v, size_t n);
/* Accepts connections on CHECK_PORT. Returns only after an error. */
[[nodiscard]] int check_serve(struct error *e);

/* Returns the termination message, malloc'ed, or NULL. Pure. */
char *check_readings_format(const struct check_probe *v, size_t n);
/* Parses a message with exactly n readings. Returns 0, or -EBADMSG with all probes untested. Pure. */
int check_readings_parse(const char *text, struct check_probe *v, size_t n);
/* Derives a CHECK_FSYNC reading from two copies of etcd's metrics. Pure. */
struct check_reading check_fsync_reading(const char *before, const char *after);

/* The parts of check_probes_run() in metrics.c. */
void check_session(struct check_probe *p);
void check_fsync(struct check_probe *p);

#endif
