#include "agent/base/clients/clock_trust.h"
#include "agent/base/common/duration.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/secret_output.h"
#include "agent/base/common/time_text.h"
#include "agent/base/util/file.h"
#include "agent/cli/command.h"
#include "agent/cli/needs.h"
#include "agent/cli/parse.h"
#include "agent/lifecycle/certs/leaves.h"
#include "pki/admin.h"
#include <errno.h>

enum { DAY_S = 86400, TTL_MIN_S = 60, TTL_MAX_DAYS = 3650 };

/* Accepts days besides Go's units, because lifetimes are usually stated in days. */
static int parse_ttl(const char *text, unsigned *ret_s, struct error *e) {
        size_t digits = strspn(text, "0123456789");
        uint64_t s = 0, us;

        if (digits > 0 && digits < 10 && !strcmp(text + digits, "d"))
                s = strtoull(text, NULL, 10) * DAY_S;
        else if (duration_parse(text, &us) == 0)
                s = us / 1000000;
        if (s < TTL_MIN_S || s > (uint64_t)TTL_MAX_DAYS * DAY_S)
                return error_set(
                        e, EXIT_INPUT,
                        "invalid --ttl \"%.60s\": expected a duration from 1m to %dd, such as 8h or 30d",
                        text, TTL_MAX_DAYS);
        *ret_s = (unsigned)s;
        return 0;
}

static int load(const struct common *common, const char *config_file, struct config **ret, struct error *e) {
        const struct config_flags flags = { .in_use = true, .any_address = true };
        char file[PATH_MAX];
        int r;

        if ((r = needs_check(common, e)) < 0)
                return r;
        if (root_path(file, common->root, config_file) < 0)
                return error_set(e, EXIT_INPUT, "--root: the path is too long");
        if ((r = config_load(file, &flags, ret, e)) < 0)
                return r;
        if (!(*ret)->cluster)
                return error_set(
                        e, EXIT_INPUT,
                        "cannot create a kubeconfig: %s configures a VIP for other services, without "
                        "Kubernetes",
                        file);
        /* Without an endpoint, the server is the node IP. */
        return (*ret)->endpoint_host || (*ret)->advertise_address ? 0 : config_resolve(*ret, e);
}

static int run(const struct common *common, const char *config_file, const char *ttl, bool ignore_clock,
               struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        CLEANUP(secret_freep) char *text = NULL;
        struct pki_error why = { 0 };
        char date[TIME_TEXT_SIZE];
        struct pki_params p;
        unsigned ttl_s = 0;
        time_t ends;
        int r;

        if (ttl) {
                if ((r = parse_ttl(ttl, &ttl_s, e)) < 0)
                        return r;
        }
        if ((r = load(common, config_file, &c, e)) < 0)
                return r;
        /* No file changes, and the administrator may need the access to correct another master. */
        if (!ignore_clock &&
            (r = clock_require(common->root, c, CLOCK_DISPUTED, "sign a certificate", e)) < 0)
                return r;
        if ((r = secret_output_protect(e)) < 0)
                return r;
        p = leaves_params(common->root, c);
        p.leaf_s = ttl_s ? ttl_s : p.leaf_s;
        if (pki_admin_kubeconfig(&p, &text, &ends, &why) < 0)
                return error_from_pki(e, EXIT_FAILED, &why);
        if (fputs(text, stdout) == EOF || fflush(stdout) == EOF)
                return error_errno(e, -errno, NULL, "failed to write the kubeconfig");
        time_text((struct timespec){ .tv_sec = ends }, date);
        fprintf(stderr,
                "This kubeconfig has full access to the cluster until %.10s %.5s UTC%s. Keep it secret.\n",
                date, date + 11, ends < p.now + p.leaf_s ? ", when the cluster's CA expires" : "");
        return 0;
}

int certs_kubeconfig(int argc, char **argv) {
        const char *config_file = TRIARCH_CONFIG_FILE, *ttl = NULL;
        bool ignore_clock = false;
        const struct binding table[] = {
                { "ttl", &ttl }, { "config", &config_file }, { "ignore-clock", &ignore_clock }, { 0 }
        };
        struct common common = { .without = OPT_NO_JSON };
        struct error e = { .status = EXIT_FAILED };
        int r = command_parse_only(argc, argv, "certs kubeconfig", table, &common, &e);

        if (r == 0)
                r = run(&common, config_file, ttl, ignore_clock, &e);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
