/* wait-control-plane: each component is asked where its manifest makes it listen, and the one that does not
 * come is named. The phase runs in a child whose root is the test's directory. */
#include "agent/setup/init/phase.h"
#include "tests/unit/enroll_service.h"
#include "tests/unit/kube_server.h"
#include <sys/mman.h>

enum { LIMIT_S = 45 };
#define OK   "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\nok"
#define SICK "HTTP/1.1 500 Internal Server Error\r\nConnection: close\r\n\r\nnot yet"

static const char config_text[] =
        "apiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\n"
        "localAPIEndpoint: {advertiseAddress: 172.18.0.154}\nnodeRegistration: {name: host1}\n---\n"
        "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n"
        "controlPlaneEndpoint: 172.18.0.192:6443\n";

struct outcome {
        int r;
        struct error e;
};

/* In a child, at the API server of this port. */
static struct outcome run(void *state, uint16_t port, unsigned limit_s) {
        struct outcome *shared =
                mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
        CLEANUP(config_freep) struct config *c = NULL;
        struct phase_ctx ctx = { .root = "" };
        struct outcome result;
        struct error e = { 0 };
        int status;
        pid_t pid;

        assert_ptr_not_equal(shared, MAP_FAILED);
        assert_int_equal(config_parse(config_text, sizeof config_text - 1, "t", NULL, &c, &e), 0);
        free(c->advertise_address);
        c->advertise_address = strdup("127.0.0.1");
        c->bind_port = port;
        c->timeouts.control_plane_us = limit_s * 1000000;
        ctx.config = c;
        fflush(NULL);
        if ((pid = fork()) == 0) {
                alarm(LIMIT_S);
                shared->r = chroot(state) < 0 ? -errno : phase_wait(&ctx, NULL, &shared->e);
                _exit(0);
        }
        assert_int_equal(waitpid(pid, &status, 0), pid);
        assert_true(WIFEXITED(status));
        result = *shared;
        munmap(shared, sizeof *shared);
        return result;
}

static void put_pod(void *state, const char *name, const char *flags, const char *path) {
        char file[128], real[PATH_MAX], text[512];

        snprintf(file, sizeof file, "/etc/kubernetes/manifests/%s.yaml", name);
        snprintf(text, sizeof text,
                 "spec:\n  containers:\n  - command: [%s, %s]\n    livenessProbe: {httpGet: {path: %s}}\n",
                 name, flags, path);
        tmp_path(state, file, real);
        *strrchr(real, '/') = '\0';
        assert_int_equal(file_mkdir_p(real, 0755), 0);
        real[strlen(real)] = '/';
        assert_int_equal(file_write(real, 0600, (gid_t)-1, text, strlen(text), 0), 0);
}

static void test_all_are_waited_for(void **state) {
        static const char *const once[] = { OK, NULL }, *const later[] = { SICK, HANG_UP, OK, NULL };
        struct kube_server api, manager, scheduler;
        char flags[64];
        struct outcome o;

        server_make_pki(*state);
        server_start(&api, *state, once);
        server_start(&manager, *state, once);
        server_start(&scheduler, *state, later);
        snprintf(flags, sizeof flags, "--secure-port=%u", manager.port);
        put_pod(*state, "kube-controller-manager", flags, "/healthz");
        snprintf(flags, sizeof flags, "--bind-address=0.0.0.0, --secure-port=%u", scheduler.port);
        put_pod(*state, "kube-scheduler", flags, "/livez");
        o = run(*state, api.port, LIMIT_S);
        if (o.r < 0)
                fail_msg("%s", o.e.message);
        server_stop(&api);
        server_stop(&manager);
        server_stop(&scheduler);
        assert_non_null(strstr(api.asked, "GET /livez "));
        assert_string_equal(manager.asked, "anonymous GET /healthz - \n");
        assert_string_equal(scheduler.asked, "anonymous GET /livez - \nanonymous GET /livez - \n"
                                             "anonymous GET /livez - \n");
}

static void test_who_does_not_come_is_named(void **state) {
        static const char *const once[] = { OK, NULL };
        struct kube_server api;
        struct outcome o;

        server_make_pki(*state);
        server_start(&api, *state, once);
        put_pod(*state, "kube-controller-manager", "--secure-port=0", "/healthz"); /* listens nowhere */
        put_pod(*state, "kube-scheduler", "--bind-address=::1, --secure-port=1", "/livez");
        o = run(*state, api.port, 1);
        server_stop(&api);
        assert_int_equal(o.r, -ETIMEDOUT);
        if (!strstr(o.e.message, "kube-scheduler at https://[::1]:1/livez is not healthy after 1 s") ||
            !strstr(o.e.message, "/var/log/pods/kube-system_kube-scheduler-host1_*/kube-scheduler"))
                fail_msg("%s", o.e.message);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_all_are_waited_for),
                tmp_test(test_who_does_not_come_is_named),
        };

        signal(SIGPIPE, SIG_IGN);
        if (own_network() < 0) {
                fprintf(stderr, "needs root, for a network namespace of its own\n");
                return 77;
        }
        return cmocka_run_group_tests(tests, NULL, NULL);
}
