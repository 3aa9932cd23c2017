#!/bin/bash
# Files that flags name, between machines: `config diff` with two masters and a real etcd, and a third machine that joins.
# A master is a tree whose directories are mounted over /etc in a mount namespace. No kubelet runs, so nothing is rolled out.
# Level: long, untimed
. "$(dirname "$0")/fixture.sh"
needs etcd etcdctl
isolate "$@"
add_interface lan 172.18.0.15{1,2,3}/22
directories=(kubernetes triarch audit)
mkdir "$dir/in"
overlay_etc
(cd /etc && mkdir -p "${directories[@]}")

on() { # N WORD...: runs triarch on that master
	# shellcheck disable=SC2016 # expanded by the inner shell
	unshare --mount sh -c 'for d in $1; do mount --bind "$0/etc/$d" "/etc/$d"; done; shift; exec "$@"' \
		"$dir/host$1" "${directories[*]}" "$triarch" "${@:2}"
}
config() { # [FLAG=VALUE]...
	local argument
	cat <<-END
		apiVersion: triarch.dev/v1alpha1
		kind: AgentConfiguration
		vip: { address: 172.18.0.192/22 }
		files: { directory: $dir/in }
		$plain_secrets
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
	wait_for 300 both_answer || { echo "FAILED  $out"; exit 1; }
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
	etcd_address=172.18.0.15$i etcd_pki=$dir/host$i/etc/kubernetes/pki/etcd
	start_etcd "host$i" "$etcd_address" "$(initial_cluster host https://172.18.0.15 1 2)" \
		--listen-client-urls "https://$etcd_address:2379$([ $i = 2 ] || echo ,https://127.0.0.1:2379)"
done
for etcd_address in 172.18.0.15{1,2}; do await_etcd; done
for i in 1 2; do on $i upkeep watch >"$dir/watch$i.log" 2>&1 & done

# ---- config diff ----
diff_with
expect "the same files change nothing" 'there is nothing to change'
expect "and are not reported" '!does not exist|in any volume|differs between|shared files'

echo keys >"$dir/host1/etc/audit/keys.yaml"
echo other keys >"$dir/host2/etc/audit/keys.yaml"
echo certificate >"$dir/host1/etc/audit/oidc.crt"
echo '# edited' >>"$dir/host2/etc/audit/policy.yaml"
diff_with encryption-provider-config=/audit/keys.yaml oidc-ca-file=/audit/oidc.crt tracing-config-file=/etc/elsewhere.yaml
expect "a file that one master lacks" '^error: host2: .*/etc/audit/oidc.crt on the host\), which does not exist'
expect "is not reported for the other" '!^error: (host1|all masters): .*oidc.crt'
expect "a file in no volume" '^error: all masters: .*/etc/elsewhere.yaml, which is not in any volume'
expect "different encryption keys block the change" '^error: /etc/audit/keys.yaml differs between host1 and host2'
expect "another difference is a warning" '^warning: /etc/audit/policy.yaml differs between host1 and host2'

rm "$dir/host2/etc/audit/policy.yaml"
diff_with
expect "a file that was deleted under a running pod" '^warning: host2: .*policy.yaml on the host\), which does not exist'

echo second-secret,admin,1 >"$dir/in/tokens.csv"
echo edited >>"$(echo "$dir"/host2/etc/triarch/generations/files-*/tokens.csv)"
diff_with
expect "blocks a change that restarts the pod" '^error: host2: .*policy.yaml'
expect "a changed shared file restarts the pod that uses it" '^host2: restarts kube-apiserver$'
expect "and is named" 'files/tokens.csv: changed \(content not shown\)'
expect "but not shown" '![dt]-secret'
expect "a manual edit of a shared file is drift" '^error: host2: the shared files in .* were edited manually'
run grep -rhoaE '(first|second)-secret|"encrypted"' /run/etcd/host1/member
expect "etcd has the shared files" encrypted
expect "but never in plain text" '!secret'

# ---- master replace and join ----
wait_for 60 run on 1 master replace host2 # on a busy machine etcd can miss the deadline
expect "master replace lists the files to copy" '^  /etc/audit/policy.yaml \(kube-apiserver, --audit-policy-file\)'
"$triarch" enroll --root "$dir/host1" --listen 172.18.0.151:7644 --idle-timeout 3600 >"$dir/enroll.log" 2>&1 &
await_port :7644
token=$(grep -oE '[a-z0-9]{6}\.[a-z0-9]{16}' <<<"$out") pin=$(grep -o 'sha256:[0-9a-f]*' <<<"$out")
mkdir -p "$dir/host3/etc/audit"
echo 'kind: Other' >"$dir/host3/etc/audit/policy.yaml"
run "$client" enrol "$dir/host3" host3 172.18.0.153 master 172.18.0.151 "$token" "$pin" # a tree cannot replace a master, so it stops there
expect "join reports a file that differs" 'WARNING FileRequired--audit-policy.yaml.*differs from the file on the master'
run cat "$dir"/host3/etc/triarch/generations/files-*/tokens.csv
expect "and receives the shared files" '^first-secret,admin,1$'
rm -r "$dir/host3" && mkdir "$dir/host3"
wait_for 60 run on 1 master replace host2
token=$(grep -oE '[a-z0-9]{6}\.[a-z0-9]{16}' <<<"$out")
run "$client" enrol "$dir/host3" host3 172.18.0.153 master 172.18.0.151 "$token" "$pin"
expect "join reports a file that is missing" 'FileRequired--audit-policy.yaml.*/etc/audit/policy.yaml on the host\), which does not exist'
