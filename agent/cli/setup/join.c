#include "agent/base/config/join.h"
#include "agent/base/common/ports.h"
#include "agent/base/config/fields.h"
#include "agent/cli/command.h"
#include "agent/cli/parse.h"
#include "agent/lifecycle/remove/peer_lock.h"
#include "agent/lifecycle/remove/replace.h"
#include "agent/lifecycle/remove/undo.h"
#include "agent/setup/join/run.h"
#include "agent/setup/join/token.h"
#include <openssl/crypto.h>
#include <signal.h>

struct args {
        struct common common;
        const char *token, *token_file, *pins, *config_file;
        bool undo, control_plane;
        struct config_join file;
        char host[256], secret[PKI_TOKEN_SIZE];
};

/* Parses HOST, HOST:PORT or [IPv6]:PORT. */
static int parse_host(const char *text, char host[256], uint16_t *ret_port, struct error *e) {
        *ret_port = 0;
        if (config_parse_host_port(text, host, ret_port))
                return error_set(e, EXIT_INPUT,
                                 "invalid host \"%s\": expected HOST or HOST:PORT, where HOST is a master's "
                                 "name (in lower case) or IP address (IPv6 in brackets)",
                                 text);
        if (!*ret_port)
                *ret_port = PORT_ENROLL;
        return 0;
}

static int parse_positional(struct args *a, struct join *j, struct error *e) {
        if (a->common.n_args > 1)
                return error_set(e, EXIT_INPUT, "unexpected argument \"%s\"", a->common.args[1]);
        if (a->common.n_args == 0)
                return 0;
        j->host = a->host;
        return parse_host(a->common.args[0], a->host, &j->port, e);
}

/* Reads the token from --token or --token-file, if either is given. */
static int take_token(struct args *a, int argc, char **argv, struct error *e) {
        int r;

        if (a->token && a->token_file)
                return error_set(e, EXIT_INPUT, "--token and --token-file cannot be used together");
        if (a->token && pki_token_check(a->token) < 0)
                return error_set(e, EXIT_INPUT,
                                 "invalid token: expected 6 characters, a dot and 16 characters, using only "
                                 "lowercase letters and digits");
        if (a->token_file) {
                if ((r = join_token_read(a->token_file, a->secret, e)) < 0)
                        return r;
        }
        if (a->token) {
                memcpy(a->secret, a->token, sizeof a->secret);
                join_token_hide(argc, argv);
        }
        if (a->token || a->token_file)
                a->token = a->secret;
        return 0;
}

static int take_pins(const struct str_list *from, struct tls_pins *to, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        size_t size;
        FILE *out = open_memstream(&text, &size);

        if (!out)
                return error_memory(e);
        for (size_t i = 0; i < from->n; i++)
                fprintf(out, "%s%s", i ? "," : "", from->items[i]);
        fclose(out);
        if (from->n == 0)
                return 0;
        return tls_pins_parse(text, to, e);
}

/* Reads the JoinConfiguration; flags take precedence over it. Only the host of apiServerEndpoint is used,
 * because its port is the API server's and the enrollment server has its own. */
static int take_file(struct args *a, struct join *j, bool worker, struct error *e) {
        const struct join_config *said;
        int r = config_join_load(a->config_file, &a->file, e);

        if (r < 0)
                return r;
        said = &a->file.said->join;
        if (worker && said->control_plane)
                return error_set(
                        e, EXIT_INPUT,
                        "--worker conflicts with %s: its controlPlane section makes this machine a master",
                        a->config_file);
        j->worker = !a->control_plane && !j->flags.witness && !said->control_plane;
        j->overlay = a->file.overlay;
        if (!a->token)
                a->token = said->token;
        if (!j->host && said->endpoint_host) {
                j->host = said->endpoint_host;
                j->port = PORT_ENROLL;
        }
        if (j->pins.n == 0) {
                if ((r = take_pins(&said->pins, &j->pins, e)) < 0)
                        return r;
        }
        j->flags.dry_run = j->flags.dry_run || a->file.said->dry_run;
        if (!j->flags.node_name)
                j->flags.node_name = a->file.said->node_name;
        if (!j->flags.advertise_address)
                j->flags.advertise_address = a->file.said->advertise_address;
        return 0;
}

/* Gets the master's address, the token and the CA pins: from the command line, else from the
 * JoinConfiguration. A missing token is asked for at the terminal. */
static int take_discovery(int argc, char **argv, struct args *a, struct join *j, struct error *e) {
        int r;

        if ((r = take_token(a, argc, argv, e)) < 0)
                return r;
        if (a->pins) {
                if ((r = tls_pins_parse(a->pins, &j->pins, e)) < 0)
                        return r;
        }
        if ((r = parse_positional(a, j, e)) < 0)
                return r;
        if (a->config_file) {
                if ((r = take_file(a, j, j->worker, e)) < 0)
                        return r;
        }
        if (!a->token && j->host && j->pins.n && isatty(STDIN_FILENO)) {
                if ((r = join_token_ask(a->secret, e)) < 0)
                        return r;
                a->token = a->secret;
        }
        j->token = a->token;
        return 0;
}

static int parse(int argc, char **argv, struct args *a, struct join *j, struct error *e) {
        const struct binding table[] = {
                { "token", &a->token },
                { "token-file", &a->token_file },
                { "discovery-token-ca-cert-hash", &a->pins },
                { "config", &a->config_file },
                { "node-name", &j->flags.node_name },
                { "apiserver-advertise-address", &j->flags.advertise_address },
                { "cri-socket", &j->flags.cri_socket },
                { "patches", &j->flags.patches },
                { "undo", &a->undo },
                { "dry-run", &j->flags.dry_run },
                { "ignore-preflight-errors", &j->flags.ignore_preflight_errors },
                { "skip-phases", &j->flags.skip_phases },
                { "worker", &j->worker },
                { "witness", &j->flags.witness },
                { "control-plane", &a->control_plane },
                { 0 },
        };
        int r = command_parse(argc, argv, "join", table, &a->common, e);

        if (r != 0)
                return r;
        if ((r = opt_refuse(&a->common, OPT_NO_JSON | OPT_NO_ROOT, "join", e)) < 0)
                return r;
        if (j->worker && a->control_plane)
                return error_set(e, EXIT_INPUT, "--worker and --control-plane cannot be used together");
        j->root = a->common.root;
        if (a->undo) { /* may be appended to the join command, whose other arguments are then ignored */
                join_token_hide(argc, argv);
                if (j->flags.dry_run)
                        return error_set(e, EXIT_INPUT, "--undo and --dry-run cannot be used together");
                return 0;
        }
        if (j->flags.witness && (j->worker || a->control_plane))
                return error_set(e, EXIT_INPUT,
                                 "--witness and %s cannot be used together: a witness runs no %s",
                                 j->worker ? "--worker" : "--control-plane",
                                 j->worker ? "workloads" : "control plane");
        if ((r = take_discovery(argc, argv, a, j, e)) < 0)
                return r;
        j->verbose = a->common.verbose;
        return 0;
}

int cmd_join(int argc, char **argv) {
        struct error e = { .status = EXIT_FAILED };
        struct join j = { 0 };
        struct args a = { 0 };
        int r;

        signal(SIGPIPE, SIG_IGN);
        r = parse(argc, argv, &a, &j, &e);
        if (r > 0)
                return EXIT_DONE;
        j.forget = peer_lock_forget;
        j.may_undo = undo_check;
        j.replace = replace_master;
        if (r == 0)
                r = a.undo ? join_undo(&j, &e) : join_run(&j, &e);
        join_done(&j);
        config_join_done(&a.file);
        OPENSSL_cleanse(a.secret, sizeof a.secret);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
