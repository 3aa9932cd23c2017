#!/bin/bash
# A master that leaves on purpose hands over etcd's leadership and its Leases: in a rollout, at a plain reboot without node failover, at a
# removal and at a reset. lab/lifecycle has the reboot under the lock.
# Level: long, timed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/leaders.sh
source "$lab_dir/leaders.sh"
lab_enter "$@"

journal_of() { # MASTER UNIT
        on "$1" journalctl -q --since "@${mark_wall%.*}" -u "$2" -o short-precise
}

has_released() { # MASTER UNIT
        grep 'released the Lease of kube-controller-manager' <(journal_of "$@")
}

# The Leases last 15 s, and are renewed every 2 s.
last_changes_were_quick() {
        wait_until 30 has_leaders && "$lab_dir/leaders.py" check "$leaders_log" |
                awk '{ print; last[$1] = $(NF - 1) } END { for (name in last) if (last[name] > 10) exit 1 }'
}

idle_maintenance_moves_nothing() {
        on host1 systemctl restart triarch-node-shutdown
        expect "a restart of the unit moves no Lease" has_leaders host1
        expect "nor etcd's leadership" leads_etcd host1
}

rollout() {
        mark
        edit host1 "agent['nodeFailover'] = 'disabled'
argument('controllerManager', 'v', '1')
argument('scheduler', 'v', '1')
cluster.setdefault('etcd', {}).setdefault('local', {})['extraArgs'] = [{'name': 'snapshot-count', 'value': '9000'}]"
        run host1 config apply -f /root/F "${quickly[@]}"
        expect "a rollout restarts etcd and both components" exited 0
        expect "host1 has handed over its roles" has_handed_over journal_of host1 triarch-upkeep
        expect "and no Lease had to expire" last_changes_were_quick
}

plain_reboot() {
        give_roles host2 >/dev/null
        move_vip host2
        machine_reboot host2
        expect "without node failover, a plain reboot hands over the roles" has_handed_over last_shutdown_of host2
        last_shutdown_of host2
        expect "and no Lease had to expire" last_changes_were_quick
        cluster_settle
}

removal() {
        give_roles host3 >/dev/null
        mark
        run host1 master remove host3 --yes
        expect "a removal transfers etcd's leadership" exited 0 'transferred the etcd leadership to host[12]'
        expect "and the removed master releases its Lease" wait_until 60 has_released host3 triarch-retire
        journal_of host3 triarch-retire
        expect "before it expires" last_changes_were_quick
        machines=(host1 host2)
}

reset() {
        give_roles host2 >/dev/null
        shown=40 run host2 reset --yes
        expect "a reset hands over the roles" has_handed_over cat "$log"
        expect "and no Lease had to expire" last_changes_were_quick
}

single_master() {
        machine_reboot host1
        last_shutdown_of host1
        expect "a single master hands over nothing" omits 'Lease|leadership|warning' last_shutdown_of host1
}

cluster_ensure
leaders_start
give_roles host1 >/dev/null
idle_maintenance_moves_nothing
rollout
plain_reboot
removal
reset
single_master
expect "there were never two active schedulers or controller managers" leaders_end
"$lab_dir/leaders.py" check "$leaders_log" || true
finish
