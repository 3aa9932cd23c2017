/* Client for chronyd's command protocol, version 6: TRACKING and SOURCE_DATA (chrony's candm.h,
 * checked against chronyd 4.3), and the evaluation of the clock. The codec and the evaluation are pure. */
#ifndef AGENT_CLIENTS_CHRONY_H
#define AGENT_CLIENTS_CHRONY_H

#include <stddef.h>
#include <stdint.h>
#include <time.h>

enum { CHRONY_REQUEST_SIZE = 104, CHRONY_REPLY_MAX = 512 };
enum { CHRONY_ORPHAN_STRATUM = 10 }; /* of the master that the others follow without a time server */
constexpr uint32_t CHRONY_REF_LOCAL = 0x7f7f0101; /* the reference ID of the "local" directive */

struct chrony_tracking {
        uint32_t ref_id;
        char source[46];   /* IP address of the source, or "" */
        char follower[46]; /* with the local reference: a source that is one stratum below, or "" */
        uint16_t stratum;
        uint16_t leap;            /* 3: not synchronized */
        struct timespec ref_time; /* last processed update, wall clock */
        double correction;        /* seconds; positive: the system clock is behind NTP time */
        double root_delay, root_dispersion, update_interval; /* seconds */
};

void chrony_request_tracking(uint8_t out[CHRONY_REQUEST_SIZE], uint32_t sequence, uint16_t attempt);
/* Parses a reply. Returns 0, -EBADMSG if it is malformed or does not answer `sequence` (the caller should
 * keep reading), or -EPROTO if chronyd rejected the request with *ret_status. */
int chrony_parse_tracking(const uint8_t *data, size_t size, uint32_t sequence, struct chrony_tracking *ret,
                          uint16_t *ret_status);
/* Parses a SOURCE_DATA reply. If chronyd has selected this source, replaces the local reference in *t with it
 * and returns 1. Otherwise it may set t->follower, and returns as chrony_parse_tracking() does. `now` is the
 * system time. */
int chrony_parse_source(const uint8_t *data, size_t size, uint32_t sequence, time_t now,
                        struct chrony_tracking *t);

/* One query. With the "local" directive, chronyd reports the local reference whenever its error bound exceeds
 * one second, as it does for a minute or more after its first start. It still follows its server then, so the
 * query continues with the list of sources. */
struct chrony_exchange {
        uint32_t sequence;
        uint32_t sources; /* SOURCE_DATA requests sent */
        struct chrony_tracking tracking;
};
/* Perform the exchange in non-blocking steps, for the daemon: open a socket connected to 127.0.0.1:port
 * (owned by the caller), send the request, and receive until x->tracking is complete. chrony_receive() drops
 * replies to other requests. It returns -EAGAIN if a reply is outstanding, -ECONNREFUSED if chronyd is not
 * running, or -EPROTO if chronyd rejected the request. */
int chrony_open(uint16_t port);
int chrony_send(int fd, struct chrony_exchange *x);
int chrony_receive(int fd, struct chrony_exchange *x);
/* Performs one blocking exchange with 127.0.0.1:port, for commands. Returns -ETIMEDOUT or -ECONNREFUSED if
 * chronyd is unreachable. */
int chrony_query(uint16_t port, unsigned timeout_ms, struct chrony_tracking *ret);

/* The result of evaluating the clock (docs/reference/health-checks.md). clock_judge() is pure. */
enum clock_verdict { CLOCK_GOOD, CLOCK_OFFSET, CLOCK_UNSYNCHRONISED, CLOCK_STALE, CLOCK_UNKNOWN };
struct clock_state {
        enum clock_verdict verdict;
        double correction;  /* seconds; positive: the system clock is behind */
        double error_bound; /* seconds: |correction| + dispersion + delay / 2 */
        double age;         /* seconds since the last update */
        char reason[160];   /* human-readable: offset, limit, source */
        char source[64];    /* what chronyd follows; "": nothing, or unknown */
        bool from_chronyd;
        bool orphan;     /* no time server: the time comes from this clock or from another master's */
        bool unverified; /* CLOCK_OFFSET only because the source has been silent for too long */
};
/* Returns true if the measured offset exceeds the limit. */
bool clock_is_wrong(const struct clock_state *s);
/* Returns true if a time server outside the cluster has recently measured the clock, right or wrong. */
bool clock_has_server(const struct clock_state *s);
/* Returns true if the clock is not good yet but may be within seconds: chronyd has no sample, or it has
 * reduced the offset since `before`. With `before` NULL, that is assumed. */
bool clock_is_settling(const struct clock_state *before, const struct clock_state *s);
void clock_judge(const struct chrony_tracking *t, struct timespec now, double max_offset,
                 struct clock_state *ret);
/* Evaluate the kernel's clock state, as a fallback when chronyd is unreachable. clock_judge_kernel() is
 * pure, and clock_read_kernel() adds one system call. Neither blocks. */
struct timex;
void clock_judge_kernel(const struct timex *tx, double max_offset, struct clock_state *ret);
void clock_read_kernel(double max_offset, struct clock_state *ret);
/* Queries chronyd, or the kernel (adjtimex) if chronyd is unreachable, and evaluates the result. Blocks
 * for at most timeout_ms. Never fails: without any data the result is CLOCK_UNKNOWN. */
void clock_read(uint16_t port, unsigned timeout_ms, double max_offset, struct clock_state *ret);
/* Formats "system clock 2026-11-23T10:00:00.000Z, time source says 2026-11-23T10:00:01.204Z". */
void clock_both_times(const struct clock_state *s, struct timespec now, char *out, size_t size);

#endif
