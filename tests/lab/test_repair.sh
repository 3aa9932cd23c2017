#!/bin/bash
# Damaged etcd data on two masters and a witness: when it is repaired, and when nothing may be touched.
# Level: long, timed
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/damage.sh
source "$lab_dir/damage.sh"
lab_enter "$@"
use_podrunner

# Neither the service's command nor the operator's changes the data or a manifest.
expect_refusal() { # MACHINE REGEX [OPTION]
        local before

        before=$(files_of "$1" && kept_copies "$1")
        run "$1" master repair --automatic
        expect "the automatic repair does nothing" exited 0 'Nothing was changed'
        run "$1" master repair "${@:3}"
        expect "the command is refused" exited 1 "$2"
        expect "nothing has changed" [ "$(files_of "$1" && kept_copies "$1")" = "$before" ]
}

expect_automatic_repair() { # MACHINE
        expect "$1 is repaired automatically" poll 180 on "$1" sh -c 'journalctl -u triarch-repair | grep "was repaired\."'
        on "$1" journalctl -q -o cat -u triarch-repair | sed 's/^/    /'
        expect "its old data is kept" [ "$(kept_copies "$1")" = 1 ]
        expect "three members vote" [ "$(voters "$1")" = "host1 host2 host3" ]
}

damaged_database() {
        run host1 master repair --force
        expect "a healthy member is left alone" exited 0 'is healthy'
        damage host1 database
        expect_automatic_repair host1
}

once_a_day_and_interrupted() {
        local before line

        before=$(files_of host1 && on host2 cat /etc/triarch/members.json)
        damage host1 wal
        expect_status host1 'already repaired in the last 24 hours.*triarch master repair'
        expect_status host2 'member of host1 does not respond'
        run host1 master repair --automatic
        expect "there is no second automatic repair" exited 0 'Nothing was changed'
        run host2 maintenance pause
        for line in 'stopping etcd' 'removed member' 'moved the old data|restarting etcd' 'restarting etcd' 'now a voting member'; do
                expect "the command is killed at \"$line\"" interrupt "$line" triarch_kill host1 master repair
                on host2 triarch reconcile
        done
        run host1 master repair
        expect "a repeated command completes the repair" exited 0
        expect "three members vote" [ "$(voters)" = "host1 host2 host3" ]
        expect "the manifests and the VIP's member list are unchanged" [ "$(files_of host1 && on host2 cat /etc/triarch/members.json)" = "$before" ]
        expect "the lock is free" lock_is_free host2
        run host2 maintenance resume
}

# The witness's data directory is a link to a mount point, and its WAL has a directory of its own.
full_disk() {
        local old

        old=$(member_id host3 host2)
        on host3 sh -ec 'systemctl stop kubelet pod-etcd; mkdir /mnt/etcd; mount -t tmpfs -o size=600m,mode=700 tmpfs /mnt/etcd
                cp -a --sparse=always /var/lib/etcd/member /mnt/etcd; rm -r /var/lib/etcd; ln -s /mnt/etcd /var/lib/etcd
                mv /mnt/etcd/member/wal /mnt/etcd; sed -i "/--data-dir/{p;s,--.*,--wal-dir=/var/lib/etcd/wal,}" /etc/kubernetes/manifests/etcd.yaml
                mount -o remount,size=100m /mnt/etcd; cat /dev/zero >/mnt/etcd/ballast || true; systemctl start kubelet'
        expect "etcd fails on the full disk" poll 60 on host3 grep -r 'no space left' /var/log/pods
        expect_refusal host3 'no known sign'
        run host3 master repair --force
        expect "--force needs space too" exited 1 'Free up space'
        on host3 sh -ec 'rm /mnt/etcd/ballast; mount -o remount,size=600m /mnt/etcd'
        expect "with space, etcd works again" poll 60 etcd host3 endpoint health
        expect "as the same member" [ "$(member_id host3 host2)" = "$old" ]
}

torn_wal_on_witness() {
        run host3 maintenance begin
        damage host3 tail
        expect_automatic_repair host3
        expect "its old WAL is kept" on host3 sh -c 'ls /mnt/etcd/wal.before-*/*.wal'
        expect "its maintenance still holds the lock" told 's["turn"]["step"] == "maintenance"'
        run host3 maintenance end
        expect "and releases it at the end" poll 240 lock_is_free host2
}

no_majority() {
        on host3 pkill -STOP -x etcd
        damage host2 database
        expect_status host2 'No healthy majority.*triarch recover'
        expect_refusal host2 'no healthy majority' --force
        on host2 systemctl stop triarch-reconcile triarch-repair # so that it neither repairs nor retires itself below
        on host3 pkill -CONT -x etcd
}

removed_master() {
        expect "host2 is removed" poll 90 on host1 triarch master remove host2
        expect_refusal host2 'no longer a member' --force
        expect "it stays removed" [ "$(members)" = "host1 host3" ]
}

cluster_make host1 host2
join_options+=(--witness)
cluster_join host3
cluster_settle
for case in damaged_database once_a_day_and_interrupted full_disk torn_wal_on_witness no_majority removed_master; do
        say "$case"
        "$case"
done
finish
