#include "agent/lifecycle/maintenance/reconcile_loop.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/wait.h"
#include "agent/lifecycle/maintenance/nospace_alarm.h"
#include "agent/lifecycle/maintenance/witness.h"
#include <errno.h>

enum { PAUSE_MS = 500, RETRY_MS = 2000, PROBE_TIMEOUT_MS = 30000 };

/* Prints an error unless it is the same as the previous one. */
static void print_new_error(char last[sizeof((struct error *)0)->message], const struct error *e) {
        if (strcmp(last, e->message) != 0)
                error_print(e);
        memcpy(last, e->message, sizeof e->message);
}

/* The schedule for asking the other masters whether this one is still a member of the cluster. */
struct query_schedule {
        struct waiting next;
        unsigned every_ms;
};

/* Asks the other masters and schedules the next query. After a start, it retries with backoff until all
 * have responded, because the network may come up later than this service. */
static void ask_others(struct reconcile *x, struct query_schedule *a) {
        struct error e;
        int r = reconcile_ask_others(x, &e);

        if (r < 0 && r != -EOWNERDEAD) /* reconcile_once() reports EOWNERDEAD */
                error_print(&e);
        a->every_ms = r == 0 || 2 * a->every_ms > PROBE_TIMEOUT_MS ? PROBE_TIMEOUT_MS : 2 * a->every_ms;
        a->next = wait_begin(a->every_ms * UINT64_C(1000), 0);
}

[[noreturn]] void reconcile_loop(struct reconcile *x, void (*watch)(uint64_t *due_us)) {
        char last[sizeof((struct error *)0)->message] = "";
        struct query_schedule schedule = { wait_begin(0, 0), PAUSE_MS };
        struct kept_connection connections = { 0 };
        uint64_t alarm_us = 0, watch_us = 0;
        struct error e;

        x->client.kept = &connections;
        for (int r = 0;;) {
                if (r < 0 || wait_is_over(&schedule.next))
                        ask_others(x, &schedule);
                if ((r = reconcile_once(x, &e)) == 0)
                        r = reconcile_return(x, &e);
                if (r == 0) {
                        last[0] = '\0';
                        witness_yield(x->config);
                        r = reconcile_wait(x, (wait_left_s(&schedule.next) + 1) * 1000, &e);
                } else if (r == 1) {
                        wait_pause(PAUSE_MS);
                }
                if (r < 0) {
                        print_new_error(last, &e);
                        wait_pause(RETRY_MS);
                }
                if (!is_offline_root(x->root)) {
                        nospace_alarm_wake(x->config, &connections, &alarm_us);
                        watch(&watch_us);
                }
        }
}
