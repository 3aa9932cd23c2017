#!/bin/bash
# The previous release is interrupted in a rollout, a repair, a move and a recovery, each time while static pod manifests are parked
# where the kubelet does not see them. This version is installed, and completes the operation without losing data.
# Level: long, timed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
lab_enter "$@"
# shellcheck source=tests/lab/damage.sh
source "$lab_dir/damage.sh"
# shellcheck source=tests/lab/site.sh
source "$lab_dir/site.sh"
# shellcheck source=tests/lab/move.sh
source "$lab_dir/move.sh"

manifests=/etc/kubernetes/manifests
site_machines=("${machines[@]}") site_pool=()

install_release() { # MACHINE...
        local name

        for name; do
                install_triarch "$name" "$released" dpkg -i
        done
}

# The release has one place for a recovery, and one for the other operations.
is_parked() { # MACHINE POD
        local root=$lab_state/$1/root

        [[ ! -e $root$manifests/$2.yaml ]] &&
                [[ -e $root$manifests/.$2.yaml.restarting || -e $root/var/lib/triarch/recover$manifests/$2.yaml ]]
}

upgrade_while_parked() { # MACHINE POD
        install_triarch "$1" "$TRIARCH_DEB" dpkg -i
        expect "$1 is upgraded while $2 is parked" is_parked "$1" "$2"
        say "    $manifests: $(on "$1" ls -A "$manifests" | xargs)"
}

has_all_manifests() { # MACHINE
        [ "$(on "$1" ls -A "$manifests" | xargs)" = "${pods[*]/%/.yaml}" ]
}

write_data() {
        ledger_start
        ledger_stop
}

expect_intact() {
        local name

        cluster_settle 180 "${site_machines[@]}"
        for name in "${site_machines[@]}"; do
                expect "$name has all manifests, and no hidden one" poll 30 has_all_manifests "$name"
        done
        expect "each API server has the rollout's flag" poll 60 has_flag kube-apiserver --event-ttl=2h "${site_machines[@]}"
        expect "all $(wc -l <"$ledger") acknowledged writes survive" poll 60 ledger_complete
}

interrupted_rollout() {
        edit host1 'argument("apiServer", "event-ttl", "2h")'
        run host1 config apply -f /root/F "${quickly[@]}" --no-wait
        exited 0 || give_up "the release begins the rollout"
        wait_until 300 is_parked host1 kube-apiserver || give_up "host1 reaches its step"
        # The step ends within seconds, so it is frozen first. The mask keeps systemd from starting the release again.
        on host1 systemctl kill --signal STOP triarch-upkeep.service
        on host1 systemctl -q mask --runtime triarch-upkeep.service
        on host1 systemctl kill --signal KILL triarch-upkeep.service
        upgrade_while_parked host1 kube-apiserver
        on host1 systemctl -q unmask --runtime triarch-upkeep.service
        on host1 systemctl start triarch-upkeep.service
        poll 400 declared 'not c["wanted"]' || give_up "the rollout completes"
        expect "kubeadm-config has the flag" poll 30 api_has /api/v1/namespaces/kube-system/configmaps/kubeadm-config event-ttl
        expect_intact
}

interrupted_repair() {
        local old

        poll 180 lock_is_free host1 || give_up "the rollout releases the maintenance lock"
        run host1 maintenance pause # or the automatic repair could come first
        old=$(member_id host2 host1)
        damage host2 wal
        poll 90 status_says host2 'data of host2 is damaged.*triarch master repair' || give_up "the release detects the damage"
        expect "the cluster accepts a write without host2" poll 30 etcd host1 put /lab/repair written
        interrupt 'removed member' triarch_kill host2 master repair || give_up "the repair ended at: $reached"
        upgrade_while_parked host2 kube-apiserver
        shown=12 run host2 master repair
        exited 0 'resuming the interrupted repair' 'was repaired' || give_up "this version completes the repair"
        expect "the member has a new ID" [ "$(member_id host2 host1)" != "$old" ]
        expect "it has the write" [ "$(etcd host2 get /lab/repair --consistency s --print-value-only)" = written ]
        expect "its old data is kept" [ "$(kept_copies host2)" -ge 1 ]
        expect "the maintenance lock is free" lock_is_free host1
        run host1 maintenance resume
        expect_intact
}

# host3 fails to stage its database, so the other two wait with the files that the release has staged.
interrupted_move() {
        local before name obstacle=/var/lib/etcd/member/snap/.db.readdress

        before=$(identities)
        install_release host1 host2
        cluster_settle
        mapping_to "$far_network" 24
        site_ship
        on host3 mkdir "$obstacle"
        readdress host1 host2
        run host3 cluster readdress /root/mapping
        for name in host1 host2; do
                wait_until 120 on "$name" grep '"stage": "staged"' /var/lib/triarch/readdress/journal.json ||
                        { move_report; give_up "$name stages its files"; }
                on "$name" systemctl stop triarch-readdress.service
                upgrade_while_parked "$name" etcd
                on "$name" systemctl start triarch-readdress.service
        done
        upgrade_while_parked host3 etcd
        on host3 rmdir "$obstacle"
        readdress host3
        expect "this version completes the move" said 'resuming the move' 'All masters have moved'
        expect_intact
        expect "so do the CAs, etcd's members, the Nodes and the Services" [ "$(identities)" = "$before" ]
        expect_no_old_address
}

# The scheduler is the last pod that a recovery parks before it waits for the API server to exit.
kill_when_parked() { # MACHINE WORD...
        wait_until 60 is_parked "$1" kube-scheduler && triarch_kill "$@"
}

interrupted_recovery() {
        local recover=(recover --from /root/snapshot --lost 'host1,host2')

        install_release host3
        cluster_settle
        run host3 snapshot save /root/snapshot --force
        exited 0 || give_up "the release saves a snapshot"
        etcd host3 put /lab/after-snapshot written >/dev/null
        machine_wipe host1
        machine_wipe host2
        site_machines=(host3)
        poll 60 status_says host3 'triarch recover --lost' || give_up "the release detects the loss of the quorum"
        interrupt 'stopping the control plane' kill_when_parked host3 "${recover[@]}" || give_up "the recovery ended at: $reached"
        upgrade_while_parked host3 kube-apiserver
        shown=12 run host3 "${recover[@]}"
        exited 0 'resuming the interrupted recovery' || give_up "this version completes the recovery"
        expect_intact
        expect "etcd has the snapshot's keys, and no later one" [ "$(etcd host3 get --prefix /lab/ --keys-only)" = /lab/repair ]
        expect "the journal and the parked manifests are removed" on host3 test ! -e /var/lib/triarch/recover
        expect "the lost Nodes are deleted" poll 90 nodes_ready host3
}

released=$("$lab_dir/released" latest) || exit $?
machines_fresh "${machines[@]}"
install_release "${machines[@]}"
run host1 init "${init_options[@]}"
exited 0 || give_up "the release creates a cluster"
cluster_join host2
cluster_join host3
cluster_settle
for operation in rollout repair move recovery; do
        say "an interrupted $operation, at $SECONDS s:"
        write_data
        "interrupted_$operation"
done
finish
