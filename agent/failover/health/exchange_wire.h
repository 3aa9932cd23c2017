/* The wire format of the agents' health messages. They travel in authenticated datagrams of type
 * VRRP_SEAL_HEALTH in group 0.
 *
 *   REPORT   The sender's health status, checks, clock, member list and keys. It is sent to all peers every
 *            second. It is also sent immediately when a session has been verified, when a member's first
 *            report in a session arrives, and when the content changes, except for values that change with
 *            every probe. A REPORT is also the reply to MEASURE.
 *   ECHO     The reply to a REPORT to all peers. If it arrives at t4, the offset of the peer's clock is
 *            ((t2 - t1) + (t3 - t4)) / 2, with an error of at most half the round-trip time. It is dropped
 *            if the round trip took more than a second, or if the local clock was stepped in the meantime.
 *   MEASURE  A request to probe these checks now. The reply is a REPORT to the requester. It is sent when
 *            every requested and enabled check has a result from a probe that started after the request.
 *   MOVE     A request to hand the VIP of a group over to a member. The reply is MOVED.
 *   UPKEEP   Follows each report to all peers while the sender runs a step of automatic maintenance.
 *   IDLE     Follows the first report after that step. If it is lost, the last UPKEEP expires like a report.
 *   SPACE    Follows each report to all peers if the size of the sender's etcd database is known.
 *   CLIENTS  The connections to the VIP. agent/failover/daemon/clients_wire.h encodes and decodes it.
 *   INFO     Facts for the status page. agent/failover/status/info_wire.h encodes and decodes it.
 *   TAKEOVER The results of the takeover checks. takeover_wire.h encodes and decodes it.
 *   RANK     Precedes a report whose rank (rank.h) differs from exchange_implied_rank().
 *   FAULT    Precedes a report whose reason names a fault, and has its code (fault.h).
 *   DECISION Why the VIP is where it is. agent/failover/decision encodes and decodes it.
 *
 * Additions by newer releases (docs/contributing/source.md) are ignored. An unknown health status counts as
 * failed, an unknown outcome or chronyd state as unknown, and an unknown MOVED result as
 * EXCHANGE_MOVED_UNFIT. A message with a different version is dropped.
 *
 * Numbers are big-endian. Timestamps are nanoseconds since 1970-01-01 UTC in two's complement, below 2^62.
 * Every message starts with these fields (size in bytes, content):
 *
 *   1  version: 1
 *   1  type: enum exchange_type
 *   8  nonce: nonzero in MEASURE and MOVE, counted from a random number; repeated in replies; otherwise 0
 *
 * REPORT continues with:
 *
 *   1   published health status: 0 healthy, 1 degraded, 2 failed
 *   1   current status of the worst check
 *   1   priority
 *   1   flags: 1 standby, 2 witness
 *   8   generation of the newest member list on disk, 0: none
 *   2   ID of the key that the sender sends with, 0: none
 *   1   number of accepted key IDs, at most 4; then 2 bytes each
 *   32  virtual router IDs whose VIP the sender holds: bit id % 8 of byte id / 8
 *   8   time of sending: system clock + the correction that chronyd has yet to apply
 *   1   chronyd state: 0 good, 1 offset, 2 unsynchronized, 3 stale, 4 unknown or not checked
 *   4   root distance in microseconds; ffffffff: none, not synchronized
 *   8   the correction in nanoseconds; positive if the system clock is slow
 *   1   number of checks, at most 5; then 16 bytes each, in ascending order of check:
 *   1   - check: 0 apiServer, 1 etcd, 2 clock, 3 kubelet, 4 link
 *   1   - its health status
 *   1   - last outcome: 0 unknown, 1 ok, 2 marginal, 3 refused, 4 timeout, 5 error, 6 offset,
 *         7 unsynchronized, 8 down
 *   1   - 1: measured after the request (only in replies)
 *   4   - serial number of the last result, 0: none yet
 *   4   - age of the last result in milliseconds
 *   4   - duration of the probe in microseconds
 *   1   length of the reason for the published status, at most 159; then printable ASCII. A longer reason
 *       is truncated.
 *
 * The other messages continue with:
 *
 *   ECHO     8 bytes each: t1, the time in the report; t2, the responder's time on arrival; t3, its time on
 *            sending the reply; the correction included in t2 and t3
 *   MEASURE  1 byte: bits 1 << check
 *   MOVE     group (4 bytes), member ID (8 bytes; 0: the best one), flags (1 byte; 1: forced)
 *   MOVED    1 byte: enum exchange_moved
 *   RANK     1 byte: enum rank
 *   FAULT    the time of sending in its report (8 bytes), enum health_fault (1 byte)
 *   UPKEEP   nothing
 *   IDLE     nothing
 *   SPACE    8 bytes each: size, size in use, and quota (0: none), in bytes, at most 2^50
 *
 * tests/fuzz/corpus/exchange/report is an example of a complete REPORT. */
#ifndef AGENT_HEALTH_EXCHANGE_WIRE_H
#define AGENT_HEALTH_EXCHANGE_WIRE_H

#include "agent/base/clients/chrony.h"
#include "agent/base/clients/etcd_space.h"
#include "agent/failover/health/checks.h"
#include "agent/failover/health/rank.h"
#include "vrrp/protocol/keyring.h"

enum {
        EXCHANGE_VERSION = 1,
        EXCHANGE_REASON = 160,
        EXCHANGE_MAX = 512,    /* size of a whole message */
        EXCHANGE_GROUPS = 256, /* virtual router IDs */
};
constexpr uint32_t EXCHANGE_DISTANCE_NONE = UINT32_MAX; /* not synchronized, so the error is unbounded */

enum exchange_type {
        EXCHANGE_REPORT = 1,
        EXCHANGE_ECHO,
        EXCHANGE_MEASURE,
        EXCHANGE_MOVE,
        EXCHANGE_MOVED,
        EXCHANGE_MAINTENANCE,
        EXCHANGE_SPACE,
        EXCHANGE_CLIENTS,
        EXCHANGE_INFO,
        EXCHANGE_IDLE,
        EXCHANGE_TAKEOVER,
        EXCHANGE_RANK,
        EXCHANGE_FAULT,
        EXCHANGE_DECISION,
};
enum exchange_moved {
        EXCHANGE_MOVED_DONE,       /* the owner has released the VIP and named the successor */
        EXCHANGE_MOVED_NOT_ACTIVE, /* this node does not hold the VIP */
        EXCHANGE_MOVED_UNFIT,      /* decision_target() rejects the member */
        EXCHANGE_MOVED_RESULTS,
};

struct exchange_check {
        bool enabled, fresh;
        enum vrrp_class class;
        enum health_outcome last;
        uint32_t serial, age_ms, took_us; /* of the last result */
};
struct exchange_clock {
        enum clock_verdict verdict; /* the node's own verdict; CLOCK_UNKNOWN: not checked */
        uint32_t distance_us;       /* root distance: the error bound of clock_ns */
        int64_t correction_ns;      /* included in clock_ns */
};
struct exchange_report {        /* see REPORT above */
        enum vrrp_class class;  /* published: damped, and withheld unless a peer is healthier */
        enum vrrp_class judged; /* current status of the worst check */
        uint8_t priority;
        bool standby, witness, maintenance;
        uint64_t gen;
        uint16_t sends;
        uint16_t accepts[VRRP_KEYS];
        size_t n_accepts;
        uint8_t owns[EXCHANGE_GROUPS / 8];
        struct exchange_check check[HEALTH_CHECKS];
        struct exchange_clock clock;
        int64_t clock_ns;
        char reason[EXCHANGE_REASON];
        struct etcd_space space; /* sent as SPACE */
        enum rank rank;          /* sent as RANK */
        enum health_fault fault; /* sent as FAULT */
};
struct exchange_fault {
        int64_t clock_ns;       /* identifies the report, which may be lost */
        enum health_fault code; /* HEALTH_FAULT_NONE: from a newer release */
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
                enum rank rank;
                struct exchange_fault fault;
                struct etcd_space space;
        };
};

/* Returns the rank of a report that no RANK message precedes. */
enum rank exchange_implied_rank(const struct exchange_report *r);

/* Returns the length of the message, or 0 if `buf` is too small or a value cannot be encoded. */
size_t exchange_encode(const struct exchange_message *m, uint8_t *buf, size_t size);
/* Returns false for an unknown version or type, and for a malformed message. Ignores additions by newer
 * releases. */
bool exchange_decode(const uint8_t *body, size_t size, struct exchange_message *ret);

#endif
