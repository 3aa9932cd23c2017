#include "agent/lifecycle/node/workers/run.h"
#include "agent/base/clients/clock_trust.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/etcd_own.h"
#include "agent/base/common/progress.h"
#include "agent/lifecycle/node/workers/api.h"
#include "agent/state/render/live_config.h"
#include "pki/probe.h"
#include <errno.h>
#include <sys/param.h>

enum {
        BEAT_S = 5,
        TAKEOVER_S = 15,
        GIVE_UP_S = 60,
        DENIAL_S = 10,
        STANDBY_MS = 1000,
        REST_MS = 1000,
        BUSY_MS = 100,
        RETRY_MS = 2000
};
enum { SETTLE_S = 20, SETTLE_MIN_S = 3 };
enum { POLLS_PER_S = 100 }; /* by all workers that wait for their signal */

#define SECONDS(n) wait_begin((n) * UINT64_C(1000000), 0)

struct coordinator {
        struct session *s;
        struct workers_api api;
        struct workers_record record;
        struct workers_goal goal;
        struct node_desired desired;
        bool was_soon;  /* the goal's value when `desired` was made */
        bool drifts;    /* the running cluster is not the one that the generation describes */
        bool suspended; /* by `maintenance pause` */
        bool standby;   /* another master has been seen to coordinate */
        uint64_t seen;  /* the record's revision when `takeover` began */
        struct waiting takeover, beat;
        char said[WORKERS_TEXT];
};

static void coordinator_done(struct coordinator *c) {
        workers_api_done(&c->api);
        workers_record_done(&c->record);
        node_desired_done(&c->desired);
}

static void say(struct coordinator *c, const char *prefix, const char *text) {
        if (strncmp(c->said, text, sizeof c->said - 1) != 0)
                progress_print("%s: %s", prefix, text);
        snprintf(c->said, sizeof c->said, "%.*s", (int)sizeof c->said - 1, text);
}

static int load(struct coordinator *c, struct error *e) {
        const struct etcd_client *etcd = &c->s->etcd.client;
        struct record *rec = &c->s->record;
        struct workers_options options;
        int r;

        if ((r = record_load(etcd, rec, e)) < 0 || (r = record_assume(rec, c->s->own, e)) < 0 ||
            (r = workers_options_load(etcd, &options, e)) < 0 ||
            (r = workers_record_load(etcd, &c->record, e)) < 0 ||
            (r = etcd_any(etcd, FACTS_PAUSED_KEY, e)) < 0)
                return r;
        c->suspended = r > 0;
        c->goal = workers_goal_of(rec, &options);
        return 0;
}

/* ---- what the workers read ---- */

/* After `kubeadm upgrade`, the generation would take the workers back to an older version. */
static int check_drift(struct coordinator *c, const struct config *generation, struct error *e) {
        CLEANUP(config_freep) struct config *live = NULL;
        CLEANUP(node_spec_done) struct node_spec spec = { 0 };
        int r;

        if (!record_desired(&c->s->record)) {
                if ((r = live_config_by(generation, "", c->api.kube, &live, e)) < 0)
                        return r;
        }
        if (live) {
                if ((r = node_spec_make(live, &spec, e)) < 0)
                        return r;
        }
        c->drifts = live && node_spec_changes(&c->desired.spec, &spec);
        return 0;
}

static int read_ca(const struct config *own, const struct rotation *record, struct node_ca *ret,
                   struct error *e) {
        CLEANUP(pki_authority_done) struct pki_authority issuer = { 0 }, other = { 0 };
        const struct pki_params p = { .root = "", .cert_dir = own->cert_dir };
        const struct pki_trust_set v = rotation_trust(record);
        struct pki_error why = { 0 };

        if (record->stage == ROTATION_NONE)
                return 0;
        if (pki_authority_load(&p, v.issuer, &issuer, &why) < 0 ||
            (v.both && pki_authority_load(&p, v.other, &other, &why) < 0))
                return error_from_pki(e, EXIT_FAILED, &why);
        ret->signs = issuer.key != NULL;
        ret->cross = pki_probe_end(issuer.cross) > time(NULL) ? TAKE_PTR(issuer.cross) : NULL;
        if (asprintf(&ret->accepted, "%s%s", issuer.public, v.both ? other.public : "") >= 0)
                return 0;
        ret->accepted = NULL;
        return error_memory(e);
}

static int make_desired(struct coordinator *c, struct error *e) {
        const struct record *rec = &c->s->record;
        CLEANUP(config_freep) struct config *config = NULL;
        int r;

        node_desired_done(&c->desired);
        c->desired = (struct node_desired){ 0 };
        if ((r = generation_config(c->goal.generation, c->s->own, &config, e)) < 0 ||
            (r = node_spec_make(config, &c->desired.spec, e)) < 0 ||
            (r = read_ca(c->s->own, &c->desired.spec.ca, &c->desired.ca, e)) < 0)
                return r;
        if (c->goal.soon) {
                if ((r = workers_spec_of(rec->current_gen, c->s->own, &c->desired.previous, e)) < 0)
                        return r;
        }
        if ((r = check_drift(c, config, e)) < 0)
                return r;
        c->desired.timeout_s = MAX(config->timeouts.kubelet_us / 1000000, 1);
        c->desired.generation = c->goal.number;
        c->was_soon = c->goal.soon;
        return 0;
}

/* Drained pods would lose their DNS or their Services if an add-on is broken. */
static const char *pause_reason(const struct coordinator *c) {
        const struct record *rec = &c->s->record;

        if (c->suspended)
                return "automatic maintenance is paused. Run `triarch maintenance resume` to resume it";
        if (c->drifts)
                return "the cluster was changed outside triarch. Run `triarch config diff` to see how";
        if (rec->addons_failed && !record_desired(rec) && c->goal.options.resumed != c->goal.number)
                return "an add-on did not become ready. Fix it, then run `triarch node rollout`";
        return NULL;
}

static int publish(struct coordinator *c, struct error *e) {
        const struct workers_record *r = &c->record;
        struct node_desired *d = &c->desired;
        bool signals = r->active || (r->phase == WORKERS_PREPARED && c->goal.soon);

        if (r->total == 0 && !r->revision) /* a worker that is enabled again must not read an old spec */
                return 0;
        d->paused = c->goal.skipped || pause_reason(c);
        d->poll_s = signals ? MIN(1 + r->total / POLLS_PER_S, WORKERS_ANSWER_S / 3) : 0;
        d->n_masters = 0;
        for (const struct node_info *n = c->api.nodes.v; n < c->api.nodes.v + c->api.nodes.n; n++) {
                struct vrrp_ip unused;

                if (n->role != NODE_WORKER && d->n_masters < NODE_MASTERS &&
                    vrrp_ip_parse(n->address, &unused) == 0)
                        memcpy(d->masters[d->n_masters++], n->address, NODE_IP);
        }
        return workers_api_publish(&c->api, d, e);
}

/* ---- one round ---- */

static bool is_mine(const struct coordinator *c) {
        return !strcmp(c->record.coordinator, c->s->own->node_name);
}

static bool other_coordinates(struct coordinator *c) {
        if (is_mine(c) || !c->record.active)
                return false;
        if (c->seen != c->record.revision) {
                c->seen = c->record.revision;
                c->takeover = SECONDS(TAKEOVER_S);
        }
        return !wait_is_over(&c->takeover);
}

static void decide(struct coordinator *c) {
        int64_t settle_s = c->s->record.options.settle_us / 1000000;
        const struct workers_facts f = {
                .goal = &c->goal,
                .desired = &c->desired,
                .paused = pause_reason(c),
                .nodes = c->api.nodes.v,
                .n_nodes = c->api.nodes.n,
                .now_s = time(NULL),
        };

        c->desired.settle_s = settle_s ? MAX(settle_s, SETTLE_MIN_S) : SETTLE_S;
        workers_decide(&c->record, &f);
}

/* Returns 1 if the record had to change, 0 if not, or -EBUSY if another master wrote it first. */
static int store(struct coordinator *c, const char *before, struct error *e) {
        struct workers_record *record = &c->record;
        CLEANUP(freep) char *after = workers_record_render(record), *text = NULL;
        bool changed = !before || !after || strcmp(before, after) != 0;
        int r;

        if (!changed && (!record->active || (is_mine(c) && !wait_is_over(&c->beat))))
                return 0;
        snprintf(record->coordinator, sizeof record->coordinator, "%s", c->s->own->node_name);
        record->beat++;
        if (!(text = workers_record_render(record)))
                return error_memory(e);
        if ((r = etcd_put_if(&c->s->etcd.client, WORKERS_RECORD_KEY, record->revision, text, strlen(text),
                             e)) <= 0)
                return r < 0 ? r : -EBUSY;
        c->beat = SECONDS(BEAT_S);
        return changed;
}

static void act(struct coordinator *c) {
        const struct workers_action how = {
                .etcd = &c->s->etcd.client,
                .timeout_us = c->goal.options.application_timeout_us,
                /* The option does not apply to workers that catch up after the rollout has ended. */
                .no_eviction = c->goal.options.no_eviction && !c->record.ended,
                .moves_dns = !c->s->own->dns_disabled,
        };

        workers_api_act(&c->api, &c->record, &how);
}

/* The ConfigMap is written before the record, because the service exits once the record is inactive. */
static int coordinate(struct coordinator *c, struct error *e) {
        CLEANUP(freep) char *before = workers_record_render(&c->record);
        int r;

        if (!c->api.watch) {
                if ((r = workers_api_open(&c->api, c->s->own, e)) < 0)
                        return r;
        }
        if (c->desired.generation != c->goal.number || c->was_soon != c->goal.soon) {
                if ((r = make_desired(c, e)) < 0)
                        return r;
        }
        if (is_mine(c) && workers_goal_is_seen(&c->goal, &c->record))
                act(c);
        if ((r = workers_api_wait(&c->api, 0, e)) < 0)
                return r;
        decide(c);
        if ((r = publish(c, e)) < 0)
                return r;
        r = store(c, before, e);
        if (r < 0) /* the record may still have the members that were postponed */
                c->api.left = 0;
        return r;
}

/* Returns 1 if another round must follow. */
static int run_round(struct coordinator *c, struct error *e) {
        int r = load(c, e);

        if (r < 0)
                return r;
        if (other_coordinates(c)) {
                c->standby = true;
                workers_api_done(&c->api);
                say(c, "in standby for the coordinator", c->record.coordinator);
                wait_pause(STANDBY_MS);
                return 1;
        }
        /* The record's deadlines are dates. Another master takes over while this one waits. */
        if ((r = clock_allows_step(c->s->own, CLOCK_DISPUTED, e)) < 0)
                return r;
        if (c->standby && !c->record.active && workers_goal_is_seen(&c->goal, &c->record))
                return 0;
        if ((r = coordinate(c, e)) < 0)
                return r == -EBUSY ? 1 : r;
        say(c, workers_phase_word(c->record.phase), c->record.text);
        if (!c->record.active && r == 0) /* after a change, the goal is read once more */
                return 0;
        if ((r = workers_api_wait(&c->api, r ? BUSY_MS : REST_MS, e)) < 0)
                return r;
        return 1;
}

/* An API server denies all access from its start until it has read the RBAC objects. */
static const char *describe_failure(int result, const struct waiting *denial, const struct error *e) {
        if (result == -EPERM && !wait_is_over(denial))
                return "the API server does not accept requests yet";
        return e->message;
}

int workers_run(struct session *s, struct error *e) {
        CLEANUP(coordinator_done) struct coordinator c = { .s = s };
        struct waiting patience = SECONDS(GIVE_UP_S), denial = SECONDS(DENIAL_S);
        int r = facts_etcd_init(&s->etcd, s->own, e);

        if (r < 0 || s->own->witness)
                return r;
        s->etcd.client.kept = &s->connection;
        while ((r = run_round(&c, e)) != 0) {
                if (r != -EPERM)
                        denial = SECONDS(DENIAL_S);
                if (r > 0) {
                        patience = SECONDS(GIVE_UP_S);
                        continue;
                }
                say(&c, "waiting", describe_failure(r, &denial, e));
                if (wait_is_over(&patience)) /* triarch-watch.service starts it again */
                        break;
                workers_api_done(&c.api);
                etcd_own_pick(s->own, &s->etcd.client);
                wait_pause(RETRY_MS);
        }
        return 0;
}
