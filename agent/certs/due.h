/* When a leaf certificate is signed again, and whether this machine's clock is good enough for it. Pure.
 *
 * - At two thirds of its life. NotBefore is the CA's, so the life is the one that the configuration gives,
 * unless the certificate's own is shorter.
 * - Each master a little later than the one before it: what is wrong with a new certificate shows on one of
 * them.
 * - The kubelet asks the cluster for its client certificate itself, from seven tenths of its life on. That
 * one is signed here only when the cluster has not answered until the last two days. (It cannot, where the
 * CA's key is elsewhere.)
 * - Before the kubelet starts, only what it and the static pods cannot do without: what ends within two days.
 */
#ifndef AGENT_CERTS_DUE_H
#define AGENT_CERTS_DUE_H

#include "pki/leaf.h"

enum { DUE_WEEKS_S = 14 * 86400 };

struct due {
        unsigned life_s; /* certificateValidityPeriod; 0: a year */
        unsigned place;  /* of this machine among the masters, from 0 */
        bool only_to_start;
};

/* When it is to be signed again: at once where that is over. */
time_t due_at(const struct pki_leaf *leaf, const struct due *d);

/* When its last two days begin; of a short life, its last tenth. */
time_t due_last_days(const struct pki_leaf *leaf, const struct due *d);
/* When its last two weeks begin, on each master a day later; of a short life, its last sixth. From then on to
 * wait is worse than whatever may be wrong with a new one. */
time_t due_last_weeks(const struct pki_leaf *leaf, const struct due *d);

/* Other masters' clocks minus this one, in seconds: of all that were heard. Does this one agree with most of
 * the masters, itself included, within five minutes? Nobody heard: true. */
bool due_clock_agrees(const double *offsets_s, size_t n);
/* Of the same: how far this clock must go back until half of the masters say that it is at least so late. */
double due_clock_of_half(const double *offsets_s, size_t n);
/* May it be signed though the clocks disagree? It is at least `earliest`. */
bool due_by_any_clock(const struct pki_leaf *leaf, const struct due *d, time_t earliest);

#endif
