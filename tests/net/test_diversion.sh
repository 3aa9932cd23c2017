#!/bin/bash
# The holder sends new connections to the other API servers while only its own reads stall, and gives up the VIP if that lasts.
# Three agents check stand-ins for the API servers. Host 4 is a client, and the holder's firewall does not admit host 5.
# tests/bench/gaps and lab/sick have the real API servers.
# Level: ci, timed
# Case ipv6: ci, timed
. "$(dirname "$0")/agents.sh"
. "$here/services.sh"
needs openssl python3 nft
isolate "$@"
build_hosts 5
hosts="1 2 3"

prefix=10.77.0. length=24 family=ip
! is_case ipv6 || prefix=fd77:: length=64 family=ip6
vip=${prefix}100
with_port() { if is_case ipv6; then echo "[$1]:6443"; else echo "$1:6443"; fi; } # ADDRESS

write_config() { # I
	cat >"$dir/a$1/config.yaml" <<-END
		{apiVersion: kubeadm.k8s.io/v1beta4, kind: ClusterConfiguration, kubernetesVersion: v1.36.2, controlPlaneEndpoint: "$(with_port "$vip")"$networking}
		---
		{apiVersion: kubeadm.k8s.io/v1beta4, kind: InitConfiguration, localAPIEndpoint: {advertiseAddress: "$prefix$1"}, nodeRegistration: {name: n$1}}
		---
		{apiVersion: triarch.dev/v1alpha1, kind: AgentConfiguration, socket: $dir/a$1/agent.sock, stateDir: $dir/a$1, cni: none,
		 vip: {address: "$vip/$length", interface: eth0, keyFile: $dir/vip.key},
		 health: {apiServer: {caFile: $dir/ca.crt, certFile: $dir/a$1/crt, keyFile: $dir/a$1/key},
		          etcd: {enabled: false}, kubelet: {enabled: false}, clock: {enabled: false}}}
	END
}

# Prints the master that answers a new connection. With "hold", it then waits for the connection to break.
cat >"$dir/client.py" <<'END'
import socket, ssl, sys
context = ssl.create_default_context(cafile=sys.argv[1])
try:
    with context.wrap_socket(socket.create_connection((sys.argv[2], 6443), float(sys.argv[3])), server_hostname=sys.argv[2]) as s:
        print(s.getpeercert()["subject"][0][0][1], flush=True)
        if sys.argv[4:]:
            s.settimeout(None)
            raise OSError(s.recv(1))
except OSError:
    print("broken")
END
client() { in_ns "$1" python3 "$dir/client.py" "$dir/ca.crt" "$vip" "${timeout:-0.5}" "${@:2}"; } # HOST [hold]
is_diverted() { [[ $(client "$1") == n[^$owner] ]]; }                                             # HOST
holders() { for i in $hosts; do [ -z "$(ip -n "h$i" -o address show to "$vip")" ] || echo "$i"; done; }
has_moved() { [[ $(holders) == [^$owner] ]]; }
has_table() { in_ns "$owner" nft list table $family triarch_api &>/dev/null; }
lacks_table() { ! has_table; }
reads_take() { for i in "${@:2}"; do echo "$1" >"$dir/a$i/etcd"; done; } # SECONDS I...

networking=
! is_case ipv6 || networking=', networking: {serviceSubnet: "fd96::/112", podSubnet: "fd10::/56"}'
make_key "$dir/vip.key"
make_ca
overlay_etc
mkdir -p /etc/triarch
members_json 1 n "$prefix" 3 >/etc/triarch/members.json
for i in $hosts; do
	make_certificate "$i"
	! is_case ipv6 || touch "$dir/a$i/ipv6"
	write_config "$i"
	start_service "$i"
	must in_ns "$i" sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
	start_agent "$i"
done
must wait_for 20 all_healthy
pause 3 # until each master has verified its own API server as a client
owner=$(holders)
must in_ns "$owner" nft "table inet firewall { chain in { type filter hook input priority 10; $family saddr ${prefix}5 tcp dport 6443 drop; }; }"
check "the holder serves its clients itself" prints "n$owner" client 4

# shellcheck disable=SC2086 # a list
reads_take 5 $hosts
pause 4
check "a stall of all API servers diverts nothing" lacks_table
check "and moves nothing" prints "$owner" holders
# shellcheck disable=SC2086
reads_take 0 $hosts
must wait_for 10 lacks_table
pause 2

reads_take 0.7 "$owner"
check_within 3 "while only the holder's reads are slow, a client reaches another master" is_diverted 4
client 4 hold >"$dir/held" &
check "a client that the holder's firewall rejects does not" prints $'broken\nbroken' eval 'client 5; client 5'
check "the members still reach the holder" prints "n$owner"$'\n'"n$owner" eval "client $((owner % 3 + 1)); client $((owner % 3 + 1))"
pause 2
reads_take 0 "$owner"
check_within 3 "the diversion ends with the stall" prints "n$owner" client 4
pause 3
check "the VIP has stayed" prints "$owner" holders
check "the rules stay for the open connection" has_table
check "which is unbroken" says '^n[0-9]$' xargs -a "$dir/held"

reads_take 60 "$owner"
check_within 5 "the VIP moves when no read completes" has_moved
check_within 3 "and the next holder resets the diverted connection" grep -q broken "$dir/held"
check_within 3 "the former holder has no rules" lacks_table

reads_take 0 "$owner"
must wait_for 60 all_healthy
owner=$(holders)
reads_take 0.7 "$owner"
must wait_for 5 has_table
reads_take 0 "$owner"
check_within 6 "without an open connection, the rules are removed" lacks_table

for verdict in drop reject; do
	must in_ns "$owner" nft "table inet router { chain forward { type filter hook forward priority 0; counter $verdict; }; }"
	reads_take 0.7 "$owner"
	must wait_for 5 has_table
	pause 0.5 # until both other masters are targets
	out=$(for _ in 1 2 3; do timeout=2.5 client 4; done | xargs)
	expect "a holder that ${verdict}s forwarded packets serves the clients" "^n$owner n$owner n$owner\$"
	check "after it has tried to divert them" says 'packets [1-9]' in_ns "$owner" nft list table inet router
	reads_take 0 "$owner"
	must in_ns "$owner" nft delete table inet router
	must wait_for 10 lacks_table
done
