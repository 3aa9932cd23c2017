#include "agent/cli/config/secrets_status.h"
#include "agent/cli/change/follow.h"
#include "agent/cli/common/print_json.h"
#include "agent/cli/common/table.h"
#include "agent/lifecycle/features/encryption/feature.h"
#include "agent/lifecycle/features/encryption/purge.h"
#include "agent/state/generation/keys.h"
#include "agent/state/keys/census.h"
#include "agent/state/render/encryption.h"
#include <errno.h>
#include <inttypes.h>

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
        struct rollout_status now;
        bool rotates = false;

        if (r->changing) {
                CLEANUP(jread_decref) json_t *status = NULL;

                rollout_status_read(s, &now);
                status = rollout_status_json(s, &now);
                change_status_text(stdout, "", status);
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

int secrets_status(const struct session *s, bool json, bool each, struct error *e) {
        CLEANUP(report_done) struct report r = { .secrets = each ? json_array() : NULL };
        uint64_t unreadable;
        int k = gather(s, &r, e);

        if (k < 0 || (json && (k = print_json(report_to_json(&r), e)) < 0))
                return k;
        if (!json)
                print_text(s, &r);
        fflush(stdout);
        if ((unreadable = census_count(&r.census, CENSUS_UNKNOWN)) == 0)
                return 0;
        return error_set(e, EXIT_FAILED,
                         "the API servers do not accept the provider of %" PRIu64
                         " Secret%s, so requests that "
                         "list Secrets fail. Add -v to see the names",
                         unreadable, unreadable == 1 ? "" : "s");
}
