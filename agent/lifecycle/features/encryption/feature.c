#include "agent/lifecycle/features/encryption/feature.h"
#include "agent/base/clients/etcd_own.h"
#include "agent/lifecycle/features/encryption/dry_run.h"
#include "agent/lifecycle/features/encryption/purge.h"
#include "agent/state/generation/keys.h"
#include "agent/state/render/encryption.h"
#include <inttypes.h>

enum { SCAN_MS = 5000 };

/* ---- the route ---- */

int encryption_route(const struct session *s, enum key_request request, bool hold, struct proposal *p,
                     struct error *e) {
        const json_t *base = route_goal(p->route) ? route_goal(p->route) : s->record.current_gen;
        CLEANUP(config_freep) struct config *c = NULL;
        struct key_state now, stages[KEY_STAGES];
        struct key_id goal;
        int n, r;

        if ((r = generation_config(base, s->own, &c, e)) < 0)
                return r;
        now = key_state_of(c);
        if (!key_goal(&now, request, &goal) && (r = keyring_generate(&p->ring, &goal, e)) < 0)
                return r;
        if ((n = key_stages(&now, goal, stages)) < 0)
                return error_set(e, EXIT_FAILED,
                                 "the API servers already accept %d keys, which is the limit. Run `triarch "
                                 "secrets-encrypt enable` to drop the old ones",
                                 KEY_STATE_MAX);
        for (int i = 0; i < n && (!hold || stages[i].has_next); now = stages[i++]) {
                if (key_state_put(&stages[i], c) < 0)
                        return error_memory(e);
                if ((r = route_add(&s->record, p->route, c, generation_patches(base), e)) < 0)
                        return r;
                if (key_drops(&now, &stages[i]) && generation_set_rewrites(route_goal(p->route)) < 0)
                        return error_memory(e);
        }
        return 0;
}

/* Enables the encryption, unless the Secrets are encrypted or the operator has set the flag. */
static int route_after(const struct session *s, const struct proposal_config *pc, struct proposal *p,
                       struct error *e) {
        const struct key_state now = key_state_of(pc->config);
        struct key_state unused;

        if (!pc->encrypts || !key_id_is_identity(now.v[0]) ||
            config_argument(&pc->config->api_server.extra_args, KEY_FLAG) ||
            !encryption_running("", s->own, &unused))
                return 0;
        return encryption_route(s, KEY_ENABLE, false, p, e);
}

static int keep(struct config *c, const json_t *generation, const struct config *own, struct error *e) {
        struct key_state keys, given = key_state_of(c);
        int r = generation_keys(generation, own, &keys, e);

        if (r < 0)
                return r;
        if (!key_state_is_off(&keys) && config_argument(&c->api_server.extra_args, KEY_FLAG))
                return error_set(e, EXIT_INPUT, KEY_FLAG_CONFLICT);
        keys = key_kept(&keys, &given);
        return key_state_put(&keys, c) < 0 ? error_memory(e) : 0;
}

static void describe(const struct transition *t, struct preview_generation *ret) {
        struct key_state before, after;
        struct error unused;

        if (generation_keys(t->from, t->own, &before, &unused) < 0 ||
            generation_keys(t->to, t->own, &after, &unused) < 0 || key_state_same(&before, &after))
                return;
        ret->key = "encryption";
        ret->value = key_drops(&before, &after) ? "close" : after.has_next ? "read" : "write";
        ret->follows_goal = true;
        snprintf(ret->purpose, sizeof ret->purpose, "the %s stage of the encryption of Secrets", ret->value);
}

bool encryption_is_in_progress(const struct session *s, enum key_request request, bool hold) {
        const struct record *rec = &s->record;
        struct key_state now, last;
        struct error unused;

        return route_changes(rec->current_gen, rec->route, ENCRYPTION_FIELD) &&
               generation_keys(rec->current_gen, s->own, &now, &unused) == 0 &&
               generation_keys(route_goal(rec->route), s->own, &last, &unused) == 0 &&
               (hold || !last.has_next) &&
               key_continues(&now, last.v[last.has_next ? last.n - 1 : 0], request);
}

int encryption_hold(struct session *s, const void *userdata, struct error *e) {
        json_t *route = s->record.route;

        (void)userdata;
        for (size_t n = json_array_size(route); n > 0; n--) {
                struct key_state keys;
                int r = generation_keys(json_array_get(route, n - 1), s->own, &keys, e);

                while (r == 0 && keys.has_next && json_array_size(route) > n)
                        json_array_remove(route, n);
                if (r < 0 || keys.has_next)
                        return r;
        }
        return error_set(
                e, EXIT_FAILED,
                "--hold: the change in progress is past the read stage. Repeat the command without "
                "--hold to follow it, or run `triarch rollout undo` to return to the previous stage");
}

/* ---- one master ---- */

/* Checks that the new manifest has exactly the state of its configuration, whatever patches do. */
static void check_manifest(const struct transition *t, const struct plan *plan,
                           const struct key_state *keys) {
        const char *text = plan->parts[PLAN_APISERVER].files[0].text[PLAN_NEW];
        CLEANUP(static_pod_done) struct static_pod api = { 0 };
        struct key_state planned;

        if (!text || key_state_is_off(keys) || static_pod_parse(text, strlen(text), "", &api, NULL) < 0)
                return;
        if (!encryption_of_pod(&api, &planned) || !key_state_same(&planned, keys))
                finding_add(t->findings, FINDING_ERROR,
                            "a patch or an argument sets --" KEY_FLAG ", but triarch encrypts the Secrets. "
                            "Remove it, or run `triarch secrets-encrypt disable` first");
        if (encryption_pod_moves_secrets(&api))
                finding_add(
                        t->findings, FINDING_ERROR,
                        "--etcd-servers-overrides stores the Secrets in another etcd, where triarch cannot "
                        "verify their encryption. Use an encryption configuration of your own");
}

struct orphans { /* Secrets that an API server can read with the state `runs`, but not with `to` */
        const struct key_state *runs, *to;
        uint64_t n;
        struct key_id provider; /* of the last one */
        char name[SECRETS_NAME];
};

static int count_orphan(void *userdata, const char *name, const char *provider) {
        struct orphans *o = userdata;
        struct key_id id;

        if (key_id_parse(provider, strlen(provider), &id) && key_state_accepts(o->runs, id) &&
            !key_state_accepts(o->to, id)) {
                o->n++;
                o->provider = id;
                snprintf(o->name, sizeof o->name, "%s", name);
        }
        return 0;
}

/* The repair of a master whose state differs from the cluster's rewrites no Secrets. */
static void check_repair(const struct transition *t, const struct key_state *runs,
                         const struct key_state *to) {
        struct orphans o = { .runs = runs, .to = to };
        struct etcd_client etcd;
        struct etcd_files files;
        struct error e;

        if (t->own->witness || !key_drops(runs, to))
                return;
        if (etcd_own_client(t->own, "", SCAN_MS, &files, &etcd, &e) < 0 ||
            purge_scan(t->own, &etcd, count_orphan, &o, &e) < 0)
                finding_add(t->findings, FINDING_ERROR,
                            "failed to check which encryption keys the Secrets need: %s", e.message);
        else if (o.n)
                finding_add(
                        t->findings, FINDING_ERROR,
                        "the change would make %" PRIu64 " Secret%s unreadable, such as %s, because this API "
                        "server would no longer accept the provider %s. `triarch secrets-encrypt status "
                        "-v` lists them. Save and delete them through this API server, repeat the change, "
                        "and create them again",
                        o.n, o.n == 1 ? "" : "s", o.name, o.provider.v);
}

static int planned_state(const struct plan *plan, struct rendered *ret_after, struct key_state *ret,
                         struct error *e) {
        int r;

        *ret = KEY_STATE_OFF;
        if (!plan_may_set(plan, "keys"))
                return 0;
        if ((r = plan_rendered(plan, PLAN_NEW, ret_after, e)) < 0)
                return r;
        *ret = key_state_of(ret_after->config);
        return 0;
}

static void check_plan(const struct transition *t, const json_t *next, const struct plan *plan) {
        CLEANUP(rendered_done) struct rendered after = { 0 };
        const struct key_state configured = key_state_of(t->own);
        struct key_state from, to, last, planned, runs;
        struct error e;

        if (generation_keys(t->from, t->own, &from, &e) < 0 || generation_keys(next, t->own, &to, &e) < 0 ||
            generation_keys(t->to, t->own, &last, &e) < 0 || planned_state(plan, &after, &planned, &e) < 0) {
                finding_add_error(t->findings, &e);
                return;
        }
        if (!encryption_running("", t->own, &runs) && !key_state_same(&from, &last))
                finding_add(t->findings, FINDING_ERROR,
                            "the API server has an encryption configuration of your own (--" KEY_FLAG
                            "). triarch does not change it");
        else if (!key_may_begin(&runs, &from, &to) || !key_may_begin(&configured, &from, &to))
                finding_add(t->findings, FINDING_ERROR, RENDERED_OTHER_KEYS);
        else if (key_drops(&from, &to) && !generation_rewrites(next))
                finding_add(t->findings, FINDING_ERROR,
                            "the change would drop an encryption key that Secrets may need. Use `triarch "
                            "secrets-encrypt` to change keys");
        else
                check_manifest(t, plan, &planned);
        if (key_state_same(&from, &to))
                check_repair(t, &runs, &to);
}

static int prepare(const struct feature_context *c, struct error *e) {
        CLEANUP(rendered_done) struct rendered after = { 0 };
        struct key_state keys;
        int r = planned_state(c->plan, &after, &keys, e);

        if (r < 0 || key_state_is_off(&keys) ||
            (r = generation_keys_fetch(c->etcd, after.config, &keys, e)) < 0)
                return r;
        r = keyring_install("", after.config->cert_dir, &keys, e);
        return r < 0 ? r : 0;
}

static int rewrite(const struct feature_context *c, struct error *e) {
        static struct purge progress;
        const int r = purge_step(c->own, c->etcd, c->record, &progress, e);

        return r == PURGE_WORKING ? FEATURE_WORK_LEFT : r;
}

/* Waits for the last stage, because before it the data has Secrets under the old key, or in plain text. */
static int publish(const struct feature_context *c, const char **snapshot, struct error *e) {
        struct key_state from, to;
        int r;

        if (c->record->back)
                return 0;
        if ((r = generation_keys(c->record->current_gen, c->own, &from, e)) < 0 ||
            (r = generation_keys(record_desired(c->record), c->own, &to, e)) < 0)
                return r;
        if (to.n == 1 && !key_state_same(&from, &to))
                *snapshot = "with the new keys";
        return 0;
}

const struct feature encryption_feature = {
        .field = ENCRYPTION_FIELD,
        .rollback = "run `triarch rollout undo` during the rollout to return to the previous stage. "
                    "Afterwards, only `triarch secrets-encrypt` changes the encryption",
        .keep = keep,
        .route_after = route_after,
        .check_last = encryption_dry_run,
        .describe = describe,
        .check_plan = check_plan,
        .prepare = prepare,
        .rewrite = rewrite,
        .needs_defragment = purge_needs_defragment,
        .publish = publish,
};
