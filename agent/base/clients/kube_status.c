/* Error responses of the API server (meta/v1 Status), and its warnings. */
#include "agent/base/clients/kube_priv.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/text.h"
#include <errno.h>
#include <stdarg.h>
#include <strings.h>

/* Results and remedies. Rows with a reason are special cases, and the others match by HTTP status. */
static const struct verdict {
        const char *reason; /* NULL: match by status */
        long status;
        int result;
        const char *remedy;
} verdicts[] = {
        { "AlreadyExists", 409, -EEXIST, "" },
        { "Conflict", 409, -EBUSY, ". Another client wrote to it at the same time. Run the command again" },
        { NULL, 401, -EACCES,
          ". Authentication failed. Check whether the certificate or token has expired or belongs to another "
          "cluster" },
        { NULL, 403, -EPERM,
          ". An API server that is starting denies access briefly. Otherwise, grant this user the "
          "permission" },
        { NULL, 404, -ENOENT, "" },
        { NULL, 409, -EBUSY, ". Run the command again" },
        { NULL, 410, -ESTALE, ". Run the command again" },
        { NULL, 429, -EAGAIN, "; the API server is overloaded. Run the command again later" },
        { NULL, 504, -EAGAIN, ". The API server timed out waiting for etcd. Check its logs" },
};

static const struct verdict *verdict_of(const char *reason, long status) {
        for (size_t i = 0; i < ARRAY_SIZE(verdicts); i++)
                if (verdicts[i].reason ? !strcmp(verdicts[i].reason, reason) : verdicts[i].status == status)
                        return &verdicts[i];
        return NULL;
}

static bool is_status(const json_t *o) {
        return !strcmp(json_text(o, "kind"), "Status");
}

struct line {
        char v[900];
        size_t n;
};

static void PRINTF_LIKE(2, 3) add(struct line *l, const char *fmt, ...) {
        size_t room = sizeof l->v - l->n;
        va_list ap;
        int n;

        va_start(ap, fmt);
        n = vsnprintf(l->v + l->n, room, fmt, ap);
        va_end(ap);
        if (n > 0)
                l->n += (size_t)n < room ? (size_t)n : room - 1;
}

/* Returns the length of a value in Go or JSON syntax, up to the colon before the reason. */
static size_t value_length(const char *s) {
        bool quoted = false;
        size_t n = 0;

        for (int depth = 0; s[n]; n++) {
                if (s[n] == '"')
                        quoted = !quoted;
                else if (quoted)
                        n += s[n] == '\\' && s[n + 1];
                else if (depth == 0 && strchr(":,]", s[n]))
                        break;
                else
                        depth += (strchr("{[(", s[n]) != NULL) - (strchr("}])", s[n]) != NULL);
        }
        return n;
}

/* The reason follows the invalid value, which may be a whole pod template. Only a short scalar is kept. */
static void add_message(struct line *l, const char *message) {
        static const char mark[] = "Invalid value: ";
        enum { VALUE_MAX = 100 };

        for (const char *value; (value = strstr(message, mark));) {
                size_t n;

                value += strlen(mark);
                n = value_length(value);
                if (value[n] && (n > VALUE_MAX || memchr(value, '{', n)))
                        add(l, "%.*s", (int)(value - message - 2), message);
                else
                        add(l, "%.*s", (int)(value + n - message), message);
                message = value + n;
        }
        add(l, "%s", message);
}

/* Lists the conflicts of a server-side apply. The other manager is named only inside the message: conflict
 * with "kubectl-edit" using v1. */
static bool add_conflicts(struct line *l, const json_t *causes) {
        const json_t *cause;
        unsigned n = 0;
        size_t i;

        json_array_foreach(causes, i, cause) {
                if (strcmp(json_text(cause, "reason"), "FieldManagerConflict") != 0)
                        continue;
                add(l, "%s%s (%s)", n++ ? ", " : "", json_text(cause, "field"), json_text(cause, "message"));
        }
        return n > 0;
}

static void add_causes(struct line *l, const json_t *causes) {
        const json_t *cause;
        size_t i;

        json_array_foreach(causes, i, cause) {
                if (*json_text(cause, "field"))
                        add(l, "%s%s: %s", i ? "; " : "", json_text(cause, "field"),
                            json_text(cause, "message"));
                else
                        add(l, "%s%s", i ? "; " : "", json_text(cause, "message"));
        }
}

static int conflict(const char *subject, const struct line *fields, struct error *e) {
        error_set(e, EXIT_FAILED,
                  "%s: another field manager has changed fields that triarch sets: %s. Revert those changes, "
                  "or remove the fields from what the other manager applies",
                  subject, fields->v);
        return -EBUSY;
}

/* The API server reports an object that exceeds etcd's limit as its own failure, with HTTP 500. */
static bool exceeds_storage_limit(const json_t *status) {
        const char *message = json_text(status, "message");

        return strstr(message, "etcdserver: request is too large") ||
               strstr(message, "trying to send message larger than max");
}

/* Admission control and disruption budgets use the HTTP statuses of other failures, whose remedies do not
 * apply to them. */
static bool is_policy_refusal(const json_t *status) {
        static const char *const signs[] = {
                "admission webhook \"", "AdmissionPolicy '", "violates PodSecurity",
                "exceeded quota",       "failed quota",      "because it is being terminated",
                "disruption budget",
        };

        for (size_t i = 0; i < ARRAY_SIZE(signs); i++)
                if (strstr(json_text(status, "message"), signs[i]))
                        return true;
        return false;
}

static int refused(const char *server, const char *subject, const json_t *status, long code,
                   struct error *e) {
        const json_t *causes = json_at(status, "details", "causes");
        const char *reason = json_text(status, "reason");
        const struct verdict *v = verdict_of(reason, code);
        const char *remedy = v && !is_policy_refusal(status) ? v->remedy : "";
        struct line why = { .n = 0 };

        if (code == 409 && add_conflicts(&why, causes))
                return conflict(subject, &why, e);
        if (*json_text(status, "message"))
                add_message(&why, json_text(status, "message"));
        else
                add_causes(&why, causes);
        if (!strcmp(json_text(json_array_get(causes, 0), "reason"),
                    "DisruptionBudget")) /* names the budget */
                add(&why, " %s", json_text(json_array_get(causes, 0), "message"));
        error_set(e, EXIT_FAILED, "%s: the API server at %s returned %s (HTTP %ld)%s%s%s", subject, server,
                  *reason ? reason : "an error", code, why.n ? ": " : "", why.v, remedy);
        if (code >= 500 && exceeds_storage_limit(status))
                return -EINVAL;
        if (v)
                return v->result;
        return code >= 500 ? -EAGAIN : -EINVAL;
}

static int no_status(const char *server, const char *subject, const struct kube_reply *reply,
                     struct error *e) {
        const struct verdict *v = verdict_of("", reply->status);

        if (reply->status >= 300 && reply->status < 400)
                error_set(e, EXIT_FAILED,
                          "%s: %s returned a redirect (HTTP %ld), which an API server never does. Check that "
                          "this is the API server's address",
                          subject, server, reply->status);
        else
                error_set(e, EXIT_FAILED, "%s: %s returned HTTP %ld without a Status object: \"%.*s\"%s",
                          subject, server, reply->status, (int)strnlen(reply->body ? reply->body : "", 200),
                          reply->body ? reply->body : "", v ? v->remedy : "");
        if (v)
                return v->result;
        return reply->status >= 500 ? -EAGAIN : -EBADMSG;
}

int kube_status_error(const char *server, const char *subject, const struct kube_reply *reply,
                      struct error *e) {
        CLEANUP(jread_decref) json_t *status = kube_reply_json(reply);

        if (!is_status(status))
                return no_status(server, subject, reply, e);
        return refused(server, subject, status, reply->status, e);
}

bool kube_status_conflicts(const struct kube_reply *reply, char *out, size_t size) {
        CLEANUP(jread_decref) json_t *status = reply->status == 409 ? kube_reply_json(reply) : NULL;
        struct line fields = { .n = 0 };

        if (!add_conflicts(&fields, json_at(status, "details", "causes")))
                return false;
        snprintf(out, size, "%s", fields.v);
        return true;
}

/* The API server sends each warning as `Warning: 299 - "TEXT"` (RFC 7234 section 5.5). */
void kube_warning_add(const char *header, size_t n, char *out, size_t size) {
        static const char start[] = "Warning: 299 - \"";
        struct line text = { .n = 0 };

        if (n < strlen(start) || strncasecmp(header, start, strlen(start)) != 0)
                return;
        for (size_t i = strlen(start); i < n && header[i] != '"'; i++) {
                i += header[i] == '\\' && i + 1 < n;
                add(&text, "%c", header[i]);
        }
        if (!strstr(out, text.v))
                text_append(out, size, "%s%s", *out ? "; " : "", text.v);
}

/* Tests whether the namespace is missing. The API server creates kube-system and kube-public itself,
 * shortly after it reports that it is ready, so an object can arrive before its namespace. */
static bool missing_namespace(const struct kube_reply *reply) {
        CLEANUP(jread_decref) json_t *status = kube_reply_json(reply);

        return is_status(status) &&
               !strcmp(json_text(json_object_get(status, "details"), "kind"), "namespaces");
}

/* Tests whether a disruption budget blocked an eviction. That also returns 429, but may last for hours. */
static bool violates_budget(const struct kube_reply *reply) {
        CLEANUP(jread_decref) json_t *status = kube_reply_json(reply);
        const json_t *causes = json_at(status, "details", "causes");

        return !strcmp(json_text(json_array_get(causes, 0), "reason"), "DisruptionBudget");
}

static bool is_too_large(const struct kube_reply *reply) {
        CLEANUP(jread_decref) json_t *status = kube_reply_json(reply);

        return exceeds_storage_limit(status);
}

bool kube_status_is_transient(const struct kube_request *q, const struct kube_reply *reply) {
        if (reply->status == 404)
                return q->body && missing_namespace(reply);
        return (reply->status == 429 && !violates_budget(reply)) ||
               (reply->status >= 500 && !is_too_large(reply));
}
