#!/bin/bash
# Prometheus and Alertmanager run the packaged files at their real intervals. Each fault sends one page, and planned work none.
# Independent faults overlap, to save time. The result is a table; build/lab/monitoring has Prometheus's data.
# Level: long, timed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/monitoring.sh
source "$lab_dir/monitoring.sh"
lab_enter "$@"

pages=$monitoring_dir/pages
etcd_disk=$lab_state/host3/root/var/lib/etcd

begins() { # ALERT/NODE|- TITLE
        say "at $SECONDS s: $2"
        echo "$EPOCHREALTIME begin $*" >>"$pages"
        began=$SECONDS
}

ends() { # ALERT/NODE
        echo "$EPOCHREALTIME end $1" >>"$pages"
}

# That no page comes can only be shown by waiting.
lasts() { # SECONDS
        sleep $((began + $1 > SECONDS ? began + $1 - SECONDS : 0))
}

is_sent() { # firing|resolved ALERT/NODE
        grep -q " $1 $2 " "$pages"
}

# host3 has a disk for etcd, which is mounted from outside to survive a power loss.
create_cluster() {
        machines_wipe
        machine_mount host3
        machine_identity host3
        mkdir -p "$etcd_disk"
        mount -t tmpfs -o size=1g,mode=700 disk "$etcd_disk"
        machine_boot "${machines[@]}"
        timed on host1 triarch init "${init_options[@]}"
        [ "$status" = 0 ] || { cat "$log"; die "init exited with $status"; }
        cluster_join host2
        cluster_join host3
        on host3 sh -c 'echo BootMounts >>/etc/triarch/ignored-checks'
        cluster_settle 120
}

disk_fills() {
        begins TriarchEtcdDiskFilling/host3 "etcd's disk on host3 has 400 MiB left"
        disk_due=$((SECONDS + 60 + 300 + 45 + 3 * 15)) # the master's check, the rule's `for`, group_wait, and Prometheus's intervals
        fallocate -l $(($(df --output=avail "$etcd_disk" | tail -n 1) - 400 * 1024))K "$etcd_disk/ballast"
}

rollout() {
        begins - "a rollout restarts the API servers"
        edit host1 "argument('apiServer', 'event-ttl', '2h')"
        run host1 config apply -f /root/F "${quickly[@]}"
        expect "the rollout succeeds although a disk is filling" exited 0
        cluster_settle 30 # with so short a settle time, the others may not have heard yet that the last master is healthy
}

disk_is_reported() {
        timed on host2 triarch status --check
        sed 's/^/    /' "$log"
        expect "another master's status warns of the disk, and all are healthy" exited 0 "host3 \[EtcdDiskSpace\]: etcd's disk is filling up"
        expect "the metric has the free space" [ "$(metric host3 triarch_etcd_disk_free_bytes)" -lt $((512 << 20)) ]
}

reboot_and_blind_spot() {
        holder_is host2 || run host2 vip move host2
        expect "host2 holds the VIP" poll 20 holder_is host2
        begins TriarchAgentDown/host2 "Prometheus has no route to the VIP's holder, host2"
        on_client ip route add blackhole "${machine_address[host2]}"

        begins - "host1 reboots under the lock, and is off for 150 s"
        run host1 maintenance run --drain -- systemctl poweroff
        wait_until 120 eval '! machine_running host1' || fail "host1 does not power off"
        began=$SECONDS
        lasts 150
        expect "a metric names the lock's holder" [ "$(metric host3 'triarch_maintenance_lock_holder_info{node="host1",step="command"}')" = 1 ]
        ip link delete vb-host1 2>/dev/null || true
        machine_boot host1
        expect "the failed scrapes are sent" wait_until 60 is_sent firing TriarchAgentDown/host2
        ends TriarchAgentDown/host2
        on_client ip route del blackhole "${machine_address[host2]}"
        state 120 whole || fail "host1 does not recover"
}

# host1 still holds the lock, which must not excuse another master.
power_loss() {
        begins TriarchMasterUnreachable/host3 "host3 loses power, and is then taken out of service"
        machine_kill host3
        lasts 100
        run host2 node out-of-service host3 --yes
        expect "out-of-service succeeds" exited 0
        lasts 190 # TriarchAgentDown would have been sent
        expect "Prometheus has alerts" prometheus_says . alerts
        expect "three are about host3" [ "$(grep -Ec '^Triarch(MasterUnreachable|NodeUnreachable|AgentDown): .*host3' "$monitoring_dir/said")" = 3 ]
}

total_loss() {
        begins TriarchQuorumLost/ "a second master loses power"
        machine_kill host1
        lasts 80
        begins TriarchAllMastersDown/ "the third master loses power"
        machine_kill host2
        lasts 130
}

cold_start() {
        local alert

        for alert in AllMastersDown/ QuorumLost/ MasterUnreachable/host3 EtcdDiskFilling/host3; do
                ends "Triarch$alert"
        done
        rm "$etcd_disk/ballast"
        begins - "all masters start"
        machine_boot "${machines[@]}"
        state 120 whole || fail "the cluster does not start"
        expect "the outage is resolved" wait_until 240 is_sent resolved TriarchQuorumLost/
        sleep 70 # an alert that is no longer inhibited would be sent now
}

create_cluster
monitoring_start
paging_start
disk_fills
rollout
poll 60 on host2 sh -c 'triarch status | grep EtcdDiskSpace' || true
disk_is_reported
reboot_and_blind_spot
expect "the filling disk is sent" wait_until $((disk_due - SECONDS)) is_sent firing TriarchEtcdDiskFilling/host3
power_loss
total_loss
cold_start
expect "no rule fails" on_client python3 "$lab_dir/prometheus.py" alerts
monitoring_stop
python3 "$lab_dir/pager.py" table "$pages" || fail "each fault sends one page, and planned work none"
finish
