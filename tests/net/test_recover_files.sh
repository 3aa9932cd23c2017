#!/bin/bash
# A master that has lost files or an encryption key, with a real etcd and API server: `status` names the cause, and `recover`
# restores what is missing and keeps the data.
# Level: ci, untimed
. "$(dirname "$0")/master.sh"
isolate "$@"
kube=$tree/etc/kubernetes config=$tree/etc/triarch/config.yaml

encrypted=yes
recover() { invoke recover --root "$tree" "$@"; }
checksums() { (cd "$1" && find . -type f -exec sha256sum {} + | sort -k2); } # DIRECTORY
empty() { find "$@" -mindepth 1 -delete; }                                  # DIRECTORY...: they are mount points
refused() { # WHAT PATTERN OPTION...
	local before
	before=$(checksums "$tree/etc")
	recover "${@:3}"
	expect "$1" "$2" '!^status 0'
	[ "$before" = "$(checksums "$tree/etc")" ] || bad "$1" "files have changed"
}
put_back() { empty "$kube" "$tree/etc/triarch" && cp -a "$dir/etc/." "$tree/etc"; }
restart() { start_pod etcd --unsafe-no-fsync && start_api_server; }
status_says() { says "$1" "$triarch" status; }

start_master
must kubectl create secret generic early --from-literal a=marker-of-a-secret
must kubectl create configmap early --from-literal a=marker-of-a-map
is "by default, etcd's files have a ConfigMap's value, but not a Secret's" \
	"$(grep -rhaoE 'marker-of-a-(secret|map)' /var/lib/etcd | sort -u | xargs)" marker-of-a-map
must kubectl delete configmap early
must kubectl create configmap -n kube-system kube-root-ca.crt --from-file "$pki/ca.crt"
key=$(sed -n 's/^ *active: //p' "$config")
echo '# edited' >>"$kube/manifests/kube-scheduler.yaml"
echo '{apiVersion: v1, kind: Pod}' >"$kube/manifests/mine.yaml"
must "$triarch" snapshot save "$dir/snapshot"
must install -D "$dir/snapshot" "$tree/var/lib/triarch/snapshots/n1-00000000-20260101T000000Z.tar.zst"
must kubectl create secret generic late --from-literal a=b
must etcd_ctl snapshot save "$dir/backup.db"
cp -a "$tree/etc" "$dir/etc"
spawn agent "$triarch" agent

section="another cluster"
# Only the cluster CA differs, so that this etcd can supply a good snapshot.
mkdir -p "$dir/other$pki"
(cd "$pki" && cp -a --parents etcd/ca.* ring "$dir/other$pki")
cp "$dir/config.yaml" "$dir/default.yaml"
agent_config "keys: {encryption: {active: $key}}" >>"$dir/config.yaml"
tree=$dir/other must init_tree
mv "$dir/default.yaml" "$dir/config.yaml"
must "$triarch" snapshot save "$dir/foreign" --root "$dir/other" --force
invoke recover --from "$dir/foreign"
expect "a working cluster names the mismatch" 'belongs to another cluster' '!nothing to recover'

section="all of /etc/kubernetes"
stop kube-apiserver etcd
empty "$kube"
eventually "status names the cause and the remedy" status_says 'has lost /etc/kubernetes/.* more files. Run .triarch recover. here'
expect "and does not ask root to be root" '!as root'
is "also for programs" "$(json_of 's["recoveryNeeded"]["cause"]' "$triarch" status)" missingFiles
refused "the keys of another cluster do not fit the data" 'does not use the CA in .*foreign' --from "$dir/foreign"
refused "a backup does not replace newer data" 'intact and newer than the backup' --from "$dir/backup.db"
sed -i "s/active: $key/active: k0123456789abcdef/" "$config"
refused "a key from after the snapshot is named" 'need the encryption key k0123456789abcdef'
cp "$dir/etc/triarch/config.yaml" "$config"
data=$(checksums "$tree/var/lib/etcd")
recover
expect "recover needs no option" 'status 0' 'No data was lost'
check "every file is back, with its edits" diff -r "$dir/etc" "$tree/etc"
check "the data is untouched" prints "$data" checksums "$tree/var/lib/etcd"
empty "$kube"
recover --from "$dir/snapshot"
check "also with --from" prints "$data" checksums "$tree/var/lib/etcd"

section="a part"
for lost in "$kube"/pki/ring/*.yaml "$kube/pki/ring"; do
	rm -r "$lost"
	recover
	check "${lost##*[./]} of the key ring" diff -r "$dir/etc/kubernetes/pki/ring" "$kube/pki/ring"
done
rm "$kube"/{super-admin.conf,manifests/{mine,kube-apiserver}.yaml} "$kube"/pki/ring/*.key
recover
is "files that may be deleted on purpose stay away" "$(diff -r "$dir/etc" "$tree/etc" | sed 's/.* //' | sort | xargs)" 'mine.yaml super-admin.conf'
put_back
mv "$tree/var/lib/triarch/snapshots" "$dir/snapshots"
rm "$kube/pki/sa.key"
refused "without a snapshot, a shared key is named" 'sa.key is missing, and this machine has no usable snapshot'
cp "$dir/etc/kubernetes/pki/sa.key" "$kube/pki"
rm -r "$kube"/{manifests,admin.conf,pki/apiserver.*,pki/ring/*.key}
recover
expect "all else is created again" 'status 0' 'rendered .*etcd.yaml'
check "even the key, from its copy" diff -r "$dir/etc/kubernetes/pki/ring" "$kube/pki/ring"
mv "$dir/snapshots" "$tree/var/lib/triarch"

section="/etc/triarch too"
put_back
empty "$kube" "$tree/etc/triarch"
recover
expect "the newest snapshot has the configuration" 'status 0' 'No data was lost'
check "and the data is untouched" prints "$data" checksums "$tree/var/lib/etcd"

section="after a rotation"
put_back
sed -i "s/^keys:/&\n  rotation: {etcd: 'finished:$(printf %016d 1):$(printf %016d 2):1'}/" "$config"
empty "$kube"
refused "the old CAs do not return" 'the snapshot is from before a rotation'

section="after an upgrade"
put_back
sed -i 's/v1.33.4/v1.33.5/' "$config"
empty "$kube"
recover
check "the manifests have the current version" grep -q 'kube-apiserver:v1.33.5' "$kube/manifests/kube-apiserver.yaml"
check "etcd could not form a new cluster" grep -q 'initial-cluster-state=existing' "$kube/manifests/etcd.yaml"
restart
is "the API server has the Secret from after the snapshot" "$(kubectl get secrets -o name | xargs)" 'secret/early secret/late'

section="an etcdctl backup on a new machine"
stop kube-apiserver etcd
mkdir -p "$dir/new$pki/etcd"
(cd "$dir/etc/kubernetes/pki" && cp -a --parents {,front-proxy-,etcd/}ca.* sa.* ring "$dir/new$pki")
openssl rand -hex 32 >"$dir/older" # as after a rotation, so that init creates a key of its own
cp "$dir/older" "$dir/new$pki/ring/encryption-k$(python3 -c 'import hashlib; print(hashlib.sha256(bytes.fromhex(input())).hexdigest()[:16])' <"$dir/older").key"
tree=$dir/new must init_tree
tree=$dir/other recover --from "$dir/backup.db" --go-back
expect "new CAs are refused, with the steps" 'belongs to another cluster.*Restore from an etcdctl backup'
tree=$dir/new recover --from "$dir/backup.db" --go-back
expect "the manual's steps restore it" 'status 0' 'secrets 2,' '!warning'
for d in /etc/{kubernetes,triarch} /var/lib/etcd; do must mount --bind "$dir/new$d" "$d"; done
restart
is "and the API server reads its Secrets" "$(kubectl get secret early -o 'jsonpath={.data.a}' | base64 -d)" marker-of-a-secret
stop kube-apiserver etcd
for d in /etc/{kubernetes,triarch} /var/lib/etcd; do must umount --lazy "$d"; done

section="a lost key"
mv "$tree/var/lib/triarch/snapshots" "$dir/snapshots"
rm "$kube"/pki/ring/*
refused "--check of a backup fails" "need the encryption key $key.*--drop-unreadable" --check --from "$dir/backup.db"
refused "so does a recovery" "need the encryption key $key.*--drop-unreadable"
recover --drop-unreadable
expect "on request, the Secrets are omitted and listed" 'status 0' 'omits +2 objects' '^ +/registry/secrets/default/late$'
is "also in a file" "$(xargs <"$tree/var/lib/triarch/dropped-objects.txt")" '/registry/secrets/default/early /registry/secrets/default/late'
restart
must kubectl create secret generic new --from-literal a=b
is "the rest is served" "$(kubectl get secrets,configmaps -A -o name | grep -E 'secret/|root-ca' | xargs)" 'secret/new configmap/kube-root-ca.crt'
check "with a new key" prints_line "^k8s:enc:secretbox:v1:$(sed -n 's/^ *active: //p' "$config"):" \
	eval 'etcd_ctl get --print-value-only /registry/secrets/default/new | head -c 40'
must etcd_ctl put /registry/secrets/default/old "k8s:enc:secretbox:v1:$key:data"
stop kube-apiserver
eventually "status names the key of a Secret" status_says "encrypted with the key $key, which this master does not have. Copy $pki/ring/"
invoke secrets-encrypt status
expect "so does secrets-encrypt status" "^$key +lost +1$" 'status 1'
must etcd_ctl del /registry/secrets/default/old

# The second member exists only in etcd's list, and a listener gives its signs of life.
section="with another master"
ip address add 10.9.0.2/24 dev eth0
must etcd_ctl member add n2 --peer-urls https://10.9.0.2:2380
signal=TERM stop etcd
start_units
spawn n2 python3 -c "import signal, socket; s = socket.create_server(('10.9.0.2', 6443)); signal.pause()"
await_port 10.9.0.2:6443
empty "$kube/manifests"
invoke recover --lost 10.9.0.2
expect "one that runs is not lost" 'status 2' '10.9.0.2 is not lost.*without --lost' '!wiped'
invoke recover
expect "it is asked before any advice" 'status 0' 'down on other masters too' '!wiped'
stop n2
empty "$kube/manifests"
invoke recover
expect "a silent one must be named" 'status 2' 'files are restored, but etcd has no quorum.*--lost 10.9.0.2$'
empty "$kube/manifests"
recover --lost 10.9.0.2
expect "--lost restores the files, and continues alone" 'status 0' 'rendered .*etcd.yaml' 'cluster is recovered'
start_pod etcd --unsafe-no-fsync
await_etcd
check "with the latest data" prints_line secrets/default/new etcd_ctl get --keys-only /registry/secrets/ --prefix
