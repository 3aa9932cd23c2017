/* `triarch secrets-encrypt enable | rotate | disable | status`. */
#include "agent/cli/change/summary.h"
#include "agent/cli/change/workflow.h"
#include "agent/cli/command.h"
#include "agent/cli/common/print_json.h"
#include "agent/cli/common/reporter.h"
#include "agent/cli/common/table.h"
#include "agent/cli/needs.h"
#include "agent/cli/parse.h"
#include "agent/lifecycle/features/encryption/feature.h"
#include "agent/lifecycle/features/encryption/lost_key.h"
#include "agent/lifecycle/features/encryption/purge.h"
#include "agent/lifecycle/rollout/core/session.h"
#include "agent/state/generation/keys.h"
#include "agent/state/keys/census.h"
#include "agent/state/render/encryption.h"
#include <errno.h>
#include <inttypes.h>

/* ---- status ---- */

struct report {
        struct census census;
        const char *state;
        bool changing;
        json_t *secrets; /* only with `each` */
};

static void report_done(struct report *r) {
        json_decref(r->secrets);
}

static int on_secret(void *userdata, const char *name, const char *provider) {
        struct report *r = userdata;

        census_add(&r->census, provider);
        if (r->secrets &&
            json_array_append_new(r->secrets, json_pack("{s:o, s:s}", "secret", finding_string(name),
                                                        "provider", provider)) < 0)
                return -ENOMEM;
        return 0;
}

/* The roles come from the generation in etcd. After a restore with etcd's own tools, this master may run with
 * other keys. `runs` is NULL if they may differ for a good reason. */
static void compare_with_master(const struct config *own, const struct key_state *runs, struct census *c) {
        for (struct census_row *x = c->v; x < c->v + c->n; x++) {
                struct key_id id;

                if (x->secrets == 0)
                        continue;
                if (lost_key_is(own, x->provider))
                        x->role = CENSUS_LOST;
                else if (runs && key_id_parse(x->provider, strlen(x->provider), &id) &&
                         !key_state_accepts(runs, id))
                        x->role = CENSUS_UNKNOWN;
        }
}

static int gather(const struct session *s, struct report *ret, struct error *e) {
        const struct record *rec = &s->record;
        struct key_state keys, wanted, runs;
        const bool managed = encryption_running("", s->own, &runs) &&
                             !config_argument(&s->own->api_server.extra_args, KEY_FLAG);
        int r;

        if ((r = generation_keys(rec->current_gen, s->own, &keys, e)) < 0)
                return r;
        ret->changing = route_changes(rec->current_gen, rec->route, ENCRYPTION_FIELD);
        if (ret->changing && !rec->back &&
            (r = generation_keys(record_desired(rec), s->own, &wanted, e)) == 0 && wanted.n > keys.n)
                keys = wanted;
        census_init(&ret->census, managed ? &keys : NULL);
        ret->state = !managed                  ? "custom"
                     : ret->changing           ? "changing"
                     : keys.n > 1              ? "incomplete"
                     : key_state_is_off(&keys) ? "disabled"
                                               : "enabled";
        r = r < 0 ? r : purge_scan(s->own, &s->etcd.client, on_secret, ret, e);
        if (r >= 0 && !s->own->witness)
                compare_with_master(s->own, managed && !ret->changing ? &runs : NULL, &ret->census);
        return r == -ENOMEM ? error_memory(e) : r;
}

static json_t *report_to_json(const struct report *r) {
        json_t *providers = json_array();

        for (const struct census_row *x = r->census.v; x < r->census.v + r->census.n; x++)
                json_array_append_new(providers, json_pack("{s:s, s:s, s:I}", "provider", x->provider, "role",
                                                           census_role_word(x->role), "secrets",
                                                           (json_int_t)x->secrets));
        return json_pack("{s:s, s:o, s:O*}", "state", r->state, "providers", providers, "secrets",
                         r->secrets);
}

static void print_advice(const struct session *s, const struct report *r) {
        const struct census_row *last = &r->census.v[0];
        bool rotates = false;

        if (r->changing) {
                change_summary_show(s, "");
        } else if (!strcmp(r->state, "custom")) {
                puts("The API server has your own --" KEY_FLAG ", which triarch does not change.");
        } else if (!strcmp(r->state, "disabled")) {
                puts("Run `triarch secrets-encrypt enable` to encrypt the Secrets.");
        } else if (!strcmp(r->state, "incomplete")) {
                for (const struct census_row *x = r->census.v; x < r->census.v + r->census.n; x++)
                        if (x->role == CENSUS_NEXT) {
                                rotates = strcmp(last->provider, KEY_IDENTITY) != 0;
                                last = x;
                        }
                printf("Run `triarch secrets-encrypt %s` to complete the change.\n",
                       !strcmp(last->provider, KEY_IDENTITY) ? "disable"
                       : rotates                             ? "rotate"
                                                             : "enable");
        }
}

static void print_text(const struct session *s, const struct report *r) {
        struct table counts = { .columns = 3 }, secrets = { .columns = 2 };
        const json_t *secret;
        size_t i;

        printf("Encryption of Secrets: %s\n", r->state);
        print_advice(s, r);
        putchar('\n');
        TABLE_CELLS(&counts, "PROVIDER", "ROLE", "SECRETS");
        for (const struct census_row *x = r->census.v; x < r->census.v + r->census.n; x++) {
                TABLE_CELLS(&counts,
                            strcmp(x->provider, KEY_IDENTITY) ? x->provider : KEY_IDENTITY " (plain text)",
                            census_role_word(x->role));
                table_cell(&counts, "%" PRIu64, x->secrets);
        }
        table_flush(&counts, stdout);
        if (!r->secrets)
                return;
        putchar('\n');
        TABLE_CELLS(&secrets, "PROVIDER", "SECRET");
        json_array_foreach(r->secrets, i, secret) {
                TABLE_CELLS(&secrets, json_text(secret, "provider"), json_text(secret, "secret"));
        }
        table_flush(&secrets, stdout);
}

static int refuse_lost_key(const struct config *own, const struct census *c, struct error *e) {
        char remedy[1024];

        for (const struct census_row *x = c->v; x < c->v + c->n; x++)
                if (x->role == CENSUS_LOST)
                        return error_set(
                                e, EXIT_FAILED,
                                "this master does not have the key %s of %" PRIu64
                                " Secret%s, so requests that list Secrets fail. Add -v to see the names. %s",
                                x->provider, x->secrets, x->secrets == 1 ? "" : "s",
                                lost_key_remedy(own, x->provider, remedy, sizeof remedy));
        return 0;
}

/* Prints the state of encryption, and how many Secrets in etcd are under each provider. With `each`, also
 * prints every Secret. Fails if the API servers cannot read some of them. */
static int secrets_status(const struct session *s, bool json, bool each, struct error *e) {
        CLEANUP(report_done) struct report r = { .secrets = each ? json_array() : NULL };
        uint64_t unreadable;
        int k = gather(s, &r, e);

        if (k < 0 || (json && (k = print_json(report_to_json(&r), e)) < 0))
                return k;
        if (!json)
                print_text(s, &r);
        fflush(stdout);
        if ((k = refuse_lost_key(s->own, &r.census, e)) < 0)
                return k;
        if ((unreadable = census_count(&r.census, CENSUS_UNKNOWN)) == 0)
                return 0;
        return error_set(e, EXIT_FAILED,
                         "the API servers do not accept the provider of %" PRIu64
                         " Secret%s, so requests that "
                         "list Secrets fail. Add -v to see the names",
                         unreadable, unreadable == 1 ? "" : "s");
}

/* ---- enable, rotate and disable ---- */

struct input {
        struct change_flags flags;
        bool hold; /* unlike flags.hold, it only shortens the route */
};

static const char *const verbs[] = { [KEY_ENABLE] = "enable",
                                     [KEY_ROTATE] = "rotate",
                                     [KEY_DISABLE] = "disable" };

static int check_request(const struct session *s, enum key_request request, struct error *e) {
        struct key_state keys;
        int r;

        if (!encryption_running("", s->own, &keys) ||
            config_argument(&s->own->api_server.extra_args, KEY_FLAG))
                return error_set(e, EXIT_PREFLIGHT,
                                 "the API server has an encryption configuration of your own (--" KEY_FLAG
                                 "), and triarch does not change it");
        if ((r = generation_keys(s->record.current_gen, s->own, &keys, e)) < 0)
                return r;
        if (request == KEY_ROTATE && key_id_is_identity(keys.v[0]))
                return error_set(e, EXIT_PREFLIGHT,
                                 "cannot rotate the key: Secrets are not encrypted. Run `triarch "
                                 "secrets-encrypt enable`");
        return 0;
}

static int conclude(const struct session *s, enum key_request request, const struct input *in,
                    struct error *e) {
        struct reporter reporter = { .out = stdout, .json = in->flags.json };
        struct key_state keys;
        int r;

        if (record_desired(&s->record)) /* --no-wait */
                return 0;
        if ((r = generation_keys(s->record.current_gen, s->own, &keys, e)) < 0)
                return r;
        if (keys.n > 1)
                reporter_say(&reporter, "note",
                             "the change is not complete. Run `triarch secrets-encrypt %s` without --hold to "
                             "continue",
                             verbs[request]);
        else if (key_state_is_off(&keys))
                reporter_say(&reporter, "note", "all Secrets are stored as plain text");
        else
                reporter_say(&reporter, "note",
                             "all Secrets are encrypted with the key %s. Earlier values remain in etcd's "
                             "write-ahead log and in older snapshots, and each master's disk has the key",
                             keys.v[0].v);
        if (keys.n == 1 && !key_state_is_off(&keys))
                reporter_say(&reporter, "note",
                             "an etcdctl backup contains no key. Keep a copy of %s/" KEY_RING_DIR
                             " with each such backup",
                             s->own->cert_dir);
        return 0;
}

/* A key that existed before a theft is no remedy for it. */
static void warn_of_earlier_key(enum key_request request, const struct input *in) {
        if (request == KEY_ROTATE)
                reporter_say(
                        &(struct reporter){ .out = stdout, .json = in->flags.json }, "note",
                        "this command continues an earlier rotation, and creates no new key. If a master "
                        "or a snapshot was stolen since that rotation began, rotate again afterwards");
}

static int rejoin(struct session *s, enum key_request request, const struct input *in, struct error *e) {
        int r = in->hold ? rollout_update(s, encryption_hold, NULL, e) : 0;

        if (r < 0)
                return r;
        warn_of_earlier_key(request, in);
        return change_rejoin(s, &in->flags, e);
}

static int begin(struct session *s, enum key_request request, const struct input *in, struct error *e) {
        CLEANUP(proposal_done) struct proposal p = { .route = json_array(), .findings = json_array() };
        int r;

        if ((r = rollout_check_idle(s, e)) < 0 || (r = check_request(s, request, e)) < 0 ||
            (r = encryption_route(s, request, in->hold, &p, e)) < 0 || json_array_size(p.route) == 0)
                return r;
        if (p.ring.n == 0)
                warn_of_earlier_key(request, in);
        return change_apply(s, &p, &in->flags, e);
}

static int change(struct session *s, enum key_request request, const struct input *in, struct error *e) {
        int r = encryption_is_in_progress(s, request, in->hold) ? rejoin(s, request, in, e)
                                                                : begin(s, request, in, e);

        return r < 0 ? r : conclude(s, request, in, e);
}

static int run(const struct common *common, struct input *in, struct error *e) {
        const struct change_flags *f = &in->flags;
        CLEANUP(session_done) struct session s = { 0 };
        enum key_request request = 0;
        int r = opt_refuse(common, OPT_NO_ROOT, "secrets-encrypt", e);

        if (r < 0)
                return r;
        if (common->n_args != 1)
                return error_set(e, EXIT_INPUT,
                                 "secrets-encrypt: expected enable, rotate, disable or status");
        while (request < ARRAY_SIZE(verbs) && strcmp(verbs[request], common->args[0]) != 0)
                request++;
        if (request == ARRAY_SIZE(verbs) &&
            (f->no_wait || f->again || f->settle || f->overwrite || f->diff || in->hold))
                return error_set(e, EXIT_INPUT,
                                 "secrets-encrypt status is read-only, and accepts only -v and --output");
        in->flags.json = common->json;
        if ((r = needs_check(common, e)) < 0 || (r = change_open(&s, e)) < 0)
                return r;
        return request == ARRAY_SIZE(verbs) ? secrets_status(&s, common->json, common->verbose > 0, e)
                                            : change(&s, request, in, e);
}

int cmd_secrets_encrypt(int argc, char **argv) {
        struct error e = { .status = EXIT_FAILED };
        struct input in = { .flags.masters_only = true };
        struct change_flags *f = &in.flags;
        struct common common;
        const struct binding table[] = {
                { "hold", &in.hold },
                { "diff", &f->diff },
                { "yes", &f->yes },
                { "settle", &f->settle },
                { "no-wait", &f->no_wait },
                { "again", &f->again },
                { "overwrite", &f->overwrite },
                { "application-timeout", &f->application_timeout },
                { 0 },
        };
        int r = command_parse(argc, argv, "secrets-encrypt", table, &common, &e);

        if (r == 0)
                r = run(&common, &in, &e);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
