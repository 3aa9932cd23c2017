#!/bin/bash
# The verdict on a snapshot is true. A master's files get random damage before each snapshot. One that is called good restores on an
# empty machine, whose real etcd and API server then serve the data. An unusable one is refused before the first change.
# The operator's own keys encrypt the data, with each local provider. The case "ring" has the default, triarch's keys.
# Level: ci, untimed
# Case full: long, untimed
# Case ring: long, untimed
. "$(dirname "$0")/master.sh"
needs zstd
isolate "$@"
rounds=8
[ -z "${TEST_CASE:-}" ] || rounds=60
keys=$pki/keys.yaml

write_keys() { # ROOT
	local pair
	{
		printf '%s\n' 'apiVersion: apiserver.config.k8s.io/v1' 'kind: EncryptionConfiguration' 'resources:'
		for pair in secrets:aescbc configmaps:aesgcm serviceaccounts:secretbox; do
			echo "- {resources: [${pair%:*}], providers: [{${pair#*:}: {keys: [{name: one, secret: '$(openssl rand -base64 32)'}]}}]}"
		done
	} | install -D -m 600 /dev/stdin "$1$keys"
}
create_master() {
	local flags="apiServer: {extraArgs: [{name: encryption-provider-config, value: $keys}]}"
	! is_case ring || flags=
	kubeadm_config n1 10.9.0.1 'kubernetesVersion: v1.33.4' 'controlPlaneEndpoint: 10.9.0.1:6443' 'encryptionAlgorithm: ECDSA-P256' \
		${flags:+"$flags"} >"$dir/config.yaml"
	cp -a "$tree" "$dir/other"
	for root in "$tree" "$dir/other"; do
		is_case ring || write_keys "$root"
		tree=$root encrypted=yes must init_tree
	done
}

damage() { # ROOT FILE KIND
	case $3 in
	delete) rm -f "$1$2" ;;
	empty) : >"$1$2" ;;
	cut) [ ! -f "$1$2" ] || truncate -s $(($(stat -c %s "$1$2") * (RANDOM % 90 + 5) / 100)) "$1$2" ;;
	garbage) echo '{[ not: valid' >"$1$2" ;;
	foreign) cp "$dir/other$2" "$1$2" 2>/dev/null || : ;;
	esac
}
# Saves the snapshot $dir/NAME of a damaged copy of the master's files.
save_damaged() { # NAME [FILE KIND]...
	local name=$1
	rm -rf "$dir/copy" && mkdir -p "$dir/copy/var/lib"
	cp -a "$tree/etc" "$dir/copy" && cp -a "$tree/var/lib/kubelet" "$dir/copy/var/lib"
	story[$name]="${*:2}"
	while [ $# -gt 1 ]; do damage "$dir/copy" "$2" "$3"; shift 2; done
	run "$triarch" snapshot save "$dir/$name" --root "$dir/copy"
	saved[$name]=$status
}
verdict() { json_of 's["verdict"]' "$triarch" snapshot check "$dir/$1" 2>/dev/null; } # NAME

serves_data() { # ROOT
	local d
	for d in /etc/{kubernetes,triarch} /var/lib/{etcd,kubelet}; do must mount --bind "$1$d" "$d"; done
	start_pod etcd --unsafe-no-fsync
	start_pod kube-apiserver
	wait_for 300 answers_or_exits
	out="$out $(tail -qn 2 "$dir"/{etcd,kube-apiserver}.log)"
	expect "$name (${story[$name]}) is good, and serves its data" 'c2hvcA== blue robot'
	stop kube-apiserver etcd
	for d in /etc/{kubernetes,triarch} /var/lib/{etcd,kubelet}; do must umount --lazy "$d"; done
}
answers_or_exits() {
	out=
	kill -0 "${pid[etcd]}" "${pid[kube-apiserver]}" 2>/dev/null || return 0
	listens :6443 && run kubectl --kubeconfig /etc/kubernetes/admin.conf get secret/database configmap/colors serviceaccount/robot \
		-o 'jsonpath={.items[0].data.user} {.items[1].data.sky} {.items[2].metadata.name}'
}

declare -A story saved
start_master
must kubectl create secret generic database --from-literal user=shop
must kubectl create configmap colors --from-literal sky=blue
must kubectl create serviceaccount robot

if ! is_case ring; then
	save_damaged regenerated "$keys" foreign
	for provider in aescbc aesgcm secretbox; do
		expect "a regenerated $provider key is noticed at the save" "key $provider:v1:one .*different key with that name"
	done
fi
save_damaged harmless /etc/kubernetes/kubelet.conf garbage /etc/kubernetes/super-admin.conf delete "$pki/front-proxy-ca.key" delete
expect "a CA without its key is only noted" 'note: .*front-proxy-ca.key is not in the snapshot'
is "damage that a recovery repairs leaves a snapshot good" "$(verdict harmless)" good
save_damaged manifest /etc/kubernetes/manifests/kube-apiserver.yaml empty
is "a damaged manifest does not prevent the snapshot" "$(verdict manifest)" unusable

mapfile -t files < <(cd "$tree" && find etc/{kubernetes,triarch} var/lib/kubelet -type f -printf '/%p\n' | sort)
kinds=(delete empty cut garbage foreign)
echo "seed ${TEST_SEED:-1}"
RANDOM=${TEST_SEED:-1}
for ((i = 1; i <= rounds; i++)); do
	words=()
	for ((k = RANDOM % 2; k < 2; k++)); do words+=("${files[RANDOM % ${#files[@]}]}" "${kinds[RANDOM % ${#kinds[@]}]}"); done
	save_damaged "round$i" "${words[@]}"
done
stop kube-apiserver etcd

for name in $(printf '%s\n' "${!story[@]}" | sort -V); do
	if [ ! -e "$dir/$name" ]; then
		is "$name (${story[$name]}) is not saved, and says so" "${saved[$name]}" '[1-9]'
		continue
	fi
	empty=$dir/empty-$name
	mkdir "$empty"
	invoke recover --root "$empty" --from "$dir/$name"
	if [ "$(verdict "$name")" != good ]; then
		out+=$'\n'"save ${saved[$name]}, files: $(find "$empty" -type f ! -name '*lock' -printf '%p ')"
		expect "$name (${story[$name]}) is unusable, and refused" '^status [12]' 'No better snapshot' '^save 1, files: $'
	elif expect "$name is restored" '^status 0'; then
		serves_data "$empty"
	else
		echo "the damage: ${story[$name]}"
	fi
done
