/* Which processes are a static pod's: the kernel's files are stand-ins below a root of the test's own, the
 * process is a child of it. */
#include "agent/base/util/file.h"
#include "agent/lifecycle/adopt/pod.h"
#include "tests/unit/tmpdir.h"
#include <signal.h>
#include <sys/wait.h>

#define STATIC_ID "0123456789abcdef0123456789abcdef"
#define OTHER_ID  "12345678-1234-1234-1234-123456789abc"

static void write_text(void *dir, const char *name, const char *text) {
        char path[PATH_MAX], parent[PATH_MAX];

        tmp_path(dir, name, path);
        snprintf(parent, sizeof parent, "%.*s", (int)(strrchr(path, '/') - path), path);
        assert_int_equal(file_mkdir_p(parent, 0700), 0);
        assert_int_equal(file_write(path, 0600, (gid_t)-1, text, strlen(text), 0), 0);
}

static void put_process(void *dir, pid_t pid, const char *id) {
        char name[64], text[256];

        snprintf(name, sizeof name, "proc/%d/cgroup", (int)pid);
        snprintf(text, sizeof text, "0::/kubepods.slice/kubepods-pod%s.slice/cri-containerd-1.scope\n", id);
        write_text(dir, name, text);
}

static int signal_in(void *state, const char *manifest, int signal) {
        pid_t pid = fork();
        int status;

        if (pid == 0)
                _exit(chroot(state) < 0 || chdir("/") < 0 ? 99 : pod_signal(manifest, signal));
        assert_int_equal(waitpid(pid, &status, 0), pid);
        assert_true(WIFEXITED(status));
        return WEXITSTATUS(status);
}

static pid_t sleeper(void) {
        pid_t pid = fork();

        if (pid == 0)
                for (;;)
                        pause();
        return pid;
}

/* A pod of the API server's with a name that begins alike, as a DaemonSet makes, is another one. */
static void its_own_processes_alone(void **state) {
        pid_t own = sleeper(), other = sleeper();
        char name[64];
        int status;

        write_text(*state, "m/k.yaml", "kind: Pod\nmetadata: {name: keepalived, namespace: kube-system}\n");
        put_process(*state, own, STATIC_ID);
        put_process(*state, other, OTHER_ID);
        assert_int_equal(signal_in(*state, "/m/k.yaml", 0), 0); /* no folder of the kubelet's yet */
        write_text(*state, "var/log/pods/kube-system_keepalived-n1_" STATIC_ID "/x", "");
        write_text(*state, "var/log/pods/kube-system_keepalived-x7k2p_" OTHER_ID "/x", "");
        assert_int_equal(signal_in(*state, "/m/k.yaml", 0), 1);
        assert_int_equal(signal_in(*state, "/m/none.yaml", 0), 0);
        assert_int_equal(signal_in(*state, "/m/k.yaml", SIGSTOP), 1);
        assert_int_equal(waitpid(own, &status, WUNTRACED), own);
        assert_true(WIFSTOPPED(status));
        assert_int_equal(waitpid(other, &status, WUNTRACED | WNOHANG), 0);
        snprintf(name, sizeof name, "proc/%d/status", (int)own);
        write_text(*state, name, "Name:\tkeepalived\nSigPnd:\t0000000000004000\nShdPnd:\t0000000000000000\n");
        assert_int_equal(signal_in(*state, "/m/k.yaml", POD_ASKED), 0);
        write_text(*state, name, "Name:\tkeepalived\nShdPnd:\t0000000000004000\nSigBlk:\t0000000000000000\n");
        assert_int_equal(signal_in(*state, "/m/k.yaml", POD_ASKED), 1);
        kill(own, SIGKILL);
        kill(other, SIGKILL);
        assert_int_equal(waitpid(own, &status, 0), own);
        assert_int_equal(waitpid(other, &status, 0), other);
        assert_int_equal(signal_in(*state, "/m/k.yaml", 0), 0);
}

int main(void) {
        const struct CMUnitTest tests[] = { tmp_test(its_own_processes_alone) };

        if (geteuid() != 0) {
                fprintf(stderr, "needs root, for a root directory of its own\n");
                return 77;
        }
        return cmocka_run_group_tests(tests, NULL, NULL);
}
