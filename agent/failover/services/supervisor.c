#include "agent/failover/services/supervisor.h"
#include "agent/base/clients/kube_apply.h"
#include "agent/base/clients/kube_watch.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/wait.h"
#include "agent/base/config/service_loop.h"
#include "agent/base/util/file.h"
#include "agent/failover/services/allocator.h"
#include "agent/failover/services/claims.h"
#include "agent/failover/services/objects.h"
#include "agent/state/members/self.h"
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>

enum { CA_MAX = 1 << 20, CHECK_US = 50000000, POLL_MS = 5000 };

/* Uses the control plane endpoint: a master whose own API server is down must still learn about new
 * Services. */
static int open_api(const struct config *c, struct kube **ret, struct error *e) {
        char url[CONFIG_URL_SIZE];
        int r = kube_open(KUBE_ADMIN_CONF, config_endpoint_url(c, url), ret, e);

        if (r == 0)
                kube_limits(*ret, ALLOCATOR_CALL_MS, 0);
        return r;
}

static const char *pool_text(const struct pool *p, char out[POOL_MAX * INET6_ADDRSTRLEN + 1]) {
        char *end = out;

        *out = '\0';
        for (size_t i = 0; i < p->n; i++)
                end = stpcpy(stpcpy(end, vrrp_ip_text(&p->v[i]).v), ",");
        return out;
}

/* Prepares the cluster, and builds the allocator's input. *ret is secret. */
static int prepare(const struct config *c, char **ret, struct error *e) {
        const struct kube_ref account = { "v1", "ServiceAccount", SERVICES_NAMESPACE, SERVICES_OBJECT };
        char url[CONFIG_URL_SIZE], path[PATH_MAX], pool[POOL_MAX * INET6_ADDRSTRLEN + 1];
        CLEANUP(kube_freep) struct kube *k = NULL;
        CLEANUP(jread_decref) json_t *input = NULL;
        CLEANUP(secret_freep) char *token = NULL;
        CLEANUP(freep) char *ca = NULL;
        int r;

        if ((r = open_api(c, &k, e)) < 0 || (r = service_objects_apply(k, c, e)) < 0 ||
            (r = kube_request_token(k, &account, ALLOCATOR_TOKEN_S, &token, e)) < 0)
                return r;
        snprintf(path, sizeof path, "%s/ca.crt", c->cert_dir);
        if ((r = file_read(path, CA_MAX, &ca, NULL)) < 0)
                return error_errno(e, r, path, "failed to read");
        input = json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:b}", "server", config_endpoint_url(c, url), "ca",
                          ca, "token", token, "node", c->node_name, "socket", c->socket_path, "pool",
                          pool_text(&c->pool, pool), "classOnly", c->service_class_only);
        *ret = input ? json_dumps(input, JSON_COMPACT) : NULL;
        return *ret ? 0 : error_memory(e);
}

/* ---- the child process ---- */

/* Executes the program again instead of only forking, so that the child's memory never had root's keys. */
static int spawn(int fd, pid_t *ret) {
        char *const argv[] = { (char *)"triarch", (char *)"services", (char *)"allocate", NULL };
        posix_spawn_file_actions_t actions;
        int r = posix_spawn_file_actions_init(&actions);

        if (r != 0)
                return -r;
        if ((r = posix_spawn_file_actions_adddup2(&actions, fd, STDIN_FILENO)) == 0 &&
            (r = posix_spawn_file_actions_adddup2(&actions, fd, STDOUT_FILENO)) == 0)
                r = posix_spawn(ret, "/proc/self/exe", &actions, NULL, argv, environ);
        posix_spawn_file_actions_destroy(&actions);
        return -r;
}

/* Stores the table as this process renders it, so that the allocator cannot choose the file's bytes. */
static int store_table(const char *line, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        struct service_table table;
        int r = table_parse(line, strlen(line), &table);

        if (r < 0)
                return error_set(e, EXIT_FAILED, "the allocator sent an invalid table");
        if (!(text = table_render(&table)))
                return error_memory(e);
        r = file_write_text(TRIARCH_SERVICES_FILE, 0644, text);
        return r < 0 ? error_errno(e, r, TRIARCH_SERVICES_FILE, "failed to write") : 0;
}

/* The allocator would notice neither a deleted policy nor a deleted table. A new one restores both. */
static bool has_lost_anything(const struct config *c, bool has_stored) {
        CLEANUP(jread_decref) json_t *objects = NULL;
        CLEANUP(kube_freep) struct kube *k = NULL;
        struct error unused;

        if (has_stored && !root_has("", TRIARCH_SERVICES_FILE))
                return true;
        return open_api(c, &k, &unused) == 0 && service_objects(c, &objects, &unused) == 0 &&
               kube_lacks_any(k, objects);
}

/* Sends the input, and stores the tables until the allocator exits, or must start again. */
static int converse(const struct config *c, FILE *f, const char *input, struct error *e) {
        struct waiting check = wait_begin(CHECK_US, 0);
        char line[TABLE_TEXT_MAX];
        bool has_stored = false;
        int r;

        if (send(fileno(f), input, strlen(input), MSG_NOSIGNAL) < 0 || shutdown(fileno(f), SHUT_WR) < 0)
                return error_errno(e, -errno, NULL, "failed to write to the allocator");
        setvbuf(f, NULL, _IONBF, 0); /* poll() would not see a line in the buffer */
        for (;;) {
                if (wait_is_over(&check)) {
                        if (has_lost_anything(c, has_stored))
                                return 0;
                        check = wait_begin(CHECK_US, 0);
                }
                if (poll(&(struct pollfd){ fileno(f), POLLIN, 0 }, 1, POLL_MS) <= 0)
                        continue;
                if (!fgets(line, sizeof line, f))
                        return 0;
                if ((r = store_table(line, e)) < 0)
                        return r;
                has_stored = true;
        }
}

static int run_allocator(const struct config *c, struct error *e) {
        CLEANUP(secret_freep) char *input = NULL;
        CLEANUP(fclosep) FILE *f = NULL;
        int fds[2], r = prepare(c, &input, e);
        pid_t pid = 0;

        if (!input)
                return r;
        if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) < 0)
                return error_errno(e, -errno, NULL, "failed to start the allocator");
        if (!(f = fdopen(fds[0], "r")))
                close(fds[0]);
        r = f ? spawn(fds[1], &pid) : -ENOMEM;
        close(fds[1]);
        if (r < 0)
                return error_errno(e, r, NULL, "failed to start the allocator");
        r = converse(c, f, input, e);
        kill(pid, SIGKILL);
        waitpid(pid, NULL, 0);
        return r;
}

/* ---- the service ---- */

/* The table shows that this master had a pool. A master that never had one sends no request. */
static int clean_up(const struct config *c, struct error *e) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        int r;

        if (!root_has("", TRIARCH_SERVICES_FILE))
                return 0;
        if ((r = open_api(c, &k, e)) < 0 || (r = service_objects_delete(k, c, e)) < 0)
                return r;
        r = file_remove(TRIARCH_SERVICES_FILE);
        return r < 0 ? error_errno(e, r, TRIARCH_SERVICES_FILE, "failed to remove") : 0;
}

static int attempt(struct config *c, void *userdata, struct error *e) {
        char *logged = userdata;
        int r;

        if (c->witness)
                return SERVICE_LOOP_EXIT;
        r = self_require(c, e);
        if (r == 0)
                r = c->pool.n ? run_allocator(c, e) : clean_up(c, e);
        if (r < 0 && strcmp(logged, e->message) != 0)
                error_print(e);
        snprintf(logged, sizeof e->message, "%s", r < 0 ? e->message : "");
        return r == 0 && c->pool.n == 0 ? SERVICE_LOOP_EXIT : ALLOCATOR_RETRY_MS;
}

int supervisor_run(struct error *e) {
        char logged[sizeof e->message] = "";

        return service_loop_run(attempt, logged, e);
}
