#include "agent/base/clients/unit.h"
#include "agent/base/common/disk_sync.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/wait.h"
#include <arpa/inet.h>
#include <errno.h>
#include <stdarg.h>
#include <systemd/sd-bus.h>
#include <systemd/sd-daemon.h>

#define SD_NAME    "org.freedesktop.systemd1"
#define SD_PATH    "/org/freedesktop/systemd1"
#define SD_MANAGER SD_NAME ".Manager"
#define SD_UNIT    SD_NAME ".Unit"

#define SD_PROPERTIES "org.freedesktop.DBus.Properties"

enum { ABSENCE_S = 30, ABSENCE_PAUSE_MS = 100 };

struct unit_bus {
        sd_bus *bus;
};

/* Sets the error for a failed bus call. `what` is a verb phrase that follows "failed to". */
static int bus_failed(struct error *e, int r, const sd_bus_error *be, const char *what, const char *unit) {
        error_set(e, EXIT_FAILED, "systemd: failed to %s%s%s: %s", what, unit ? " " : "", unit ? unit : "",
                  be && be->message ? be->message : strerror(-r));
        return r;
}

/* systemd leaves the bus while it executes itself again, which the upgrade of a package such as libc
 * triggers. It does not answer the calls that it has not read by then. */
static bool is_absent(const sd_bus_error *be) {
        if (sd_bus_error_has_name(be, SD_BUS_ERROR_NO_REPLY))
                return true;
        return (sd_bus_error_has_name(be, SD_BUS_ERROR_SERVICE_UNKNOWN) ||
                sd_bus_error_has_name(be, SD_BUS_ERROR_NAME_HAS_NO_OWNER)) &&
               sd_booted() > 0;
}

/* Calls a method, and repeats the call while systemd is absent. Each method in this file may be repeated. */
static int call(struct unit_bus *b, const char *object, const char *interface, const char *method,
                sd_bus_error *be, sd_bus_message **ret_reply, const char *types, ...) {
        const struct waiting w = wait_begin(ABSENCE_S * UINT64_C(1000000), ABSENCE_PAUSE_MS);
        int r;

        do {
                CLEANUP(sd_bus_message_unrefp) sd_bus_message *m = NULL;
                va_list ap;

                sd_bus_error_free(be);
                if ((r = sd_bus_message_new_method_call(b->bus, &m, SD_NAME, object, interface, method)) < 0)
                        return r;
                va_start(ap, types);
                r = sd_bus_message_appendv(m, types, ap);
                va_end(ap);
                if (r < 0)
                        return r;
                r = sd_bus_call(b->bus, m, 0, be, ret_reply);
        } while (r < 0 && is_absent(be) && wait_more(&w));
        return r;
}

/* Reads a property of a basic type. A string is borrowed from *ret_reply. */
static int get_property(struct unit_bus *b, const char *object, const char *interface, const char *property,
                        const char *type, sd_bus_error *be, sd_bus_message **ret_reply, void *ret) {
        int r = call(b, object, SD_PROPERTIES, "Get", be, ret_reply, "ss", interface, property);

        return r < 0 ? r : sd_bus_message_read(*ret_reply, "v", type, ret);
}

void unit_bus_free(struct unit_bus *b) {
        if (!b)
                return;
        sd_bus_flush_close_unref(b->bus);
        free(b);
}

int unit_bus_open(struct unit_bus **ret, struct error *e) {
        CLEANUP(sd_bus_error_free) sd_bus_error be = SD_BUS_ERROR_NULL;
        CLEANUP(unit_bus_freep) struct unit_bus *b = calloc(1, sizeof *b);
        int r;

        if (!b)
                return -ENOMEM;
        if ((r = sd_bus_open_system(&b->bus)) < 0) {
                error_set(e, EXIT_FAILED,
                          "failed to connect to the system bus: %s. Check that this node was booted with "
                          "systemd and that dbus is running",
                          strerror(-r));
                return r;
        }
        /* systemd sends JobRemoved only to subscribers. */
        r = call(b, SD_PATH, SD_MANAGER, "Subscribe", &be, NULL, "");
        if (r < 0)
                return bus_failed(e, r, &be, "subscribe to job results", NULL);
        *ret = TAKE_PTR(b);
        return 0;
}

int unit_daemon_reload(struct unit_bus *b, struct error *e) {
        CLEANUP(sd_bus_error_free) sd_bus_error be = SD_BUS_ERROR_NULL;
        int r = call(b, SD_PATH, SD_MANAGER, "Reload", &be, NULL, "");

        return r < 0 ? bus_failed(e, r, &be, "reload the unit files", NULL) : 0;
}

/* Reads the a(sss) that ends each reply about unit files: the links that were created or removed. Syncs
 * them, because systemd does not. */
static int sync_changes(sd_bus_message *reply, const char *verb, const char *unit, bool *ret_changed,
                        struct error *e) {
        const char *type, *link, *target;
        int r = sd_bus_message_enter_container(reply, 'a', "(sss)");

        *ret_changed = false;
        while (r >= 0 && (r = sd_bus_message_read(reply, "(sss)", &type, &link, &target)) > 0) {
                *ret_changed = true;
                if ((r = disk_sync_path(link, e)) < 0)
                        return r;
        }
        return r < 0 ? bus_failed(e, r, NULL, verb, unit) : 0;
}

static int reload_if(struct unit_bus *b, bool changed, struct error *e) {
        return changed ? unit_daemon_reload(b, e) : 0;
}

int unit_link(struct unit_bus *b, const char *unit, bool *ret_changed, struct error *e) {
        CLEANUP(sd_bus_error_free) sd_bus_error be = SD_BUS_ERROR_NULL;
        CLEANUP(sd_bus_message_unrefp) sd_bus_message *reply = NULL;
        int install, r;

        r = call(b, SD_PATH, SD_MANAGER, "EnableUnitFiles", &be, &reply, "asbb", 1, unit, false, false);
        if (r < 0)
                return bus_failed(e, r, &be, "enable", unit);
        if ((r = sd_bus_message_read(reply, "b", &install)) < 0)
                return bus_failed(e, r, NULL, "enable", unit);
        return sync_changes(reply, "enable", unit, ret_changed, e);
}

int unit_enable(struct unit_bus *b, const char *unit, bool *ret_changed, struct error *e) {
        int r = unit_link(b, unit, ret_changed, e);

        return r < 0 ? r : reload_if(b, *ret_changed, e);
}

int unit_disable(struct unit_bus *b, const char *unit, bool *ret_changed, struct error *e) {
        CLEANUP(sd_bus_error_free) sd_bus_error be = SD_BUS_ERROR_NULL;
        CLEANUP(sd_bus_message_unrefp) sd_bus_message *reply = NULL;
        int r;

        r = call(b, SD_PATH, SD_MANAGER, "DisableUnitFiles", &be, &reply, "asb", 1, unit, false);
        if (r < 0)
                return bus_failed(e, r, &be, "disable", unit);
        if ((r = sync_changes(reply, "disable", unit, ret_changed, e)) < 0)
                return r;
        return reload_if(b, *ret_changed, e);
}

struct job {
        const char *verb, *unit;
        sd_bus_slot *match;
        char path[256], result[32]; /* result is "" until the job completes */
};

static int on_job_removed(sd_bus_message *m, void *userdata, sd_bus_error *be) {
        struct job *j = userdata;
        const char *path, *unit, *result;
        uint32_t id;

        (void)be;
        if (sd_bus_message_read(m, "uoss", &id, &path, &unit, &result) >= 0 && !strcmp(path, j->path))
                snprintf(j->result, sizeof j->result, "%s", result);
        return 0;
}

/* Returns 0 when the job has completed with any result, or -ETIMEDOUT. */
static int job_wait(struct unit_bus *b, const struct job *j, unsigned timeout_s) {
        int64_t deadline_us = monotonic_us() + (int64_t)timeout_s * 1000000;

        while (!*j->result) {
                int64_t left_us = deadline_us - monotonic_us();
                int r = sd_bus_process(b->bus, NULL);

                if (r < 0)
                        return r;
                if (r > 0)
                        continue;
                if (left_us <= 0)
                        return -ETIMEDOUT;
                if ((r = sd_bus_wait(b->bus, (uint64_t)left_us)) < 0 && r != -EINTR)
                        return r;
        }
        return 0;
}

static int job_failed(struct unit_bus *b, const char *verb, const char *unit, const char *result,
                      struct error *e) {
        char state[32] = "unknown";

        (void)unit_state(b, unit, state, NULL);
        error_set(e, EXIT_FAILED,
                  "systemd: failed to %s %s: the job result is \"%s\" and the unit state is %s. See "
                  "`journalctl -u %s`",
                  verb, unit, result, state, unit);
        return -EIO;
}

/* Queues the job. The signal match is installed first, so that a job that completes immediately is not
 * missed. */
static int job_begin(struct unit_bus *b, struct job *j, const char *method, struct error *e) {
        CLEANUP(sd_bus_error_free) sd_bus_error be = SD_BUS_ERROR_NULL;
        CLEANUP(sd_bus_message_unrefp) sd_bus_message *reply = NULL;
        const char *path;
        int r;

        r = sd_bus_match_signal(b->bus, &j->match, SD_NAME, SD_PATH, SD_MANAGER, "JobRemoved", on_job_removed,
                                j);
        if (r < 0)
                return bus_failed(e, r, NULL, "watch the jobs of", j->unit);
        r = call(b, SD_PATH, SD_MANAGER, method, &be, &reply, "ss", j->unit, "replace");
        if (r < 0)
                return bus_failed(e, r, &be, j->verb, j->unit);
        if ((r = sd_bus_message_read(reply, "o", &path)) < 0)
                return bus_failed(e, r, NULL, j->verb, j->unit);
        snprintf(j->path, sizeof j->path, "%s", path);
        return 0;
}

static int job_end(struct unit_bus *b, const struct job *j, unsigned timeout_s, struct error *e) {
        int r = job_wait(b, j, timeout_s);

        if (r == -ETIMEDOUT) {
                error_set(e, EXIT_FAILED, "systemd: failed to %s %s within %u s. See `journalctl -u %s`",
                          j->verb, j->unit, timeout_s, j->unit);
                return r;
        }
        if (r < 0)
                return bus_failed(e, r, NULL, j->verb, j->unit);
        return strcmp(j->result, "done") ? job_failed(b, j->verb, j->unit, j->result, e) : 0;
}

static int unit_job(struct unit_bus *b, const char *method, const char *verb, const char *unit,
                    unsigned timeout_s, struct error *e) {
        struct job j = { .verb = verb, .unit = unit };
        int r = job_begin(b, &j, method, e);

        if (r == 0)
                r = job_end(b, &j, timeout_s, e);
        sd_bus_slot_unref(j.match);
        return r;
}

int unit_start_all(struct unit_bus *b, const struct unit_order *v, size_t n, unsigned timeout_s,
                   struct error *e) {
        CLEANUP(freep) struct job *jobs = calloc(n + 1, sizeof *jobs);
        int r = 0;

        if (!jobs)
                return error_memory(e);
        for (size_t i = 0; i < n && r == 0; i++) {
                jobs[i] = (struct job){ .verb = v[i].restart ? "restart" : "start", .unit = v[i].unit };
                r = job_begin(b, &jobs[i], v[i].restart ? "RestartUnit" : "StartUnit", e);
        }
        for (size_t i = 0; i < n; i++) {
                if (r == 0)
                        r = job_end(b, &jobs[i], timeout_s, e);
                sd_bus_slot_unref(jobs[i].match);
        }
        return r;
}

int unit_start(struct unit_bus *b, const char *unit, unsigned timeout_s, struct error *e) {
        return unit_job(b, "StartUnit", "start", unit, timeout_s, e);
}

int unit_restart(struct unit_bus *b, const char *unit, unsigned timeout_s, struct error *e) {
        return unit_job(b, "RestartUnit", "restart", unit, timeout_s, e);
}

int unit_stop(struct unit_bus *b, const char *unit, unsigned timeout_s, struct error *e) {
        return unit_job(b, "StopUnit", "stop", unit, timeout_s, e);
}

int unit_mask(struct unit_bus *b, const char *unit, struct error *e) {
        CLEANUP(sd_bus_error_free) sd_bus_error be = SD_BUS_ERROR_NULL;
        bool changed;
        CLEANUP(sd_bus_message_unrefp) sd_bus_message *reply = NULL;
        int r = call(b, SD_PATH, SD_MANAGER, "MaskUnitFiles", &be, &reply, "asbb", 1, unit, false, false);

        if (r == -EEXIST)
                return unit_disable(b, unit, &changed, e);
        if (r < 0)
                return bus_failed(e, r, &be, "mask", unit);
        return (r = sync_changes(reply, "mask", unit, &changed, e)) < 0 ? r : unit_daemon_reload(b, e);
}

int unit_unmask(struct unit_bus *b, const char *unit, struct error *e) {
        CLEANUP(sd_bus_error_free) sd_bus_error be = SD_BUS_ERROR_NULL;
        CLEANUP(sd_bus_message_unrefp) sd_bus_message *reply = NULL;
        bool changed;
        int r = call(b, SD_PATH, SD_MANAGER, "UnmaskUnitFiles", &be, &reply, "asb", 1, unit, false);

        if (r < 0)
                return bus_failed(e, r, &be, "unmask", unit);
        return (r = sync_changes(reply, "unmask", unit, &changed, e)) < 0 ? r : unit_daemon_reload(b, e);
}

int unit_allow_address(struct unit_bus *b, const char *unit, const char *address, struct error *e) {
        CLEANUP(sd_bus_error_free) sd_bus_error be = SD_BUS_ERROR_NULL;
        uint8_t a[16];
        int r = -EINVAL;

        if (inet_pton(AF_INET, address, a) == 1)
                r = call(b, SD_PATH, SD_MANAGER, "SetUnitProperties", &be, NULL, "sba(sv)", unit, true, 1,
                         "IPAddressAllow", "a(iayu)", 1, AF_INET, 4, a[0], a[1], a[2], a[3], 32);
        else if (inet_pton(AF_INET6, address, a) == 1)
                r = call(b, SD_PATH, SD_MANAGER, "SetUnitProperties", &be, NULL, "sba(sv)", unit, true, 1,
                         "IPAddressAllow", "a(iayu)", 1, AF_INET6, 16, a[0], a[1], a[2], a[3], a[4], a[5],
                         a[6], a[7], a[8], a[9], a[10], a[11], a[12], a[13], a[14], a[15], 128);
        return r < 0 ? bus_failed(e, r, &be, "extend IPAddressAllow= of", unit) : 0;
}

int unit_kill(struct unit_bus *b, const char *unit, int signal, struct error *e) {
        CLEANUP(sd_bus_error_free) sd_bus_error be = SD_BUS_ERROR_NULL;
        int r = call(b, SD_PATH, SD_MANAGER, "KillUnit", &be, NULL, "ssi", unit, "all", signal);

        return r < 0 ? bus_failed(e, r, &be, "signal the processes of", unit) : 0;
}

/* Returns the unit's object path. systemd loads the unit if necessary, and creates an object even for a
 * name without a unit file. */
static int unit_object(struct unit_bus *b, const char *unit, char **ret, struct error *e) {
        CLEANUP(sd_bus_error_free) sd_bus_error be = SD_BUS_ERROR_NULL;
        CLEANUP(sd_bus_message_unrefp) sd_bus_message *reply = NULL;
        const char *path;
        int r;

        r = call(b, SD_PATH, SD_MANAGER, "LoadUnit", &be, &reply, "s", unit);
        if (r < 0)
                return bus_failed(e, r, &be, "look up", unit);
        if ((r = sd_bus_message_read(reply, "o", &path)) < 0)
                return bus_failed(e, r, NULL, "look up", unit);
        *ret = strdup(path);
        return *ret ? 0 : -ENOMEM;
}

static int unit_string(struct unit_bus *b, const char *object, const char *property, const char *unit,
                       char **ret, struct error *e) {
        CLEANUP(sd_bus_error_free) sd_bus_error be = SD_BUS_ERROR_NULL;
        CLEANUP(sd_bus_message_unrefp) sd_bus_message *reply = NULL;
        const char *value;
        int r = get_property(b, object, SD_UNIT, property, "s", &be, &reply, &value);

        if (r >= 0) {
                *ret = strdup(value);
                r = *ret ? 0 : -ENOMEM;
        }
        if (r < 0)
                bus_failed(e, r, &be, "read the state of", unit);
        return r;
}

int unit_state(struct unit_bus *b, const char *unit, char out[32], struct error *e) {
        CLEANUP(freep) char *object = NULL, *load = NULL, *active = NULL;
        int r;

        if ((r = unit_object(b, unit, &object, e)) < 0 ||
            (r = unit_string(b, object, "LoadState", unit, &load, e)) < 0 ||
            (r = unit_string(b, object, "ActiveState", unit, &active, e)) < 0)
                return r;
        /* A unit keeps running after its file is deleted. In that case, report its active state. */
        if (!strcmp(load, "not-found") && !strcmp(active, "inactive"))
                snprintf(out, 32, "not-found");
        else
                snprintf(out, 32, "%s", active);
        return 0;
}

int unit_active_since(struct unit_bus *b, const char *unit, uint64_t *ret_us, struct error *e) {
        CLEANUP(sd_bus_error_free) sd_bus_error be = SD_BUS_ERROR_NULL;
        CLEANUP(sd_bus_message_unrefp) sd_bus_message *reply = NULL;
        CLEANUP(freep) char *object = NULL;
        int r;

        if ((r = unit_object(b, unit, &object, e)) < 0)
                return r;
        r = get_property(b, object, SD_UNIT, "ActiveEnterTimestamp", "t", &be, &reply, ret_us);
        return r < 0 ? bus_failed(e, r, &be, "read the start time of", unit) : 0;
}

int unit_failures(struct unit_bus *b, const char *unit, unsigned *ret, struct error *e) {
        CLEANUP(sd_bus_error_free) sd_bus_error be = SD_BUS_ERROR_NULL;
        CLEANUP(sd_bus_message_unrefp) sd_bus_message *reply = NULL;
        CLEANUP(freep) char *object = NULL, *state = NULL;
        uint32_t restarts;
        int r;

        /* Read NRestarts before SubState, so that a restart between the two reads is not counted twice. */
        if ((r = unit_object(b, unit, &object, e)) < 0)
                return r;
        r = get_property(b, object, SD_NAME ".Service", "NRestarts", "u", &be, &reply, &restarts);
        if (r < 0)
                return bus_failed(e, r, &be, "read the restart count of", unit);
        if ((r = unit_string(b, object, "SubState", unit, &state, e)) < 0)
                return r;
        *ret = restarts + !strcmp(state, "auto-restart");
        return 0;
}

bool unit_will_start(struct unit_bus *b, const char *unit) {
        CLEANUP(sd_bus_error_free) sd_bus_error be = SD_BUS_ERROR_NULL;
        CLEANUP(sd_bus_message_unrefp) sd_bus_message *job = NULL, *reply = NULL;
        CLEANUP(freep) char *object = NULL;
        const char *path, *type;
        uint32_t id;

        if (unit_object(b, unit, &object, NULL) < 0)
                return false;
        if (call(b, object, SD_PROPERTIES, "Get", &be, &job, "ss", SD_UNIT, "Job") < 0)
                return false;
        if (sd_bus_message_read(job, "v", "(uo)", &id, &path) < 0 || id == 0)
                return false;
        if (get_property(b, path, SD_NAME ".Job", "JobType", "s", &be, &reply, &type) < 0)
                return false;
        return strcmp(type, "stop") != 0;
}

int unit_mount_source(struct unit_bus *b, const char *unit, char *out, size_t size) {
        CLEANUP(sd_bus_error_free) sd_bus_error be = SD_BUS_ERROR_NULL;
        CLEANUP(sd_bus_message_unrefp) sd_bus_message *reply = NULL;
        CLEANUP(freep) char *object = NULL;
        const char *what;
        int r;

        if ((r = unit_object(b, unit, &object, NULL)) < 0)
                return r;
        if ((r = get_property(b, object, SD_NAME ".Mount", "What", "s", &be, &reply, &what)) < 0)
                return r;
        snprintf(out, size, "%s", what);
        return 0;
}

int unit_enabled(struct unit_bus *b, const char *unit, bool *ret, struct error *e) {
        CLEANUP(sd_bus_error_free) sd_bus_error be = SD_BUS_ERROR_NULL;
        CLEANUP(sd_bus_message_unrefp) sd_bus_message *reply = NULL;
        const char *state;
        int r;

        r = call(b, SD_PATH, SD_MANAGER, "GetUnitFileState", &be, &reply, "s", unit);
        if (r == -ENOENT || sd_bus_error_has_name(&be, SD_NAME ".NoSuchUnit")) {
                *ret = false;
                return 0;
        }
        if (r < 0)
                return bus_failed(e, r, &be, "read the state of", unit);
        if ((r = sd_bus_message_read(reply, "s", &state)) < 0)
                return bus_failed(e, r, NULL, "read the state of", unit);
        *ret = !strncmp(state, "enabled", 7);
        return 0;
}

void unit_wake(const char *unit, unsigned wait_s) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;

        if (unit_bus_open(&b, NULL) == 0)
                (void)unit_start(b, unit, wait_s, NULL);
}
