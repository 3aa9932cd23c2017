#include "templates/command.h"
#include "agent/base/util/macros.h"
#include "templates/gates.h"
#include "templates/removed.h"
#include "templates/words.h"

/* Boolean flags that operators often set. Each is boolean in every component that has it. */
static const char booleans[] =
        "allocate-node-cidrs allow-privileged anonymous-auth audit-log-compress authentication-token-webhook "
        "client-cert-auth configure-cloud-routes contention-profiling enable-aggregator-routing "
        "enable-bootstrap-token-auth enable-garbage-collector enable-pprof enable-priority-and-fairness "
        "experimental-initial-corrupt-check fail-swap-on leader-elect make-iptables-util-chains "
        "peer-client-cert-auth profiling protect-kernel-defaults register-node rotate-certificates "
        "rotate-server-certificates serialize-image-pulls service-account-lookup "
        "use-service-account-credentials watch-cache";

/* Mutually exclusive flags. A "*" at the end of a name matches any suffix. */
static const struct exclusion {
        const char *component, *flag, *other, *remedy;
} exclusions[] = {
        { "kube-apiserver", "authorization-config", "authorization-mode",
          "List the authorizers in the file, and remove the second flag" },
        { "kube-apiserver", "authorization-config", "authorization-webhook-*",
          "Configure the webhook in the file, and remove the second flag" },
        { "kube-apiserver", "authentication-config", "oidc-*",
          "Configure the issuer under jwt in the file, and remove the --oidc flags" },
        { "kube-apiserver", "admission-control", "enable-admission-plugins",
          "List the plugins in --enable-admission-plugins only" },
        { "kube-apiserver", "service-account-signing-endpoint", "service-account-key-file",
          "Remove the second flag and --service-account-signing-key-file with a patch" },
        { "etcd", "discovery", "initial-cluster", "Remove the first flag: triarch adds the members" },
        { "etcd", "discovery-srv", "initial-cluster", "Remove the first flag: triarch adds the members" },
};

static const struct requirement {
        const char *component, *flag, *item /* in the flag's value; NULL: any value */, *needs;
} requirements[] = {
        { "kube-apiserver", "oidc-issuer-url", NULL, "oidc-client-id" },
        { "kube-apiserver", "oidc-client-id", NULL, "oidc-issuer-url" },
        { "kube-apiserver", "authorization-mode", "Webhook", "authorization-webhook-config-file" },
        { "kube-apiserver", "authorization-mode", "ABAC", "authorization-policy-file" },
};

bool tmpl_flag_is_true(const char *value) {
        return words_have("1 t T true True TRUE", value);
}

bool tmpl_flag_is_false(const char *value) {
        return words_have("0 f F false False FALSE", value);
}

static bool matches(const char *pattern, const char *name) {
        size_t n = strcspn(pattern, "*");

        return !strncmp(pattern, name, n) && (pattern[n] || !name[n]);
}

static const char *value_of(const struct tmpl_pair *arg) {
        return arg && arg->value ? arg->value : "";
}

/* Returns the last matching argument, unless an empty value has switched it off. */
static const struct tmpl_pair *find(const struct tmpl_command *c, const char *pattern) {
        for (size_t i = c->n_args; i-- > 0;)
                if (matches(pattern, c->args[i].name))
                        return c->args[i].value && !*c->args[i].value ? NULL : &c->args[i];
        return NULL;
}

/* Looks at the name first, because each rule is called for each argument. */
static bool is_last(const struct tmpl_command *c, const struct tmpl_pair *arg, const char *pattern) {
        return matches(pattern, arg->name) && arg == find(c, pattern);
}

static bool is_component(const struct tmpl_command *c, const char *name) {
        return !strcmp(c->component, name);
}

/* Each rule returns true if it refuses the argument. */

static bool is_removed(const struct tmpl_command *c, const struct tmpl_pair *arg, char *out, size_t size) {
        if (is_component(c, "etcd"))
                return tmpl_removed_etcd_arg(c->version, arg->name, out, size);
        return tmpl_removed_arg(c->component, c->version, arg->name, value_of(arg), out, size);
}

static bool is_bad_boolean(const struct tmpl_command *c, const struct tmpl_pair *arg, char *out,
                           size_t size) {
        (void)c;
        if (!arg->value || !words_have(booleans, arg->name) || tmpl_flag_is_true(arg->value) ||
            tmpl_flag_is_false(arg->value))
                return false;
        snprintf(out, size, "--%s: \"%.40s\" is not a valid boolean. Write \"true\" or \"false\"", arg->name,
                 arg->value);
        return true;
}

/* --emulated-version restores the gates of an earlier version, where they may not be locked yet. */
static bool has_bad_gate(const struct tmpl_command *c, const struct tmpl_pair *arg, char *out, size_t size) {
        char why[TMPL_REASON_SIZE];

        if (strcmp(arg->name, "feature-gates") != 0)
                return false;
        if (!tmpl_malformed_gate(value_of(arg), why, sizeof why) &&
            (find(c, "emulated-version") || !tmpl_locked_gate(c->version, value_of(arg), why, sizeof why)))
                return false;
        snprintf(out, size, "--feature-gates: %.280s", why);
        return true;
}

static bool is_excluded(const struct tmpl_command *c, const struct tmpl_pair *arg, char *out, size_t size) {
        for (const struct exclusion *x = exclusions; x < exclusions + ARRAY_SIZE(exclusions); x++) {
                if (!is_component(c, x->component) || !is_last(c, arg, x->other) || !find(c, x->flag))
                        continue;
                snprintf(out, size, "--%s and --%.60s are mutually exclusive. %s", x->flag, arg->name,
                         x->remedy);
                return true;
        }
        return false;
}

static bool missing_companion(const struct tmpl_command *c, const struct tmpl_pair *arg, char *out,
                              size_t size) {
        for (const struct requirement *q = requirements; q < requirements + ARRAY_SIZE(requirements); q++) {
                if (c->partial || !is_component(c, q->component) || !is_last(c, arg, q->flag) ||
                    find(c, q->needs) || (q->item && !words_have(value_of(arg), q->item)))
                        continue;
                snprintf(out, size, "--%s%s%s requires --%s. Add that flag", q->flag, q->item ? "=" : "",
                         q->item ? q->item : "", q->needs);
                return true;
        }
        return false;
}

static bool disables_enabled_plugin(const struct tmpl_command *c, const struct tmpl_pair *arg, char *out,
                                    size_t size) {
        const char *enabled;

        if (strcmp(arg->name, "disable-admission-plugins") != 0)
                return false;
        enabled = value_of(find(c, "enable-admission-plugins"));
        for (const char *s = value_of(arg); s; s = words_next(s)) {
                size_t n = strcspn(s, ",");

                if (!words_contain(enabled, s, n))
                        continue;
                snprintf(out, size,
                         "admission plugin %.*s is in both --enable-admission-plugins and "
                         "--disable-admission-plugins. "
                         "Set the two flags so that only one lists it",
                         (int)n, s);
                return true;
        }
        return false;
}

/* etcd 3.6 accepts the old or the new spelling of a setting, but not both. */
static bool is_set_twice(const struct tmpl_command *c, const struct tmpl_pair *arg, char *out, size_t size) {
        static const char old[] = "experimental-";
        const char *name, *gate;

        if (!is_component(c, "etcd") || strncmp(arg->name, old, strlen(old)) != 0)
                return false;
        name = arg->name + strlen(old);
        gate = tmpl_etcd_gate(name);
        if (gate ? !strstr(value_of(find(c, "feature-gates")), gate) : !find(c, name))
                return false;
        snprintf(out, size, "--%.60s and --%s%.60s are mutually exclusive. Remove the first flag", arg->name,
                 gate ? "feature-gates=" : "", gate ? gate : name);
        return true;
}

static bool has_short_election(const struct tmpl_command *c, const struct tmpl_pair *arg, char *out,
                               size_t size) {
        enum { HEARTBEAT_MS = 100, ELECTION_MS = 1000, RATIO = 5 }; /* etcd's defaults and limit */
        const bool is_timing =
                matches("heartbeat-interval", arg->name) || matches("election-timeout", arg->name);
        const struct tmpl_pair *heartbeat = is_timing ? find(c, "heartbeat-interval") : NULL,
                               *election = is_timing ? find(c, "election-timeout") : NULL;
        unsigned long heartbeat_ms = heartbeat ? strtoul(value_of(heartbeat), NULL, 0) : HEARTBEAT_MS;
        unsigned long election_ms = election ? strtoul(value_of(election), NULL, 0) : ELECTION_MS;

        if (c->partial || !is_component(c, "etcd") || arg != (election ? election : heartbeat) ||
            !arg->value || election_ms / RATIO >= heartbeat_ms)
                return false;
        snprintf(out, size,
                 "--election-timeout (%lu ms) must be at least %d times --heartbeat-interval (%lu ms). "
                 "Increase the timeout",
                 election_ms, RATIO, heartbeat_ms);
        return true;
}

const struct tmpl_pair *tmpl_command_refused(const struct tmpl_command *c, char *out, size_t size) {
        static bool (*const rules[])(const struct tmpl_command *, const struct tmpl_pair *, char *,
                                     size_t) = {
                is_removed,        is_bad_boolean,          has_bad_gate, is_excluded,
                missing_companion, disables_enabled_plugin, is_set_twice, has_short_election,
        };

        for (size_t r = 0; r < ARRAY_SIZE(rules); r++)
                for (size_t i = 0; i < c->n_args; i++)
                        if (rules[r](c, &c->args[i], out, size))
                                return &c->args[i];
        return NULL;
}
