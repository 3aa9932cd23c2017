#!/bin/bash
# Clones of a master and a worker do no harm. `status` explains a master that was restored from before a VIP key rotation, and one whose
# pods cannot start.
# Level: long, untimed
# Frugal
# shellcheck source=tests/lab/copies.sh
source "$(dirname "$0")/copies.sh"
# shellcheck source=tests/lab/damage.sh
source "$lab_dir/damage.sh"
lab_enter "$@"

cloned_worker() {
        local before

        worker_boot
        worker_join
        poll 90 nodes_ready "${machines[@]}" "$worker" || fail "the worker is not Ready"
        before=$(node_fingerprint "$worker")
        clone_boot "$worker" host5
        expect "the clone's kubelet does not start" wait_until 30 kubelet_is_refused host5
        run host5 node disable
        expect "it cannot withdraw the original's report" said "is a copy of the node $worker"
        echo "${machine_address[$worker]} ${machine_address[host5]}" >"$lab_state/host5/root/root/mapping"
        run host5 cluster readdress /root/mapping
        expect "it cannot move" exited 2 "is a copy of the node $worker"
        shown=12 run host5 reset --yes
        expect "its reset succeeds" exited 0 'The cluster was not changed'
        expect "it advises no removal" omits 'delete node|node remove' cat "$log"
        expect "the original's Node is unchanged" [ "$(node_fingerprint "$worker")" = "$before" ]
        read -ra words <<<"$(join_line host1 --worker)"
        run host5 "${words[@]:1}"
        expect "the clone joins under its own name" exited 0 'now a worker: host5'
        run "$worker" reset --yes
        expect "the original's reset changes its Node" exited 0 "marked Node $worker as not Ready" "kubectl delete node $worker"
        machine_wipe host5
        machine_wipe "$worker"
        k delete node host5 "$worker" --ignore-not-found
}

restored_master() {
        run host1 maintenance pause # or the automatic repair could come first
        disk_save host3 "$lab_state/saved"
        run host1 vip rotate-key
        expect "the VIP key is rotated" exited 0
        holder_is host1 || move_vip host1
        move_etcd_leader host1 # a new leader would not know that the member has lost entries
        machine_wipe host3
        mv "$lab_state/saved" "$lab_state/host3"
        machine_boot host3
        expect_status host1 'keys probably differ. If host3 was restored'
        expect_status host3 'keys probably differ. If this machine was restored.*/etc/triarch/vip.key.*triarch vip reload'
        on host1 cat /etc/triarch/vip.key | on host3 tee /etc/triarch/vip.key >/dev/null
        run host3 vip reload
        expect "the remedy makes it reachable" poll 30 omits unreachable on host1 triarch status
        expect_status host3 'triarch master repair'
        run host3 master repair
        expect "its etcd member is repaired" exited 0
        cluster_settle
}

pods_cannot_start() {
        on host3 sh -c 'mv /etc/resolv.conf /etc/resolv.conf.good && ln -s /missing /etc/resolv.conf'
        machine_kill host3
        machine_boot host3
        expect_status host3 '^cause +the kubelet cannot start etcd: .*resolv.conf'
        expect_status host1 'triarch status. on host3 shows why'
        on host3 mv /etc/resolv.conf.good /etc/resolv.conf
        cluster_settle
        expect "the cause is no longer shown" poll 60 omits '^cause' on host3 triarch status
}

real_master_leaves() {
        on host3 hostname renamed
        shown=20 run host3 reset --yes
        expect "a renamed master still leaves the cluster" exited 0 'removed etcd member host3' 'deleted Node host3'
}

cluster_ensure
poll 90 nodes_ready "${machines[@]}" || fail "the masters are not Ready"
LAB_HAS_CLUSTER=1 "$lab_dir/steps" clone || fail "the clone of a master"
for part in cloned_worker pods_cannot_start restored_master real_master_leaves; do
        say "$part, at $SECONDS s:"
        $part
done
finish
