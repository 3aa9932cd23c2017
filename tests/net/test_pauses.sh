#!/bin/bash
# What must not disturb the agents' reads of a Lease: pauses of API servers and etcd, admission control that blocks their objects,
# and requests while an agent restarts.
# Hosts 1 to 3 run the real etcd and API server, the agent and the node monitor. Host 4 is a client. SIGSTOP stands for a pause.
# Level: long, timed
. "$(dirname "$0")/node_loss.sh"
. "$here/services.sh"
needs nft
isolate "$@"
build_hosts 4
hosts="1 2 3"

k() { in_ns 1 kubectl --server https://10.77.0.1:6443 -n kube-system "$@"; }
write_config() { # I
	local all='[10.77.0.1, 10.77.0.2, 10.77.0.3]'
	mkdir -p "$dir/a$1/run/triarch"{,-dns}
	members_json 1 n 10.77.0. 3 >"$dir/a$1/members.json"
	cp -p "$dir/vip.key" "$dir/a$1"
	cat >"$dir/a$1/config.yaml" <<-END
		$(master_config "n$1" "10.77.0.$1" 'address: 10.77.0.100/24, interface: eth0' 'kubernetesVersion: v1.33.4' \
			'controlPlaneEndpoint: 10.77.0.100:6443' "apiServer: {certSANs: $all}" "etcd: {local: {serverCertSANs: $all, peerCertSANs: $all}}")
		socket: $dir/a$1/agent.sock
		stateDir: $dir/a$1
		nodeFailover: enabled
		health: {kubelet: {enabled: false}, clock: {enabled: false}}
	END
}
# shellcheck disable=SC2016 # for the inner shell
as_master=(sh -c 'mount --bind "$0" /etc/triarch && mount --bind "$0/run" /run && exec "$@"') # DIRECTORY COMMAND...
start_unit() { on_host=$2 spawn "$1$2" "${as_master[@]}" "$dir/a$2" "$triarch" "${@:3}"; } # NAME I ARGUMENT...
# Restarts triarch on all masters, so that no trial inherits a penalty or a cooldown.
restart_triarch() {
	local i
	signal=TERM stop {agent,member}{1,2,3}
	rm -f "$dir"/{agent,member}?.log
	for i in $hosts; do start_unit agent "$i" agent && start_unit member "$i" upkeep dns; done
	for i in $hosts; do must wait_for 60 grep -q 'watching the nodes through' "$dir/member$i.log"; done
	settled 60
}

open_watch() { # NAME ADDRESS
	rm -f "$dir/$1.log"
	on_host=4 spawn "$1" curl -sSN --cacert "$pki/ca.crt" --cert "$dir/admin.pem" "https://$2:6443/api/v1/namespaces/default/configmaps?watch=1"
}
has_news() { grep -Eq "$2|^curl:" "$dir/$1.log"; } # NAME EVENT
fate() { wait_for 10 has_news "$@" && { grep -q "$2" "$dir/$1.log" && echo works || echo reset; }; } # NAME EVENT
# Pauses programs, in which "@" stands for the holder's number. Sets out to the fate of the VIP and of three watches: through the VIP,
# to the holder's node IP as from a pod, and through the VIP but opened during the pause.
try_pause() { # SECONDS NAME...
	local name paused=() event=event-$SECONDS-end begun moved
	restart_triarch
	must wait_for 30 lead_etcd $((owner % 3 + 1))
	open_watch old 10.77.0.100
	open_watch pod "10.77.0.$owner"
	pause 4 # until each master has verified its own API server as a client
	for name in "${@:2}"; do paused+=("${pid[${name/@/$owner}]}"); done
	observe 10.77.0.100 1 2 3
	begun=$(now)
	kill -STOP "${paused[@]}"
	{ pause "$1" && kill -CONT "${paused[@]}"; } &
	pause 0.95
	open_watch new 10.77.0.100
	pause "$1"
	pause 4
	observed
	moved=$(took "$begun")
	must api POST api/v1/namespaces/default/configmaps "{metadata: {name: $event}}"
	out="VIP $([ "$moved" ] && echo "moves after $moved ms" || echo stays), old $(fate old $event), pod $(fate pod $event), new $(fate new $event)"
	stop old pod new
}
lead_etcd() { # I: a pause of the leader would stall all masters
	local id
	id=$(on_host=1 etcd_ctl member list | awk -F ', ' -v name="etcd$1" '$3 == name { print $1 }')
	in_ns 1 etcdctl --endpoints "$(echo https://10.77.0.{1,2,3}:2379 | tr ' ' ,)" --cacert "$etcd_pki/ca.crt" \
		--cert "$etcd_pki/peer.crt" --key "$etcd_pki/peer.key" move-leader "$id"
}

make_key "$dir/vip.key"
for i in $hosts; do write_config "$i"; done
create_credentials "$dir/a1/config.yaml"
for i in $hosts; do
	cp -a /etc/triarch/pki "$dir/a$i"
	on_host=$i start_etcd "etcd$i" "10.77.0.$i" "$(initial_cluster etcd https://10.77.0. 1 2 3)" --listen-metrics-urls http://127.0.0.1:2381
	must in_ns "$i" sysctl -qw net.ipv4.ip_forward=1
done
for i in $hosts; do
	hostname "n$i" # the API server's identity
	api_host=$i spawn_api_server "$i"
	on_host=$i await_port :6443
	must wait_for 300 k --server "https://10.77.0.$i:6443" get --raw /readyz
	for name in api etcd; do must chrt --all-tasks --rr --pid 1 "${pid[$name$i]}"; done
done
must k create clusterrolebinding admins --clusterrole cluster-admin --group kubeadm:cluster-admins

probe=('lease,flowschema,role,rolebinding' triarch-node-loss-probe)
count_objects() { k get "${probe[@]}" --ignore-not-found -o name | wc -l; }
after_pause() { # WHAT REGEX SECONDS NAME...
	try_pause "${@:3}"
	if [[ $out =~ $2 ]]; then ok "$1" "$out"; else bad "$1" "wanted $2, got: $out"; fi
}

# ---- admission control, on a cluster that has all other objects
restart_triarch
must wait_for 60 prints 4 count_objects
signal=TERM stop {agent,member}{1,2,3}
must k delete "${probe[@]}"
must in_ns 4 nft 'table inet hang { chain in { type filter hook input priority 0; tcp dport 9443 drop; }; }'
must k create -f - < <(webhook hangs CREATE 'leases, flowschemas, roles, rolebindings' | sed 's|service: {[^}]*}|url: "https://10.77.0.4:9443"|')
after_pause "with a webhook that hangs, the VIP and the pods leave" 'VIP moves.*pod reset' 14 etcd@
check "the webhook has blocked all new objects" prints 0 count_objects
must k create -f - <<-END
	{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, metadata: {name: deny}, spec: {validations: [{expression: 'false'}],
	 matchConstraints: {resourceRules: [{apiGroups: ['*'], apiVersions: ['*'], operations: ['*'], resources: [flowschemas]}]}}}
END
must k create -f - <<<'{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding, metadata: {name: deny},
	spec: {policyName: deny, validationActions: [Deny]}}'
must k delete validatingwebhookconfiguration hangs
pause 2 # until the API servers have noticed
restart_triarch
check_within 10 "the monitor names that policy" logged "failed to let the agents read .* ValidatingAdmissionPolicy 'deny'"
check "and all masters stay healthy" all_healthy
must k delete validatingadmissionpolicybinding deny
pause 2 # until the API servers have noticed
restart_triarch
check_within 10 "without the policy, the four objects are created" prints 4 count_objects

# ---- pauses and restarts
poll() { until [ -e "$dir/done" ]; do in_ns 1 timeout 20 "$@" >/dev/null; echo "status $?"; done; } # COMMAND...
after_pause "the holder's etcd pauses for 1 s" 'VIP stays, old works, pod works, new works' 1 etcd@
check "the monitor has left the objects" prints 4 count_objects
check "and logs no failure" omits failed cat "$dir"/member?.log
after_pause "the holder's etcd pauses for 5 s" 'VIP moves.*old reset, pod reset' 5 etcd@
after_pause "the holder's API server pauses for 2 s" 'VIP moves.*old reset, pod works, new works' 2 api@
# The VIP may move if another master recovers first.
after_pause "all etcd members pause for 3.5 s" 'pod works' 3.5 etcd{1,2,3}
after_pause "all API servers pause for 3.5 s" 'pod works' 3.5 api{1,2,3}

poll "$triarch" status --socket "$dir/a1/agent.sock" &>"$dir/status" &
pollers=($!)
poll curl -sSf http://127.0.0.1:7645/metrics &>"$dir/scrapes" &
pollers+=($!)
for _ in {1..20}; do
	must wait_for 20 field 1 's["class"]'
	pause 0.3
	kill "${pid[agent1]}" && wait "${pid[agent1]}"
	echo $? >>"$dir/exits"
	start_unit agent 1 agent
done
touch "$dir/done"
wait "${pollers[@]}"
check "the agent exits with 0 in 20 restarts" prints 0 sort -u "$dir/exits"
check "status succeeds, or fails with 1 and names the agent" prints $'status 0\nstatus 1' eval "grep -v 'cannot reach the agent' $dir/status | sort -u"
run cat "$dir/scrapes"
expect "a scrape is complete, or is refused, reset or empty" '^status 0$' '^status 7$' '!^status (18|22|124)$'
