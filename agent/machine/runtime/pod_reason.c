#include "agent/machine/runtime/pod_reason.h"
#include "agent/base/clients/unit.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/paths.h"
#include <sys/stat.h>
#include <systemd/sd-journal.h>

enum { LINE_MAX_SIZE = 4096, JOURNAL_LINES = 5000 };

/* The first match counts. */
static const struct message {
        const char *contains;
        enum pod_reason reason;
        const char *from; /* where the useful part begins; NULL: at the value of `err` */
} messages[] = {
        { "hostPath type check failed", POD_REASON_PERMANENT, "hostPath type check failed" },
        { "Could not process manifest file", POD_REASON_PERMANENT, NULL },
        { "MountVolume.SetUp failed", POD_REASON_ERROR, "MountVolume.SetUp failed" },
        { "CrashLoopBackOff", POD_REASON_CRASH, NULL },
        { "Error syncing pod", POD_REASON_ERROR, NULL },
        { "Failed to admit pod", POD_REASON_ERROR, "Failed to admit pod" },
        { "Predicate failed on Pod", POD_REASON_ERROR, NULL },
};

/* klog's text format begins like "E0102 ", and its JSON format with a brace. */
static bool is_klog(const char *line) {
        return *line == '{' || (*line && strchr("IWEF", *line) && strspn(line + 1, "0123456789") == 4);
}

/* A static pod is called NAME-NODE. A workload's pod "etcd-0" is in another namespace. */
static bool names_pod(const char *line, const char *name) {
        static const char *const forms[][2] = {
                { "kube-system/", "-" },         { "/", ".yaml" }, { " pod \"", "-" }, { " pod \\\"", "-" },
                { "\"pod\":{\"name\":\"", "-" },
        };
        char text[128];

        for (size_t i = 0; i < ARRAY_SIZE(forms); i++) {
                snprintf(text, sizeof text, "%s%s%s", forms[i][0], name, forms[i][1]);
                if (strstr(line, text))
                        return true;
        }
        return false;
}

static const char *error_value(const char *line) {
        static const char *const keys[] = { " err=\"", "\"err\":\"" };
        const char *at;

        for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
                if ((at = strstr(line, keys[i])))
                        return at + strlen(keys[i]);
        return NULL;
}

/* Copies without the backslashes of nested quoting. `quoted`: the first unescaped quote ends the text.
 * A long text loses its middle, because a chain of Go errors ends with the cause. */
static void copy_plain(const char *s, bool quoted, char out[LOG_TAIL_SIZE]) {
        enum { HEAD = 60, TAIL = LOG_TAIL_SIZE - HEAD - sizeof " ... " };
        char text[LINE_MAX_SIZE];
        size_t n = 0;

        for (bool escaped = false; *s && n < sizeof text - 1; escaped = *s++ == '\\') {
                if (*s == '"' && quoted && !escaped)
                        break;
                if (*s != '\\')
                        text[n++] = escaped && *s == 'n' ? ' ' : *s;
        }
        text[n] = '\0';
        if (n < LOG_TAIL_SIZE)
                memcpy(out, text, n + 1);
        else
                snprintf(out, LOG_TAIL_SIZE, "%.*s ... %.*s", HEAD, text, TAIL, text + n - TAIL);
        clean_blank(out);
}

enum pod_reason pod_reason_of_line(const char *name, const char *line, size_t size, char out[LOG_TAIL_SIZE]) {
        char text[LINE_MAX_SIZE] = "";

        memcpy(text, line, size < sizeof text ? size : sizeof text - 1);
        if (!is_klog(text) && strstr(text, name)) {
                copy_plain(text, false, out);
                return POD_REASON_OTHER;
        }
        for (size_t i = 0; i < ARRAY_SIZE(messages); i++) {
                const char *error, *from;

                if (!strstr(text, messages[i].contains) || !names_pod(text, name))
                        continue;
                error = error_value(text);
                from = messages[i].from ? strstr(text, messages[i].from) : error;
                copy_plain(from ? from : text, from && error && from >= error, out);
                return messages[i].reason;
        }
        return POD_REASON_NONE;
}

static enum pod_reason search(const char *name, time_t since, bool stop_at_crash, char out[LOG_TAIL_SIZE]) {
        CLEANUP(sd_journal_closep) sd_journal *j = NULL;
        const size_t head = strlen("MESSAGE=");
        enum pod_reason best = POD_REASON_NONE, reason;
        char text[LOG_TAIL_SIZE];
        const void *data;
        uint64_t us;
        size_t n;

        *out = '\0';
        if (sd_journal_open(&j, SD_JOURNAL_LOCAL_ONLY) < 0 ||
            sd_journal_add_match(j, "_SYSTEMD_UNIT=" UNIT_KUBELET, 0) < 0 || sd_journal_seek_tail(j) < 0)
                return best;
        for (unsigned i = 0; i < JOURNAL_LINES && sd_journal_previous(j) > 0; i++) {
                if (sd_journal_get_realtime_usec(j, &us) < 0 || (time_t)(us / 1000000) < since)
                        break;
                if (sd_journal_get_data(j, "MESSAGE", &data, &n) < 0)
                        continue;
                reason = pod_reason_of_line(name, (const char *)data + head, n - head, text);
                if (reason <= best)
                        continue;
                best = reason;
                memcpy(out, text, sizeof text);
                if (stop_at_crash &&
                    best == POD_REASON_CRASH) /* the container has started since any older error */
                        break;
        }
        return best;
}

enum pod_reason pod_reason_find(const char *name, time_t since, char out[LOG_TAIL_SIZE]) {
        return search(name, since, true, out);
}

bool pod_reason_explain(const char *name, time_t since, char out[POD_CAUSE_SIZE]) {
        char manifest[PATH_MAX], reason[LOG_TAIL_SIZE];
        enum pod_reason kind;
        struct stat st;

        snprintf(manifest, sizeof manifest, KUBE_MANIFESTS_DIR "/%s.yaml", name);
        if (stat(manifest, &st) < 0)
                return false;
        if (since < st.st_mtime)
                since = st.st_mtime;
        if ((kind = pod_reason_find(name, since, reason)) < POD_REASON_CRASH)
                return false;
        if (kind == POD_REASON_CRASH) {
                log_tail_of_pod("", name, since, reason);
                if (*reason) {
                        snprintf(out, POD_CAUSE_SIZE, "%s keeps exiting: %s", name, reason);
                        return true;
                }
                /* The kubelet also backs off from a program that the runtime failed to start. */
                search(name, since, false, reason);
        }
        snprintf(out, POD_CAUSE_SIZE, "the kubelet cannot start %s: %s", name, reason);
        return true;
}
