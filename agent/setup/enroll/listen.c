#include "agent/base/common/monotonic.h"
#include "agent/setup/enroll/server.h"
#include "agent/setup/enroll/sources.h"
#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <syslog.h>
#include <systemd/sd-event.h>

/* Beyond MAX_CHILDREN, up to BUSY_CHILDREN more children only answer that the server is busy. */
enum {
        MAX_CHILDREN = 24,
        BUSY_CHILDREN = 8,
        ALL_CHILDREN = MAX_CHILDREN + BUSY_CHILDREN,
        CHILD_LIFE_S = 60,
        ACCURACY_US = 100000
};

/* Shared memory that the children write and the listener reads. */
struct shared {
        struct enroll_reported told;
        _Atomic bool requested[ALL_CHILDREN];
};

struct listener {
        const struct enroll_server *s;
        const int *fds;
        size_t n_fds, n_children;
        sd_event *event;
        sd_event_source *accept[8], *idle;
        uint64_t idle_us;
        struct enroll_sources sources;
        struct shared *shared;
        struct child {
                struct listener *l;
                struct vrrp_ip address;
                pid_t pid; /* 0 if the slot is free */
                uint64_t number;
                bool ending;
        } children[ALL_CHILDREN];
        uint64_t number; /* sequence number of the newest child */
};

static void log_line(struct listener *l, int priority, const char *what, int r) {
        char line[256];

        snprintf(line, sizeof line, "enrollment: %s: %s", what, strerror(-r));
        l->s->ops.audit(l->s->ops.userdata, priority, line);
}

/* While all slots are in use, further connections wait in the backlog. */
static void accept_when_possible(struct listener *l) {
        int mode = l->n_children < ALL_CHILDREN ? SD_EVENT_ON : SD_EVENT_OFF;

        for (size_t i = 0; i < l->n_fds; i++)
                sd_event_source_set_enabled(l->accept[i], mode);
}

static size_t being_served(const struct listener *l) {
        size_t n = 0;

        for (size_t i = 0; i < ALL_CHILDREN; i++)
                n += l->children[i].pid > 0 && !l->children[i].ending;
        return n;
}

/* Closes the oldest connection that has not sent a request, from that address or (NULL) from any address. */
static bool evict_idle(struct listener *l, const struct vrrp_ip *address) {
        struct child *oldest = NULL;

        for (size_t i = 0; i < ALL_CHILDREN; i++) {
                struct child *c = &l->children[i];

                if (c->pid > 0 && !c->ending && !atomic_load(&l->shared->requested[i]) &&
                    (!address || vrrp_ip_equal(&c->address, address)) &&
                    (!oldest || c->number < oldest->number))
                        oldest = c;
        }
        if (!oldest)
                return false;
        oldest->ending = true;
        enroll_source_leave(&l->sources, oldest->address, false, monotonic_us());
        kill(oldest->pid, SIGKILL);
        return true;
}

static void restart_idle(struct listener *l) {
        sd_event_source_set_time_relative(l->idle, l->idle_us);
        sd_event_source_set_enabled(l->idle, SD_EVENT_ONESHOT);
}

static int on_idle(sd_event_source *source, uint64_t usec, void *userdata) {
        struct listener *l = userdata;

        (void)source;
        (void)usec;
        if (l->n_children == 0 && !enroll_sources_holding(&l->sources, monotonic_us()))
                sd_event_exit(l->event, 0);
        else
                restart_idle(l);
        return 0;
}

static int on_child(sd_event_source *source, const siginfo_t *si, void *userdata) {
        struct child *c = userdata;
        struct listener *l = c->l;
        bool wrong = si->si_code == CLD_EXITED && si->si_status == ENROLL_OUT_WRONG;

        if (!c->ending)
                enroll_source_leave(&l->sources, c->address, wrong, monotonic_us());
        c->pid = 0;
        l->n_children--;
        accept_when_possible(l);
        restart_idle(l);
        sd_event_source_unref(source);
        return 0;
}

[[noreturn]] static void child_run(const struct child *c, int fd, unsigned hold_s, bool busy) {
        const struct listener *l = c->l;
        struct vrrp_ip_text peer = vrrp_ip_text(&c->address);
        struct enroll_server own = *l->s;
        sigset_t none;

        own.told = &l->shared->told;
        own.requested = &l->shared->requested[c - l->children];
        own.busy = busy;
        sigemptyset(&none);
        sigprocmask(SIG_SETMASK, &none, NULL);
        for (size_t i = 0; i < l->n_fds; i++)
                close(l->fds[i]);
        alarm(CHILD_LIFE_S);
        _exit((int)enroll_serve(&own, fd, peer.v, hold_s));
}

static struct child *free_slot(struct listener *l) {
        struct child *c = l->children;

        assert(l->n_children < ALL_CHILDREN); /* see accept_when_possible() */
        while (c->pid != 0)
                c++;
        return c;
}

static int child_start(struct listener *l, int fd, struct vrrp_ip address, unsigned hold_s, bool busy) {
        struct child *c = free_slot(l);
        sd_event_source *source;
        pid_t pid;
        int r;

        *c = (struct child){ .l = l, .address = address, .number = ++l->number };
        atomic_store(&l->shared->requested[c - l->children], false);
        if ((pid = fork()) < 0)
                return -errno;
        if (pid == 0)
                child_run(c, fd, hold_s, busy);
        if ((r = sd_event_add_child(l->event, &source, pid, WEXITED, on_child, c)) < 0) {
                kill(pid, SIGKILL);
                waitpid(pid, NULL, 0);
                return r;
        }
        c->pid = pid;
        l->n_children++;
        return 0;
}

/* Extracts the peer's address, converting an IPv4-mapped IPv6 address to IPv4. Other families are
 * rejected, because the address that a joiner states must be the one that it connects from. */
static int peer_address(const struct sockaddr_storage *sa, struct vrrp_ip *ret) {
        static const uint8_t mapped[] = { 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff };
        struct in_addr four;

        *ret = vrrp_ip_of_sockaddr(sa);
        if (ret->family == AF_INET6 && !memcmp(ret->b, mapped, sizeof mapped)) {
                memcpy(&four, ret->b + sizeof mapped, sizeof four);
                *ret = vrrp_ip_v4(four);
        }
        return vrrp_ip_none(ret) ? -EAFNOSUPPORT : 0;
}

/* An address that is at its limit may replace one of its own idle connections. */
static bool admit_source(struct listener *l, struct vrrp_ip address, unsigned *ret_hold_s) {
        if (enroll_source_enter(&l->sources, address, monotonic_us(), ret_hold_s))
                return true;
        if (!evict_idle(l, &address))
                return false;
        return enroll_source_enter(&l->sources, address, monotonic_us(), ret_hold_s);
}

static int on_connection(sd_event_source *source, int listen_fd, uint32_t events, void *userdata) {
        struct listener *l = userdata;
        struct sockaddr_storage sa = { 0 };
        socklen_t size = sizeof sa;
        CLEANUP(closep) int fd = accept4(listen_fd, (void *)&sa, &size, SOCK_CLOEXEC);
        struct vrrp_ip address;
        unsigned hold_s;
        bool busy = false;
        int r;

        (void)source;
        (void)events;
        if (fd < 0) {
                if (errno != EAGAIN && errno != ECONNABORTED && errno != EINTR)
                        log_line(l, LOG_ERR, "failed to accept a connection", -errno);
                return 0;
        }
        if (peer_address(&sa, &address) < 0)
                return 0;
        if (!admit_source(l, address, &hold_s))
                return 0;
        if (being_served(l) >= MAX_CHILDREN)
                busy = !evict_idle(l, NULL);
        if ((r = child_start(l, fd, address, hold_s, busy)) < 0) {
                log_line(l, LOG_ERR, "failed to serve a connection", r);
                enroll_source_leave(&l->sources, address, false, monotonic_us());
        }
        accept_when_possible(l);
        return 0;
}

static int set_up(struct listener *l) {
        sigset_t blocked;
        int r;

        sigemptyset(&blocked);
        sigaddset(&blocked, SIGCHLD);
        sigaddset(&blocked, SIGTERM);
        sigaddset(&blocked, SIGINT);
        if (sigprocmask(SIG_BLOCK, &blocked, NULL) < 0)
                return -errno;
        signal(SIGPIPE, SIG_IGN);
        if ((r = sd_event_new(&l->event)) < 0 ||
            (r = sd_event_add_signal(l->event, NULL, SIGTERM, NULL, NULL)) < 0 ||
            (r = sd_event_add_signal(l->event, NULL, SIGINT, NULL, NULL)) < 0)
                return r;
        for (size_t i = 0; i < l->n_fds; i++)
                if ((r = sd_event_add_io(l->event, &l->accept[i], l->fds[i], EPOLLIN, on_connection, l)) < 0)
                        return r;
        return sd_event_add_time_relative(l->event, &l->idle, CLOCK_MONOTONIC, l->idle_us, ACCURACY_US,
                                          on_idle, l);
}

int enroll_listen(const struct enroll_server *s, const int *fds, size_t n_fds, unsigned idle_s,
                  struct error *e) {
        struct listener l = { .s = s, .fds = fds, .n_fds = n_fds, .idle_us = (uint64_t)idle_s * 1000000 };
        int r;

        if (n_fds < 1 || n_fds > ARRAY_SIZE(l.accept))
                return error_set(e, EXIT_FAILED, "received %zu sockets, expected 1 to %zu", n_fds,
                                 ARRAY_SIZE(l.accept));
        l.shared = mmap(NULL, sizeof *l.shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
        if (l.shared == MAP_FAILED)
                return error_set(e, EXIT_FAILED, "failed to start the enrollment service: %s",
                                 strerror(errno));
        r = set_up(&l);
        if (r >= 0)
                r = sd_event_loop(l.event);
        for (size_t i = 0; i < n_fds; i++)
                sd_event_source_unref(l.accept[i]);
        sd_event_source_unref(l.idle);
        sd_event_unref(l.event);
        munmap(l.shared, sizeof *l.shared);
        if (r < 0)
                error_set(e, EXIT_FAILED, "the enrollment service failed: %s", strerror(-r));
        return r < 0 ? r : 0;
}
