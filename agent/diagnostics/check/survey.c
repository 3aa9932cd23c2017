/* The conversion of API objects into a survey. */
#include "agent/diagnostics/check/survey.h"
#include "agent/base/clients/kube.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/ports.h"
#include "agent/state/render/addon.h"

static const struct check_platform platforms[] = {
        { "amd64", "/lib64/ld-linux-x86-64.so.2", "x86_64-linux-gnu", "/lib64" },
        { "arm64", "/lib/ld-linux-aarch64.so.1", "aarch64-linux-gnu", "/lib" }, /* Debian has no /lib64 */
};

static const char *name_of(const json_t *object) {
        return json_text(json_object_get(object, "metadata"), "name");
}

static bool has_label(const json_t *node, const char *label) {
        return kube_string(node, "metadata", "labels", label, NULL) != NULL;
}

static bool is_master(const json_t *node) {
        return has_label(node, "node-role.kubernetes.io/control-plane") ||
               has_label(node, CONFIG_WITNESS_ROLE);
}

static bool is_ready(const json_t *node) {
        return !strcmp(json_text(kube_condition(node, "Ready"), "status"), "True");
}

static void add_node(struct check_survey *s, const json_t *node) {
        const json_t *status = json_object_get(node, "status"), *info = json_object_get(status, "nodeInfo");
        const char *ip =
                json_text(json_find(json_object_get(status, "addresses"), "type", "InternalIP"), "address");
        json_int_t port = json_int(json_at(status, "daemonEndpoints", "kubeletEndpoint"), "Port");
        struct check_node *n = &s->nodes[s->n_nodes++];

        snprintf(n->name, sizeof n->name, "%s", name_of(node));
        snprintf(n->kubelet_ip, sizeof n->kubelet_ip, "%s", ip);
        snprintf(n->master_ip, sizeof n->master_ip, "%s", ip);
        n->kubelet_port = port > 0 ? (uint16_t)port : PORT_KUBELET;
        n->api_port = s->config->bind_port;
        /* Masters are added first. Any past the limit are tested as workers, so that the probes fit. */
        n->master = is_master(node) && s->n_nodes <= CONFIG_MAX_MEMBERS;
        n->witness = has_label(node, CONFIG_WITNESS_ROLE);
        n->ready = is_ready(node);
        for (size_t i = 0; i < ARRAY_SIZE(platforms); i++)
                if (!strcmp(json_text(info, "operatingSystem"), "linux") &&
                    !strcmp(json_text(info, "architecture"), platforms[i].architecture))
                        n->platform = &platforms[i];
}

static struct check_node *find_node(struct check_survey *s, const char *name) {
        for (size_t i = 0; i < s->n_nodes; i++)
                if (!strcmp(s->nodes[i].name, name))
                        return &s->nodes[i];
        return NULL;
}

static int add_named(struct check_survey *s, const json_t *nodes, const char *names, struct error *e) {
        CLEANUP(freep) char *copy = strdup(names);
        size_t limit = s->n_nodes + CHECK_WORKERS;
        char *rest;

        if (!copy)
                return error_memory(e);
        for (char *name = strtok_r(copy, ", ", &rest); name; name = strtok_r(NULL, ", ", &rest)) {
                const json_t *node;

                for (size_t i = 0; (node = json_array_get(nodes, i)) && strcmp(name_of(node), name) != 0; i++)
                        continue;
                if (!node)
                        return error_set(e, EXIT_INPUT,
                                         "--nodes: the cluster has no node \"%s\". `triarch node list` shows "
                                         "the names",
                                         name);
                if (find_node(s, name))
                        continue;
                if (s->n_nodes == limit)
                        return error_set(e, EXIT_INPUT,
                                         "--nodes: one run tests at most %d workers. Split the list",
                                         CHECK_WORKERS);
                add_node(s, node);
                s->unready_nodes += !is_ready(node);
        }
        return 0;
}

/* Chooses each worker with the same probability (Knuth's algorithm S). Returns the number of candidates. */
static size_t add_sample(struct check_survey *s, const json_t *nodes, bool ready, size_t wanted,
                         unsigned seed) {
        size_t i, candidates = 0, seen = 0;
        const json_t *node;

        json_array_foreach(nodes, i, node) {
                candidates += !is_master(node) && is_ready(node) == ready;
        }
        for (i = 0; seen < candidates && (node = json_array_get(nodes, i)); i++)
                if (!is_master(node) && is_ready(node) == ready &&
                    (size_t)rand_r(&seed) % (candidates - seen++) < wanted) {
                        add_node(s, node);
                        wanted--;
                }
        return candidates;
}

int check_choose_nodes(struct check_survey *s, const json_t *nodes, const char *names, unsigned seed,
                       struct error *e) {
        const json_t *node;
        size_t i;

        s->cluster_nodes = json_array_size(nodes);
        json_array_foreach(nodes, i, node) {
                if (is_master(node) && s->n_nodes < CONFIG_MAX_MEMBERS) {
                        add_node(s, node);
                        s->unready_nodes += !is_ready(node);
                }
        }
        if (names)
                return add_named(s, nodes, names, e);
        add_sample(s, nodes, true, CHECK_WORKERS, seed);
        s->unready_nodes += add_sample(s, nodes, false, CHECK_UNREADY_WORKERS, seed);
        return 0;
}

/* Reads "[https://]HOST:PORT[,...]" into the master's address. Returns the port, or 0. */
static uint16_t read_endpoint(struct check_node *n, const char *text) {
        const char *scheme = strstr(text, "://"), *host = scheme ? scheme + 3 : text;
        const char *colon = memrchr(host, ':', strcspn(host, ","));
        int bracket = *host == '[';
        char address[INET6_ADDRSTRLEN];
        struct vrrp_ip ip;

        if (!colon)
                return 0;
        snprintf(address, sizeof address, "%.*s", (int)(colon - host) - 2 * bracket, host + bracket);
        if (vrrp_ip_parse(address, &ip) < 0)
                return 0;
        memcpy(n->master_ip, address, sizeof address);
        return (uint16_t)strtoul(colon + 1, NULL, 10);
}

void check_read_mirror_pods(struct check_survey *s, const json_t *pods) {
        const json_t *pod;
        size_t i;

        json_array_foreach(pods, i, pod) {
                struct check_node *n = find_node(s, json_text(json_object_get(pod, "spec"), "nodeName"));
                const json_t *notes = json_at(pod, "metadata", "annotations");
                const char *api =
                        json_text(notes, "kubeadm.kubernetes.io/kube-apiserver.advertise-address.endpoint");
                uint16_t port;

                if (n && n->witness)
                        read_endpoint(n,
                                      json_text(notes, "kubeadm.kubernetes.io/etcd.advertise-client-urls"));
                else if (n && (port = read_endpoint(n, api)))
                        n->api_port = port;
        }
}

/* Policies add up, so an ingress rule of any other that selects a test pod may admit its connection. */
static bool may_admit_test(const json_t *policy) {
        const json_t *spec = json_object_get(policy, "spec");

        return !strcmp(json_text(json_object_get(policy, "metadata"), "namespace"), "kube-system") &&
               json_object_size(json_at(spec, "podSelector", "matchLabels")) == 0 &&
               json_array_size(json_object_get(spec, "ingress")) > 0;
}

void check_read_policies(struct check_survey *s, const json_t *policies) {
        const bool has_controller = !addon_unwanted(s->config, ADDON_POLICIES);
        const bool has_policies = json_array_size(policies) > 0;

        if (has_controller && has_policies)
                s->policies = CHECK_POLICIES_REQUIRED;
        else
                s->policies = has_controller || has_policies ? CHECK_POLICIES_EXPECTED : CHECK_POLICIES_NONE;
        for (size_t i = 0; i < json_array_size(policies); i++)
                if (may_admit_test(json_array_get(policies, i)))
                        s->policies = CHECK_POLICIES_OVERLAP;
}

/* A tenant can pull an image of any name onto a node, so only the repository makes one trustworthy. */
static bool is_trusted_pause(const char *name, const char *preferred) {
        static const char upstream[] = "registry.k8s.io/pause:", suffix[] = "/pause:";
        const char *own = strstr(preferred, suffix);

        if (!strncmp(name, upstream, strlen(upstream)))
                return true;
        return own && !strncmp(name, preferred, (size_t)(own - preferred) + strlen(suffix));
}

const char *check_pause_image(const json_t *node, const char *preferred) {
        const char *found = preferred;
        const json_t *image, *name;
        size_t i, j;

        json_array_foreach(json_at(node, "status", "images"), i, image) {
                json_array_foreach(json_object_get(image, "names"), j, name) {
                        const char *text = json_string_value(name);

                        if (text && !strcmp(text, preferred))
                                return preferred;
                        if (text && is_trusted_pause(text, preferred))
                                found = text;
                }
        }
        return found;
}

struct check_addresses check_read_addresses(const json_t *array) {
        struct check_addresses a = { 0 };

        for (const json_t *item; a.n < CHECK_FAMILIES && (item = json_array_get(array, a.n)); a.n++)
                snprintf(a.v[a.n], sizeof a.v[a.n], "%s",
                         json_is_string(item) ? json_string_value(item) : json_text(item, "ip"));
        return a;
}

static void set_state(struct check_pod *p, enum check_pod_state state, const json_t *status) {
        const char *text = json_text(status, *json_text(status, "message") ? "message" : "reason");

        p->state = state;
        snprintf(p->reason, sizeof p->reason, "%.*s", (int)strcspn(text, "\n"), text);
}

static const json_t *container(const json_t *status, const char *name, const char *state) {
        return json_at(json_find(json_object_get(status, "containerStatuses"), "name", name), "state", state);
}

void check_read_pod(struct check_pod *p, const json_t *pod) {
        const json_t *status = json_object_get(pod, "status"),
                     *running = container(status, "probe", "running");
        const json_t *exited = container(status, "probe", "terminated");
        const json_t *waiting = container(status, "probe", "waiting");
        const char *reason = json_text(status, "reason"), *obstacle = json_text(waiting, "reason");

        p->ips = check_read_addresses(
                running || container(status, "pause", "running") ? json_object_get(status, "podIPs") : NULL);
        if (*reason && !strcmp(json_text(status, "phase"), "Failed"))
                set_state(p,
                          strstr(reason, "OutOf") || strstr(reason, "Sysctl") ? CHECK_POD_REJECTED
                                                                              : CHECK_POD_FAILED,
                          status);
        else if (strstr(obstacle, "Image"))
                set_state(p, CHECK_POD_NO_IMAGE, waiting);
        else if (!strcmp(json_text(container(status, "pause", "waiting"), "reason"), "ContainerCreating"))
                set_state(p, CHECK_POD_PENDING, NULL);
        else if (exited && check_readings_parse(json_text(exited, "message"), p->probes, p->n_probes) == 0)
                set_state(p, CHECK_POD_COMPLETED, NULL);
        else if (exited || strstr(obstacle, "ContainerError"))
                set_state(p, CHECK_POD_NO_PROGRAM, exited ? exited : waiting);
        else
                set_state(p, running && p->ips.n ? CHECK_POD_RUNNING : CHECK_POD_PENDING, waiting);
}
