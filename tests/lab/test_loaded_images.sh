#!/bin/bash
# A kubelet that restarts during a pull still uses the image from the bundle. A worker that is reset and joins again gets another
# pod CIDR, and runs pods without a reboot. The second part needs flannel in KUBE_BIN_DIR.
# Level: long, timed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/bundles.sh
source "$lab_dir/bundles.sh"
lab_enter "$@"

image=lab.invalid/workload:1

start_pod() { # NAME
        k run "$1" --image "$image" --overrides "{\"spec\": {\"nodeName\": \"$worker\"}}" --command -- sleep infinity
}

pod_is() { # NAME REGEX
        k get pod "$1" --no-headers | grep -E "$2"
}

# Writes the file that exists while the kubelet pulls an image.
interrupt_pull() {
        printf '{"apiVersion": "kubelet.config.k8s.io/v1alpha1", "kind": "ImagePullIntent", "image": "%s"}' "$image" |
                on "$worker" install -D /dev/stdin "/var/lib/kubelet/image_manager/pulling/sha256-$(printf %s "$image" | sha256sum | cut -c1-64)"
        on "$worker" systemctl restart kubelet
}

pod_cidr() {
        k get node "$worker" -o 'jsonpath={.spec.podCIDR}'
}

rejoin_with_flannel() {
        local before

        before=$(pod_cidr)
        run "$worker" reset --force
        expect "reset deletes flannel's interfaces" exited 0 'deleted the interface cni0' 'deleted the interface flannel.1'
        k delete pods --all-namespaces --field-selector "spec.nodeName=$worker" --force >/dev/null 2>&1
        k delete node "$worker"
        on "$worker" systemd-run -q --unit other --socket-property ListenStream=8081 true
        worker_join
        expect "join warns that flannel's port is in use" said 'WARNING Port-8081'
        on "$worker" systemctl stop other.socket
        start_pod rejoined
        expect "a pod starts without a reboot" poll 120 pod_is rejoined Running
        expect "in another pod CIDR than $before" [ "$(pod_cidr)" != "$before" ]
        expect "and the master reaches the pod" grep 'Connection refused' \
                <(on host1 timeout 20 bash -c ": </dev/tcp/$(k get pod rejoined -o 'jsonpath={.status.podIP}')/1" 2>&1)
}

use_bare_machines
machines_fresh host1 "$worker"
bundle_give host1 "$kube_minor" /root/bundle.tar
# The gate is on by default from 1.35.
cat >>"$lab_state/host1/root/root/lab/cluster.yaml" <<END
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
featureGates: {KubeletEnsureSecretPulledImages: true}
END
run host1 init --bundle /root/bundle.tar "${init_options[@]}" --skip-phases wait-addons
exited 0 NeverVerify || give_up "init sets the kubelet's policy"
worker_join
interrupt_pull
poll 60 start_pod loaded
expect "the pod starts after an interrupted pull" poll 120 pod_is loaded Running

on "$worker" sed -i /NeverVerify/d /var/lib/kubelet/config.yaml
on "$worker" systemctl restart kubelet
start_pod control
expect "with its default policy, the kubelet refuses the same image" poll 60 pod_is control ImagePull

if lab_has_flannel; then
        rejoin_with_flannel
fi
finish
