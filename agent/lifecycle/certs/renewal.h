/* `triarch certs renew`: renewal of this master's leaf certificates with the CA on its disk. With `due`,
 * which the systemd unit uses, only the certificates that are due are renewed (leaf_rules.h). It needs no
 * etcd, API server or network.
 *
 * Certificates are independent: a failure to renew one does not block the others. */
#ifndef AGENT_CERTS_RENEWAL_H
#define AGENT_CERTS_RENEWAL_H

#include "agent/base/common/error.h"
#include "agent/base/config/settings.h"
#include <jansson.h>

struct renewal_order {
        const char *root;
        const struct config *config; /* the current one, which gives the SANs and the lifetime */
        const char *name;            /* kubeadm's name for the certificate; NULL: all */
        bool due, ignore_clock;
};

/* Runs the renewal. *ret is a list, owned by the caller, of {"name", "file", "result", "notAfter",
 * "message"}. The result is one of:
 *
 * - "renewed"
 * - "repaired": it lacked the cross certificate or a CA of a rotation (pki/install.h)
 * - "requested": the CA is external, and FILE.csr was written
 * - "kept": selected by name or `all`, but a new certificate would not expire later
 * - "held": due, but another master's server has rejected its new certificate
 * - "outdated": not due, but it lacks a SAN that the configuration requires
 * - "failed"
 * - "ending": it expires soon, and triarch cannot renew it
 *
 * "requested" and "ending" have "overdue": true in the last two weeks. Other certificates that are not due,
 * and missing optional ones, are omitted.
 *
 * Returns 0, or -EINVAL if there is no certificate with that name. Other errors mean that nothing was
 * attempted, for example because the clock is wrong. */
[[nodiscard]] int renewal_run(const struct renewal_order *o, json_t **ret, struct error *e);

/* Returns false if the kubelet is stopped, or if its start is waiting for this program. */
bool renewal_kubelet_is_active(void);

#endif
