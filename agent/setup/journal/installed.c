#include "agent/setup/journal/installed.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/wait.h"
#include "agent/base/util/file.h"
#include "agent/setup/journal/join.h"
#include "pki/kubelet.h"

#define NODE_IP_FLAG "--node-ip="

enum { FLAGS_MAX = 1 << 16, PAUSE_MS = 100 };

bool installed_node_ips(const char *file, char out[INSTALLED_NODE_IPS]) {
        CLEANUP(freep) char *text = NULL;

        *out = '\0';
        if (file_read(file, FLAGS_MAX, &text, NULL) < 0)
                return false;
        for (char *rest = text, *s; (s = strsep(&rest, "\n"));) {
                s[strcspn(s, "#")] = '\0';
                while ((s = strstr(s, NODE_IP_FLAG))) {
                        s += strlen(NODE_IP_FLAG);
                        snprintf(out, INSTALLED_NODE_IPS, "%.*s", (int)strcspn(s, " \"'"), s);
                }
        }
        return *out;
}

struct vrrp_ip installed_node_ip(const struct config *c) {
        const char *text = c ? c->advertise_address : NULL;
        char value[INSTALLED_NODE_IPS];
        struct vrrp_ip ip;

        if (!c && installed_node_ips(PKI_KUBELET_HOME "/kubeadm-flags.env", value)) {
                value[strcspn(value, ",")] = '\0';
                text = value;
        }
        /* "0.0.0.0" and "::" only select the family. */
        return text && vrrp_ip_parse(text, &ip) == 0 && ip.b[0] ? ip : (struct vrrp_ip){ 0 };
}

struct config *installed_join_config(const char *root) {
        /* The masters may have allowed it since the join, for a move. */
        const struct config_flags flags = { .allow_network_overlap = "true" };
        CLEANUP(freep) char *text = NULL;
        struct config *c = NULL;
        struct error unused;
        size_t size;

        if (join_file_get(root, JOIN_CONFIG, &text, &size, &unused) == 0)
                (void)config_parse(text, size, JOIN_CONFIG, &flags, &c, &unused);
        return c;
}

static void read_worker(struct installed_node *ret) {
        const struct vrrp_ip pinned = installed_node_ip(NULL);
        const struct config *joined = ret->config = installed_join_config("");

        if (!vrrp_ip_none(&pinned)) {
                ret->facts = self_facts_of(joined ? joined->node_name : NULL, vrrp_ip_text(&pinned).v);
        } else if (joined) {
                ret->facts = self_facts_of(joined->node_name, joined->advertise_address);
                ret->facts.node_ip_floats = true;
        }
        ret->facts.worker = true;
}

void installed_node_read(const char *config_file, struct installed_node *ret) {
        struct error unused;

        *ret = (struct installed_node){ 0 };
        if (!root_has("", KUBE_KUBELET_CONF))
                return;
        if (config_load(config_file, NULL, &ret->config, &unused) == 0 && !ret->config->cluster)
                config_free(TAKE_PTR(ret->config)); /* a worker may run an agent for other VIPs */
        if (!ret->config)
                read_worker(ret);
        else
                ret->facts = self_facts_of_master("", ret->config);
        self_probe_original(&ret->facts);
}

void installed_node_done(struct installed_node *node) {
        config_free(TAKE_PTR(node->config));
}

int installed_refuse_clone(unsigned wait_s, struct error *e) {
        const struct waiting w = wait_begin(wait_s * UINT64_C(1000000), PAUSE_MS);

        for (;;) {
                CLEANUP(installed_node_done) struct installed_node node;

                installed_node_read(TRIARCH_CONFIG_FILE, &node);
                if (self_decide(&node.facts, NULL) == SELF_CLONE)
                        return self_refuse(&node.facts, e);
                if (!node.facts.node_ip_missing || !wait_more(&w))
                        return 0;
        }
}
