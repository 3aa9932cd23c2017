#!/bin/bash
# The takeover checks between three agents, and the exit statuses of `status --check`. The servers are listening sockets, because
# only the kernel takes part in a probe. lab/tolerance compares the verdict with a real failover.
# Level: ci, timed
# shellcheck disable=SC2154 # the variables of hosts.sh and agents.sh
set -u
here=$(dirname "$0")
. "$here/hosts.sh"
needs ip nft openssl python3
own_namespaces "$@"
trap 'remove_hosts 2>/dev/null' EXIT
build_hosts 3 || exit 1
. "$here/agents.sh"
failed=0 out=

status_is() { # I EXIT_STATUS PATTERN OPTION...
	out=$(ctl "$1" status --config "$dir/none" "${@:4}" 2>&1)
	[ $? = "$2" ] && [[ $out =~ $3 ]]
}
must() { if wait_for 60 status_is "${@:2}"; then ok "$1"; else bad "$1" "$out"; fi; } # WHAT, then as status_is

# A master without health checks.
configure_master() { # I
	configure_default "$1" </dev/null
	cat >>"$dir/a$1/config.yaml" <<-END
		stateDir: $dir/a$1
		health: { apiServer: { enabled: false }, etcd: { enabled: false }, kubelet: { enabled: false }, clock: { enabled: false } }
		---
		apiVersion: kubeadm.k8s.io/v1beta4
		kind: ClusterConfiguration
	END
}

make_key "$dir/vip.key"
for i in $hosts; do configure_default "$i" </dev/null; start_agent "$i"; done
must "healthy: status 0" 1 0 '^VIP group is healthy and can tolerate' --check
must "the JSON has the verdict" 1 0 '"state": "healthy",.*"failureTolerance": 1,' --check -o json
stop_agent 3
must "no agent: status 3" 3 3 'the agent is not running' --check
must "and 1 without --check" 3 1 'the agent is not running'
stop_agent 2
must "no quorum: status 2" 1 2 '"state": "unavailable"' --check -o json
must "and 0 without --check" 1 0 'is unavailable'
stop_agent 1

# The agent of a master watches /etc/triarch.
mkdir -p "$dir/etc/triarch"
mount -t overlay etc -o "lowerdir=$dir/etc:/etc" /etc || exit 1
# Only n3 listens, so the closed ports of the others must not count.
ip netns exec h3 python3 -c 'import signal, socket; s = [socket.create_server(("", p)) for p in (2380, 6443)]; signal.pause()' &
disown
in_ns 3 nft 'add table inet fault; add chain inet fault in { type filter hook input priority 0; }
	add rule inet fault in ip saddr 10.77.0.2 tcp dport { 2380, 6443 } drop'
for i in $hosts; do configure_master "$i"; start_agent "$i"; done
wait_for 60 field_is 2 'all(m.get("class") for m in s["members"])' True || bad "the masters start" "$(tail -n 3 "$dir"/a?/log)"
in_ns 3 nft 'add rule inet fault in ip saddr 10.77.0.2 udp dport 7644 drop'
must "n1 names the blocked paths between the others, and no more" 1 1 $'^Control plane is degraded.*\n
takeover n3 receives no VIP election messages from n2 .UDP port 7644.
takeover n2 cannot connect to etcd on n3 .TCP port 2380.
takeover n2 cannot connect to the API server on n3 .TCP port 6443.(\n[^t]|$)' --check
in_ns 3 nft delete table inet fault
must "the problems clear" 1 0 '"takeoverProblems": \[\]' -o json
exit $failed
