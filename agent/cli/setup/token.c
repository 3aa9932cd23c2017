#include "agent/cli/setup/token.h"
#include "agent/base/clients/clock_trust.h"
#include "agent/base/common/decimal.h"
#include "agent/base/common/duration.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/time_text.h"
#include "agent/base/config/fields.h"
#include "agent/cli/command.h"
#include "agent/cli/common/print_json.h"
#include "agent/cli/common/table.h"
#include "agent/cli/needs.h"
#include "agent/cli/parse.h"
#include "agent/setup/enroll/token_command.h"
#include "agent/setup/journal/installed.h"
#include <arpa/inet.h>
#include <errno.h>
#include <jansson.h>
#include <time.h>

enum { DEFAULT_TTL_S = 30 * 60 };

struct token_args {
        struct common common;
        const char *ttl, *uses, *node;
        bool worker, print_command, ignore_clock;
};

int token_parse_ttl(const char *text, unsigned *ret, struct error *e) {
        uint64_t us;

        *ret = DEFAULT_TTL_S;
        if (!text)
                return 0;
        if (duration_parse(text, &us) < 0 || us < 1000000 || us > CONFIG_TOKEN_TTL_MAX_S * UINT64_C(1000000))
                return error_set(
                        e, EXIT_INPUT,
                        "invalid --ttl \"%s\": expected a duration from 1s to 168h, such as 30m or 1h30m",
                        text);
        *ret = (unsigned)(us / 1000000);
        return 0;
}

static int parse_uses(const char *text, unsigned *ret, struct error *e) {
        uint64_t n;

        *ret = 1;
        if (!text)
                return 0;
        if (!decimal_parse(text, 1, TOKEN_MAX_USES, &n))
                return error_set(e, EXIT_INPUT, "invalid --uses \"%s\": expected a number from 1 to %d", text,
                                 TOKEN_MAX_USES);
        *ret = (unsigned)n;
        return 0;
}

/* Parses the value of --node: NAME or NAME=ADDRESS. */
static int parse_node(const char *text, char name[254], char address[46], struct error *e) {
        const char *equals = text ? strchr(text, '=') : NULL, *wrong;
        struct vrrp_ip a;

        *name = *address = '\0';
        if (!text)
                return 0;
        if (equals && vrrp_ip_parse(equals + 1, &a) < 0)
                return error_set(e, EXIT_INPUT, "invalid --node \"%s\": \"%s\" is not a valid IP address",
                                 text, equals + 1);
        if (equals)
                snprintf(address, 46, "%s", vrrp_ip_text(&a).v);
        if (equals == text || (equals ? (size_t)(equals - text) : strlen(text)) >= 254)
                return error_set(e, EXIT_INPUT, "invalid --node \"%s\": expected NAME or NAME=ADDRESS", text);
        snprintf(name, 254, "%.*s", equals ? (int)(equals - text) : (int)strlen(text), text);
        if ((wrong = syntax_node_name(name)))
                return error_set(e, EXIT_INPUT, "invalid --node \"%s\": the name %s", text, wrong);
        return 0;
}

static int load_config(const char *root, struct config **ret, struct error *e) {
        char file[PATH_MAX];
        int r;

        if (root_path(file, root, TRIARCH_CONFIG_FILE) < 0)
                return error_set(e, EXIT_INPUT, "--root: the path is too long"), -ENAMETOOLONG;
        if (access(file, F_OK) < 0) {
                error_set(e, EXIT_FAILED,
                          "%s was not found, so this machine is not a master. Create tokens on a master, or "
                          "run `triarch init` to set up the first master",
                          file);
                return -ENOENT;
        }
        r = config_load(file, NULL, ret, e);
        if (r < 0 || is_offline_root(root))
                return r;
        if ((r = installed_refuse_clone(0, e)) < 0)
                return r;
        return config_resolve(*ret, e);
}

static int create(const struct token_args *a, struct error *e) {
        char name[254], address[46];
        CLEANUP(config_freep) struct config *c = NULL;
        struct token_terms terms = { .role = a->worker ? ENROLL_WORKER : ENROLL_MASTER,
                                     .node = name,
                                     .address = address };
        int r;

        if ((r = token_parse_ttl(a->ttl, &terms.ttl_s, e)) < 0 ||
            (r = parse_uses(a->uses, &terms.uses, e)) < 0 ||
            (r = parse_node(a->node, name, address, e)) < 0 || (r = needs_check(&a->common, e)) < 0 ||
            (r = load_config(a->common.root, &c, e)) < 0)
                return r;
        if (!a->ignore_clock &&
            (r = clock_require(a->common.root, c, CLOCK_DISPUTED, "create a token", e)) < 0)
                return r;
        return token_print_new(a->common.root, c, &terms, "", a->print_command, e);
}

/* Opens the token store. A machine without a configuration can only have tokens in local files. */
static int open_store(const char *root, struct config **c, struct token_access *ret, struct error *e) {
        int r = is_offline_root(root) || !root_has(root, TRIARCH_CONFIG_FILE) ? 0 : load_config(root, c, e);

        if (r < 0)
                return r;
        return token_access_open(ret, root, *c, e);
}

static int each(const struct token_args *a, token_fn fn, void *userdata, struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        struct token_access x;
        int r;

        if ((r = open_store(a->common.root, &c, &x, e)) < 0 ||
            (r = token_list(&x.store, fn, userdata, e)) < 0)
                return r;
        if (r == TOKEN_HERE_ONLY)
                error_print(e);
        return 0;
}

static const char *expiry(const struct token *t, char out[TIME_TEXT_SIZE]) {
        char *dot;

        time_text((struct timespec){ .tv_sec = t->expires_s }, out);
        if ((dot = strchr(out, '.')))
                memcpy(dot, "Z", 2);
        return out;
}

static int add_row(void *table, const struct token *t) {
        char when[TIME_TEXT_SIZE];

        TABLE_CELLS(table, t->id, enroll_role_name(t->role), expiry(t, when));
        table_cell(table, "%u", t->uses_left);
        table_cell(table, "%s%s%s%s%s%s", *t->node ? t->node : "any", *t->address ? "=" : "", t->address,
                   t->replaces.id ? ", replaces " : "", t->replaces.name,
                   t->expires_s <= time(NULL) ? " (expired)" : "");
        return 0;
}

static int collect_one(void *userdata, const struct token *t) {
        char when[TIME_TEXT_SIZE];
        json_t *used_by = json_array(), *o;

        for (unsigned i = 0; i < t->n_bound; i++)
                json_array_append_new(used_by, json_string(t->bound[i].node));
        o = json_pack("{s:s, s:s, s:s, s:b, s:i, s:s, s:s, s:o, s:s*}", "id", t->id, "role",
                      enroll_role_name(t->role), "expires", expiry(t, when), "expired",
                      t->expires_s <= time(NULL), "usesLeft", (int)t->uses_left, "node", t->node, "address",
                      t->address, "usedBy", used_by, "replaces", t->replaces.id ? t->replaces.name : NULL);
        return json_array_append_new(userdata, o) < 0 ? -ENOMEM : 0;
}

static int list(const struct token_args *a, struct error *e) {
        json_t *all;
        int r;

        if (!a->common.json) {
                struct table t = { .columns = 5 };

                TABLE_CELLS(&t, "ID", "ROLE", "EXPIRES", "USES", "NODE");
                r = each(a, add_row, &t, e);
                table_flush(&t, stdout);
                return r;
        }
        all = json_array();
        if ((r = each(a, collect_one, all, e)) == 0)
                return print_json(all, e);
        json_decref(all);
        return r;
}

static int delete_one(const struct token_args *a, const char *id, struct error *e) {
        char given[PKI_TOKEN_ID + 1];
        CLEANUP(config_freep) struct config *c = NULL;
        struct token_access x;
        int r = open_store(a->common.root, &c, &x, e);

        if (r < 0)
                return r;
        /* Accept a full token as well as its ID, which is its first six characters. */
        snprintf(given, sizeof given, "%s", id);
        r = token_delete(&x.store, pki_token_check(id) == 0 ? given : id, e);
        if (r == 0)
                printf("token %s deleted\n", given);
        return r;
}

static int run(const struct token_args *a, char **args, int n, struct error *e) {
        const bool deletes = !strcmp(args[0], "delete");

        if (n != 1 + deletes)
                return error_set(e, EXIT_INPUT, "token %s expects %s", args[0],
                                 deletes ? "one ID" : "no arguments");
        if (!strcmp(args[0], "create"))
                return create(a, e);
        /* Without a cluster, these two work on the local files. */
        if (needs_machine_role() != MACHINE_NO_CLUSTER && needs_check(&a->common, e) < 0)
                return -EIO;
        return deletes ? delete_one(a, args[1], e) : list(a, e);
}

int cmd_token(int argc, char **argv) {
        struct token_args a = { 0 };
        const struct binding table[] = {
                { "worker", &a.worker },
                { "ttl", &a.ttl },
                { "ignore-clock", &a.ignore_clock },
                { "uses", &a.uses },
                { "node", &a.node },
                { "print-join-command", &a.print_command },
                { 0 },
        };
        struct error e = { .status = EXIT_FAILED };
        int r = command_parse(argc, argv, "token", table, &a.common, &e);

        if (r == 0)
                r = command_check_options("token", table, &a.common, &e);
        if (r == 0)
                r = run(&a, a.common.args, a.common.n_args, &e);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
