#!/bin/bash
# `triarch check` in a healthy cluster, with several faults at once, with stale DNS, interrupted and killed.
# Level: long, timed
# Frugal
# shellcheck source=tests/lab/changes.sh
# shellcheck disable=SC2154 # the variables of the sourced files
source "$(dirname "$0")/changes.sh"
lab_enter "$@"

check() {
        shown=60 run host1 check --timeout 2m "$@"
}

nothing_is_left() {
        local names

        names=$(k -n kube-system get jobs,pods,services,serviceaccounts,endpointslices -o name) && [[ $names != *triarch-check* ]]
}

no_probe_runs() {
        ! pgrep -f '^triarch check-probe'
}

filter() { # MACHINE HOOK RULE
        nsenter -t "$(machine_pid "$1")" -n nft "add table inet fault; add chain inet fault $2 { type filter hook $2 priority -10; }; add rule inet fault $2 $3"
}

unfilter() { # MACHINE
        nsenter -t "$(machine_pid "$1")" -n nft delete table inet fault
}

# Sends the signal once the server pods run. Sets `status` and `log`.
signal_check() { # SIGNAL TIMEOUT
        local job

        log=$lab_out/$test_name.$1.log status=0
        rm -f "$log"
        on host1 sh -c "echo \$\$ >/run/check.pid; exec triarch check --timeout $2" >"$log" 2>&1 &
        job=$!
        wait_until 150 said '^Running the tests'
        on host1 sh -c "kill -$1 \$(cat /run/check.pid)"
        wait "$job" || status=$?
}

healthy() {
        shown=0 run host1 check --timeout 2m -o json
        expect "a healthy cluster passes every test" python3 -c '
import json, sys
r = json.load(open(sys.argv[1]))
assert sys.argv[2] == "0" and r["nodes"] == ["host1", "host2", "host3", "host4"] and len(r["tests"]) == 9
assert all(t["result"] == "passed" or (t["name"], t["result"]) in [("etcd-disk", "warning"), ("network-policy", "skipped")] for t in r["tests"])' "$log" "$status"
        [ "$failures" = 0 ] || cat "$log"
}

# As with an overlay network, the nodes' own packets fit, and only those of the pods are too large.
node_routes() { # add|delete
        local name

        on "$worker" ip route "$1" "${vip%.*}.0/24" dev host0 mtu 1400
        for name in "${machines[@]}"; do
                on "$name" ip route "$1" "${machine_address[$worker]}" dev host0 mtu 1400
        done
}

three_faults() {
        filter host3 forward 'ip saddr 10.244.0.0/16 ip daddr 10.244.0.0/16 iifname host0 drop'
        filter host2 input 'tcp dport 10250 iifname host0 drop'
        node_routes add
        ip link set "vb-$worker" mtu 1400 # the switch port, which may allow 4 more bytes for a VLAN tag
        check
        ip link set "vb-$worker" mtu 1500
        unfilter host2
        unfilter host3
        node_routes delete
        expect "a blocked pod network is traced to its node" exited 1 '^pod-network failed between host3 and host1, host2, host4: ' \
                'cause: A firewall drops forwarded packets'
        expect "a wrong MTU is measured" said "^mtu failed between host4 and host1, host2: .* MTU is 1500, but only 140[04] bytes"
        expect "a closed kubelet port is named" said '^logs failed on host2: ' '^ports failed on host2 from host1, host3: .*kubelet, TCP port 10250'
        expect "what was not measured does not pass" said '^mtu +failed .*not tested on host3$'
}

interrupted() {
        signal_check INT 2m
        expect "the command stops on SIGINT" exited 130 'the check was interrupted'
        expect "no object of any run is left" poll 30 nothing_is_left
        expect "and no process" wait_until 90 no_probe_runs
}

# Like the upstream image, it has one static program and no directories.
load_bare_image() {
        local name

        echo 'int pause(void); int main(void) { return pause(); }' | cc -static -x c -o "$lab_state/pause" -
        PYTHONPATH=$lab_dir python3 -B -c '
import images, sys
layer = images.tar({"pause": open(sys.argv[1], "rb").read()})
images.write_archive(sys.argv[1] + ".tar", {"lab.invalid/bare:1": (["/pause"], [layer])}, False)' "$lab_state/pause"
        for name in "${machines[@]}" "$worker"; do
                on "$name" ctr -n k8s.io images import - <"$lab_state/pause.tar" >/dev/null
        done
}

worker_without_triarch() {
        load_bare_image
        on "$worker" mv /usr/bin/triarch /root/
        check --image lab.invalid/bare:1
        on "$worker" mv /root/triarch /usr/bin/
        expect "a worker without triarch makes the check incomplete" exited 2 '^pods skipped on host4: ' '^dns +skipped +not tested on host4;'
        expect "but its network and its logs are tested" said '^pod-network +passed' '^mtu +passed' '^logs +passed'
        check --image lab.invalid/missing:1
        expect "without an image, all tests are skipped" [ "$status $(grep -Ec '^[a-z-]+  +skipped' "$log")" = "2 9" ]
}

other_faults() {
        local tracer

        filter host2 input 'tcp dport 2379 iifname host0 ct state new reject with tcp reset'
        filter host2 input "ip saddr ${machine_address[host3]} udp dport 7644 drop"
        filter "$worker" forward 'th dport { 53, 6443 } drop'
        strace -qq -f -o /dev/null -e trace=fdatasync -e inject=fdatasync:delay_enter=200ms -p "$(pgrep -f '^etcd .*--name=host3')" &
        tracer=$!
        check
        kill "$tracer"
        unfilter host2
        unfilter "$worker"
        expect "closed ports between masters are named" exited 1 '^ports failed on host2 from host1, host3: .*TCP port 2379' \
                '^ports failed between host2 and host3: .*UDP port 7644'
        expect "so are DNS and the API" said '^dns failed on host4: ' '^api failed on host4: ' '^pod-network +passed'
        expect "and a slow disk" said '^etcd-disk (failed|warning) on host3: '
}

api_server_is_old() {
        [ "$(on host1 ps -o etimes= -C kube-apiserver)" -gt 150 ]
}

filter_coredns() {
        local name pods

        pods=$(k -n kube-system get pods -l k8s-app=kube-dns -o 'jsonpath={.items[*].status.podIP}')
        for name in "${machines[@]}" "$worker"; do
                filter "$name" postrouting "ip daddr { ${pods// /, } } tcp sport { 443, 6443 } drop"
        done
}

# CoreDNS keeps answering from its cache, as it does while it waits to reconnect after a recovery.
stale_dns() {
        local name job

        filter_coredns
        wait_until 160 api_server_is_old
        check
        expect "stale DNS answers fail the check" exited 1 '^dns failed on .*wrong answer for a new Service'
        expect "at the first attempt" omits Repeating cat "$log"
        on host1 pkill -KILL -x kube-apiserver
        wait_until 90 on host1 kubectl --kubeconfig /etc/kubernetes/admin.conf --server "https://${machine_address[host1]}:6443" get --raw /readyz
        log=$lab_out/$test_name.stale.log status=0
        on host1 triarch check --timeout 2m >"$log" 2>&1 &
        job=$!
        expect "after a restart of the API server, the tests are repeated" wait_until 120 said 'Repeating the tests'
        for name in "${machines[@]}" "$worker"; do
                unfilter "$name"
        done
        wait "$job" || status=$?
        expect "and pass once CoreDNS has reconnected" exited 0 '^dns +passed'
}

killed() {
        signal_check KILL 5s
        expect "after SIGKILL, the pods are still there" [ -n "$(k -n kube-system get pods -l triarch.dev/check -o name)" ]
        expect "Kubernetes deletes everything" poll 180 nothing_is_left
        expect "and stops the processes" wait_until 90 no_probe_runs
}

workload_ensure
healthy
[ "$failures" = 0 ] || finish
three_faults
interrupted
worker_without_triarch
other_faults
stale_dns
killed
finish
