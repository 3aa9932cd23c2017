#!/bin/bash
# What `reset` refuses, keeps and deletes, on masters with real etcd members and agents. A loop stands in for the kubelet.
# Level: ci, untimed
. "$(dirname "$0")/masters.sh"
needs ip etcd openssl python3 script zstd
programs=$("$here/../lab/programs" 1.33) || exit 1
isolate "$@"
[ $# -gt 0 ] || { side_by_side degraded teardown removal; exit; }

secret='marker-of-a-secret'
snapshots=var/lib/triarch/snapshots

command_of() { sed -n '/- command:/,/^    [a-z]/s/^    - //p' "$dir/a$1/etc/kubernetes/manifests/$2.yaml"; } # I POD

start_pod() { # I POD [OPTION...]
	local command
	mapfile -t command < <(command_of "$1" "$2")
	PATH=$PATH:$programs triarch=env on "$1" "${command[@]}" "${@:3}" >"$dir/$2$1.log" 2>&1 &
	disown
}

end_programs() { # I PATTERN
	local process
	for process in $(ip netns pids "h$1"); do ! grep -qsaE "$2" "/proc/$process/cmdline" || end "$process"; done
}

# The file "hung" keeps etcd running after its manifest is gone.
kubelet() { # I
	local manifests=$dir/a$1/etc/kubernetes/manifests
	wait_for 900 test ! -e "$manifests/kube-apiserver.yaml" && end_programs "$1" '^kube-apiserver|triarch.(agent|reconcile.--follow).$'
	wait_for 900 test ! -e "$manifests/etcd.yaml" -a ! -e "$dir/hung" && end_programs "$1" '^etcd'
}

init_master() { # I
	local root=$dir/a$1 d
	for d in /etc/ca-certificates /etc/pki/ca-trust /etc/pki/tls/certs /usr/{,local/}share/ca-certificates; do
		[ ! -d "$d" ] || mkdir -p "$root$d" # the manifests mount those that exist
	done
	{
		master_config "n$1" "10.77.0.$1" 'address: 10.77.0.100/24, interface: eth0, advertisementInterval: 500ms' \
			'kubernetesVersion: v1.33.4' 'encryptionAlgorithm: ECDSA-P256' 'dns: { disabled: true }'
		printf '%s\n' 'cni: none' "socket: $root/agent.sock" "stateDir: $root/state" "$plain_secrets"
	} >"$dir/n$1.yaml"
	must in_ns "$1" "$triarch" init --root "$root" --config "$dir/n$1.yaml" --ignore-preflight-errors all --skip-phases host,runtime
}

# The CA is the operator's.
create_master() { # I COUNT
	local root=$dir/a$1 pki=etc/kubernetes/pki
	mkdir_tmpfs "$root"
	mkdir -p "$root/$pki/etcd" "$root/run"
	ln -s "$root/$pki" "$root/pki"
	if [ "$1" = 1 ]; then
		must openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=company -days 3650 \
			-addext keyUsage=keyCertSign,digitalSignature -keyout "$root/$pki/ca.key" -out "$root/$pki/ca.crt"
		ca_key=$(sed -n 2p "$root/$pki/ca.key")
	else
		must env -C "$dir/a1" cp -a --parents $pki/{ca,front-proxy-ca,etcd/ca}.{crt,key} $pki/sa.{key,pub} "$root"
	fi
	init_master "$1"
	echo triarch:x:64999: >"$root/etc/group"
	[ "$1" = 1 ] || must cp -a "$(own 1 vip.key)" "$(own "$1" vip.key)"
	members_json "$2" n 10.77.0. "$2" >"$(own "$1" members.json)"
}

start_cluster() { # COUNT
	local i
	build_hosts "$1"
	start_units
	for i in $hosts; do create_master "$i" "$1"; done
	for i in $hosts; do
		# shellcheck disable=SC2086 # a list
		start_pod "$i" etcd "$(initial_cluster n https://10.77.0. $hosts)" --heartbeat-interval 300 --election-timeout 3000
		start_agent "$i"
		kubelet "$i" &
	done
	for i in $hosts; do must wait_for 180 says '^0$' call "$i" once; done
	for i in $hosts; do spawn "reconcile$i" on "$i" reconcile --follow; done
}

put() { must wait_for 60 kv 1 put "/registry/notes/$1" 0 "${2:-data}"; } # NAME [VALUE]
reset() { run on "$1" reset --yes "${@:2}"; out+=$'\n'"status $status"; } # I [OPTION...]
power_off() { end_programs "$1" .; }                                      # I
members() { kv "$1" list | grep -o 'n[123]' | sort | xargs; }             # I

files_with() { # I TEXT: also in compressed files
	local file
	find "$dir/a$1" -type f -printf '%P\n' | sort | while read -r file; do
		! zstd -dcf "$dir/a$1/$file" 2>/dev/null | grep -qaF -- "$2" || echo "$file"
	done
}
is_clean() { prints '' files_with "$1" "$ca_key" && prints '' files_with "$1" "$secret"; } # I

refusals() {
	local config
	config=$(<"$(own 2 config.yaml)")
	put_lock n3 etcd
	reset 2
	expect "a master stays while another may stop" '^status 2' 'n3 holds the maintenance lock' || exit 1
	must wait_for 60 kv 1 delete "$lock"
	power_off 3
	reset 2
	expect "a master that the quorum needs stays" '^status 2' 'etcd would lose quorum without n2' 'master remove n3' || exit 1
	echo '[' >"$(own 2 config.yaml)"
	reset 2
	expect "also with a damaged configuration" '^status 2' 'etcd would lose quorum without n2' || exit 1
	echo "$config" >"$(own 2 config.yaml)"
	check "its API server stays too" test -e "$dir/a2/etc/kubernetes/manifests/kube-apiserver.yaml"
}

degraded() {
	start_cluster 3
	must on 1 snapshot save --daily
	refusals
	put late "$secret"
	reset 3 --discard-all
	expect "--discard-all resets a master that is down" '^status 0' 'removed etcd member n3'
	check "and keeps nothing" is_clean 3
	power_off 2
	reset 1
	expect "the only survivor is reset" '^status 0' 'WAS NOT REMOVED.*master remove n1' 'The last state of the cluster is in /'
	is "a last snapshot has the latest write" "$(files_with 1 "$secret")" "$snapshots/n1-.*-extra-.*.tar.zst"
	reset 2
	expect "so is a master whose etcd is down" '^status 0' 'keys and any etcd data were kept in /'
	out=$(files_with 2 "$secret")
	expect "it keeps etcd's files" "^$snapshots/reset-.*/var/lib/etcd/member/" "!^var/lib/etcd"
}

teardown() {
	local i
	start_cluster 3
	put late "$secret"
	for i in $hosts; do spawn "reset$i" on "$i" reset --yes; done
	for i in $hosts; do
		wait "${pid[reset$i]}" && ok "n$i is reset at the same time as the others" || bad "n$i" "$(<"$dir/reset$i.log")"
	done
	is "only the last of them keeps the data" "$(for i in $hosts; do is_clean "$i" || echo "$i"; done | wc -l)" 1
	check "it has the latest write" test -n "$(for i in $hosts; do files_with "$i" "$secret"; done)"
}

k() { in_ns 1 "$programs/kubectl" --kubeconfig "$dir/a1/etc/kubernetes/super-admin.conf" --cache-dir "$dir/kubectl" --request-timeout 30s "$@"; }

start_api() {
	start_pod 1 kube-apiserver
	must wait_for 300 k get namespace kube-node-lease
	must k create clusterrolebinding admins --clusterrole cluster-admin --group kubeadm:cluster-admins
	must k create --validate=false -f - <<<'{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "n2"}}'
}

mount_volumes() { # I
	local pod=$dir/a$1/var/lib/kubelet/pods/a-b volume
	for volume in volumes/kubernetes.io~{secret,projected}/v; do
		mkdir_tmpfs "$pod/$volume"
		echo "$secret" >"$pod/$volume/token"
	done
	must install -D /dev/null "$pod/volume-subpaths/v/c/0"
	must mount --bind "$pod/volumes/kubernetes.io~secret/v/token" "$pod/volume-subpaths/v/c/0"
	must install -D <(echo rows) "$dir/database/table"
	mkdir -p "$pod/volumes/kubernetes.io~local-volume/pv"
	must mount --bind "$dir/database" "$pod/volumes/kubernetes.io~local-volume/pv"
}

# Unlike `on`, shows the mounts below /var/lib, and lists the secrets there afterwards.
reset_with_mounts() { # I
	# shellcheck disable=SC2016 # the inner shell expands them
	run in_ns "$1" sh -c 'mount --rbind "$0/var/lib" /var/lib && mount --bind "$0/etc" /etc && mount --bind "$0/run" /run &&
		"$1" reset --yes && echo "left: $(grep -rl "$2" /var/lib/kubelet)"' "$dir/a$1" "$triarch" "$secret"
}

removed_master() {
	local upgrade from
	must on 3 snapshot save --daily
	must "$BUILD/tests/rollout-snapshot" "$dir/a3" upgrade record v1.33.4 v1.34.0
	upgrade=$out
	for from in v1.32.1 v1.33.4; do must in_ns 3 "$BUILD/tests/rollout-snapshot" "$dir/a3" upgrade snapshot $from v1.34.0; done
	eventually "a master is removed" on 1 master remove n3
	must wait_for 60 kv 1 put /triarch/declared/state 0 "$upgrade"
	must wait_for 60 says retired call 3 once
	mount_volumes 3
	reset_with_mounts 3
	expect "its reset deletes the pods' Secrets" '^left: $'
	expect "it names the snapshot of the running upgrade" 'upgrade-from-v1.33.4-.* was kept, because the running upgrade'
	is "no other file has the CA's key" "$(files_with 3 "$ca_key" | xargs)" "$snapshots/[^ ]*upgrade-from-v1.33.4-[^ ]*"
	check "a persistent volume keeps its data" prints rows cat "$dir/database/table"
}

interrupted_reset() {
	must on 2 snapshot save --daily
	touch "$dir/hung"
	spawn reset on 2 reset --yes
	must wait_for 180 test ! -e "$dir/a2/etc/kubernetes/manifests/etcd.yaml"
	end_programs 2 'reset.--yes'
	rm "$dir/hung"
	reset 2
	expect "an interrupted reset is completed" '^status 0' 'deleted Node n2'
	check "it leaves no key and no Secret" is_clean 2
	check "and the cluster continues" prints n1 members 1
}

answer_late() { triarch=script on 1 -qefc "$1 reset" /dev/null <&"$answers"; } # PROGRAM

last_master() {
	local answers
	exec {answers}<> <(:)
	spawn prompt answer_late "$triarch"
	must wait_for 120 grep -qs 'Continue?' "$dir/prompt.log"
	check "the question says what is kept" grep -q 'A last copy of the data and keys' "$dir/prompt.log"
	reset 1
	expect "the last master is reset meanwhile" '^status 0' 'that you provided were kept' '!warning'
	echo y >&"$answers"
	check "the late answer finds nothing to do" wait "${pid[prompt]}"
	check "and leaves the operator's CA" grep -qF -- "$ca_key" "$dir/a1/etc/kubernetes/pki/ca.key"
	check "the last snapshot is complete" "$triarch" snapshot check "$(printf '%s\n' "$dir/a1/$snapshots"/*-extra-*.zst | tail -n 1)"
	check "etcd's directory is free for the next init" test ! -e "$dir/a1/var/lib/etcd"
}

removal() {
	start_cluster 3
	put late "$secret"
	start_api
	removed_master
	must wait_for 60 kv 1 delete /triarch/declared/state
	interrupted_reset
	last_master
}

section=$1
"$1"
