#!/bin/bash
# Measures how a master's services and commands grow with the cluster, with a real etcd and API server. Each simulated worker has
# 30 pods and 7.5 Services (tests/net/large_cluster.py). No kubelet, scheduler or controller runs. bench_nodes.sh and
# bench_workers.sh measure the loss of workers and their own requests.
#
# usage: [PARTS="services commands saves shutdown"] bench_sizes.sh [WORKERS...]      (default: 20 200 1000)
#
# The latest release and this build each save and shut down the same data. RELEASED=PROGRAM replaces the release, which is
# otherwise compiled once, with optimization. Memory is the peak of the resident set. No figure fails the benchmark.
. "$(dirname "$0")/../net/master.sh"
needs /usr/bin/time systemd-sysusers
vip=10.9.0.100 rest_s=30

build_release() {
	local top=$here/../.. commit source
	commit=$("$here/../lab/released" --list | tail -n 1) source=$top/build/optimized-$commit
	export RELEASED=$source/build/release/triarch
	[ ! -x "$RELEASED" ] || return 0
	mkdir -p "$source" && git -C "$top" archive "$commit" | tar -x -C "$source" || return
	(cd "$source" && cmake --preset release -DTRIARCH_TESTS=OFF && cmake --build build/release --target triarch) >"$source/log" 2>&1 ||
		{ tail "$source/log" >&2; return 1; }
}

[ $# -gt 0 ] || set -- 20 200 1000
[[ "$* " =~ ^([1-9][0-9]*\ )+$ ]] || { echo "usage: $0 [WORKERS...]" >&2; exit 2; }
[ -n "${RELEASED:-}" ] || build_release || exit 1
if [ $# -gt 1 ]; then
	for size; do "$0" "$size" || exit; done
	exit
fi
isolate "$@"
workers=$1

simulate() { python3 "$here/../net/large_cluster.py" "$dir/admin.pem" "$@"; }
row() { printf '%-34s%12s%8s  %s\n' "$1" "$2" "$3" "${4:-}"; }

create_master() {
	master_config n1 10.9.0.1 "address: $vip/24, interface: eth0" 'kubernetesVersion: v1.33.4' 'networking: {podSubnet: 10.224.0.0/11}' >"$dir/config.yaml"
	printf '%s\n' 'stateDir: /run/triarch' 'health: {clock: {enabled: false}, kubelet: {enabled: false}}' 'nodeFailover: enabled' \
		'serviceAddresses: [10.9.0.200-10.9.0.203]' >>"$dir/config.yaml"
	must init_tree
	sed -i "s/$vip/10.9.0.1/" "$tree$KUBECONFIG" # the VIP comes only with the agent
}

create_cluster() {
	GOGC=400 start_master --disable-admission-plugins TaintNodesByCondition
	admin_pem >"$dir/admin.pem"
	must ip route add local 10.78.0.0/16 dev lo # answers the probes without neighbor entries, which all namespaces share
	create '{apiVersion: v1, kind: ServiceAccount, metadata: {name: default}}' \
		'{apiVersion: v1, kind: Node, metadata: {name: n1, labels: {node-role.kubernetes.io/control-plane: ""}}, status: {conditions: [{type: Ready, status: "True"}],
  addresses: [{type: InternalIP, address: 10.9.0.1}], nodeInfo: {bootID: first, kubeletVersion: v1.33.4}}}'
	must simulate create "$workers" 30
	echo "$workers workers, $(nproc) cores, load $(cut -d' ' -f1 /proc/loadavg); a Node has $(kubectl get --raw /api/v1/nodes/w0 | wc -c) bytes," \
		"and a Pod $(kubectl get --raw /api/v1/namespaces/default/pods/application-0-0 | wc -c)"
	stop kube-apiserver
	signal=TERM stop etcd
	must cp -a /var/lib/etcd/member "$dir/data"
}

# From here on, etcd waits for the disk.
restore_cluster() { # PROGRAM
	stop watch kube-apiserver etcd
	rm -rf /var/lib/etcd/member /var/lib/triarch/snapshots
	must cp -a "$dir/data" /var/lib/etcd/member
	sync -f /var/lib/etcd
	start_pod etcd
	start_api_server
	start_watch "$1"
}

processes() { echo "${pid[$1]}"; pgrep -P "${pid[$1]}"; } # SERVICE
cpu_ns() { for p in $(processes "$1"); do cat "/proc/$p"/task/*/schedstat; done | awk '{ n += $1 } END { printf "%.0f", n }'; }
peak_mib() { for p in $(processes "$1"); do cat "/proc/$p/status"; done | awk '$1 == "VmHWM:" { n += $2 } END { printf "%.0f", n / 1024 }'; }

measure_services() {
	local name names=(agent dns watch services reconcile)
	local -A before
	mkdir -p /run/triarch-dns
	must systemd-sysusers "$here/../../packaging/triarch.sysusers"
	spawn agent "$triarch" agent
	must wait_for 180 prints_line "$vip" ip address
	spawn dns "$triarch" upkeep dns
	spawn services "$triarch" services run
	spawn reconcile "$triarch" reconcile --follow
	must wait_for 300 grep -q 'watching the nodes' "$dir/dns.log"
	must wait_for 120 pgrep -P "${pid[services]}" -u triarch-services
	pause 5
	for name in "${names[@]}"; do before[$name]=$(cpu_ns "$name"); done
	pause $rest_s
	row "at rest" "% of a core" MiB
	for name in "${names[@]}"; do
		must kill -0 "${pid[$name]}"
		row "$name" "$(awk "BEGIN { printf \"%.1f\", ($(cpu_ns "$name") - ${before[$name]}) / $rest_s / 1e7 }")" "$(peak_mib "$name")"
	done
}

timed=(/usr/bin/time --quiet -f '%e %M %x' -o "$dir/time")
report() { # TITLE [NOTE]: of the last timed command
	local seconds kib exit_status
	read -r seconds kib exit_status <"$dir/time"
	row "$1" "$seconds" $((kib / 1024)) "exit status $exit_status${2:+; $2}"
}
measure() { # TITLE COMMAND...
	"${timed[@]}" "${@:2}" >>"$dir/commands.log" 2>&1
	report "$1"
}

# The previews check the whole cluster, and then exit with status 2, because no container runtime runs.
measure_commands() {
	sed '/^kubernetesVersion/a scheduler: {extraArgs: [{name: v, value: "2"}]}' "$dir/config.yaml" >"$dir/change.yaml"
	row command seconds MiB
	measure status "$triarch" status
	measure "node list" "$triarch" node list
	measure "config diff" "$triarch" config diff --overwrite -f "$dir/change.yaml"
	printf '%s\n' --- '{apiVersion: kubelet.config.k8s.io/v1beta1, kind: KubeletConfiguration, maxPods: 3}' >>"$dir/change.yaml"
	measure "config diff, all nodes overflow" "$triarch" config diff --overwrite -f "$dir/change.yaml"
	measure "upgrade plan, without drains" "$triarch" upgrade plan --overwrite v1.33.5
	measure "upgrade plan" "$triarch" upgrade plan --overwrite v1.34.1
	measure "snapshot save ($(du -m /var/lib/etcd/member/snap/db | cut -f1) MiB)" "$triarch" snapshot save "$dir/snapshot"
	measure "snapshot check" "$triarch" snapshot check "$dir/snapshot"
	TMPDIR=$dir measure "recover --check" "$triarch" recover --check --from "$dir/snapshot"
}

# The two programs take turns, so that a change of the machine's load affects both. A save includes its verdict.
measure_saves() {
	local name
	local -A programs=([release]=$RELEASED [build]=$triarch)
	for _ in 1 2 3 4 5; do
		for name in release build; do
			rm -f "$dir/snapshot"
			sync -f "$dir"
			must /usr/bin/time -f '%e %U %S' -a -o "$dir/saves.$name" "${programs[$name]}" snapshot save "$dir/snapshot"
		done
	done
	row "save of $(du -m /var/lib/etcd/member/snap/db | cut -f1) MiB, median of 5" release build ratio
	compare_saves seconds wall
	compare_saves "seconds of CPU" cpu
}
median_save() { awk -v kind="$2" '{ print kind == "wall" ? $1 : $2 + $3 }' "$dir/saves.$1" | sort -n | sed -n 3p; } # NAME KIND
compare_saves() { # TITLE KIND
	local before after
	before=$(median_save release "$2") after=$(median_save build "$2")
	row "$1" "$before" "$after" "$(awk "BEGIN { printf \"%.2f\", $after / $before }")"
}

measure_shutdown() { # TITLE PROGRAM
	local note
	restore_cluster "$2"
	note=$(simulate follow "${timed[@]}" "$2" cluster shutdown --yes --timeout 2m 2>>"$dir/shutdown.log") || fatal "the pods are counted"
	report "shutdown in 2m, $1" "$note"
	measure "shutdown --cancel, $1" "$2" cluster shutdown --cancel
}

wants() { [[ " ${PARTS:-services commands saves shutdown} " == *" $1 "* ]]; }

create_cluster
restore_cluster "$triarch"
if wants services || wants commands; then measure_services; fi # the commands ask the agent
if wants commands; then measure_commands; fi
if wants saves; then measure_saves; fi
signal=TERM stop dns services reconcile
if wants shutdown; then
	measure_shutdown release "$RELEASED"
	measure_shutdown "this build" "$triarch"
fi
echo
