/* The messages of the agents, in sealed datagrams of type VRRP_SEAL_HEALTH in group 0.
 *
 *   REPORT   class, checks, clock, list and keys of the sender: to all every second, and at once when a
 *            session was proven, when a member is first heard in it, and when one of these changes, but for
 *            numbers that change with every probe. It also answers MEASURE
 *   ECHO     answers a REPORT to all. t4 is its arrival: the other clock is off by ((t2 - t1) + (t3 - t4)) /
 *            2, and that is wrong by at most half of the way there and back. Dropped when that took more than
 *            a second, or the own clock was set meanwhile
 *   MEASURE  probe these checks now. The answer is a REPORT to the one who asks. It comes when each of them
 *            that is made there has a result of a probe that began after the question came
 *   MOVE     give the address of this group to that member; MOVED answers
 *   UPKEEP   with each report to all, as long as this master is in the middle of a step of upkeep
 *   SPACE    with each report to all, where the size of this master's etcd is known
 *   CLIENTS  the connections to the VIP; agent/daemon/clients_wire.h encodes and decodes it
 *
 * What a later release adds (docs/hacking.md) is passed over. A class beyond its range counts as failed, an
 * outcome and a state of chronyd as unknown, a result of MOVED as unfit. A message of another version is
 * dropped.
 *
 * Numbers are big-endian; moments are nanoseconds since 1970-01-01 UTC in two's complement, below 2^62. Each
 * message begins:
 *
 *   1  version: 1
 *   1  type: enum exchange_type
 *   8  nonce: of MEASURE and MOVE not 0, counted from a random number; of their answers the same; else 0
 *
 * REPORT goes on:
 *
 *   1   class as published: 0 healthy, 1 degraded, 2 failed
 *   1   class of the worst check now
 *   1   priority
 *   1   flags: 1 standby, 2 witness
 *   8   generation of the newest member list on disk, 0: none
 *   2   key id it seals with, 0: none
 *   1   number of key ids it accepts, at most 4; then 2 bytes each
 *   32  virtual router ids whose address it has: bit id % 8 of byte id / 8
 *   8   own clock when it was sent: system clock + the correction that its chronyd has still to make
 *   1   its chronyd: 0 good, 1 offset, 2 unsynchronised, 3 stale, 4 unknown or not checked
 *   4   root distance in microseconds; ffffffff: none, not synchronised
 *   8   that correction, nanoseconds; positive: the system clock is slow
 *   1   number of checks, at most 5; then 16 bytes each, ascending by check:
 *   1   - check: 0 apiServer, 1 etcd, 2 clock, 3 kubelet, 4 link
 *   1   - its class
 *   1   - last outcome: 0 unknown, 1 ok, 2 marginal, 3 refused, 4 timeout, 5 error, 6 offset, 7
 *       unsynchronised, 8 down
 *   1   - 1: measured after it was asked for (answers only)
 *   4   - serial number of that result, 0: none yet
 *   4   - its age in milliseconds
 *   4   - how long the probe took, in microseconds
 *   1   length of the reason of the published class, at most 159; then printable ASCII
 *
 * The others:
 *
 *   ECHO     t1: the report's own clock; t2: the answerer's when it came; t3: when the answer left; the
 *            correction contained in t2 and t3: 8 bytes each
 *   MEASURE  1 byte, bits 1 << check
 *   MOVE     group (4), member id (8; 0: the best), 1: forced (1)
 *   MOVED    1 byte: enum exchange_moved
 *   UPKEEP   nothing
 *   SPACE    size, size in use, quota (0: none), in bytes: 8 bytes each, at most 2^50
 *
 * A full REPORT is tests/fuzz/corpus/exchange/report. */
#ifndef AGENT_HEALTH_EXCHANGE_WIRE_H
#define AGENT_HEALTH_EXCHANGE_WIRE_H

#include "agent/clients/chrony.h"
#include "agent/clients/etcd_space.h"
#include "agent/health/checks.h"
#include "vrrp/protocol/keyring.h"

enum {
        EXCHANGE_VERSION = 1,
        EXCHANGE_REASON = 160,
        EXCHANGE_MAX = 512,    /* whole message */
        EXCHANGE_GROUPS = 256, /* virtual router ids */
};
#define EXCHANGE_DISTANCE_NONE UINT32_MAX /* not synchronised: there is no bound on the error */

enum exchange_type {
        EXCHANGE_REPORT = 1,
        EXCHANGE_ECHO,
        EXCHANGE_MEASURE,
        EXCHANGE_MOVE,
        EXCHANGE_MOVED,
        EXCHANGE_UPKEEP,
        EXCHANGE_SPACE,
        EXCHANGE_CLIENTS,
};
enum exchange_moved {
        EXCHANGE_MOVED_DONE,       /* it has been given up, naming the member */
        EXCHANGE_MOVED_NOT_ACTIVE, /* the address is not here */
        EXCHANGE_MOVED_UNFIT,      /* the member (0: every one) is not heard, stands by, is a witness or of a
                                      worse class; not forced */
        EXCHANGE_MOVED_RESULTS,
};

struct exchange_check {
        bool enabled, fresh;
        enum vrrp_class class;
        enum health_outcome last;
        uint32_t serial, age_ms, took_us; /* of the last result */
};
struct exchange_clock {
        enum clock_verdict verdict; /* the node's own judgement; CLOCK_UNKNOWN: not checked */
        uint32_t distance_us;       /* root distance: bound on the error of clock_ns */
        int64_t correction_ns;      /* contained in clock_ns */
};
struct exchange_report {        /* as REPORT above */
        enum vrrp_class class;  /* as published: damped, withheld while nobody measured better */
        enum vrrp_class judged; /* the worst check now */
        uint8_t priority;
        bool standby, witness, upkeep;
        uint64_t gen;
        uint16_t sends;
        uint16_t accepts[VRRP_KEYS];
        size_t n_accepts;
        uint8_t owns[EXCHANGE_GROUPS / 8];
        struct exchange_check check[HEALTH_CHECKS];
        struct exchange_clock clock;
        int64_t clock_ns;
        char reason[EXCHANGE_REASON];
        struct etcd_space space; /* goes as SPACE */
};
struct exchange_message {
        enum exchange_type type;
        uint64_t nonce;
        union {
                struct exchange_report report;
                struct {
                        int64_t t1, t2, t3;
                        int64_t correction_ns;
                } echo;
                unsigned measure; /* bits 1 << enum health_check */
                struct {
                        uint32_t group;
                        uint64_t member;
                        bool force;
                } move;
                enum exchange_moved moved;
                struct etcd_space space;
        };
};

/* The length, or 0 when buf is too small or a value has no place on the wire. */
size_t exchange_encode(const struct exchange_message *m, uint8_t *buf, size_t size);
/* False: of another version or type, or damaged. What a later release has added is passed over. */
bool exchange_decode(const uint8_t *body, size_t size, struct exchange_message *ret);

#endif
