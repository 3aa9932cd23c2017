#include "agent/diagnostics/logs/components.h"
#include "agent/base/common/suggest.h"
#include <strings.h>

#define OWN_PREFIX "triarch-"

const struct log_component log_components[] = {
        { .name = "triarch-agent" },
        { .name = "triarch-reconcile" },
        { .name = "triarch-retire" },
        { .name = "triarch-enroll" },
        { .name = "triarch-upkeep" },
        { .name = "triarch-watch" },
        { .name = "triarch-repair" },
        { .name = "triarch-etcd-guard" },
        { .name = "triarch-certs" },
        { .name = "triarch-snapshot" },
        { .name = "triarch-time" },
        { .name = "triarch-clock" },
        { .name = "triarch-dns" },
        { .name = "triarch-services" },
        { .name = "triarch-workers" },
        { .name = "triarch-content" },
        { .name = "triarch-node-sync" },
        { .name = "triarch-node-images" },
        { .name = "triarch-node-shutdown" },
        { .name = "triarch-approver" },
        { .name = "triarch-adopt" },
        { .name = "triarch-readdress" },
        { .name = "triarch-bundle@" },
        { .name = "triarch-logs@", .on_request = true }, /* every query adds lines to it */
        { .name = "kubelet" },
        { .name = "containerd" },
        { .name = "crio", .optional = true },
        { .name = "chrony" },
        { .name = "chronyd", .optional = true },
        { .name = "kernel", .kind = LOG_OF_KERNEL, .optional = true },
        { .name = "etcd", .kind = LOG_OF_POD },
        { .name = "kube-apiserver", .kind = LOG_OF_POD },
        { .name = "kube-controller-manager", .kind = LOG_OF_POD },
        { .name = "kube-scheduler", .kind = LOG_OF_POD },
        { 0 },
};
static_assert(ARRAY_SIZE(log_components) <= 64, "a set of components has 64 bits");

static const struct {
        const char *word, *name;
} aliases[] = {
        { "api", "kube-apiserver" }, { "api-server", "kube-apiserver" },
        { "chrony", "chronyd" },     { "chronyd", "chrony" },
        { "cri-o", "crio" },         { "node-failover", "triarch-dns" },
};

const struct log_component *log_component_find(const char *name) {
        for (const struct log_component *c = log_components; c->name; c++)
                if (!strcmp(c->name, name))
                        return c;
        return NULL;
}

static bool is_own(const struct log_component *c) {
        return !strncmp(c->name, OWN_PREFIX, strlen(OWN_PREFIX));
}

static const char *short_name(const struct log_component *c) {
        return is_own(c) || !strncmp(c->name, "kube-", strlen("kube-")) ? strchr(c->name, '-') + 1 : c->name;
}

/* The "@" at the end of a template unit's name is optional. */
static bool is_name(const char *word, const char *name) {
        size_t n = strcspn(name, "@");

        return !strncasecmp(word, name, n) && (!word[n] || !strcmp(word + n, name + n));
}

static uint64_t components_of(const char *word) {
        uint64_t set = 0;

        for (const struct log_component *c = log_components; c->name; c++)
                if (is_name(word, c->name) || is_name(word, short_name(c)) ||
                    (!strcasecmp(word, "triarch") && is_own(c) && !c->on_request))
                        set |= log_component_bit(c);
        for (size_t i = 0; i < ARRAY_SIZE(aliases); i++)
                if (!strcasecmp(word, aliases[i].word))
                        set |= log_component_bit(log_component_find(aliases[i].name));
        return set;
}

static int unknown(const char *word, struct error *e) {
        for (const struct log_component *c = log_components; c->name; c++)
                if (suggest_distance(word, c->name) < SUGGEST_FAR ||
                    suggest_distance(word, short_name(c)) < SUGGEST_FAR)
                        return error_set(e, EXIT_INPUT, "unknown component \"%s\". Did you mean %s?", word,
                                         c->name);
        return error_set(e, EXIT_INPUT,
                         "unknown component \"%s\": expected triarch, one of its units, kubelet, containerd, "
                         "crio, chrony, kernel, etcd, kube-apiserver, kube-controller-manager or "
                         "kube-scheduler. To select a master, use --node",
                         word);
}

int log_components_parse(const char *text, uint64_t *set, struct error *e) {
        for (const char *s = text + strspn(text, ", "); *s; s += strspn(s, ", ")) {
                size_t n = strcspn(s, ", ");
                char word[128], *dot;
                uint64_t found;

                snprintf(word, sizeof word, "%.*s", (int)n, s);
                if ((dot = strrchr(word, '.')) && !strcasecmp(dot, ".service"))
                        *dot = '\0';
                if (!(found = components_of(word)))
                        return unknown(word, e);
                *set |= found;
                s += n;
        }
        return 0;
}

bool log_components_have(uint64_t set, const struct log_component *c) {
        return set ? (set & log_component_bit(c)) != 0 : !c->on_request;
}
