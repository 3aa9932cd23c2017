/* `triarch certs renew`: the leaves of this master, signed again by the CA on its disk. With `due` only those
 * whose time has come (leaf_rules.h), as the unit has it. It needs no etcd, no API, no network.
 *
 * Each certificate is on its own: one that cannot be renewed does not keep another from it. */
#ifndef AGENT_CERTS_RENEWAL_H
#define AGENT_CERTS_RENEWAL_H

#include "agent/base/error.h"
#include "agent/config/settings.h"
#include <jansson.h>

struct renewal_order {
        const char *root;
        const struct config
                *config;  /* today's: it says the SANs that are wanted, and how long a leaf lives */
        const char *name; /* as of kubeadm; NULL: all */
        bool due;
};

/* *ret is a list, owned by the caller, of {"name", "file", "result", "notAfter", "message"}: result is
 * "renewed", "requested" (its CA's key is elsewhere: FILE.csr lies there), "kept" (asked for by name or
 * `all`, and a new one would not end later), "held" (due, but another master's server has refused its new
 * one), "failed" or "ending" (it expires soon, and this program cannot renew it). "requested" and "ending"
 * have "overdue": true in the last two weeks. Certificates that are not due, and optional ones that are
 * missing, are left out. 0; -EINVAL: there is no such name; others: nothing was tried, as with a clock that
 * is wrong. */
int renewal_run(const struct renewal_order *o, json_t **ret, struct error *e);

#endif
