/* Accessors for values that are computed from a validated configuration. */
#include "agent/base/config/settings.h"
#include <arpa/inet.h>

const struct taints *config_taints(const struct config *c, bool worker) {
        static const struct taint master = { (char *)"node-role.kubernetes.io/control-plane", (char *)"",
                                             (char *)"NoSchedule" };
        static const struct taints of_master = { (struct taint *)&master, 1 }, none = { NULL, 0 };
        static const struct taint witness = { (char *)CONFIG_WITNESS_ROLE, (char *)"", (char *)"NoSchedule" };
        static const struct taints of_witness = { (struct taint *)&witness, 1 };

        if (c->witness)
                return &of_witness;
        if (c->taints_given)
                return &c->taints;
        return worker ? &none : &of_master;
}

static int family_of(const char *text) {
        return strchr(text, ':') ? AF_INET6 : AF_INET;
}

const char *config_host_port(const char *host, unsigned port, char out[CONFIG_HOST_PORT_SIZE]) {
        bool brackets = family_of(host) == AF_INET6;

        snprintf(out, CONFIG_HOST_PORT_SIZE, "%s%s%s:%u", brackets ? "[" : "", host, brackets ? "]" : "",
                 port);
        return out;
}

const char *config_url(const char *host, unsigned port, char out[CONFIG_URL_SIZE]) {
        char server[CONFIG_HOST_PORT_SIZE];

        snprintf(out, CONFIG_URL_SIZE, "https://%s", config_host_port(host, port, server));
        return out;
}

const char *config_endpoint_url(const struct config *c, char out[CONFIG_URL_SIZE]) {
        return config_url(c->endpoint_host, c->endpoint_port, out);
}

const char *config_api_url(const struct config *c, char out[CONFIG_URL_SIZE]) {
        if (c->witness && c->endpoint_host)
                return config_endpoint_url(c, out);
        return config_url(c->advertise_address, c->bind_port, out);
}

const char *config_argument(const struct name_values *args, const char *name) {
        const char *value = NULL;

        for (size_t i = 0; i < args->n; i++)
                if (!strcmp(args->items[i].name, name))
                        value = args->items[i].value;
        return value;
}

bool config_gate(const struct config *c, const char *name, bool otherwise) {
        for (size_t i = 0; i < c->feature_gates.n; i++)
                if (!strcmp(c->feature_gates.items[i].name, name))
                        return c->feature_gates.items[i].on;
        return otherwise;
}
