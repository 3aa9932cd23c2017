#!/bin/bash
# The three defenses against a master that has lost its etcd data, each without the others. lab/life_repair shows them together.
# Level: long, timed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/damage.sh
source "$lab_dir/damage.sh"
lab_enter "$@"

# The data vanishes under a running etcd, while the manifest is still the one that init wrote.
single_master() {
        local snapshot

        expect "the identity is recorded" poll 30 identity_is host1 verified
        k create configmap kept
        on host1 systemctl start triarch-snapshot
        poll 60 on host1 sh -c 'ls /var/lib/triarch/snapshots/*'
        snapshot=$(on host1 sh -c 'ls /var/lib/triarch/snapshots/*' | tail -n 1)
        on host1 sh -c 'echo "/dev/sdz1 /var/lib/etcd ext4 noauto" >>/etc/fstab; rm -r /var/lib/etcd/member; pkill -KILL -x etcd'
        expect "etcd does not start without its data" poll 180 refuses_to_bootstrap host1
        expect "the VIP is released" poll 10 holder_is ''
        expect_status host1 "/dev/sdz1 is not mounted.*Mount /var/lib/etcd.*$snapshot"
        on host1 sed -i /sdz1/d /etc/fstab
        expect_status host1 "only master.*$snapshot.*triarch recover --from"
        run host1 init "${init_options[@]}"
        expect "a repeated init does not start over" exited 1 'etcd data is missing'
        run host1 recover --from "$snapshot"
        expect "recover restores the cluster" poll 60 k get configmap kept
        expect "its identity is verified" poll 30 identity_is host1 verified
        run host1 init "${init_options[@]}"
        expect "init accepts the manifest with the flag" exited 0
}

# Boots host1 with the manifest of an earlier release, and without the unit.
boot_without() { # UNIT
        on host1 systemctl -q unmask triarch-watch triarch-etcd-guard
        on host1 systemctl -q mask "$@"
        machine_kill host1
        sed -i /initial-cluster-state/d "$lab_state/host1/root/etc/kubernetes/manifests/etcd.yaml"
        rm -rf "$lab_state/host1/root/var/log/pods"
        empty_disk host1
}

only_the_guard() {
        boot_without triarch-watch
        expect "etcd does not start without its data" poll 90 refuses_to_bootstrap host1
        expect_no_takeover host1
}

only_the_hints() {
        boot_without triarch-watch triarch-etcd-guard
        expect "host1 runs an empty cluster" poll 120 livez "${machine_address[host1]}"
        expect_status host1 'Do not reset or remove the other masters'
        expect "it advises no destructive command" [ -z "$(status_says host1 'triarch (reset|recover|master remove)' || true)" ]
}

expect_fault() { # RESULT REGEX
        local name

        expect "the metrics of host1 say $1" poll 90 identity_is host1 "$1"
        for name in "${machines[@]}"; do
                expect_status "$name" "$2"
        done
        expect_no_takeover host1
}

expect_repair() {
        run host1 master repair --automatic
        expect "the data is not replaced automatically" exited 0 'may have restored'
        run host1 master repair
        expect "the command replaces it" exited 0 'was repaired'
        cluster_settle
}

only_the_identity_check() {
        on host1 sh -c 'systemctl -q unmask triarch-watch && systemctl restart triarch-agent'
        expect_fault otherEtcd 'new or different cluster'
        run host1 snapshot save --daily
        expect "no snapshot of the empty cluster replaces a good one" exited 1 'no snapshot'
        on host2 triarch vip standby on --force
        on host3 triarch vip standby on --force
        sleep 3 # ten times as long as a takeover
        expect "host1 does not take the VIP even if no other master does" holder_is ''
        on host2 triarch vip standby off
        on host3 triarch vip standby off
        expect_repair
}

restored_copy() {
        local url=https://${machine_address[host1]}:2380 root=$lab_state/host1/root

        etcd host1 snapshot save /root/copy.db >/dev/null 2>&1
        machine_kill host1
        rm -r "$root/var/lib/etcd"
        "$(kube_dir "$kube_minor")/etcdutl" snapshot restore "$root/root/copy.db" --data-dir "$root/var/lib/etcd" --name host1 \
                --initial-cluster "host1=$url" --initial-advertise-peer-urls "$url" 2>/dev/null
        machine_boot host1
        expect_fault separateEtcd 'separate cluster'
        expect_repair
}

three_masters() { # recover has paused automatic maintenance, and so the automatic repair
        cluster_join host2
        cluster_join host3
        cluster_settle
}

cluster_make host1
for case in single_master three_masters only_the_guard only_the_hints only_the_identity_check restored_copy; do
        say "$case"
        "$case"
done
finish
