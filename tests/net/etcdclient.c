/* agent/base/clients/etcd.h from the command line, and the certificates that an etcd needs, for tests with a
 * real one.
 *
 * etcdclient certs DIR NODE ADDRESS
 * etcdclient reconcile ROOT once | fetch | enter | leave | return | rotate
 *     with ROOT/etc/triarch/config.yaml
 * etcdclient join ROOT ADDRESS add | started | promote | WORD ENDPOINT...
 *     one step of a join, also by its word in the journal, with the same file
 * etcdclient enrol ROOT NAME ADDRESS master | worker MASTER TOKEN CA-HASH
 *     a whole join below ROOT, until it needs what runs on no tree
 * etcdclient reset ROOT
 *     this machine's membership, as reset takes it back
 * etcdclient not-ready ROOT NAME
 *     marks the Node, as the reset of a worker does
 * etcdclient ENDPOINT CA CERT KEY list | list-local | add-learner URL | promote ID | remove ID | get KEY |
 *     delete KEY | put KEY REVISION VALUE | watch PREFIX AFTER MS
 *
 * Members come one a line: ID NAME PEER-URL voter|learner. A failure comes as its errno and message. */
#include "agent/base/clients/etcd_kv.h"
#include "agent/setup/join/etcd_add.h"
#include "agent/setup/join/etcd_vote.h"
#include "agent/setup/join/run.h"
#include "agent/setup/reset/steps.h"
#include "agent/state/members/lost.h"
#include "agent/state/members/reconcile.h"
#include <errno.h>
#include <inttypes.h>
#include <time.h>

#if !__GLIBC_PREREQ(2, 32) /* Debian 11, where this program is built but no test runs it */
#define strerrorname_np strerror
#endif

enum { TIMEOUT_MS = 9000 };

static int make_certs(const char *dir, const char *node, const char *address) {
        static const char *const names[] = { "etcd-ca",        "etcd-server",
                                             "etcd-peer",      "etcd-healthcheck-client",
                                             "front-proxy-ca", "front-proxy-client" };
        const struct pki_params p = {
                .root = dir,
                .cert_dir = "/pki",
                .kube_dir = "/kube",
                .node_name = node,
                .cluster_name = "kubernetes",
                .advertise_address = address,
                .bind_port = 6443,
                .endpoint_host = address,
                .endpoint_port = 6443,
                .service_ip = "10.96.0.1",
                .dns_domain = "cluster.local",
                .alg = PKI_ECDSA_P256,
                .now = time(NULL),
        };
        struct pki_error e;

        for (size_t i = 0; i < ARRAY_SIZE(names); i++)
                if (pki_certs_ensure(&p, names[i], NULL, NULL, &e) < 0) {
                        fprintf(stderr, "%s: %s %s\n", names[i], e.file, e.reason);
                        return 1;
                }
        return 0;
}

static void print_members(const struct etcd_members *m) {
        for (size_t i = 0; i < m->n; i++)
                printf("%" PRIu64 " %s %s %s\n", m->v[i].id, *m->v[i].name ? m->v[i].name : "-",
                       m->v[i].peer_url, m->v[i].learner ? "learner" : "voter");
}

static int run_kv(const struct etcd_client *c, char **args, int n, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        int r = -EINVAL;

        if (!strcmp(args[0], "get") && n == 2 && (r = etcd_get(c, args[1], &v, e)) == 0)
                printf("%" PRIu64 " %zu %s\n", v.revision, v.size, v.data ? v.data : "none");
        else if (!strcmp(args[0], "put") && n == 4 &&
                 (r = etcd_put_if(c, args[1], strtoull(args[2], NULL, 10), args[3], strlen(args[3]), e)) >= 0)
                puts(r ? "written" : "somebody was faster");
        else if (!strcmp(args[0], "watch") && n == 4 &&
                 (r = etcd_watch(c, args[1], strtoull(args[2], NULL, 10), (unsigned)atoi(args[3]), e)) >= 0)
                puts(r ? "changed" : "not changed");
        else if (!strcmp(args[0], "delete") && n == 2)
                r = etcd_delete(c, args[1], e);
        return r;
}

static int run(const struct etcd_client *c, const char *verb, const char *arg, struct error *e) {
        struct etcd_members members = { 0 };
        uint64_t id = 0;
        int r = -EINVAL;

        if (!strcmp(verb, "list"))
                r = etcd_member_list(c, &members, e);
        else if (!strcmp(verb, "list-local"))
                r = etcd_member_list_local(c, &members, e);
        else if (!strcmp(verb, "add-learner"))
                r = etcd_member_add_learner(c, arg, &id, &members, e);
        else if (!strcmp(verb, "promote"))
                r = etcd_member_promote(c, strtoull(arg, NULL, 10), e);
        else if (!strcmp(verb, "remove"))
                r = etcd_member_remove(c, strtoull(arg, NULL, 10), e);
        if (r == 0 && id)
                printf("added %" PRIu64 "\n", id);
        print_members(&members);
        return r;
}

static void say(void *userdata, const char *text) {
        (void)userdata;
        puts(text);
}

static int give_others_up(struct reconcile *x, struct error *e) {
        return lost_recover(x->root, x->config, NULL, e);
}

/* One call of agent/state/members/reconcile.h: what it changed, then its answer. */
static int run_reconcile(const char *root, const char *verb, struct error *e) {
        static const struct {
                const char *verb;
                int (*run)(struct reconcile *x, struct error *e);
        } verbs[] = {
                { "once", reconcile_once },          { "fetch", reconcile_fetch },
                { "enter", reconcile_enter },        { "leave", reconcile_leave },
                { "rotate", reconcile_rotate_keys }, { "return", reconcile_return },
                { "recover", give_others_up },
        };
        CLEANUP(config_freep) struct config *c = NULL;
        char file[PATH_MAX];
        struct reconcile x;
        int r;

        snprintf(file, sizeof file, "%s/etc/triarch/config.yaml", root);
        if ((r = config_load(file, NULL, &c, e)) < 0 || (r = reconcile_init(&x, root, c, NULL, e)) < 0)
                return r;
        x.say = say;
        for (size_t i = 0; i < ARRAY_SIZE(verbs); i++)
                if (!strcmp(verbs[i].verb, verb)) {
                        *e = (struct error){ 0 };
                        r = verbs[i].run(&x, e);
                        printf("%d%s%s\n", r, r == 0 && *e->message ? " " : "", r == 0 ? e->message : "");
                        return r;
                }
        return -EINVAL;
}

static int run_reset(const char *root, struct error *e) {
        CLEANUP(reset_done) struct reset r;
        int k = reset_load(root, NULL, &r, e);

        if (k < 0)
                return k;
        reset_identify(&r, NULL);
        reset_vip_member(&r);
        if ((k = reset_etcd_member(&r, join_leave_by_journal, e)) < 0)
                return k;
        reset_print_spared(&r);
        printf("%s\n", r.journal.left ? "others are left" : "nobody is left");
        return getenv("RESET_FILES") ? reset_files(&r, e) : 0;
}

static int run_not_ready(const char *root, const char *name) {
        struct reset r = { .root = root, .worker = true };

        snprintf(r.node_name, sizeof r.node_name, "%s", name);
        reset_node_not_ready(&r);
        return r.warnings > 0;
}

/* A step of a join whose journal names these endpoints of etcd. */
static int run_join(char **args, int n, struct error *e) {
        static const struct {
                const char *verb;
                int (*run)(struct join *j, struct error *e);
        } steps[] = { { "add", join_etcd_add },
                      { "started", join_etcd_started },
                      { "promote", join_etcd_promote } };
        struct join j = { .root = args[0] };
        char file[PATH_MAX];
        int r;

        snprintf(file, sizeof file, "%s/etc/triarch/config.yaml", args[0]);
        if ((r = config_load(file, NULL, &j.config, e)) < 0)
                return r;
        j.ctx = (struct phase_ctx){ .root = j.root, .config = j.config, .join = true };
        snprintf(j.state.node_name, sizeof j.state.node_name, "%s", j.config->node_name);
        snprintf(j.state.address, sizeof j.state.address, "%s", args[1]);
        for (int i = 3; i < n && j.state.n_endpoints < ETCD_MAX_MEMBERS; i++)
                snprintf(j.state.endpoints[j.state.n_endpoints++], sizeof j.state.endpoints[0], "%s",
                         args[i]);
        r = -EINVAL;
        for (size_t i = 0; i < ARRAY_SIZE(steps); i++)
                if (!strcmp(steps[i].verb, args[2]))
                        r = steps[i].run(&j, e);
        for (const struct join_step *step = join_steps(ENROLL_MASTER); step->word; step++)
                if (!strcmp(step->word, args[2]))
                        r = step->run(&j, e);
        if (r == 0)
                puts(*j.state.initial_cluster ? j.state.initial_cluster : "done");
        join_done(&j);
        return r;
}

/* args: as above, from ROOT on. */
static int run_enrol(char **args, struct error *e) {
        struct join j = {
                .root = args[0],
                .flags = { .node_name = args[1], .advertise_address = args[2] },
                .worker = !strcmp(args[3], "worker"),
                .host = args[4],
                .port = 7644,
                .token = args[5],
                .pins = { .n = 1 },
        };
        int r;

        snprintf(j.pins.v[0], sizeof j.pins.v[0], "%s", args[6]);
        r = join_run(&j, e);
        join_done(&j);
        return r;
}

int main(int argc, char **argv) {
        struct etcd_client c;
        struct error e = { 0 };
        int r;

        if (argc == 5 && !strcmp(argv[1], "certs"))
                return make_certs(argv[2], argv[3], argv[4]);
        if (argc == 4 && !strcmp(argv[1], "not-ready"))
                return run_not_ready(argv[2], argv[3]);
        if ((argc == 4 && !strcmp(argv[1], "reconcile")) || (argc == 3 && !strcmp(argv[1], "reset"))) {
                r = argc == 3 ? run_reset(argv[2], &e) : run_reconcile(argv[2], argv[3], &e);
                if (r < 0)
                        printf("%s: %s\n", strerrorname_np(-r), e.message);
                return r < 0;
        }
        if (argc < 6)
                return EXIT_INPUT;
        if (!strcmp(argv[1], "join") || (!strcmp(argv[1], "enrol") && argc == 9)) {
                r = *argv[1] == 'j' ? run_join(argv + 2, argc - 2, &e) : run_enrol(argv + 2, &e);
                if (r < 0)
                        printf("%s: %s\n", strerrorname_np(-r), e.message);
                return r < 0;
        }
        c = (struct etcd_client){ argv[1], argv[2], argv[3], argv[4], .timeout_ms = TIMEOUT_MS };
        if (!strcmp(argv[5], "get") || !strcmp(argv[5], "put") || !strcmp(argv[5], "watch") ||
            !strcmp(argv[5], "delete"))
                r = run_kv(&c, argv + 5, argc - 5, &e);
        else
                r = run(&c, argv[5], argc > 6 ? argv[6] : "0", &e);
        if (r < 0)
                printf("%s: %s\n", strerrorname_np(-r), e.message);
        return r < 0;
}
