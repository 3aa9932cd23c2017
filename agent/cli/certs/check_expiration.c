#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/cli/certs/expiration.h"
#include "agent/cli/command.h"
#include "agent/cli/common/print_json.h"
#include "agent/cli/parse.h"
#include "agent/state/render/values.h"
#include <errno.h>

enum { MAX_CERTIFICATES = 32 };

struct check {
        struct common common;
        const char *config_file;
        struct config_flags flags;
        struct expiration v[MAX_CERTIFICATES];
        struct error problems[MAX_CERTIFICATES]; /* the error for v[i]; usually empty */
        size_t n, n_problems;
};

/* Loads the configuration, or the defaults if no file exists, as kubeadm does. The node IP comes from
 * the file, or else from the network. If it is unknown, the ports are probed on the loopback address. */
static int load(const struct check *k, struct config **ret, struct error *e) {
        struct error unknown;
        char standard[PATH_MAX];
        int r;

        if (root_path(standard, k->common.root, TRIARCH_CONFIG_FILE) < 0)
                return error_set(e, EXIT_INPUT, "--root: the path is too long");
        r = config_load(k->config_file                                   ? k->config_file
                        : access(standard, F_OK) == 0 || errno == EACCES ? standard
                                                                         : NULL,
                        &k->flags, ret, e);
        if (r == 0 && !is_offline_root(k->common.root))
                (void)config_resolve(*ret, &unknown);
        return r;
}

static int read_files(struct check *k, const struct config *c, struct error *e) {
        struct phase_ctx ctx = { .root = k->common.root, .config = c, .needs_no_address = true };
        struct pki_params p;
        int r = render_pki_params(&ctx, &p, e);

        if (r < 0)
                return r;
        for (; k->n < MAX_CERTIFICATES; k->n++) {
                struct error *problem = &k->problems[k->n];
                struct pki_error pe = { 0 };

                if ((r = pki_leaf_at(&p, k->n, &k->v[k->n].leaf, &pe)) == 0)
                        break;
                if (r > 0)
                        continue;
                error_from_pki(problem, EXIT_FAILED, &pe);
                k->v[k->n].problem = problem->message;
                k->n_problems++;
        }
        return 0;
}

/* Returns true if the port's result should be shown. A port may serve a certificate although the file is
 * missing: with serverTLSBootstrap, the kubelet uses a different file. */
static bool should_show_port(const struct expiration *x, const struct served *served) {
        return !x->leaf.missing || served->state == SERVED_CERT;
}

static int probe_ports(struct check *k, const struct config *c, struct error *e) {
        CLEANUP(freep) struct served_port *ports = calloc(MAX_CERTIFICATES, sizeof *ports);
        struct served served[MAX_CERTIFICATES];
        size_t of[MAX_CERTIFICATES], n = 0;

        if (!ports)
                return error_memory(e);
        for (size_t i = 0; i < k->n; i++)
                if (served_port_of(c, k->v[i].leaf.name, &ports[n]))
                        of[n++] = i;
        served_fetch(ports, n, SERVED_TIMEOUT_MS, served);
        for (size_t i = 0; i < n; i++) {
                if (!should_show_port(&k->v[of[i]], &served[i]))
                        continue;
                k->v[of[i]].port = ports[i].port;
                k->v[of[i]].served = served[i];
        }
        return 0;
}

/* Returns true if any certificate exists. If none does, whatever listens on the ports is not part of this
 * cluster and is not probed. */
static bool has_any(const struct check *k) {
        for (size_t i = 0; i < k->n; i++)
                if (!k->v[i].leaf.missing)
                        return true;
        return false;
}

static int check(struct check *k, struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        bool with_ports = !is_offline_root(k->common.root);
        int r;

        if ((r = load(k, &c, e)) < 0 || (r = read_files(k, c, e)) < 0)
                return r;
        if (with_ports && has_any(k) && (r = probe_ports(k, c, e)) < 0)
                return r;
        expiration_sort(k->v, k->n);
        if (k->common.json)
                return print_json(expiration_json(k->v, k->n, time(NULL)), e);
        expiration_text(stdout, k->v, k->n, with_ports, time(NULL));
        return 0;
}

int certs_check_expiration(int argc, char **argv) {
        CLEANUP(freep) struct check *k = calloc(1, sizeof *k);
        struct error e = { .status = EXIT_FAILED };
        int r;

        if (!k)
                return error_memory(&e), error_print(&e);
        k->flags = (struct config_flags){ .cluster = true, .in_use = true, .any_address = true };
        const struct binding table[] = {
                { "config", &k->config_file },
                { "cert-dir", &k->flags.cert_dir },
                { 0 },
        };

        if ((r = command_parse_only(argc, argv, "certs check-expiration", table, &k->common, &e)) != 0)
                return r < 0 ? error_print(&e) : EXIT_DONE;
        if (check(k, &e) < 0)
                return error_print(&e);
        for (size_t i = 0; i < k->n; i++)
                if (*k->problems[i].message)
                        error_print(&k->problems[i]);
        return k->n_problems ? EXIT_FAILED : EXIT_DONE;
}
