#include "agent/lifecycle/certs/renewal.h"
#include "agent/base/clients/clock_trust.h"
#include "agent/base/clients/unit.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/state_file.h"
#include "agent/base/common/time_text.h"
#include "agent/failover/health/expiry.h"
#include "agent/lifecycle/certs/leaves.h"
#include "agent/lifecycle/certs/peer_status.h"
#include "agent/lifecycle/certs/serving.h"
#include "pki/install.h"
#include "pki/renew.h"
#include <errno.h>
#include <systemd/sd-daemon.h>

enum { MAX_LEAVES = 32, DAY_S = 86400, LEAF_SOON_DAYS = 30, CA_SOON_DAYS = 365 };
/* An API server that has missed a file change checks again after a minute. */
enum {
        AT_ONCE_MS = 1000,
        RELOAD_S = 75,
        START_S = 165,
        RELOAD_PART = 4,
        PEER_STATUS_S = 10,
        PEER_STATUS_PART = 30
};

/* This file exists from before the signing until the kubelet's restart, because no port shows which client
 * certificate a kubelet uses. */
#define KUBELET_NOTE "kubelet-restart.json"

struct run {
        const struct renewal_order *o;
        struct pki_params p;
        struct due due;
        struct serving serving;
        bool asked;       /* the other masters' status was requested */
        bool peers_wait;  /* other masters wait, or have waited, for this one */
        bool kubelet_old; /* the kubelet still uses a certificate that was renewed */
        json_t *list;
};

/* Limits a wait to a fraction of the lifetime, for short-lived certificates. */
static unsigned limit_ms(const struct run *r, unsigned most_s, unsigned part) {
        return 1000 * (r->due.life_s && r->due.life_s / part < most_s ? r->due.life_s / part : most_s);
}

bool renewal_kubelet_is_active(void) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        char state[32] = "";

        return unit_bus_open(&b, NULL) < 0 || unit_state(b, UNIT_KUBELET, state, NULL) < 0 ||
               strcmp(state, "active") == 0;
}

/* Restarts the kubelet. This needs no maintenance lock, because pods keep running. A kubelet that was
 * stopped stays stopped. Returns false if the restart is still required. */
static bool restart_kubelet(void) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        int r;

        if (!renewal_kubelet_is_active())
                return true;
        if (unit_bus_open(&b, NULL) < 0)
                return false;
        r = unit_restart(b, UNIT_KUBELET, 0, NULL);
        return r == 0 || r == -ETIMEDOUT; /* do not wait for the job */
}

/* Records that the kubelet needs a restart. A full disk must not prevent the renewal, so errors are
 * ignored. */
static void note_kubelet(void) {
        CLEANUP(jread_decref) json_t *o = json_object();

        (void)state_file_store("", KUBELET_NOTE, o);
}

static bool kubelet_is_noted(void) {
        CLEANUP(jread_decref) json_t *o = state_file_load("", KUBELET_NOTE);

        return o != NULL;
}

/* The kubelet never reloads its client certificate. From 1.31 on it reloads its serving certificate, but
 * presents the new one only to clients that connect by name (SNI). */
static bool is_kubelets(const struct pki_leaf *leaf) {
        return !strcmp(leaf->name, PKI_LEAF_SERVING) || !strcmp(leaf->name, PKI_LEAF_KUBELET);
}

/* Allows the unit to reach the node IP. The unit is restricted to localhost, but the servers listen on the
 * node IP, which a packaged unit file cannot know. */
static void reach_own_ports(const struct config *c) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;

        if (c->advertise_address && unit_bus_open(&b, NULL) == 0)
                (void)unit_allow_address(b, UNIT_CERTS, c->advertise_address, NULL);
}

/* ---- reporting ---- */

static void add(struct run *r, const struct pki_leaf *leaf, const char *result, const char *message) {
        char text[TIME_TEXT_SIZE];
        json_t *o = json_pack("{s:s, s:s, s:s}", "name", leaf->name, "file", leaf->path, "result", result);

        if (leaf->ends)
                json_object_set_new(o, "notAfter",
                                    json_string(time_text((struct timespec){ .tv_sec = leaf->ends }, text)));
        if (message)
                json_object_set_new(o, "message", json_string(message));
        json_array_append_new(r->list, o);
}

/* Marks the last entry if the operator has run out of time to renew the certificate elsewhere. The kubelet
 * may rotate its serving certificate as late as nine tenths into its life. */
static void mark_overdue(struct run *r, const struct pki_leaf *leaf) {
        bool is_serving = strcmp(leaf->name, PKI_LEAF_SERVING) == 0;

        if (r->p.now >= (is_serving ? due_last_days : due_last_weeks)(leaf, &r->due))
                json_object_set_new(json_array_get(r->list, json_array_size(r->list) - 1), "overdue",
                                    json_true());
}

static void add_request(struct run *r, const struct pki_leaf *leaf) {
        json_t *o = json_array_get(r->list, json_array_size(r->list) - 1);
        char path[PATH_MAX];

        if (pki_renew_request(&r->p, leaf->name, path) == 0)
                json_object_set_new(o, "request", json_string(path));
        mark_overdue(r, leaf);
}

static void add_failure(struct run *r, const struct pki_leaf *leaf, const struct pki_error *pe) {
        struct error e;
        char text[sizeof e.file + sizeof e.message + 2];

        error_from_pki(&e, EXIT_FAILED, pe);
        snprintf(text, sizeof text, "%s%s%s", e.file, *e.file ? ": " : "", e.message);
        add(r, leaf, "failed", text);
}

/* Warns about a certificate that triarch cannot renew, while there is still time. */
static void report_expiring(struct run *r, const struct pki_leaf *leaf) {
        long long days = (leaf->ends - r->p.now) / DAY_S;
        char text[PATH_MAX + 200];

        if (days >= (leaf->signer ? LEAF_SOON_DAYS : CA_SOON_DAYS))
                return;
        snprintf(text, sizeof text, "%s: %s %lld days%s. %s", leaf->path,
                 leaf->ends < r->p.now ? "expired" : "expires in", days < 0 ? -days : days,
                 leaf->ends < r->p.now ? " ago" : "",
                 leaf->signer ? "triarch did not issue it. Have its issuer renew it"
                 : leaf->ends < r->p.now
                         ? "No certificate of this CA works any more. " LEAVES_CA_EXPIRED
                         : "All certificates of this CA expire with it. Run `triarch certs rotate-ca "
                           "--same-key` to extend it");
        add(r, leaf, "ending", text);
        mark_overdue(r, leaf);
}

/* Reports a CA, or the client certificate for an external etcd. */
static void report_missing(struct run *r, const struct pki_leaf *leaf) {
        char text[PATH_MAX + 100];

        snprintf(text, sizeof text,
                 "%s: the file is missing. Restore it from another master or from a snapshot", leaf->path);
        add(r, leaf, "failed", text);
}

/* Warns about a SAN that was added to the configuration file manually. An unattended run does not issue the
 * certificate, because it could interfere with a rollout that is changing the SANs. */
static void report_missing_san(struct run *r, const struct pki_leaf *leaf) {
        char san[300], text[PATH_MAX + sizeof san + 200];
        bool configurable = !strcmp(leaf->name, "apiserver") || !strcmp(leaf->name, "etcd-server") ||
                            !strcmp(leaf->name, "etcd-peer");

        if (!configurable || !pki_missing_san(&r->p, leaf->name, san, sizeof san))
                return;
        snprintf(text, sizeof text,
                 "%s: the certificate is missing the SAN %s, which the configuration requires. Run `triarch "
                 "certs renew %s` to add it",
                 leaf->path, san, leaf->name);
        add(r, leaf, "outdated", text);
}

static void report_postponed(struct run *r, const struct pki_leaf *leaf, const struct peer_status_due *due) {
        char text[PATH_MAX + 600], until[TIME_TEXT_SIZE];

        snprintf(text, sizeof text,
                 "%s: renewal is due but postponed until %.10s, because the server on %s did not load its "
                 "new certificate. Check that server's log, then run `triarch certs renew %s` on that master",
                 leaf->path, time_text((struct timespec){ .tv_sec = due->at }, until), due->by, leaf->name);
        add(r, leaf, due->here ? "failed" : "held", text);
}

/* Replaces the certificate's "renewed" entry with a failure. */
static void report_rejected(struct run *r, const struct serving_cert *cert) {
        char text[PATH_MAX + SERVING_TEXT + 200];

        for (size_t i = json_array_size(r->list); i-- > 0;)
                if (!strcmp(json_text(json_array_get(r->list, i), "name"), cert->leaf.name))
                        json_array_remove(r->list, i);
        snprintf(text, sizeof text,
                 "%s: the server did not load the new certificate: %s. Check that server's log. `triarch "
                 "maintenance status` shows what happens next",
                 cert->leaf.path, cert->refusal);
        add(r, &cert->leaf, "failed", text);
}

/* ---- renewing each certificate ---- */

static void renew(struct run *r, size_t i, struct pki_leaf *leaf) {
        static const char *const results[] = { [PKI_RENEW_KEPT] = "kept",
                                               [PKI_RENEW_DONE] = "renewed",
                                               [PKI_RENEW_REQUESTED] = "requested" };
        struct pki_error pe = { 0 };
        int k;

        if (!is_offline_root(r->o->root) && is_kubelets(leaf))
                note_kubelet();
        k = serving_renew(&r->serving, leaf->name, &pe);
        if (k == -EREMOTE && leaf->missing && !leaf->optional) {
                report_missing(r, leaf);
        } else if (k == -EREMOTE && r->o->due && !leaf->missing && !leaf->unfit) {
                report_expiring(r, leaf);
        } else if (k < 0) {
                add_failure(r, leaf, &pe);
        } else if (k != PKI_RENEW_KEPT || !r->o->due) {
                if (k == PKI_RENEW_DONE) {
                        r->kubelet_old |= is_kubelets(leaf);
                        pki_leaf_at(&r->p, i, leaf, &pe); /* get the new expiry, and the kubelet's new file */
                }
                add(r, leaf, results[k], NULL);
                if (k == PKI_RENEW_REQUESTED)
                        add_request(r, leaf);
        }
}

/* Returns true, and reports it, if the renewal of a due certificate is postponed. */
static bool is_held(struct run *r, const struct serving_cert *cert) {
        struct peer_status_due due;

        if (r->p.now >= due_last_weeks(&cert->leaf, &r->due))
                return false;
        if (!r->asked)
                peer_status_ask(limit_ms(r, PEER_STATUS_S, PEER_STATUS_PART));
        r->asked = true;
        due = peer_status_due(r->o->config, &cert->verification, &cert->leaf, &r->due);
        if (r->p.now < due.at)
                report_postponed(r, &cert->leaf, &due);
        return r->p.now < due.at;
}

static bool is_leaf_wanted(struct run *r, const struct pki_leaf *leaf) {
        bool due = r->p.now >= due_at(leaf, &r->due);
        const struct serving_cert *cert;
        struct served_port port;

        if (leaf->missing)
                return r->o->name || !leaf->optional;
        if (leaf->rotated && !r->o->name && !r->o->due)
                return false; /* "all" must not fail because the kubelet renews this one */
        if (!is_offline_root(r->o->root) && served_port_of(r->o->config, leaf->name, &port))
                serving_add(&r->serving, leaf, &port);
        cert = serving_find(&r->serving, leaf->name);
        r->peers_wait |= cert && verify_holds_others(&cert->verification, leaf);
        if (serving_is_pending(cert) && r->o->due &&
            !due) { /* an earlier run renewed it; this run verifies it */
                add(r, leaf, "renewed", NULL);
                return false;
        }
        if (!r->o->due || leaf->unfit || leaf->outdated_ca)
                return true;
        if (!due)
                report_missing_san(r, leaf);
        return due && !(cert && is_held(r, cert));
}

/* Examines one certificate. Returns true if it must be renewed. */
static bool is_wanted(struct run *r, size_t i) {
        struct pki_error pe = { 0 };
        struct pki_leaf leaf;
        int k = pki_leaf_at(&r->p, i, &leaf, &pe);

        if (r->o->name && strcmp(r->o->name, leaf.name) != 0)
                return false;
        if (k < 0)
                add_failure(r, &leaf, &pe);
        else if (!leaf.signer && leaf.missing)
                report_missing(r, &leaf);
        else if (!leaf.signer)
                report_expiring(r, &leaf);
        else
                return is_leaf_wanted(r, &leaf);
        return false;
}

static int check_name(const struct run *r, struct error *e) {
        struct pki_leaf leaf;

        for (size_t i = 0; pki_leaf_at(&r->p, i, &leaf, NULL) != 0; i++)
                if (!r->o->name || (leaf.signer && strcmp(r->o->name, leaf.name) == 0))
                        return 0;
        return error_set(e, EXIT_INPUT,
                         "no renewable certificate is named \"%s\". Run `triarch certs check-expiration` to "
                         "list the certificates",
                         r->o->name);
}

static void verify_all(struct run *r) {
        bool needs_restart =
                !r->due.only_to_start &&
                (r->kubelet_old || serving_is_pending(serving_find(&r->serving, PKI_LEAF_SERVING)));

        if (!needs_restart || restart_kubelet())
                state_file_remove("", KUBELET_NOTE);
        if (serving_wait(&r->serving, AT_ONCE_MS))
                peer_status_ask(0); /* so that no other master begins in the meantime */
        serving_wait(&r->serving, r->serving.limit_ms);
        if (serving_is_starting(&r->serving))
                serving_wait(&r->serving, limit_ms(r, START_S, RELOAD_PART));
        serving_evaluate(&r->serving);
        for (size_t i = 0; i < r->serving.n; i++)
                if (*r->serving.v[i].refusal) {
                        report_rejected(r, &r->serving.v[i]);
                        r->peers_wait = true;
                }
}

/* Publishes the peer status. The service that publishes it also restarts the components that read a file
 * only at startup. */
static void publish_status(const struct run *r) {
        size_t renewed = 0;

        for (size_t i = 0; i < json_array_size(r->list); i++)
                renewed += !strcmp(json_text(json_array_get(r->list, i), "result"), "renewed");
        if (renewed > 0)
                peer_status_note_renewed(r->p.now, renewed);
        if (renewed > 0 || r->peers_wait)
                peer_status_ask(0);
}

static void renew_at(struct run *r, size_t i) {
        struct pki_leaf leaf;

        pki_leaf_at(&r->p, i, &leaf, NULL);
        renew(r, i, &leaf);
}

/* Returns how far a doubtful clock must go back until it is certainly not ahead. */
static double trusted_step_s(const struct clock_check *clock) {
        if (clock->n_offsets > 0)
                return due_clock_of_half(clock->offsets_s, clock->n_offsets);
        return clock->finding.ahead_s > 0 ? -clock->finding.ahead_s : 0;
}

/* Of those that are wanted, keeps those that are missing or expire soon even by a trusted clock. */
static size_t keep_expiring(const struct run *r, size_t wanted[MAX_LEAVES], size_t n, double back_s) {
        struct pki_leaf leaf;
        size_t kept = 0;

        for (size_t i = 0; i < n; i++)
                if (pki_leaf_at(&r->p, wanted[i], &leaf, NULL) > 0 &&
                    (leaf.missing || due_by_any_clock(&leaf, &r->due, r->p.now + (time_t)back_s)))
                        wanted[kept++] = wanted[i];
        return kept;
}

/* Renews the kubelet's certificate first, because no static pod starts without it. */
static int renew_all(struct run *r, struct error *e) {
        size_t wanted[MAX_LEAVES], n = 0;
        struct pki_leaf leaf;
        struct clock_check clock = { .trust = CLOCK_TRUSTED };
        int k = 0;

        for (size_t i = 0; n < MAX_LEAVES && pki_leaf_at(&r->p, i, &leaf, NULL) != 0; i++)
                if (is_wanted(r, i)) {
                        wanted[n++] = i;
                        if (strcmp(leaf.name, PKI_LEAF_KUBELET) == 0) {
                                wanted[n - 1] = wanted[0];
                                wanted[0] = i;
                        }
                }
        if (n > 0 && !r->o->ignore_clock)
                clock_check_master(r->o->root, r->o->config, &clock);
        if (clock.trust != CLOCK_TRUSTED) {
                k = clock_refuse(&clock, "sign certificates", e);
                n = keep_expiring(r, wanted, n, trusted_step_s(&clock));
        }
        for (size_t i = 0; i < n; i++)
                renew_at(r, wanted[i]);
        sd_notify(0, "READY=1"); /* the kubelet need not wait for the verification */
        if (!is_offline_root(r->o->root)) {
                verify_all(r);
                publish_status(r);
        }
        return n > 0 ? 0 : k;
}

static void on_repaired(void *userdata, enum pki_action action, const char *name) {
        struct run *r = userdata;
        struct pki_leaf leaf;

        (void)action;
        if (pki_leaf_named(&r->p, name, &leaf) > 0)
                add(r, &leaf, "repaired", NULL);
}

/* It comes first, because a stage that a power loss interrupted can leave a CA without its key. */
static void repair_rotations(struct run *r) {
        struct pki_error pe = { 0 };

        for (enum pki_kind k = 0; k < PKI_KINDS; k++) {
                struct pki_leaf ca = { 0 };

                if (pki_install_repair(&r->p, k, on_repaired, r, &pe) >= 0)
                        continue;
                snprintf(ca.name, sizeof ca.name, "%s", pki_kind_row(k));
                add_failure(r, &ca, &pe);
        }
}

int renewal_run(const struct renewal_order *o, json_t **ret, struct error *e) {
        struct run r = { .o = o,
                         .p = leaves_params(o->root, o->config),
                         .due = leaves_due(o->root, o->config) };
        int k = check_name(&r, e);

        if (k < 0)
                return k;
        if (o->due && !is_offline_root(o->root))
                reach_own_ports(o->config);
        r.due.only_to_start = o->due && !is_offline_root(o->root) && !renewal_kubelet_is_active();
        r.kubelet_old = !is_offline_root(o->root) && kubelet_is_noted();
        r.serving =
                (struct serving){ .p = &r.p, .due = &r.due, .limit_ms = limit_ms(&r, RELOAD_S, RELOAD_PART) };
        if (!(r.list = json_array()))
                return error_memory(e);
        repair_rotations(&r);
        k = renew_all(&r, e);
        if (!is_offline_root(o->root))
                (void)expiry_write(&r.p, NULL); /* for the agent, regardless of the result */
        if (k < 0) {
                json_decref(r.list);
                return k;
        }
        *ret = r.list;
        return 0;
}
