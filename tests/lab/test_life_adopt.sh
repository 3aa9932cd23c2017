#!/bin/bash
# triarch adopts a cluster that the real kubeadm and keepalived run with a VRRP password, while clients keep working. Then a new
# master joins it, and `adopt --finish` switches all masters to the lease.
# Level: long, untimed
# Case faults: long, untimed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
lab_enter "$@"
# shellcheck source=tests/lab/kubeadm.sh
source "$lab_dir/kubeadm.sh"
source "$lab_dir/findings.sh"

control_plane() {
        local name

        for name in host1 host2; do
                on $name pgrep -x 'etcd|kube-apiserver|kube-controller|kube-scheduler'
        done
}

configurations() {
        local name

        for name in "${machines[@]}"; do
                on "$name" cat /etc/triarch/config.yaml
        done
}

all_elect_by() { # ELECTION
        local name

        for name in "${machines[@]}"; do
                on "$name" triarch status -o json | python3 -c '
import json, sys
vip = json.load(sys.stdin)["vip"]
sys.exit(vip["election"] != sys.argv[1] or vip["standby"])' "$1" || return 1
        done
}

# Lists the files that contain the password, as text or in hexadecimal.
password_files() { # MACHINE [PATH...]
        on "$1" grep -rlE 'hunter2|68756e74657232' /etc/triarch /var/lib/triarch /var/lib/triarch-agent /var/lib/etcd "${@:2}"
}

# A measurement must start with healthy masters.
wait_healthy() {
        state 90 healthy || fail "a master stays unhealthy"
}

machines_fresh "${machines[@]}" "$worker"
kubeadm_cluster host2
workload_start
expect "kubeadm leaves both CoreDNS pods on the first master" [ "$(dns_nodes)" = host1 ]
processes=$(control_plane)
capture_start
probe_start 100
mark
for name in host2 host1; do
        shown=12 run $name adopt
        expect "$name is adopted" exited 0
        expect "$name: keepalived is masked" [ "$(on $name systemctl is-enabled keepalived.service)" = masked ]
        expect "$name: adopt points to --finish" said 'triarch adopt --finish'
        [ $name = host2 ] || continue
        shown=12 run host2 adopt --finish
        expect "--finish names the master that is not adopted" exited 2 'host1 is not ready: it did not respond' 'Nothing was changed'
done
expect "the VIP stayed on host1" holder_is host1
expect "no control plane process restarted" [ "$(control_plane)" = "$processes" ]
expect "CoreDNS now runs on two nodes" poll 120 dns_is_spread
no_gap 1000
expect_pods_undisturbed

cluster_join host3
expect "the new master's node is Ready" poll 60 nodes_ready "${machines[@]}" "$worker"
expect "kubectl logs and exec work through it" poll 30 reaches_pods host3
shown=12 run host3 config diff
expect "config diff finds no drift" exited 0

# ---- from VRRP to the lease ----
expect "the new master preempts with its default priority" poll 60 holder_is host3
expect "host1 writes a report, its configuration and its log" on host1 sh -ec 'mkdir /root/shown; cd /root/shown
        triarch report >out; tar xf ./*.tar.gz; triarch config show >config; journalctl -u "triarch*" >log'
expect "only one file has the password" [ "$(password_files host1 /root/shown)" = /etc/triarch/vrrp.key ]
expect "the new master has that file" [ "$(on host3 stat -c %a:%U:%G /etc/triarch/vrrp.key)" = 640:root:triarch ]
if [ "$TEST_CASE" = faults ]; then
        on host1 iptables -I INPUT -p udp --dport 7644 -j DROP
        shown=12 run host2 adopt --finish
        expect "a firewall that blocks the lease is found" exited 2 'host1 is not ready: .*UDP port 7644'
        on host1 iptables -D INPUT -p udp --dport 7644 -j DROP
        edit host1 "agent['timeSync'] = {'maxOffset': '200ms'}"
        run host1 config apply -f /root/F "${quickly[@]}"
        expect "etcd has generations that use VRRP" exited 0
        poll 60 holder_is host3 || fail "the VIP did not return to host3"
fi
before=$(configurations) processes=$(control_plane)
mark
shown=12 run host3 adopt --finish --dry-run
expect "a dry run finds all masters ready" exited 0 'host1 is ready' 'host2 is ready' 'host3 is ready' 'Nothing was changed'
expect "and writes no member list" on host1 test ! -e /etc/triarch/members.json

on host3 mkdir /var/lib/triarch/adopt-vrrp.yaml # host3 fails after the others have switched
run host3 vip standby off
expect "standby off warns on a master that is switching" exited 0 'second holder'
shown=12 run host2 adopt --finish
expect "a failure on one master rolls all of them back" exited 1 'host3 aborted the switch: .*adopt-vrrp.yaml' 'rolled back'
expect "the configurations are unchanged" [ "$(configurations)" = "$before" ]
expect "all agents run VRRP" all_elect_by priority
on host3 rmdir /var/lib/triarch/adopt-vrrp.yaml
no_gap 1000

wait_healthy
mark
if [ "$TEST_CASE" = faults ]; then
        interrupt 'has switched' triarch_kill host2 adopt --finish || fail "--finish completed before it was killed"
        shown=12 run host1 adopt --finish
        expect "a second run follows the interrupted switch" exited 0 'The adoption is finished|nothing to do'
else
        shown=12 run host2 adopt --finish
        expect "--finish switches to the lease" exited 0 'The adoption is finished'
fi
expect "all agents run the lease, and none is in standby" all_elect_by majority
no_gap 1500
expect "no control plane process restarted" [ "$(control_plane)" = "$processes" ]
for name in "${machines[@]}"; do
        expect "$name no longer has the password" [ -z "$(password_files "$name")" ]
done
run host1 adopt --finish
expect "a second run has nothing to do" exited 0 'nothing to do'
run host1 adopt --undo
expect "--undo is refused" exited 2 'cannot be undone'
shown=12 run host3 drill
expect "a drill moves the VIP to each master by name" exited 0 '^3 moves'
shown=20 run host1 status
expect "status lists the other masters" exited 0 '^host2 +172' '^host3 +172'
run host1 config diff
expect "config diff still finds no drift" exited 0
expect_no_findings
if [ "$TEST_CASE" = faults ]; then
        run host3 reset --force
        expect "a master leaves" exited 0
        cluster_join host3
        expect "and joins with the lease" all_elect_by majority
        expect "the VIP moves to it" poll 30 on host1 triarch vip move host3
fi
on host2 systemctl stop triarch-agent
on host3 systemctl stop triarch-agent
run host1 adopt --undo --ignore-preflight-errors=Lease
expect "--undo can be forced" exited 0
expect "and keepalived takes the VIP" poll 30 holder_is host1
finish
