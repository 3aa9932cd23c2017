#!/bin/bash
# COMPAT(0.7.0): uses of snapshots, recoveries and keys that a new rule could break. Each runs with 0.7.0 and with this version, on a
# master that 0.7.0 has created, with a real etcd and API server.
# Level: long, untimed
. "$(dirname "$0")/master.sh"
needs containerd dpkg-deb zstd setpriv systemd-sysusers
released=$("$here/../lab/released" latest) || exit
isolate "$@"
cd "$dir" || exit 1
must dpkg-deb -x "$released" previous
old=$dir/previous/usr/bin/triarch new=$triarch
root=$dir/disk/root kube=$root/etc/kubernetes store=$root/var/lib/triarch/snapshots
umask 022

create_master() {
	master_config n1 10.9.0.1 'address: 10.9.0.100/24, interface: eth0' 'kubernetesVersion: v1.33.4' 'encryptionAlgorithm: ECDSA-P256' >config.yaml
	printf '%s\n' 'stateDir: /run/triarch' 'health: {clock: {enabled: false}, kubelet: {enabled: false}}' >>config.yaml
	triarch=$old root=$tree must init
	sed -i 's/10.9.0.100/10.9.0.1/' "$tree$KUBECONFIG" # the VIP comes only with the agent
}

# Runs TRIAL with each release, on a new copy of the master in $root. The patterns match its whole output, joined into one line.
both() { # WHAT OLD_REGEX NEW_REGEX TRIAL...
	local triarch release pattern=$2
	for release in 0.7.0 now; do
		triarch=$old
		[ $release = 0.7.0 ] || triarch=$new pattern=$3
		empty_root && cp -a "$dir/disk/master/." "$root"
		run "${@:4}"
		out=$(tr '\n' ' ' <<<"$out")
		expect "$release: $1" "$pattern"
	done
}
empty_root() { rm -rf "$root" && mkdir "$root"; }
step() { "$@"; echo "<$?>"; } # COMMAND...: prints its status
in_root() { step "$triarch" "$@" --root "$root"; }
init() { env -i "$triarch" init --root "$root" --config config.yaml --ignore-preflight-errors all "$@"; }
keep_cas() { # and the directories of the system's CAs, which the manifests mount
	rm -rf "${root:?}"/{etc/{kubernetes,triarch},var}
	mkdir -p "$kube/pki" && (cd "$pki" && cp -a --parents {,front-proxy-,etcd/}ca.* sa.* "$kube/pki")
}
with_data() { cp -a "$dir/disk/member" "$root/var/lib/etcd"; }
daily() { in_root snapshot save --daily && ls "$store"; }
add_flag() { sed -i "/^    - kube-apiserver\$/a\\    - $1" "$kube/manifests/kube-apiserver.yaml"; } # OPTION

mkdir_tmpfs "$dir/disk"
start_master
must kubectl create secret generic early --from-literal a=b
must kubectl create configmap -n kube-system kube-root-ca.crt --from-file "$pki/ca.crt"
must "$old" snapshot save snapshot
must etcd_ctl snapshot save backup.db
must kubectl create configmap late
signal=TERM stop etcd
cp -a "$tree" disk/master && mv disk/master/var/lib/etcd/member disk
start_pod etcd --unsafe-no-fsync
await_etcd

section=output
"$old" snapshot new-key >key 2>public
redirect() { rm -f file && "$triarch" snapshot save - "$@" >file && stat -c '<%a>' file; } # [OPTION...]
unowned() { : >file && chmod 644 file && chown nobody file && step setpriv --bounding-set -fowner "$triarch" snapshot save - >file; }
both "a redirected snapshot" '<644>' '<600>' redirect
both "an encrypted one" '<644>' '<644>' redirect --seal-to "$(<public)"
both "a file whose mode cannot change" 'saved' 'refusing to write a secret' unowned

section=list
list() { "$triarch" snapshot list --root "$root" && json_of '"whole", s["snapshots"][0]["whole"]' "$triarch" snapshot list --root "$root"; }
saved_by() { "$1" snapshot save --daily --root "$root" && list; } # PROGRAM
rotten() {
	local file
	daily && file=$(echo "$store"/*) && touch -r "$file" before
	printf damage | dd of="$file" bs=1 seek=30000 conv=notrunc && touch -r before "$file"
	list && step "$triarch" snapshot check "$file"
}
both "a snapshot of 0.7.0" 'old, complete whole True' 'old, unchecked.* whole None' saved_by "$old"
both "one of this version" 'old, complete whole True' 'old, good whole True' saved_by "$new"
both "one that the disk has damaged" 'DAMAGED.* whole False.*<1>' 'old, good whole True.*<1>' rotten

section=verdict
good='<0> n1-[0-9a-f]+-[0-9TZ]+\.tar\.zst $' unusable='<1> n1-.*\.unusable\.tar\.zst $'
after() { "$@" && daily; } # COMMAND...
large_file() { head -c 2M /dev/zero | tr '\0' '\n' >"$kube/pki/tokens.csv" && add_flag "--token-auth-file=$pki/tokens.csv"; }
skip_scheduler() { keep_cas && triarch=$old init --skip-phases control-plane/scheduler; }
own_keys() {
	printf '%s\n' 'resources:' "- resources: ['*.*']" '  providers:' '  - kms: {apiVersion: v2, name: vault, endpoint: "unix:///run/kms"}' \
		'  - aescbc:' '      keys:' '      - name: one' '        secret: |' "          $(openssl rand -base64 16)" '  - identity: {}' >"$kube/pki/keys.yaml"
	add_flag "--encryption-provider-config=$pki/keys.yaml"
}
other_client_ca() {
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=company -keyout company.key -out company.crt
	openssl req -x509 -key company.key -CA company.crt -CAkey company.key -subj /CN=admin -out admin.crt
	sed -i "s|\(client-certificate-data: \).*|\1$(base64 -w0 admin.crt)|; s|\(client-key-data: \).*|\1$(base64 -w0 company.key)|" "$kube/admin.conf"
	cat "$kube/pki/ca.crt" company.crt >"$kube/pki/clients.crt"
	sed -i '/--client-ca-file=/s/ca.crt/clients.crt/' "$kube/manifests/kube-apiserver.yaml"
}
# Leaves the state that `adopt` does.
external_ca() {
	rm "$kube/pki/ca.key" "$root"/etc/triarch/pki/*.crt && touch "$root"/etc/triarch/pki/{enroll,healthcheck-client}.csr
	sed -i '/--cluster-signing/s/=.*/=/' "$kube/manifests/kube-controller-manager.yaml"
}
both "a master without changes" "$good" "$good" daily
both "a skipped scheduler" "$good" "$good" after skip_scheduler
both "a deleted scheduler" "$good" "$unusable" after rm "$kube/manifests/kube-scheduler.yaml"
both "a flag's file of 2 MiB" "$good" "$unusable" after large_file
both "an admin of another CA" "$good" "$good" after other_client_ca
both "an external CA with open requests" "$good" "$good" after external_ca
must etcd_ctl put /registry/example.com/things/a k8s:enc:kms:v2:vault:data
both "a KMS and a key of the operator" "$good" "$good" after own_keys
must etcd_ctl put /registry/example.com/things/a k8s:enc:aescbc:v1:retired:data
both "a forgotten object under a retired key" "$good" "$unusable" after own_keys
run "$BUILD/tests/rollout-snapshot" "$root" upgrade snapshot v1.33.4 v1.34.3
check "which now holds up an upgrade" exited 1 aescbc:v1:retired
run in_root recover --check --from "$store"/*-upgrade-from-*.tar.zst --drop-unreadable
expect "the manual's command names that object" /registry/example.com/things/a
must etcd_ctl del /registry/example.com/things/a

section="a new machine"
restores() { # COMMAND...: changes the master before 0.7.0 saves it
	"$@" && "$old" snapshot save -f changed --root "$root" && empty_root && in_root recover --from changed
}
with_kubelet() {
	external_ca && "$old" snapshot save -f changed --root "$root"
	find "$root/etc" -type f ! -name kubelet.conf -delete && in_root recover --from changed
}
recovered='cluster is recovered.*<0> $'
both "a snapshot of 0.7.0" "$recovered" "$recovered" restores true
both "with an admin of another CA" "$recovered" "$recovered" restores other_client_ca
both "without the file of 2 MiB" "$recovered" 'unusable: .*tokens.csv is missing.*<1>' restores large_file
both "with an external CA" 'recovery is not complete.*<[12]>' 'cannot issue them.*: /etc/kubernetes/kubelet.conf\. .*<2>' restores external_ca
both "and with the kubelet's certificate" "$recovered" "$recovered" with_kubelet
must "$new" snapshot save upgraded
from_upgraded() { empty_root && in_root recover --from upgraded; }
both "this version's snapshot of an old cluster" "$recovered" "$recovered" from_upgraded

section="a surviving master"
survivor() { with_data && "$1" && in_root recover "${@:2}"; } # CHANGE [OPTION...]
lose_files() { rm -r "$kube"; }
small() { # DIRECTORY SIZE USED
	mkdir -p "$1" && mount -t tmpfs -o "size=$2" small "$1" && fallocate -l "$3" "$1/used"
	TMPDIR=$dir/scratch in_root recover --from snapshot
	umount "$1"
}
mkdir scratch
both "an external CA with open requests" "$recovered" "$recovered" survivor external_ca
both "and a snapshot" "$recovered" "$recovered" survivor external_ca --from snapshot
both "--from without /etc/kubernetes" "$recovered" 'No data was lost.*<0>' survivor lose_files --from snapshot
both "and with --go-back" "$recovered" "$recovered" survivor lose_files --from snapshot --go-back
both "200 MiB for etcd" "$recovered" 'needs 25. MiB.*<2>' small "$root/var/lib/etcd" 201m 1M
both "a TMPDIR that is 96% full" "$recovered" 'Set TMPDIR.*<1>' small "$dir/scratch" 500m 480M

section="a journal of 0.7.0"
resume() { # NEXT_STEP [OPTION...]: 0.7.0 is interrupted before that step
	local journal=$root/var/lib/triarch/recover/journal.json
	with_data
	flock "$root/var/lib/etcd/member/snap/db" "$old" recover --root "$root" "${@:2}" >/dev/null 2>&1
	if [ "$1" != data ]; then
		sed "s/\"next\": \"data\"/\"next\": \"$1\"/" "$journal" >saved
		"$old" recover --root "$root" >/dev/null 2>&1 && install -D saved "$journal"
	fi
	in_root recover "${@:2}"
}
mkdir disk/lost && cp -a disk/member disk/lost
both "before the data is replaced" "resuming.*$recovered" "resuming.*$recovered" resume data
both "from a snapshot" "resuming.*$recovered" "resuming.*$recovered" resume pods --from snapshot
both "from a disk" "resuming.*$recovered" 'cannot use --disk.*run .triarch recover.\. .*<2>' resume pods --disk disk/lost
in_root recover >/dev/null
check "which resumes without options" test ! -e "$root/var/lib/triarch/recover"
rm -r disk/lost
by_both() { with_data && "$new" recover --root "$root" && in_root recover && json 's["gen"] > 10**15' <"$root/etc/triarch/members.json"; }
both "a generation of 16 digits is read" '<0> True' '<0> True' by_both

section="keys of a running master"
must systemd-sysusers "$here/../../packaging/triarch.sysusers"
mkdir_tmpfs /var/lib/triarch
spawn agent "$old" agent
must wait_for 60 "$old" reconcile
rotate() { step "$triarch" vip rotate-key && find /var/lib/triarch -name '*-extra-*' | wc -l; }
both "vip rotate-key saves a snapshot" '<0> 0 $' '<0> 1 $' rotate
stop agent

section="no quorum"
stop kube-apiserver
must etcd_ctl member add n2 --peer-urls https://10.9.0.2:2380
save_and_check() { in_root snapshot save -f lonely && step "$triarch" snapshot check lonely; }
both "save and check" '<0> lonely: complete.*<0>' 'is doubtful.*<0> lonely: doubtful.*<0>' save_and_check
both "the daily run" "$good" '<1> n1-.*\.doubtful\.tar\.zst $' daily
stop etcd

section="a new installation"
kubeadm_config n1 10.9.0.1 'kubernetesVersion: v1.33.4' 'controlPlaneEndpoint: 10.9.0.1:6443' 'encryptionAlgorithm: ECDSA-P256' >config.yaml
serving() { # COMMAND...: runs it beside the etcd and API server of $root
	local d
	for d in /etc/{kubernetes,triarch} /var/lib/etcd; do must mount --bind "$root$d" "$d"; done
	start_pod etcd --unsafe-no-fsync && start_pod kube-apiserver
	await_port :6443 && must wait_for 120 kubectl get namespace default
	"$@"
	stop watch kube-apiserver etcd
	for d in /etc/{kubernetes,triarch} /var/lib/etcd; do must umount --lazy "$d"; done
}
reads() { serving step kubectl get secret early; }
etcdutl() { etcdctl snapshot restore backup.db --data-dir "$root/restored" && mkdir -p "$root/var/lib/etcd" && mv "$root"/{restored/member,var/lib/etcd}; }
restore_after() { keep_cas && init && etcdutl && reads; }
restore_before() { keep_cas && etcdutl && init && reads; }
recover_after() { keep_cas && init && in_root recover --from "${1:-backup.db}" --go-back; } # [BACKUP]
old_ring() { keep_cas && etcdutl && cp -a ring "$kube/pki" && step init; }
readable='early +Opaque.*<0> $'
both "etcdutl restores plain Secrets after init" "$readable" 'Internal error.*<1> $' restore_after
both "before init" "$readable" "$readable" restore_before
both "recover restores them" "$readable" "$readable" eval 'recover_after && reads'

use_cluster() {
	await_api_server && authorize_admins
	kubectl create secret generic early --from-literal a=b
	etcd_ctl snapshot save own.db && "$triarch" snapshot save -f own
	[ -n "${pid[containerd]:-}" ] || start_services
	start_watch
	"$triarch" config show | sed "/^kind: ClusterConfiguration/a apiServer: {extraArgs: [{name: encryption-provider-config, value: $pki/keys.yaml}]}" >own.yaml
	echo '{resources: [{resources: [secrets], providers: [{identity: {}}]}]}' >"$pki/keys.yaml"
	ask_master config diff -f own.yaml && echo "diff: $out"
	ask_master secrets-encrypt enable --yes --no-wait && echo "enable: $out"
}
new_cluster() {
	keep_cas && init >/dev/null && serving use_cluster
	[ ! -d "$kube/pki/ring" ] || cp -a "$kube/pki/ring" .
	echo 'etcdctl:' && recover_after own.db >restored 2>&1
	tail -n 2 restored
	echo '0.7.0:' && empty_root && triarch=$old in_root recover --from own
}
both "own keys, enable, an etcdctl backup without the ring, and a restore by 0.7.0" \
	"diff: .*status 0 enable: .*status 0 etcdctl: .*<0> 0.7.0: .*$recovered" \
	'diff: .*secrets-encrypt disable.*status 3 enable: .*status 0 etcdctl: .*--drop-unreadable.*<2> 0.7.0: .*networkPolicies.*<3>' new_cluster
both "plain data beside an unused key ring" '<0> $' 'names no key.*<2> $' old_ring
