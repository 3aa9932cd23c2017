/* `triarch check`, and the internal command that its pods run. */
#include "agent/base/clients/curl.h"
#include "agent/base/common/decimal.h"
#include "agent/base/common/duration.h"
#include "agent/base/common/paths.h"
#include "agent/cli/command.h"
#include "agent/cli/common/maintenance.h"
#include "agent/cli/common/print_json.h"
#include "agent/cli/common/table.h"
#include "agent/cli/needs.h"
#include "agent/cli/parse.h"
#include "agent/diagnostics/check/diagnosis.h"
#include "agent/diagnostics/check/run.h"
#include <errno.h>

static const struct {
        const char *word, *conclusion;
        enum exit_status status;
} results[] = {
        [CHECK_PASSED] = { "passed", "The check passed", EXIT_DONE },
        [CHECK_WARNING] = { "warning", "The check passed with warnings", EXIT_DONE },
        [CHECK_SKIPPED] = { "skipped", "Nothing failed, but the check is incomplete", EXIT_PREFLIGHT },
        [CHECK_FAILED] = { "failed", "The check failed", EXIT_FAILED },
};

enum { ADDON_TIMEOUT_S = 60 }; /* they start one after the other */

static volatile sig_atomic_t stop_signal;

static void print_text(const struct check_survey *s, const struct check_diagnosis *d) {
        struct table t = { .columns = 3 };

        TABLE_CELLS(&t, "TEST", "RESULT", "DETAILS");
        for (const struct check_verdict *v = d->tests; v < d->tests + CHECK_TESTS; v++)
                TABLE_CELLS(&t, v->name, results[v->result].word, v->summary);
        table_flush(&t, stdout);
        for (const struct check_verdict *v = d->tests; v < d->tests + CHECK_TESTS; v++)
                for (const struct check_finding *f = v->findings; f < v->findings + v->n_findings; f++)
                        printf("\n%s %s %s\n  Likely cause: %s\n", v->name, results[f->result].word,
                               f->message, f->cause);
        printf("\n%s.\n", results[d->result].conclusion);
        if (s->n_nodes == s->cluster_nodes)
                return;
        printf("It covered %zu of %zu nodes:", s->n_nodes, s->cluster_nodes);
        for (size_t i = 0; i < s->n_nodes; i++)
                printf("%s %s", i ? "," : "", s->nodes[i].name);
        puts(". Choose other workers with --nodes.");
}

static json_t *names_json(const struct check_survey *s, check_node_set nodes) {
        json_t *names = json_array();

        for (size_t i = 0; i < s->n_nodes; i++)
                if (nodes & CHECK_NODE(i))
                        json_array_append_new(names, json_string(s->nodes[i].name));
        return names;
}

static json_t *verdict_json(const struct check_survey *s, const struct check_verdict *v) {
        json_t *findings = json_array();

        for (const struct check_finding *f = v->findings; f < v->findings + v->n_findings; f++)
                json_array_append_new(findings,
                                      json_pack("{s:s, s:o, s:s, s:s}", "result", results[f->result].word,
                                                "nodes", names_json(s, f->nodes), "message", f->message,
                                                "cause", f->cause));
        return json_pack("{s:s, s:s, s:b, s:s, s:o, s:o}", "name", v->name, "result", results[v->result].word,
                         "applies", v->applies, "message", v->summary, "untestedNodes",
                         names_json(s, v->untested), "findings", findings);
}

static json_t *diagnosis_json(const struct check_survey *s, const struct check_diagnosis *d) {
        json_t *tests = json_array();

        for (size_t i = 0; i < CHECK_TESTS; i++)
                json_array_append_new(tests, verdict_json(s, &d->tests[i]));
        return json_pack("{s:s, s:o, s:I, s:o}", "result", results[d->result].word, "nodes",
                         names_json(s, UINT64_MAX), "clusterNodes", (json_int_t)s->cluster_nodes, "tests",
                         tests);
}

static void on_stop(int number) {
        stop_signal = number;
}

static void catch_signals(void) {
        static const int numbers[] = { SIGINT, SIGTERM, SIGHUP };

        for (size_t i = 0; i < ARRAY_SIZE(numbers); i++)
                if (signal(numbers[i], on_stop) == SIG_IGN && numbers[i] == SIGHUP) /* nohup */
                        signal(SIGHUP, SIG_IGN);
        signal(SIGPIPE, SIG_IGN);
}

/* Returns the exit status, or a negative errno. */
static int check(const struct check_options *options, bool json, struct error *e) {
        CLEANUP(freep) struct check_diagnosis *d = malloc(sizeof *d);
        CLEANUP(freep) struct check_survey *s = calloc(1, sizeof *s);
        CLEANUP(config_freep) struct config *c = NULL;
        int r;

        if (!s || !d)
                return error_memory(e);
        if (access(KUBE_ADMIN_CONF, F_OK) < 0 && errno == ENOENT)
                return error_set(e, EXIT_FAILED,
                                 KUBE_ADMIN_CONF " does not exist. Run `triarch check` on a master");
        if ((r = maintenance_config(&c, e)) < 0)
                return r;
        s->config = c;
        catch_signals();
        if ((r = check_run(s, options, e)) < 0)
                return r;
        if (check_diagnose(s, d) < 0)
                return error_memory(e);
        if (!json)
                print_text(s, d);
        else if ((r = print_json(diagnosis_json(s, d), e)) < 0)
                return r;
        return (int)results[d->result].status;
}

static int read_options(const char *timeout, struct check_options *options, struct error *e) {
        const char *image = options->image;
        uint64_t us;

        if (duration_parse(timeout ?: "30s", &us) < 0 || us < 1000000 || us / 1000000 > 3600)
                return error_set(e, EXIT_INPUT,
                                 "--timeout: invalid value \"%s\": expected a duration from 1s to 1h",
                                 timeout);
        if (image && (!*image || strpbrk(image, " \t\r\n")))
                return error_set(
                        e, EXIT_INPUT,
                        "--image: invalid value \"%s\": expected a name such as registry.k8s.io/pause:3.10",
                        image);
        options->start_timeout_s = (unsigned)(us / 1000000);
        options->addon_timeout_s = timeout ? options->start_timeout_s : ADDON_TIMEOUT_S;
        return 0;
}

int cmd_check(int argc, char **argv) {
        struct check_options options = { .stop = &stop_signal };
        struct common common = { .without = OPT_NO_ROOT };
        const char *timeout = NULL;
        const struct binding table[] = {
                { "nodes", &options.nodes },
                { "image", &options.image },
                { "timeout", &timeout },
                { 0 },
        };
        struct error e;
        int r = command_parse_only(argc, argv, "check", table, &common, &e);

        if (r != 0)
                return r < 0 ? error_print(&e) : EXIT_DONE;
        if (read_options(timeout, &options, &e) < 0 || needs_check(&common, &e) < 0)
                return error_print(&e);
        options.quiet = common.json;
        curl_global_init(CURL_GLOBAL_DEFAULT);
        if ((r = check(&options, common.json, &e)) < 0)
                r = error_print(&e);
        curl_global_cleanup();
        return stop_signal ? 128 + stop_signal : r;
}

static int read_probe(char *const words[3], struct check_probe *p, struct error *e) {
        uint64_t port;

        if (!decimal_parse(words[2], 0, UINT16_MAX, &port))
                return error_set(e, EXIT_INPUT, "check-probe: \"%s\" is not a valid port", words[2]);
        *p = (struct check_probe){ .port = (uint16_t)port };
        while (p->kind < CHECK_KINDS && strcmp(words[0], check_kind_names[p->kind]) != 0)
                p->kind++;
        snprintf(p->target, sizeof p->target, "%s", words[1]);
        return 0;
}

static int probe(const struct common *common, const char *path, struct error *e) {
        struct check_probe probes[CHECK_POD_PROBES];
        size_t n = (size_t)common->n_args / 3;
        CLEANUP(freep) char *message = NULL;
        int r;

        if (n == 0 || n > CHECK_POD_PROBES || common->n_args % 3 != 0)
                return error_set(e, EXIT_INPUT, "check-probe: expected KIND TARGET PORT, up to %d times",
                                 CHECK_POD_PROBES);
        for (size_t i = 0; i < n; i++)
                if ((r = read_probe(common->args + 3 * i, &probes[i], e)) < 0)
                        return r;
        if (path && !freopen(path, "we", stdout)) /* a mount point, which cannot be replaced atomically */
                return error_errno(e, -errno, path, "failed to open the file");
        curl_global_init(CURL_GLOBAL_DEFAULT);
        check_probes_run(probes, n);
        curl_global_cleanup();
        if (!(message = check_readings_format(probes, n)))
                return error_memory(e);
        puts(message);
        return 0;
}

int cmd_check_probe(int argc, char **argv) {
        const char *path = NULL;
        bool serve = false;
        const struct binding table[] = { { "serve", &serve }, { "results", &path }, { 0 } };
        struct common common;
        struct error e;
        int r = command_parse(argc, argv, "check-probe", table, &common, &e);

        signal(SIGTERM, _exit); /* PID 1 ignores a signal that has no handler */
        signal(SIGPIPE, SIG_IGN);
        if (r == 0 && (r = opt_refuse(&common, OPT_NO_JSON | OPT_NO_ROOT, "check-probe", &e)) == 0)
                r = serve ? check_serve(&e) : probe(&common, path, &e);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
