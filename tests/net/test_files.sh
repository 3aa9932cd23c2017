#!/bin/bash
# Files that flags name, between machines: `config diff` with two masters and a real etcd, and a third machine that joins.
# A master is a tree whose directories are mounted over /etc in a mount namespace. No kubelet runs, so nothing is rolled out.
# Level: ci, untimed
# shellcheck disable=SC2317 # until_ok calls functions by name
set -u
# shellcheck source=tests/net/alone.sh
. "$(dirname "$0")/alone.sh"
needs etcd etcdctl
alone "$@"
ip link add lan type veth peer name lan-peer && ip link set lan up && ip link set lan-peer up
for i in 1 2 3; do ip address add "172.18.0.15$i/22" dev lan; done
directories=(kubernetes triarch audit)
mkdir -p "$dir/in" /run/upper /run/work
mount -t overlay -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/work etc /etc || exit 1
(cd /etc && mkdir -p "${directories[@]}")

on() { # N WORD...: runs triarch on that master
	# shellcheck disable=SC2016 # expanded by the inner shell
	unshare --mount sh -c 'for d in $1; do mount --bind "$0/etc/$d" "/etc/$d"; done; shift; exec "$@"' \
		"$dir/host$1" "${directories[*]}" "$triarch" "${@:2}"
}
run() { out=$("$@" 2>&1); }
expect_line() { # WHAT PATTERN
	if grep -Eq -- "$2" <<<"$out"; then ok "$1"; else bad "$1" "wanted $2, got: $out"; fi
}
expect_not() { # WHAT PATTERN
	if grep -Eq -- "$2" <<<"$out"; then bad "$1" "did not want $2, got: $out"; else ok "$1"; fi
}
config() { # [FLAG=VALUE]...
	local argument
	cat <<-END
		apiVersion: triarch.dev/v1alpha1
		kind: AgentConfiguration
		vip: { address: 172.18.0.192/22 }
		files: { directory: $dir/in }
		---
		apiVersion: kubeadm.k8s.io/v1beta4
		kind: ClusterConfiguration
		apiServer:
		  extraVolumes: [{ name: audit, hostPath: /etc/audit, mountPath: /audit, readOnly: true, pathType: DirectoryOrCreate }]
		  extraArgs:
	END
	for argument in audit-policy-file=/audit/policy.yaml token-auth-file=/etc/triarch/files/tokens.csv "$@"; do
		echo "  - { name: ${argument%%=*}, value: ${argument#*=} }"
	done
}
# On a busy machine a master can miss the deadline for its answer.
both_answer() { run on 1 config diff -f "$dir/next.yaml"; [ "$(grep -cE '^host[12]: (no )?restarts' <<<"$out")" = 2 ]; }
diff_with() { # [FLAG=VALUE]...
	config "$@" >"$dir/next.yaml"
	until_ok 300 both_answer || { echo "FAILED  $out"; exit 1; }
}

echo first-secret,admin,1 >"$dir/in/tokens.csv"
config >"$dir/cluster.yaml"
for i in 1 2; do
	root=$dir/host$i address=172.18.0.15$i pki=$dir/host$i/etc/kubernetes/pki/etcd
	mkdir -p "$root/etc/audit" "$pki"
	# The manifests mount the CA directories that exist, so the tree needs the same ones as this machine.
	for d in /etc/ca-certificates /etc/pki/ca-trust /etc/pki/tls/certs /usr/{,local/}share/ca-certificates; do
		[ ! -d "$d" ] || mkdir -p "$root$d"
	done
	[ $i = 1 ] || (cd "$dir/host1" && cp --parents etc/kubernetes/pki/{ca.*,sa.*,etcd/ca.*} "$root")
	echo 'kind: Policy' >"$root/etc/audit/policy.yaml"
	run env -i "$triarch" init --root "$root" --config "$dir/cluster.yaml" --node-name "host$i" --interface lan \
		--apiserver-advertise-address "$address" || { echo "FAILED  $out"; exit 1; }
done
for i in 1 2; do
	address=172.18.0.15$i pki=$dir/host$i/etc/kubernetes/pki/etcd
	etcd --name "host$i" --data-dir "/run/etcd$i" --listen-client-urls "https://$address:2379$([ $i = 2 ] || echo ,https://127.0.0.1:2379)" \
		--advertise-client-urls "https://$address:2379" --listen-peer-urls "https://$address:2380" \
		--initial-advertise-peer-urls "https://$address:2380" \
		--initial-cluster host1=https://172.18.0.151:2380,host2=https://172.18.0.152:2380 \
		--cert-file "$pki/server.crt" --key-file "$pki/server.key" --trusted-ca-file "$pki/ca.crt" \
		--peer-cert-file "$pki/peer.crt" --peer-key-file "$pki/peer.key" --peer-trusted-ca-file "$pki/ca.crt" >"$dir/etcd$i.log" 2>&1 &
done
ctl() {
	ETCDCTL_API=3 etcdctl --endpoints https://172.18.0.151:2379 --cacert "$pki/ca.crt" --cert "$pki/healthcheck-client.crt" \
		--key "$pki/healthcheck-client.key" "$@"
}
has_both_members() { [ "$(ctl member list 2>&1 | grep -c ', started, host')" = 2 ]; }
until_ok 60 has_both_members || { cat "$dir/etcd1.log"; exit 1; }
for i in 1 2; do on $i upkeep watch >"$dir/watch$i.log" 2>&1 & done

# ---- config diff ----
diff_with
expect_line "the same files change nothing" 'there is nothing to change'
expect_not "and are not reported" 'does not exist|in any volume|differs between|shared files'

echo keys >"$dir/host1/etc/audit/keys.yaml"
echo other keys >"$dir/host2/etc/audit/keys.yaml"
echo certificate >"$dir/host1/etc/audit/oidc.crt"
echo '# edited' >>"$dir/host2/etc/audit/policy.yaml"
diff_with encryption-provider-config=/audit/keys.yaml oidc-ca-file=/audit/oidc.crt tracing-config-file=/etc/elsewhere.yaml
expect_line "a file that one master lacks" '^error: host2: .*/etc/audit/oidc.crt on the host\), which does not exist'
expect_not "is not reported for the other" '^error: (host1|all masters): .*oidc.crt'
expect_line "a file in no volume" '^error: all masters: .*/etc/elsewhere.yaml, which is not in any volume'
expect_line "different encryption keys block the change" '^error: /etc/audit/keys.yaml differs between host1 and host2'
expect_line "another difference is a warning" '^warning: /etc/audit/policy.yaml differs between host1 and host2'

rm "$dir/host2/etc/audit/policy.yaml"
diff_with
expect_line "a file that was deleted under a running pod" '^warning: host2: .*policy.yaml on the host\), which does not exist'

echo second-secret,admin,1 >"$dir/in/tokens.csv"
echo edited >>"$(echo "$dir"/host2/etc/triarch/generations/files-*/tokens.csv)"
diff_with
expect_line "blocks a change that restarts the pod" '^error: host2: .*policy.yaml'
expect_line "a changed shared file restarts the pod that uses it" '^host2: restarts kube-apiserver$'
expect_line "and is named" 'files/tokens.csv: changed \(content not shown\)'
expect_not "but not shown" '[dt]-secret'
expect_line "a manual edit of a shared file is drift" '^error: host2: the shared files in .* were edited manually'
run grep -rhoaE '(first|second)-secret|"encrypted"' /run/etcd1/member
expect_line "etcd has the shared files" encrypted
expect_not "but never in plain text" secret

# ---- master replace and join ----
until_ok 60 run on 1 master replace host2 # on a busy machine etcd can miss the deadline
expect_line "master replace lists the files to copy" '^  /etc/audit/policy.yaml \(kube-apiserver, --audit-policy-file\)'
"$triarch" enroll --root "$dir/host1" --listen 172.18.0.151:7644 --idle-timeout 3600 >"$dir/enroll.log" 2>&1 &
listens() { (: </dev/tcp/172.18.0.151/7644) 2>/dev/null; }
until_ok 60 listens || { cat "$dir/enroll.log"; exit 1; }
token=$(grep -oE '[a-z0-9]{6}\.[a-z0-9]{16}' <<<"$out") pin=$(grep -o 'sha256:[0-9a-f]*' <<<"$out")
mkdir -p "$dir/host3/etc/audit"
echo 'kind: Other' >"$dir/host3/etc/audit/policy.yaml"
run "$client" enrol "$dir/host3" host3 172.18.0.153 master 172.18.0.151 "$token" "$pin" # a tree cannot replace a master, so it stops there
expect_line "join reports a file that differs" 'WARNING FileRequired--audit-policy.yaml.*differs from the file on the master'
run cat "$dir"/host3/etc/triarch/generations/files-*/tokens.csv
expect_line "and receives the shared files" '^first-secret,admin,1$'
rm -r "$dir/host3" && mkdir "$dir/host3"
until_ok 60 run on 1 master replace host2
token=$(grep -oE '[a-z0-9]{6}\.[a-z0-9]{16}' <<<"$out")
run "$client" enrol "$dir/host3" host3 172.18.0.153 master 172.18.0.151 "$token" "$pin"
expect_line "join reports a file that is missing" 'FileRequired--audit-policy.yaml.*/etc/audit/policy.yaml on the host\), which does not exist'
exit "$failed"
