#!/bin/bash
# Three masters of the latest release get this version's package one by one, while clients connect and write through the VIP.
# While the versions are mixed, a holder of each version loses power, and loses its etcd.
# Level: long, timed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/faults.sh
source "$lab_dir/faults.sh"
lab_enter "$@"

writes=$lab_state/$test_name.writes

version_of() { # MASTER
        # shellcheck disable=SC2016 # dpkg's field
        on "$1" dpkg-query -W -f '${Version}' triarch
}

create_released_cluster() {
        local name released

        released=$("$lab_dir/released" latest)
        machines_fresh
        for name in "${machines[@]}"; do
                install_triarch "$name" "$released" dpkg -i
        done
        shown=0 run host1 init "${init_options[@]}"
        exited 0 || { cat "$log"; die "init of the release exited with $status"; }
        cluster_join host2
        cluster_join host3
        cluster_settle
}

start_clients() {
        capture_start
        probe_start 50
        nsenter --net=/run/netns/client -- python3 -B "$lab_dir/writer.py" "$lab_state/host1/root/etc/kubernetes/admin.conf" >"$writes" &
        probe_pid+=" $!"
        wait_until 30 test -s "$writes" || die "the client cannot write"
}

has_written_since() { # NS
        [ "$(tail -n 1 "$writes")" -gt "$1" ]
}

expect_service() {
        wait_until 30 has_written_since "$(now_ns)" || give_up "the client can write"
        say "  longest gap of writes: $("$lab_dir/gap.py" "$writes" "$mark_ns" "$(now_ns)" | cut -d. -f1) ms"
        no_gap 1000
}

all_report_healthy() {
        local name

        for name in "${machines[@]}"; do
                on "$name" triarch status --check || return 1
        done
}

expect_healthy() {
        cluster_settle 240
        expect "status is healthy on every master" poll 120 all_report_healthy
}

# Gives the VIP to the master, and starts a measurement.
begin_with_holder() { # MASTER EVENT
        say "the holder $1 ($(version_of "$1")) $2, at $SECONDS s:"
        broken=$1
        move_vip "$1"
        sleep 1 # owners.py takes a faster return of the VIP for a conflict
        wait_until 30 has_written_since "$(now_ns)" || give_up "the client can write"
        mark
}

expect_failover() {
        wait_until 30 vip_has_left "$broken" || give_up "the VIP leaves $broken"
        say "  its successor has $(version_of "$(vip_holders)")"
        expect_service
}

upgrade() { # MASTER
        begin_with_holder "$1" "is upgraded"
        install_triarch "$1" "$TRIARCH_DEB" apt-get install -y
        expect "$1 has this version" [ "$(version_of "$1")" = "$(dpkg-deb -f "$TRIARCH_DEB" Version)" ]
        expect_healthy
        expect_service
}

lose_power() { # MASTER
        begin_with_holder "$1" "loses power"
        machine_kill "$1"
        expect_failover
        machine_boot "$1"
        expect_healthy
}

lose_etcd() { # MASTER
        begin_with_holder "$1" "cannot reach etcd"
        drop output oifname lo tcp dport 2379
        expect_failover
        heal
        expect_healthy
}

create_released_cluster
start_clients

upgrade host1
lose_etcd host1  # only the release can take over
lose_power host2 # the majority needs both versions
lose_power host1

upgrade host2
lose_etcd host3 # only this version can take over
lose_power host3

upgrade host3
shown=12 run host3 config diff
expect "this version finds no drift" exited 0 'nothing to change'
finish
