#include "agent/base/common/rootpath.h"
#include "agent/cli/command.h"
#include "agent/cli/parse.h"
#include "agent/setup/init/phase.h"

struct certs {
        struct common common;
        const char *config_file;
        struct config_flags flags;
        unsigned made, kept;
};

static void on_pki(void *userdata, enum pki_action action, const char *file) {
        struct certs *c = userdata;

        if (action == PKI_TEXT)
                return;
        printf("[certs] %s %s\n", action == PKI_MADE ? "created" : "kept", file);
        *(action == PKI_MADE ? &c->made : &c->kept) += 1;
}

static int generate(struct certs *c, const struct config *config, struct error *e) {
        struct phase_ctx ctx = { .root = c->common.root, .config = config };
        struct pki_error pe = { 0 };
        struct pki_params p;
        gid_t gid = (gid_t)-1;
        int r;

        if ((r = render_pki_params(&ctx, &p, e)) < 0 || (r = phase_agent_gid(&ctx, &gid, e)) < 0)
                return r;
        p.requests = true;
        if ((r = pki_certs_ensure(&p, "all", on_pki, c, &pe)) < 0 ||
            (r = pki_kubeconfig_ensure(&p, "all", on_pki, c, &pe)) < 0 ||
            (r = pki_triarch_ensure(&p, gid, on_pki, c, &pe)) < 0)
                return error_from_pki(e, EXIT_FAILED, &pe);
        if (!c->made && !c->kept)
                printf("No CSRs are needed: %s contains no external CA (a CA certificate without its key).\n",
                       p.cert_dir);
        return 0;
}

static int run(struct certs *c, struct error *e) {
        CLEANUP(config_freep) struct config *config = NULL;
        CLEANUP(closep) int lock = -1;
        int r;

        if ((r = config_load(c->config_file, &c->flags, &config, e)) < 0 ||
            (!is_offline_root(c->common.root) && (r = config_resolve(config, e)) < 0) ||
            (r = phase_lock(c->common.root, &lock, e)) < 0)
                return r;
        return generate(c, config, e);
}

int certs_generate_csr(int argc, char **argv) {
        struct certs c = { .common = { .without = OPT_NO_JSON }, .flags = { .cluster = true } };
        const struct binding table[] = {
                { "config", &c.config_file },
                { "cert-dir", &c.flags.cert_dir },
                { "vip", &c.flags.vip },
                { "node-name", &c.flags.node_name },
                { "apiserver-advertise-address", &c.flags.advertise_address },
                { "control-plane-endpoint", &c.flags.control_plane_endpoint },
                { 0 },
        };
        struct error e = { .status = EXIT_FAILED };
        int r = command_parse_only(argc, argv, "certs generate-csr", table, &c.common, &e);

        if (r > 0)
                return EXIT_DONE;
        return r < 0 || run(&c, &e) < 0 ? error_print(&e) : EXIT_DONE;
}
