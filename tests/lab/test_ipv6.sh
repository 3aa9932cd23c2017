#!/bin/bash
# An IPv6-only cluster: init, two joins, a pod that reaches a Service by name, and a power loss of the VIP's holder.
# Level: long, timed
# Frugal
source "$(dirname "$0")/cluster.sh"
source "$lab_dir/workload.sh"
lab_enter "$@"

vip=$vip6 loopback='[::1]'
init_options+=(--vip "$vip6/$prefix6" --apiserver-advertise-address "${machine_address6[host1]}"
        --pod-network-cidr fd01::/48 --service-cidr fd02::/112)

# The IPv6 form of machine_pod_network in lib.sh.
pod_network() { # MACHINE
        local other

        on "$1" sed -i "s|10.244.*/24|fd01:0:0:${1#host}::/64|; s|0.0.0.0/0|::/0|" /etc/cni/net.d/10-lab.conflist
        for other in "${machines[@]}"; do
                [ "$other" = "$1" ] || on "$1" ip route add "fd01:0:0:${other#host}::/64" via "${machine_address6[$other]}"
        done
}

machines_fresh
for name in "${machines[@]}"; do pod_network "$name"; done
timed on host1 triarch init "${init_options[@]}"
say "  init on host1: $seconds s, status $status"
[ "$status" = 0 ] || { cat "$log"; fail "init"; finish; }
expect "init prints the join command" grep -qF "triarch join [${machine_address6[host1]}]:7644 --token " "$log"
for name in host2 host3; do
        cluster_join "$name"
        say "  join on $name: $seconds s"
done
cluster_settle
expect "all nodes are Ready" poll 60 nodes_ready "${machines[@]}"
k run client --image lab.invalid/workload:1 --overrides '{"spec": {"nodeName": "host3"}}' --command -- sleep infinity >/dev/null
expect "a pod reaches the kubernetes Service by name" poll 120 k exec client -- python3 -c \
        'import socket; assert socket.create_connection(("kubernetes.default", 443), 3).getpeername()[0] == "fd02::1"'
expect "https://[$vip]:6443/livez from the client, verified against the cluster CA" livez
on host1 systemctl start triarch-certs
expect "renewal may ask the machine's own ports" grep -F "${machine_address6[host1]}/128" <(on host1 systemctl show -p IPAddressAllow triarch-certs)

capture_start
probe_start 50
sleep 1
active=$(vip_holders)
mark
machine_kill "$active"
wait_until 60 vip_has_left "$active" || fail "no other machine took the address"
sleep 1
measure
say "  power loss: $active -> $(vip_holders), gap $gap_ms ms, two MACs $overlap_ms ms, with nothing happening up to $calm_ms ms"
expect "one unsolicited neighbour advertisement at least told the client" [ "$takeovers" = 1 ]
expect "two MACs never answered at once" [ "$overlap_ms" = 0.0 ]
finish
