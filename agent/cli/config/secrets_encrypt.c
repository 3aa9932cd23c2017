/* `triarch secrets-encrypt enable | rotate | disable | status`. */
#include "agent/cli/change/workflow.h"
#include "agent/cli/command.h"
#include "agent/cli/common/reporter.h"
#include "agent/cli/config/secrets_status.h"
#include "agent/cli/parse.h"
#include "agent/lifecycle/features/encryption/feature.h"
#include "agent/state/generation/keys.h"
#include "agent/state/render/encryption.h"

struct input {
        struct change_flags flags;
        bool hold; /* unlike flags.hold, it only shortens the route */
};

static const char *const verbs[] = {
        [KEY_ENABLE] = "enable", [KEY_ROTATE] = "rotate", [KEY_DISABLE] = "disable"
};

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
            (f->yes || f->no_wait || f->again || f->settle || f->overwrite || f->diff || in->hold))
                return error_set(e, EXIT_INPUT,
                                 "secrets-encrypt status is read-only, and accepts only -v and --output");
        in->flags.json = common->json;
        if ((r = change_open(&s, e)) < 0)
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
                { 0 },
        };
        int r = command_parse(argc, argv, "secrets-encrypt", table, &common, &e);

        if (r == 0)
                r = run(&common, &in, &e);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
