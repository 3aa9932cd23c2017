# Three agents that check stand-ins for the API servers, whose reads a test can stall. Hosts 4 and 5 are clients.
# nodeFailover is `report`, as in an adopted cluster. The case "ipv6" selects IPv6.
# shellcheck disable=SC2154,SC2034 # isolate sets dir, and the test reads target
. "$(dirname "${BASH_SOURCE[0]}")/agents.sh"
. "$here/services.sh"
needs openssl python3 nft iptables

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
client_program=$(cat <<'END'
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
)
client() { in_ns "$1" python3 -c "$client_program" "$dir/ca.crt" "${server:-$vip}" "${timeout:-0.5}" "${@:2}"; } # HOST [hold]
is_diverted() { [[ $(client "$1") == n[^$owner] ]]; }                                             # HOST
holders() { for i in $hosts; do [ -z "$(ip -n "h$i" -o address show to "$vip")" ] || echo "$i"; done; }
has_moved() { [[ $(holders) == [^$owner] ]]; }
has_table() { grep -q -e dnat -e jump <(in_ns "$owner" nft list table $family triarch_api 2>/dev/null); } # with rules
lacks_table() { ! has_table; }
reads_take() { for i in "${@:2}"; do echo "$1" >"$dir/a$i/etcd"; done; } # SECONDS I...

open_held() { # succeeds if the connection is diverted, which a client's first one is not
	rm -f "$dir/held"
	timeout=5 client 4 hold >"$dir/held" &
	wait_for 10 test -s "$dir/held" && grep -q "^n[^$owner]" "$dir/held"
}
# Opens a connection that the holder diverts, and ends the stall. Sets target; $dir/held gets the client's output.
hold_diverted() {
	reads_take 0.7 "$owner"
	must wait_for 10 open_held
	reads_take 0 "$owner"
	target=$(head -n 1 "$dir/held" | tr -d n)
	must wait_for 10 prints "n$owner" client 4
}

start_masters() {
	local i networking=''
	build_hosts 5
	hosts="1 2 3"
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
}
