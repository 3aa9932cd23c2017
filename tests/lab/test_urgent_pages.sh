#!/bin/bash
# Creates a cluster with the README's quick start. Then types the commands of dead-master.md, upgrade-kubernetes.md and
# backup-restore.md in docs/operations, compares their output with the pages, and prints the transcript.
# for_lab() has the differences: the lab's versions, a local mirror for --download, no confirmations, and a short settle time.
# lab/restore_drill has the restore on a new machine.
#
#   PARTS   the parts to run (default: "replace upgrade quorum_loss roll_back")
# Level: long, untimed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/bundles.sh
source "$lab_dir/bundles.sh"
# shellcheck source=tests/lab/downloads.sh
source "$lab_dir/downloads.sh"
# shellcheck source=tests/lab/pages.sh
source "$lab_dir/pages.sh"
lab_enter "$@"

snapshot=$lab_state/host1/root/root/cluster.snapshot
running=$(kube_version_of "$kube_old_minor")
page_default=$(workstation_triarch config print-defaults | sed -n 's/^kubernetesVersion: \(v[0-9.]*\).*/\1/p')
page_next=$(page_section operations/upgrade-kubernetes.md 'Upgrade the cluster' | sed -n 's/.*# triarch upgrade apply \(v[0-9.]*\).*/\1/p')

# The machines already have the packages, except for one library.
for_lab() {
        sed -E "s/$page_default/$running/g; s/$page_next/$kube_version/g
                s|# apt install .*|# dpkg --force-unsafe-io -i /var/cache/triarch-lab/libnftables1_*.deb >/dev/null|
                s|# triarch init .*--download.*|& $(downloads_options "$running")|
                s|triarch upgrade .*--download|& $(downloads_options "$kube_version")|
                s|# triarch upgrade apply .*|& ${quickly[*]}|
                s|# triarch reset|& --yes|"
}

follow_page() { # NAME HEADING
        type_section "operations/$1.md" "$2" for_lab
}

new_machines() { # MACHINE...
        local name

        for name; do
                machine_wipe "$name"
        done
        machine_boot "$@"
        for name; do
                downloads_give_digests "$name"
        done
}

status_says() { # REGEX
        timed on host1 triarch status
        said "$1"
}

expect_three_masters() {
        expect "etcd has three voters" [ "$(voters)" = "${machines[*]}" ]
        expect "the cluster tolerates a failure" status_says 'can tolerate the failure of 1 master'
        expect "all kubelets are $running" kubelets_are "$running" "${machines[@]}"
        expect "the API server behind the VIP is $running" grep "Server Version: $running" <(k version 2>&1)
}

quick_start() {
        new_machines "${machines[@]}"
        install_libnftables "${machines[@]}"
        type_line host1 "$(readme_command 'triarch init --download') $(downloads_options "$running") \
--kubernetes-version $running --config /root/lab/cluster.yaml"
        type_line host2 'triarch join'
        type_line host3 'triarch join'
        expect_three_masters
}

# Takes a snapshot, and then makes the changes that a restore must revert.
snapshot_and_change() { # NAME
        k create configmap "$1-before"
        rm -f "$snapshot"
        follow_page backup-restore 'Take a snapshot'
        k delete configmap "$1-before"
        k create configmap "$1-after"
}

expect_restored() { # NAME
        expect "the object from before the snapshot is back" k get configmap "$1-before"
        expect "the later object is gone" omits "$1-after" k get configmaps
}

finish_recovery() {
        if ! machine_running host2; then
                new_machines host2 host3
                install_libnftables host2 host3
        fi
        follow_page backup-restore 'Finish the recovery'
        expect_three_masters
}

# host1 is the only machine that has downloaded anything.
part_replace() {
        machine_kill host1
        sleep 60 # as the page says
        follow_page dead-master 'Check the cluster'
        expect "the cluster accepts writes without host1" k create configmap without-host1
        new_machines host1
        follow_page dead-master 'Replace the machine'
        expect_three_masters
        expect "the new master accepts applications" omits control-plane k get node host1 -o 'jsonpath={.spec.taints}'
}

part_upgrade() {
        expect "the page upgrades from the default version" dpkg --compare-versions "${page_default#v}" lt "${page_next#v}"
        follow_page upgrade-kubernetes 'Upgrade the cluster'
        running=$kube_version
        expect_three_masters
        expect "all nodes are Ready, and none is cordoned" nodes_ready "${machines[@]}"
}

part_quorum_loss() {
        k create configmap survivor
        k --server "https://${machine_address[host1]}:6443" get configmap survivor # the write has reached host1
        machine_kill host2
        machine_kill host3
        expect "status shows the symptom with which the section begins" poll 30 status_says 'quorum is lost'
        follow_page backup-restore 'Recover from quorum loss'
        expect "the survivor's data is kept" k get configmap survivor
        finish_recovery
}

part_roll_back() {
        snapshot_and_change mistake
        follow_page backup-restore 'Roll back to a snapshot'
        expect_restored mistake
        finish_recovery
}

[[ $page_default && $page_next ]] || die "failed to find the default version, or the version of the page's upgrade"
use_bare_machines
downloads_start "$kube_old_minor" "$kube_minor"
say "=== the quick start, at $SECONDS s"
quick_start
for part in ${PARTS:-replace upgrade quorum_loss roll_back}; do
        "part_$part"
done
finish
