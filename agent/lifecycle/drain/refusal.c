#include "agent/lifecycle/drain/refusal.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/time_text.h"

#define FORBIDDEN " is forbidden: "

/* The controller tries again at least every 1,000 s, and its recorder delays a repeated Event by up to 300.
 */
enum { EVENT_AGE_MAX_S = 1300 };

/* A tenant's webhook may have written the text, so only printable ASCII is kept. */
static void set_refusal(struct rule_application *app, const char *message) {
        const char *forbidden = strstr(message, FORBIDDEN);

        snprintf(app->refusal, sizeof app->refusal, "%.*s", (int)sizeof app->refusal - 1,
                 forbidden ? forbidden + strlen(FORBIDDEN) : message);
        for (char *c = app->refusal; *c; c++)
                if (*c < ' ' || *c > '~')
                        *c = '?';
        /* Other causes may pass by themselves, such as a webhook whose pod the drain has evicted. */
        app->over_quota =
                strstr(message, FORBIDDEN "exceeded quota: ") || strstr(message, FORBIDDEN "failed quota: ");
}

void refusal_parse(const json_t *controller, struct rule_application *app) {
        const json_t *failure = kube_condition(controller, "ReplicaFailure");

        if (!strcmp(json_text(failure, "status"), "True"))
                set_refusal(app, json_text(failure, "message"));
}

struct search {
        struct rule_application *app;
        int64_t newest_s;
};

static int on_event(void *userdata, const json_t *event, bool) {
        const int64_t at_s = time_text_seconds(json_text(event, "lastTimestamp"));
        const char *kind = json_text(json_object_get(event, "involvedObject"), "kind");
        struct search *s = userdata;

        if (at_s < s->newest_s || strcmp(json_text(event, "reason"), "FailedCreate") != 0 ||
            strcmp(kind, s->app->id.kind) != 0)
                return 0;
        s->newest_s = at_s;
        set_refusal(s->app, json_text(event, "message"));
        return 0;
}

void refusal_read(struct kube *k, int64_t now_s, struct rule_application *app) {
        const struct kube_query q = {
                .ref = { "v1", "Event", app->id.namespace, NULL },
                .warnings_of = app->id.name,
                .fields = "reason message lastTimestamp involvedObject{kind}",
        };
        struct search s = { app, now_s - EVENT_AGE_MAX_S };
        struct error unused;

        if (kube_query_each(k, &q, on_event, &s, NULL, &unused) < 0)
                app->over_quota = false; /* a newer Event may have another cause */
}
