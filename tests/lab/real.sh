# Two masters and a witness of real programs alone, one minor version behind. Sourced by the tests that upgrade them.
#
#   KUBE_BIN_DIR       kubeadm, kubectl, kubelet, kube-proxy and the three servers, 1.31 or newer
#   ETCD_BIN_DIR       their etcd. It also stands for the bridge, so take its newest patch release
#   KUBE_NEXT_BIN_DIR  the same programs of the next minor version, and their etcd
source "$(dirname "${BASH_SOURCE[0]}")/changes.sh"
source "$lab_dir/kubelets.sh"

# These machines are containers, and the cluster has neither a pod network nor CoreDNS.
kubeadm_overlooks=--ignore-preflight-errors=SystemVerification,CreateJob,ControlPlaneNodesReady,CoreDNSUnsupportedPlugins,CoreDNSMigration

version_in() { # DIR
        "$1/kubeadm" version -o short | grep -o '^v[0-9.]*'
}

images_of() { # DIR
        "$1/kubeadm" config images list --kubernetes-version "$(version_in "$1")" 2>/dev/null
}

k() {
        on host1 kubectl --kubeconfig /etc/kubernetes/admin.conf --request-timeout 10s "$@"
}

kubelets_are() { # VERSION NODE...
        [ "$(k get nodes "${@:2}" -o custom-columns=:status.nodeInfo.kubeletVersion --no-headers | sort -u | grep -o '^v[0-9.]*')" = "$1" ]
}

etcd_is() { # TAG: the mirror pod of each member has it
        [ "$(k -n kube-system get pods -l component=etcd -o custom-columns=:spec.containers[0].image --no-headers | grep -c ":$1$")" = 3 ]
}

# package MACHINE VERSION: as a package manager does it, which restarts nothing.
package() {
        on "$1" ln -sf "/opt/kube$([ "$2" = "$old" ] || echo -next)-bin/kubelet" /usr/bin/
}

# real_cluster [proxy]: with kube-proxy, the one add-on that needs no pod network.
real_cluster() {
        local name

        if [ ! -x "${KUBE_BIN_DIR:-}/kubeadm" ] || [ ! -x "${ETCD_BIN_DIR:-}/etcd" ] || [ ! -x "${KUBE_NEXT_BIN_DIR:-}/etcd" ]; then
                say "  left out: it needs the programs that tests/lab/real.sh names"
                finish
        fi
        old=$(version_in "$KUBE_BIN_DIR") next=$(version_in "$KUBE_NEXT_BIN_DIR")
        images=$(images_of "$KUBE_BIN_DIR") next_images=$(images_of "$KUBE_NEXT_BIN_DIR")
        next_etcd=$(sed -n 's|.*/etcd:||p' <<<"$next_images")
        # shellcheck disable=SC2086 # names
        "$lab_dir/images.py" "$lab_state/images.tar" $images
        # shellcheck disable=SC2086
        KUBE_BIN_DIR=$KUBE_NEXT_BIN_DIR ETCD_BIN_DIR=$KUBE_NEXT_BIN_DIR "$lab_dir/images.py" "$lab_state/next.tar" $next_images

        machines_fresh
        kubelets_prepare "$images" "${machines[@]}"
        {
                kubelets_config "$old" "$images" | grep -Ev "^(etcd|${1:-etcd}):"
                [ $# = 0 ] || printf '%s\n' --- 'apiVersion: kubeproxy.config.k8s.io/v1alpha1' 'kind: KubeProxyConfiguration' \
                        'mode: nftables' 'conntrack: {maxPerCore: 0, min: 0, tcpEstablishedTimeout: 0s, tcpCloseWaitTimeout: 0s}'
                printf -- '---\napiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\ncni: none\n'
        } >"$lab_state/host1/root/root/cluster.yaml"
        shown=0 run host1 init --config /root/cluster.yaml --vip "$vip/$prefix"
        [ "$status" = 0 ] || { cat "$log"; die "init ended with $status"; }
        real_join host2
        real_join host3 --witness
        k create configmap before >/dev/null
}

real_join() { # MACHINE [OPTION]
        # shellcheck disable=SC2046 # words
        timed on "$1" $(on host1 triarch token create --print-join-command $([ "${2:-}" != --worker ] || echo --worker) | grep 'triarch join') \
                $([ "${2:-}" != --witness ] || echo --witness)
        [ "$status" = 0 ] || { cat "$log"; die "the join of $1 ended with $status"; }
}
