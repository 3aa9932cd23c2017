#!/bin/bash
# The status page of host1 in Chromium, while three masters go through the states that matter. The agents, their etcd members
# and triarch-watch.service are real; the API servers are stand-ins. Also: the metrics for other machines, and `triarch status`
# with a disabled etcd check. Screenshots go to build/log/status-page*; the case "screenshots" adds those in dark mode and
# at narrow widths. In the case "tunnel", the page stays open behind `ssh -L` while its master loses power.
# Level: ci, timed
# Case screenshots: long, timed
# Case tunnel: long, timed
. "$(dirname "$0")/agents.sh"
. "$here/services.sh"
needs ip etcd openssl python3 curl promtool "${CHROMIUM:-chromium}"
. "$here/sshd.sh"
! is_case tunnel || fetch_sshd
isolate "$@"
build_hosts 3
etcd_pki=$dir/a1/pki/etcd
declare -A watch=()

# Sets `master` to the command that runs triarch with the files of a host.
as_master() { # I
	# shellcheck disable=SC2016
	master=(ip netns exec "h$1" sh -c 'for d in etc run var/lib; do mount --bind "$0/$d" "/$d" || exit; done; exec "$@"' "$dir/a$1" "$triarch")
}
on() { as_master "$1" && "${master[@]}" "${@:2}"; } # I ARGUMENT...
kv() { on_host=1 etcd_call "$@" >/dev/null; }
get() { in_ns "$1" curl -sg -m 10 -w '%{http_code}' "${@:2}"; } # I ARGUMENT...
see() { # STATE [SELECTOR PATTERN]...: see browser.py
	local IFS=$'\t' answer
	printf '%s\n' "$*" >&"${browser[1]}"
	read -rt 180 answer <&"${browser[0]}" || answer='the browser has exited or hangs'
	if [ "$answer" = ok ]; then ok "the page: ${what:-$1}"; else bad "the page: ${what:-$1}" "$answer $(grep -v dbus "$dir/browser" | tail -n 5)"; fi
}
open_page() { what=$1 see open_page "${@:2}"; } # WHAT STEP ARGUMENT...: see open_page.py

install_host() { # I
	local root=$dir/a$1
	etcd_tree "$root" "host$1" "10.77.0.$1"
	mkdir -p "$root"/{run/triarch-{watch,dns},var/lib/triarch/snapshots}
	make_certificate "$1"
	cp -p "$dir/vip.key" "$root/etc/triarch/"
	members_json 1 host 10.77.0. 3 >"$root/etc/triarch/members.json"
	touch "$root/var/lib/triarch/snapshots/host$1-0123abcd-$(date -u -d '-5 hours' +%Y%m%dT%H%M%SZ).tar.zst"
	cat >"$root/etc/triarch/config.yaml" <<-END
		$(master_config "host$1" "10.77.0.$1" 'address: 10.77.0.100/24, interface: eth0, advertisementInterval: 300ms')
		metrics: "[::]:7645"
		socket: $root/agent.sock
		health:
		  apiServer: { endpoint: "https://10.77.0.$1:6443/livez", caFile: $dir/ca.crt, certFile: $root/crt, keyFile: $root/key }
		  etcd: { enabled: true }
		  kubelet: { enabled: false }
		  clock: { enabled: false }
	END
}
start_member() { # I
	on_host=$1 etcd_pki=$dir/a$1/pki/etcd start_etcd "host$1" "10.77.0.$1" "$(initial_cluster host https://10.77.0. 1 2 3)" \
		--listen-metrics-urls http://127.0.0.1:2381 --heartbeat-interval 50 --election-timeout 500
	disown
}
start_agent() { as_master "$1"; "${master[@]}" agent 2>>"$dir/a$1/log" & agent[$1]=$!; disown; }
start_watch() { as_master "$1"; "${master[@]}" upkeep watch 2>>"$dir/a$1/log" & watch[$1]=$!; disown; }
power_off() { kill -KILL "${agent[$1]}" "${pid[host$1]}" "${watch[$1]}"; ip -n h0 link set "port$1" down; }
moves_to() { owner_is "$1" || { on 1 vip move "host$1" --socket "$dir/a1/agent.sock" >/dev/null 2>&1 && owner_is "$1"; }; }
# Waits until every timeline has the move. The next owner names the previous one from its own timeline, which can miss an owner
# of less than a second.
move_to() { # I
	local host
	wait_for 60 moves_to "$1" || bad "the VIP moves to host$1" "$(owners)"
	for host in $hosts; do
		wait_for 60 says "Held by</dt><dd><b>host$1</b></dd></div><div><dt>Since</dt><dd><time" get "$host" http://127.0.0.1:7645/ ||
			bad "the page of host$host shows the move to host$1" "$(owners)"
	done
}
status() { on 1 status --socket "$dir/a1/agent.sock"; }
# No API server runs here, so this publishes host1's state of the nodes. test_node_status.sh runs the real service.
publish_nodes() { # NUMBER ITEMS: of the failed nodes
	local file=$dir/a1/run/triarch-dns/nodes.json
	[ -z "${publisher:-}" ] || kill "$publisher"
	while printf '{"updated": %d, "failover": "enabled", "members": 3, "total": 5, "notReady": %d, "unreachable": %d, "tooLarge": false, "failures": [%s]}' \
		"$EPOCHSECONDS" "$1" "$1" "$2" >"$file.new" && mv "$file.new" "$file"; do sleep 5; done &
	publisher=$!
	disown
}

# The workstation is the bridge's namespace.
check_tunnel() {
	local cut
	must ip -n h0 address add 10.77.0.50/24 dev br0
	prepare_ssh
	for i in 1 2; do on_host=$i start_sshd "sshd$i"; done
	open_tunnel -N -L 7645:127.0.0.1:7645 10.77.0.1
	open_page "is opened through ssh" open
	open_page "says that it is out of date while it is paused" pauses host1
	open_page "and when its tab is frozen" freezes
	open_page "loads the page of another release as a whole" reloads host1
	open_page "stays current, also in a throttled background tab" stays_current host1 70
	open_page "updates itself without JavaScript" open_without_script host1

	cut=$EPOCHREALTIME
	ip -n h0 link set port1 down
	ip netns pids h1 | xargs kill -KILL
	open_page "is out of date as soon as a laptop wakes up" wakes_up
	open_page "is out of date within 15 s of a power cut" stale power-cut "$cut" "$(notice host1 2 3)"
	check "ssh has not noticed the power cut after $(<"$pictures/open-power-cut.seconds") s" kill -0 "${pid[ssh]}"

	open_page "has a command for host2" command host2
	stop ssh
	# shellcheck disable=SC2046 # the words after "ssh"
	open_tunnel $(sed 's/^ssh //' "$pictures/command")
	open_page "continues with host2 after that command" current host2
	see master-down-by-ssh '#verdict' 'host1 is unreachable'

	cut=$EPOCHREALTIME
	stop ssh
	open_page "is out of date within 15 s after ssh exits" stale closed "$cut" "$(notice host2 1 3)"
}
open_tunnel() { # ARGUMENT...
	on_host=0 spawn ssh ssh -F "$dir/ssh/config" "$@"
	eventually "ssh $* forwards the port" says '200$' get 0 http://127.0.0.1:7645/healthz
}
notice() { # NODE I J: a regular expression
	echo "^This page is out of date The last update from $1 was at .* host$2 ssh -N -L 7645:127.0.0.1:7645 10.77.0.$2 host$3 ssh .* 10.77.0.$3\$"
}

pictures=${TRIARCH_LOG:-build/log}/status-page${TEST_CASE:+-$TEST_CASE}
if is_case tunnel; then workstation=h0; else workstation=h1; fi
coproc browser { ip netns exec $workstation python3 -B "$here/browser.py" http://127.0.0.1:7645/ "$pictures" 2>"$dir/browser"; }
make_key "$dir/vip.key"
make_ca
for i in $hosts; do install_host "$i"; start_member "$i"; start_service "$i"; done
on_host=1 await_etcd
publish_nodes 0 ''
for i in $hosts; do start_watch "$i"; start_agent "$i"; done
wait_for 60 all_healthy || bad "three healthy masters" "$(classes)"
for i in 1 3; do move_to $i; done
if is_case tunnel; then
	for i in 1 3 1 3 1; do move_to $i; done # for more events than the page shows at first
	check_tunnel
	exit
fi

see healthy h1 'Control plane is healthy and can tolerate the failure of 1 master' \
	'#vips' '10.77.0.100 on interface eth0 Held by host3 Since [0-9:]+ .* ago Reason host1 released the VIP: ' \
	.master '^(host[123] healthy .*?API server ok etcd ok .*?of 2 GiB .*?valid for 36[45] days Snapshot 5 h ago Kubernetes v1\.\S+ triarch \d.*?){3}$' \
	'#rollout' 'No rollout is in progress' '#timeline .move' 'host1 → host3' '#events' 'active → backup'
see rebinding
see policy
publish_nodes 1 '{"name": "host4", "ready": false, "outOfService": false, "action": "marked-not-ready", "since": '"$EPOCHSECONDS"', "votes": 3, "leaseStale": true}'
see worker-down '#verdict' 'Node host4 is unreachable' '#nodes' 'host4 unreachable, not ready.*3 of 3 members get no answer.*its endpoints are withdrawn'
publish_nodes 0 ''

for address in 10.77.0.1 '[fd77::1]'; do
	eventually "another machine reads the metrics at $address" says 'triarch_failure_tolerance 1.*triarch_snapshot_age_seconds 18[0-9]{3}.*200$' \
		get 2 "http://$address:7645/metrics"
done
eventually "it cannot read the page" says 'not found.*404$' get 2 -H 'Host: localhost' http://10.77.0.1:7645/
# shellcheck disable=SC2016
eventually "promtool accepts the metrics" says '^$' in_ns 2 sh -c 'curl -s "$0" | promtool check metrics' http://10.77.0.1:7645/metrics

# --- host2 gets a certificate that expires soon. The halted rollout is more urgent, so the verdict names it first.
certificate -days 12 -keyout "$dir/a2/pki/apiserver.key" -out "$dir/a2/pki/apiserver.crt" -subj /CN=kube-apiserver
kill "${watch[2]}"
start_watch 2
hostile="</p><script>window.injected=1</script><img src=x onerror='window.injected=1'> &lt; \\\"名字\\\" $(printf 'W%.0s' {1..200})"
kv put /triarch/declared/state 0 '{"last": 2, "id": 1, "round": 0, "settleUs": 0, "overwrite": false, "noEviction": false, "hold": false,
	"archive": "", "firstLeg": true, "back": false, "alone": false, "published": false, "passed": false, "kind": "config", "stage": "halted",
	"result": "refuted", "proven": {"number": 1, "config": "-"}, "route": [{"number": 2, "config": "-"}], "order": ["host1", "host2", "host3"],
	"witnesses": [], "late": [], "done": ["host1"], "touched": ["host1", "host2"], "notes": [], "refuter": "host2", "why": "'"$hostile"'"}'
see rollout-halted '#verdict' 'rollout is halted' '#rollout' 'halted Configuration change from generation 1 to 2' \
	'#rollout' "failed on host2: </p><script>window.injected=1</script><img src=x onerror='window.injected=1'> &lt; \"名字\" W{200} Fix the cause"
eventually "the metrics show the halted rollout" says 'triarch_rollout_state.state="halted". 1' get 2 http://10.77.0.1:7645/metrics
kv delete /triarch/declared/state
see certificate-expires '#verdict' 'certificate expires soon' h1 'needs attention and can tolerate the failure of 1 master' \
	'.master:nth-child(2) .warning' 'apiserver expires in 11 days'

# --- a dead etcd member on a master that does not check it
sed -i 's/etcd: { enabled: true/etcd: { enabled: false/' "$dir/a2/etc/triarch/config.yaml"
stop_agent 2 && start_agent 2
eventually "status asks an unchecked etcd member" says '^Control plane [a-z ]* can tolerate the failure of 1 master[.:].*host2 +10.77.0.2 +healthy' status
kill -STOP "${pid[host2]}"
eventually "and does not count it if it hangs" says 'cannot tolerate the failure of another master: host2 is without a working etcd member' status
kill -CONT "${pid[host2]}"

# --- the events of host1 survive its restart, and then two masters lose power
stop_agent 1 && start_agent 1
wait_for 60 all_healthy || bad "three healthy masters" "$(classes)"
move_to 3
open_page "is opened in several tabs" open
power_off 3
see master-down '#verdict' 'host3 is unreachable' h1 'degraded and cannot tolerate the failure of another master' \
	'#vips' 'Held by host[12] .* Reason host3 became unreachable' \
	'.master:nth-child(3)' '^host3 unreachable 10.77.0.3 Unreachable for \d+ s Its state is unknown.$' \
	'#timeline .move' 'host1 → host3.*host3 → host[12]' '#timeline rect.unreachable' 'host3: unreachable' \
	'#events' 'started, version .* stopped by SIGTERM .* active → backup'
power_off 2
see quorum-lost '#verdict' 'Quorum is lost \(1 of 3 masters reachable, 2 needed\)' '#verdict' 'on them first.*triarch recover --help' \
	'#vips' 'no known holder Reason no majority: 1 of 3 members reachable'

# --- the open tabs have followed all that, and then the agent hangs
open_page "keeps the focus, the selection and the scroll position" keeps_place
hung=$EPOCHREALTIME
kill -STOP "${agent[1]}"
open_page "is out of date within 15 s if the agent hangs" stale hung "$hung" "$(notice host1 2 3)"
kill -CONT "${agent[1]}"
open_page "is current again afterwards" current host1
