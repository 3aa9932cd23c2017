/* The removal of flannel's state. It holds this Node's pod CIDR, and the next join may get another one. The
 * bridge plugin would then refuse every pod, because cni0 has an address of the old subnet. */
#include "agent/base/common/progress.h"
#include "agent/base/common/rootpath.h"
#include "agent/setup/reset/steps.h"
#include "vrrp/link/netlink.h"
#include "vrrp/link/vmac.h"

#define BRIDGE      "cni0"
#define SUBNET_FILE "/run/flannel/subnet.env"
#define REMEDY      "Reboot the machine before it joins a cluster"

static bool bridge_has_pods(void) {
        CLEANUP(vrrp_netlink_close) struct vrrp_netlink netlink = { 0 };
        const unsigned bridge = if_nametoindex(BRIDGE);

        if (!bridge || vrrp_netlink_open(&netlink) < 0)
                return false;
        return vrrp_netlink_has_port(&netlink, bridge);
}

static void delete_interface(struct reset *r, const char *name) {
        const struct vrrp_vmac link = { .ifindex = if_nametoindex(name) };
        int k;

        if (!link.ifindex)
                return;
        k = vrrp_vmac_delete(&link); /* it deletes a link of any type */
        if (k < 0)
                reset_warn(r, "failed to delete the interface %s: %s. " REMEDY, name, strerror(-k));
        else
                progress_print("[reset] deleted the interface %s", name);
}

int reset_pod_network(struct reset *r, struct error *e) {
        static const char *const interfaces[] = { BRIDGE, "flannel.1", "flannel-v6.1", "flannel-wg",
                                                  "flannel-wg-v6" };

        if (is_offline_root(r->root) || r->keep_kubernetes || !r->config || r->config->cni != CNI_FLANNEL)
                return 0;
        /* Other networks name their bridge cni0 too. */
        if (!root_has("", SUBNET_FILE))
                return 0;
        if (bridge_has_pods()) {
                reset_warn(r, "the interface " BRIDGE " was kept, because containers still use it. " REMEDY);
                return 0;
        }
        for (size_t i = 0; i < ARRAY_SIZE(interfaces); i++)
                delete_interface(r, interfaces[i]);
        /* With this file, a pod that starts before the next flanneld would create the old bridge again. */
        return reset_remove_file(r, SUBNET_FILE, e);
}
