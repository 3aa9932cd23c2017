#!/bin/bash
# A learner's first start, in a real containerd: it gets the leader's snapshot, so that the kubelet's etcd needs none. Its pod is gone
# after a join, after one that was killed and repeated, and after --undo. A first start that fails does not fail the join.
# Level: long, timed
source "$(dirname "$0")/cluster.sh"
lab_enter "$@"
use_podrunner

join_options=(--ignore-preflight-errors ImagePull)

# load NAME: the images on host2, with the etcd in /opt/kube/NAME.
load() {
        # shellcheck disable=SC2046 # names
        "$lab_dir/images.py" /dev/stdout "$1" $(on host1 triarch config images list --config /etc/triarch/config.yaml |
                grep -E '/(etcd|pause):') | on host2 ctr -n k8s.io images import - >/dev/null
}

containers_are() {
        [ "$(on host2 ctr -n k8s.io containers ls -q | wc -l)" = "$1" ]
}

# The first start cannot see that it has the data, so the kill always comes in time.
join_killed() {
        local rule=(OUTPUT -p tcp --dport 2381 -j DROP)

        on host2 iptables -A "${rule[@]}"
        # shellcheck disable=SC2046 # words
        interrupt 'fetching the cluster' triarch_kill host2 join $(join_words) "${join_options[@]}" || die "no first start: $reached"
        on host2 iptables -D "${rule[@]}"
        expect "a killed join leaves the pod" containers_are 2
}

has_joined() {
        expect "host2 votes" test "$(voters host2)" = "host1 host2"
        expect "the pod is gone" containers_are 0
}

snapshots_received() {
        on host2 python3 -c 'import urllib.request as u; print(u.urlopen("http://127.0.0.1:2381/metrics").read().decode())' |
                awk '/^etcd_network_snapshot_receive_success/ { n += $2 } END { print (NR ? n + 0 : "no answer") }'
}

machines_fresh host1 host2
# Debian's etcd takes the flags of 3.5. With so short a log it sends snapshots, as 3.6 does.
cat >"$lab_state/host1/root/root/cluster.yaml" <<END
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: v1.34.9
etcd: {local: {imageTag: 3.5.24-0, extraArgs: [{name: snapshot-count, value: "3"}]}}
END
timed on host1 triarch init --config /root/cluster.yaml "${init_options[@]}"
[ "$status" = 0 ] || die "init: $(cat "$log")"
install "$lab_dir/node/runc" "$lab_state/host2/root/usr/local/sbin/runc"
on host2 bash -ec 'touch /etc/resolv.conf; mount -m -t tmpfs tmpfs /var/lib/containerd
        dpkg -i /var/cache/triarch-lab/{runc,containerd}_*.deb' </dev/null >"$lab_out/$test_name.dpkg" 2>&1
load default

say "killed, and taken back"
join_killed
expect "--undo" on host2 triarch join --undo
expect "the pod is gone" containers_are 0
expect "the member is gone" test "$(members)" = host1

say "killed, and repeated"
join_killed
cluster_join host2
has_joined
expect "the first start has done its work" test -z "$(grep 'leaving the first start' "$log" || true)"
expect "the kubelet's etcd has needed no snapshot" test "$(snapshots_received)" = 0

say "an image whose etcd ends at once"
expect "reset" on host2 triarch reset --force
on host2 install -D /bin/false /opt/kube/false/etcd
load false
cluster_join host2
has_joined
expect "the join says so" grep 'leaving the first start to the kubelet' "$log"
expect "the kubelet's etcd has got the snapshot" test "$(snapshots_received)" -gt 0
finish
