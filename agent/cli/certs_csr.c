#include "agent/base/opt.h"
#include "agent/base/rootpath.h"
#include "agent/cli/command.h"
#include "agent/init/phase.h"
#include <errno.h>
#include <time.h>

static const char usage[] =
        "Usage: triarch certs generate-csr [--config FILE] [OPTIONS]\n\n"
        "Generates keys and certificate signing requests (CSRs) for an external CA. ca.crt must be present\n"
        "and ca.key absent. The CSR for the certificate FILE.crt is written next to its key as FILE.csr\n"
        "(for a kubeconfig, NAME.conf.csr is the CSR for NAME.conf.crt). Have the CA sign the CSRs, put the\n"
        "certificates next to them, and run init, which verifies each certificate.\n"
        "front-proxy-ca and etcd/ca are also treated as external if only their certificates are present.\n"
        "If both the certificate and the key are absent, init creates these CAs.";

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

        if ((r = phase_pki_params(&ctx, &p, e)) < 0 || (r = phase_agent_gid(&ctx, &gid, e)) < 0)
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
            (!*c->common.root && (r = config_resolve(config, e)) < 0) ||
            (r = phase_lock(c->common.root, &lock, e)) < 0)
                return r;
        return generate(c, config, e);
}

int certs_generate_csr(int argc, char **argv) {
        struct certs c = { .common = { .without = OPT_NO_JSON }, .flags = { .cluster = true } };
        const struct opt table[] = {
                { "config", 0, OPT_STRING, &c.config_file, "FILE",
                  "the configuration file that you will pass to init" },
                { "cert-dir", 0, OPT_STRING, &c.flags.cert_dir, "DIR",
                  "certificate directory; default: /etc/kubernetes/pki" },
                { "vip", 0, OPT_STRING, &c.flags.vip, "ADDR/PREFIX", "same as for init" },
                { "node-name", 0, OPT_STRING, &c.flags.node_name, "NAME", "same as for init" },
                { "apiserver-advertise-address", 0, OPT_STRING, &c.flags.advertise_address, "ADDR",
                  "same as for init" },
                { "control-plane-endpoint", 0, OPT_STRING, &c.flags.control_plane_endpoint, "HOST[:PORT]",
                  "same as for init" },
                { 0 },
        };
        struct error e = { .status = EXIT_FAILED };
        int r = opt_parse_only(argc, argv, usage, table, &c.common, &e);

        if (r > 0)
                return EXIT_DONE;
        return r < 0 || run(&c, &e) < 0 ? error_print(&e) : EXIT_DONE;
}
