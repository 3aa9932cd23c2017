#include "agent/failover/daemon/bringup.h"
#include "agent/base/config/local_addresses.h"
#include "agent/failover/daemon/links.h"
#include "agent/failover/daemon/services.h"

#include <errno.h>
#include <ifaddrs.h>

enum { RETRY_US = 200000 };

struct agent_bringup {
        sd_event_source *timer;
        size_t step;   /* the next one; 0 between rounds */
        unsigned jobs; /* that the next step waits for */
        bool again;    /* something has changed since this round began */
        /* the host's interfaces and addresses; the thread writes them while the job is busy */
        struct vrrp_job survey;
        struct ifaddrs *interfaces;
        struct local_addresses addresses;
        int survey_error;
};

static void arm(struct agent_bringup *b, uint64_t after_us, uint64_t accuracy_us) {
        sd_event_source_set_time_relative(b->timer, after_us);
        sd_event_source_set_time_accuracy(b->timer, accuracy_us);
        sd_event_source_set_enabled(b->timer, SD_EVENT_ONESHOT);
}

void agent_bringup_job_begun(struct agent *a) {
        a->bringup->jobs++;
}

void agent_bringup_job_ended(struct agent *a) {
        if (--a->bringup->jobs == 0)
                arm(a->bringup, 0, 1);
}

/* ---- the steps ---- */

static void forget_survey(struct agent_bringup *b) {
        if (b->interfaces)
                freeifaddrs(TAKE_PTR(b->interfaces));
        local_addresses_done(&b->addresses);
}

static void survey(void *arg) {
        struct agent_bringup *b = ((struct agent *)arg)->bringup;

        if (getifaddrs(&b->interfaces) < 0)
                b->survey_error = -errno;
        else
                b->survey_error = local_addresses_from(b->interfaces, &b->addresses);
}

static void surveyed(void *arg) {
        agent_bringup_job_ended(arg);
}

static bool any_group_waits(const struct agent *a) {
        for (size_t i = 0; i < a->n_groups; i++)
                if (!a->groups[i].router)
                        return true;
        return false;
}

static int ask_kernel(struct agent *a, struct error *e) {
        struct agent_bringup *b = a->bringup;
        int r;

        if (!a->host && ((r = vrrp_host_new(a->loop, &a->host)) < 0 || (r = agent_links_init(a)) < 0))
                return error_set(e, EXIT_FAILED, "failed to watch the network interfaces: %s", strerror(-r));
        if (!any_group_waits(a))
                return 0;
        agent_links_locate(a);
        agent_bringup_job_begun(a);
        vrrp_queue_submit(vrrp_host_queue(a->host), &b->survey); /* it completes after that search */
        return 0;
}

static int resolve_groups(struct agent *a, struct error *e) {
        struct agent_bringup *b = a->bringup;
        int r = 0;

        if (b->survey_error < 0)
                return error_set(e, EXIT_FAILED, "failed to list this machine's IP addresses: %s",
                                 strerror(-b->survey_error));
        for (size_t i = 0; i < a->n_groups && r >= 0; i++)
                if (!a->groups[i].router)
                        r = agent_group_resolve(&a->groups[i], b->interfaces, &b->addresses, e);
        forget_survey(b);
        return r;
}

static int create_routers(struct agent *a, struct error *e) {
        int r = 0;

        for (size_t i = 0; i < a->n_groups && r >= 0; i++)
                r = agent_group_create(&a->groups[i], e);
        return r;
}

static int start_routers(struct agent *a, struct error *e) {
        int r = 0;

        for (size_t i = 0; i < a->n_groups && r >= 0; i++)
                r = agent_group_start(&a->groups[i], e);
        agent_health_link(a);
        if (r >= 0)
                agent_services_create(a);
        return r;
}

/* The probes' addresses may be unknown until the first group runs. */
static int start_probes(struct agent *a, struct error *e) {
        if (a->probing || (a->n_groups && !a->groups[0].router && !a->keep))
                return 0;
        a->probing = true;
        return agent_probes_open(a, e);
}

/* Returns true if a transport lacked sockets. */
static bool connect_transports(struct agent *a) {
        bool any = false;

        for (size_t i = 0; i < a->n_transports; i++)
                if (a->transports[i]->incomplete) {
                        agent_transport_connect(a->transports[i]);
                        any = true;
                }
        return any;
}

static int end_round(struct agent *a, struct error *e) {
        struct agent_bringup *b = a->bringup;
        const bool services_wait = agent_services_start(a);
        const bool transports_wait = connect_transports(a);

        if (b->again)
                arm(b, 0, AGENT_ACCURACY_US);
        else if (services_wait || transports_wait || any_group_waits(a))
                arm(b, RETRY_US, AGENT_ACCURACY_US);
        b->again = false;
        agent_notify_status(a);
        return start_probes(a, e);
}

/* ---- the rounds ---- */

/* Runs steps until one has to wait for its jobs, or the round ends. */
static void advance(struct agent *a) {
        static int (*const steps[])(struct agent *, struct error *) = { ask_kernel, resolve_groups,
                                                                        create_routers, start_routers,
                                                                        end_round };
        struct agent_bringup *b = a->bringup;
        struct error e;

        sd_event_source_set_enabled(b->timer, SD_EVENT_OFF);
        while (b->jobs == 0) {
                if (steps[b->step](a, &e) < 0) {
                        error_print(&e);
                        sd_event_exit(a->loop, (int)e.status);
                        b->step = 0;
                        return;
                }
                b->step = (b->step + 1) % ARRAY_SIZE(steps);
                if (b->step == 0)
                        return;
        }
}

static int on_timer(sd_event_source *s, uint64_t usec, void *userdata) {
        (void)s;
        (void)usec;
        advance(userdata);
        return 0;
}

void agent_recheck(struct agent *a) {
        struct agent_bringup *b = a->bringup;

        if (b->step == 0) {
                arm(b, 0, AGENT_ACCURACY_US);
                return;
        }
        b->again = true;
        connect_transports(a); /* the round may wait for a disk */
}

void agent_bringup_first(struct agent *a) {
        advance(a);
        while (a->bringup->step != 0) {
                vrrp_queue_settle(vrrp_host_queue(a->host));
                while (a->bringup->jobs > 0)
                        worker_wait(a->worker);
                advance(a);
        }
}

int agent_bringup_init(struct agent *a) {
        struct agent_bringup *b = a->bringup = calloc(1, sizeof *b);

        if (!b)
                return -ENOMEM;
        b->survey = (struct vrrp_job){ .work = survey, .done = surveyed, .arg = a };
        return sd_event_add_time(a->loop, &b->timer, CLOCK_MONOTONIC, UINT64_MAX, AGENT_ACCURACY_US, on_timer,
                                 a);
}

void agent_bringup_done(struct agent *a) {
        struct agent_bringup *b = TAKE_PTR(a->bringup);

        if (!b)
                return;
        forget_survey(b);
        sd_event_source_disable_unref(b->timer);
        free(b);
}
