#!/bin/bash
# `config apply` and `upgrade apply` with real kubelets, containerd and no registry: two masters, a witness and a worker. See real.sh.
# Level: long, timed
source "$(dirname "$0")/real.sh"
lab_enter "$@"

# Each node has a kube-proxy of that version, which asks the endpoint: the worker reaches a Service that is made now.
proxies_serve() { # VERSION NUMBER
        wait_until 300 eval '[ "$(k -n kube-system get pods -l k8s-app=kube-proxy --no-headers \
                -o custom-columns=:spec.containers[0].image,:status.containerStatuses[0].ready | grep -Ec ":'"$1"' +true")" = 4 ]' &&
                k create service clusterip "api$2" --tcp 443:6443 --clusterip "10.96.0.$2" >/dev/null &&
                k create -f - >/dev/null <<END && wait_until 60 on host4 timeout 2 bash -c ": </dev/tcp/10.96.0.$2/443" 2>/dev/null
{"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "metadata": {"name": "api$2", "labels": {"kubernetes.io/service-name": "api$2"}},
 "addressType": "IPv4", "ports": [{"name": "443-6443", "port": 6443}], "endpoints": [{"addresses": ["${machine_address[host2]}"]}]}
END
}

real_cluster
worker_boot
worker_join
on host4 triarch node disable >/dev/null # test_workers.sh has the workers that follow the cluster
proxies_serve "$old" 100 || die "kube-proxy does not serve"

say "  what does not work"
files=$(files_of "${machines[@]}")
edit host1 'docs[:] = [d for d in docs if d["kind"] != "KubeletConfiguration"]
docs.append({"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "featureGates": {"NoSuchGate": True}})'
shown=8 run host1 config apply -f /root/F "${quickly[@]}"
expect "an unknown feature gate of the kubelet is rolled back" eval '[ $status = 1 ] && said "failed on host1: .*kubelet.*NoSuchGate"'
expect "all files are as they were" [ "$(files_of "${machines[@]}")" = "$files" ]

say "  $old to $next, from an archive"
# It tolerates a cordon, too: its successor comes back to the node that is drained.
k create deployment stubborn --image registry.k8s.io/pause:3.6 --dry-run=client -o json | python3 -c '
import json, sys
d = json.load(sys.stdin)
d["spec"]["template"]["spec"].update(hostNetwork=True, tolerations=[{"operator": "Exists"}], nodeSelector={"kubernetes.io/hostname": "host1"})
print(json.dumps(d))' | k create -f - >/dev/null
k rollout status deployment stubborn --timeout 60s >/dev/null
pod=$(k get pods -o name)
shown=14 run host1 upgrade plan "$next"
# shellcheck disable=SC2086 # names
on host4 triarch config images save /root/next.tar $next_images
for name in "${machines[@]}"; do
        cp "$lab_state/host4/root/root/next.tar" "$lab_state/$name/root/srv/"
        # shellcheck disable=SC2046 # names
        on "$name" ctr -n k8s.io images rm $(grep "$next" <<<"$next_images") >/dev/null
done
capture_start
probe_start 50
mark
timed follow host1 upgrade apply "$next" --images /srv/next.tar "${quickly[@]}"
cut -c1-200 "$log" | grep -Ev '^ +[-+ @]' | sed 's/^/    /'
expect "it ends well, after $seconds s" [ "$status" = 0 ]
no_gap
expect "the image that workers need was named, and kube-proxy has it" eval 'said "workers will need .*kube-proxy:$next" && proxies_serve $next 102'
expect "masters and witness have the new kubelet" kubelets_are "$next" "${machines[@]}"
expect "the worker is named, and not touched" eval 'said "host4 \($old" && kubelets_are $old host4'
expect "all members have etcd $next_etcd, and the data" eval 'wait_until 60 etcd_is $next_etcd && k get configmap before >/dev/null'
expect "the pod was evicted, and no node is cordoned" eval 'omits . k get --ignore-not-found $pod && omits SchedulingDisabled k get nodes'
timed on host1 kubeadm upgrade plan "$next" "$kubeadm_overlooks"
grep -E 'Cluster version|^(kube-|etcd|kubelet )|rror|ERROR' "$log" | sed 's/^/    kubeadm: /' || true
expect "kubeadm upgrade plan agrees" eval '[ $status = 0 ] && said "Cluster version: v?${next#v}"'
finish
