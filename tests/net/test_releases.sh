#!/bin/bash
# The master n1 runs this version, and n2 the previous release, which has created the cluster. Each previews changes that the other answers.
# In the case "unsupported", n2 and a worker run 0.6.0, which is too old.
# Level: ci, untimed
# Case unsupported: long, untimed
. "$(dirname "$0")/running_masters.sh"
needs containerd dpkg-deb
commit=latest
! is_case unsupported || commit=7e4660d3
released=$("$here/../lab/released" $commit) || exit
isolate "$@"
cd "$dir" || exit 1
must dpkg-deb -x "$released" previous
old=$dir/previous/usr/bin/triarch

start_runtime() { # one for both masters
	printf '%s\n' 'version = 2' "root = '$dir/root'" "state = '$dir/state'" '[grpc]' "address = '$dir/containerd.sock'" \
		'[plugins."io.containerd.internal.v1.opt"]' "path = '$dir/opt'" '[plugins."io.containerd.grpc.v1.cri".cni]' "conf_dir = '$dir/cni'" >containerd.toml
	spawn containerd containerd -c containerd.toml
	for i in $hosts; do mkdir "a$i/run/containerd" && ln -s "$dir/containerd.sock" "a$i/run/containerd"; done
	await_runtime "$dir/containerd.sock"
}
install_program() { # I PROGRAM
	stop "watch$1"
	install_package "$@"
	start "watch$1" "$1" upkeep watch
}
has_answered() {
	run on "$@" </dev/null
	out+=$'\n'"status $status"
	! grep -E 'did not respond|at the same time' <<<"$out"
}
ask() { wait_for 300 has_answered "$@"; } # I ARGUMENT...
known_releases() { json_of 'sum("version" in m for m in s["members"])' on 1 status; }
findings() { json_of '[f["node"] for f in s["nodeFindings"] if f["check"] == "Release"]' on 1 status; }

previous_release() {
	local i files
	for i in $hosts; do
		section="the command of n$i"
		ask "$i" config diff -f change.yaml
		expect "both masters answer" '^n1: restarts' '^n2: restarts'
		expect "and nothing blocks the change" '^status 0' '!^error|too old|is unknown'
	done
	section=''
	files=$(find a1/etc/{kubernetes,triarch/config.yaml} -type f -exec sha256sum {} + | sort)
	on_host=1 init_tree "$triarch" 1
	check "a repeated init adds no default of a new cluster" prints "$files" eval 'find a1/etc/{kubernetes,triarch/config.yaml} -type f -exec sha256sum {} + | sort'
	ask 1 config apply -f "$dir/n1.yaml" --yes --no-wait
	expect "nor does config apply" 'nothing to change' '^status 0'
	check "the answer of n1 has its release" prints "$("$triarch" version | cut -d' ' -f2)" \
		json_of '[m["release"] for m in s["masters"] if m["node"] == "n1"][0]' on 2 config diff -f change.yaml
	# COMPAT(0.7.0): its command refuses some changes unless each answer has their marks.
	check "and every field of the other answer" prints 'set()' json_of 'set(s["masters"][0]) - set(s["masters"][1])' on 2 config diff -f change.yaml
	check "status names no node" prints '[]' findings
	check "the Ansible role of 0.7.0 can read the lock" prints None json_of 's["turn"]' on 1 upkeep status # COMPAT(0.7.0)
	signal=TERM stop agent1 agent2
	ask 1 config diff -f change.yaml
	expect "an unknown release is not refused" '^note: the triarch release of n2 is unknown' '^status 0'
}

unsupported_release() {
	local advice='The oldest supported release is 0.7.0. Upgrade the triarch package there'
	apply '{apiVersion: v1, kind: Node, metadata: {name: w1, annotations: {triarch.dev/sync: "{\"release\": \"0.6.0\"}"}}}'
	eventually "the JSON of status names both nodes" prints "['n2', 'w1']" findings
	run on 1 status
	echo "$out"
	expect "so does its text" "^warning  n2, w1 \[Release\]: triarch 0.6.0 is too old. $advice"
	expect "the VIP has a holder" '^n[12] .* 10.77.0.100 '
	ask 1 config apply -f change.yaml --yes
	grep -E '^(error|warning|triarch|status)' <<<"$out"
	expect "the master blocks a rollout" "^error: n2 runs triarch 0.6.0, which is too old. $advice" 'nothing was changed' '^status 2'
	expect "the worker causes a warning" '^warning: triarch is too old on these workers: w1 \(0.6.0\)'
	ask 2 config apply -f change.yaml --yes
	expect "the command on that master is refused too" '^error: n1: n2 runs triarch 0.6.0' '^status 2'
	ask 1 config diff
	expect "the check for drift only warns" '^warning: n2 runs triarch 0.6.0' '^status 0'
	install_program 2 "$triarch"
	eventually "after its upgrade, status names only the worker" prints "['w1']" findings
	ask 1 config diff -f change.yaml
	expect "which blocks nothing" 'too old on these workers' '^status 0'
}

checks='apiServer: {enabled: false}, etcd: {enabled: false}' api_servers=1 start_cluster "$old" "$old"
must wait_for 120 on 1 init phase upload-config all
start_runtime
install_program 1 "$triarch"
start watch2 2 upkeep watch
must wait_for 120 prints 2 known_releases
on 1 config show | sed '/^kind: ClusterConfiguration/a scheduler: {extraArgs: [{name: v, value: "1"}]}' >change.yaml
if is_case unsupported; then unsupported_release; else previous_release; fi
