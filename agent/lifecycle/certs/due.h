/* The renewal schedule of leaf certificates. Pure.
 *
 * - A certificate is due at two thirds of its lifetime. Its NotBefore is that of the CA, so the lifetime
 *   is the configured one, unless the certificate's own is shorter.
 * - Each master is due a little later than the previous one, so that a problem with a new certificate
 *   appears on only one of them.
 * - The kubelet requests its own client certificate from the cluster, from seven tenths of its lifetime
 *   on. triarch signs that certificate only if the cluster has not renewed it by the last two days. (The
 *   cluster cannot renew it with an external CA.)
 * - Before the kubelet starts, triarch renews only what the kubelet and the static pods cannot run
 *   without: the certificates that expire within two days. */
#ifndef AGENT_CERTS_DUE_H
#define AGENT_CERTS_DUE_H

#include "pki/leaf.h"

enum { DUE_WEEKS_S = 14 * 86400 };

struct due {
        unsigned life_s; /* certificateValidityPeriod; 0: one year */
        unsigned place;  /* this machine's index among the masters, from 0 */
        bool only_to_start;
};

/* Returns when the certificate is due for renewal. A time in the past means immediately. */
time_t due_at(const struct pki_leaf *leaf, const struct due *d);

/* Returns the start of its last two days, or of the last tenth of a short lifetime. */
time_t due_last_days(const struct pki_leaf *leaf, const struct due *d);
/* Returns the start of its last two weeks, one day later on each successive master, or of the last sixth
 * of a short lifetime. From then on, waiting is riskier than any problem with a new certificate. */
time_t due_last_weeks(const struct pki_leaf *leaf, const struct due *d);

/* Returns how far this clock must go back until half of the masters agree that it is at least that late.
 * offsets_s has the clock of each other reachable master minus this clock, in seconds. */
double due_clock_of_half(const double *offsets_s, size_t n);
/* Returns true if the certificate may be signed although the clocks disagree. The real time is at least
 * `earliest`. */
bool due_by_any_clock(const struct pki_leaf *leaf, const struct due *d, time_t earliest);

#endif
