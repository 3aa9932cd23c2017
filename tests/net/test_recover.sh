#!/bin/bash
# triarch recover --root with a real etcd: it serves what was made, and a member that joins gets the same; refusals.
# ETCD names another etcd than Debian's, ETCD_BEFORE the one that wrote the data.
# The full case adds a database of 1 GiB, which needs 5 GiB in /tmp.
# Level: ci, untimed
# Case full: long, untimed
. "$(dirname "$0")/fixture.sh"
needs etcd etcdctl openssl zstd gzip setpriv prlimit
isolate "$@"
root=$dir/m etcd_pki=$dir/pki data=$dir/m/var/lib/etcd manifests=$dir/m/etc/kubernetes/manifests self=172.18.0.154
ip address add $self/32 dev lo

signal=TERM
start() { # NAME DATA PORT [OPTION...]
	local etcd_port=$3
	rm -f "$dir/$1.log"
	start_etcd "$1" $self --data-dir "$2" --{listen,advertise}-client-urls="https://127.0.0.1:$3" --heartbeat-interval 20 --election-timeout 200 "${@:4}"
	await_etcd --consistency s # a learner serves no other read
}
ctl() { etcd_ctl "$@" 2>&1; }
# Keys and values, with their revisions, versions and leases.
all() { ctl get /registry --prefix --consistency s -w fields | sed -n '/^"Key"/,$p' | sha256sum; }
revision() { ctl get none -w fields | sed -n 's/^"Revision" : //p'; }
tree() { find "$root" -type d -o -printf '%p %s %T@\n' | sort; }
recover() { out=$("$triarch" recover --root "$root" "$@" 2>&1); }
recovers() { recover "$@" || fatal "recover $*" "$out"; }
refused() { # STATUS PATTERN OPTION...
	local before=$(tree)
	recover "${@:3}"
	out="$? ${out##*$'\n'}"
	expect "refused" "^$1 .*$2"
	[ "$before" = "$(tree)" ] || bad "a refusal has changed files"
}
init() {
	mkdir -p "$1"
	agent_config "$plain_secrets" >"$dir/plain.yaml" # the test adds keys of the operator
	"$triarch" init --root "$1" --vip 172.18.0.192/22 --interface eth0 --node-name host1 --apiserver-advertise-address $self \
		--config "$dir/plain.yaml" >/dev/null || exit 1
}
keys() { # NAME LETTER: the key consists of 32 such letters
	echo "resources: [{resources: [secrets], providers: [{aescbc: {keys: [{name: $1, secret: $(printf "$2%.0s" {1..32} | base64)}]}}]}]" \
		>"$root/etc/kubernetes/pki/keys.yaml"
}
encrypted() { # with the key of `keys one a`
	printf 'k8s:enc:aescbc:v1:one:0000000000000000'
	printf 'k8s\0secret' | openssl enc -aes-256-cbc -K "$(printf '61%.0s' {1..32})" -iv "$(printf '30%.0s' {1..16})"
}

init "$root"
cp -r "$root/etc/kubernetes/pki/etcd" "$etcd_pki"
keys one a
sed -i '/^    - kube-apiserver$/a\    - --encryption-provider-config=/etc/kubernetes/pki/keys.yaml' "$manifests/kube-apiserver.yaml"
ETCD=${ETCD_BEFORE:-${ETCD:-}} start host1 "$data" 2379 --max-txn-ops 5000
{
	{ echo; printf 'put /registry/pods/%s %0300d\n' $(seq 6000); echo; echo; } | ctl txn
	head -c 1000000 /dev/urandom | ctl put /registry/large
	ctl put /registry/pods/1 again
	ctl del /registry/pods/3 --prefix
	ctl put /registry/pods/3 back
	lease=$(ctl lease grant 3600 | cut -d' ' -f2)
	ctl put /registry/events/a '' --lease "$lease"
	encrypted | ctl put /registry/secrets/a
	ctl put /triarch/enroll/token old
	ctl role add reader
	ctl snapshot save "$dir/etcdctl.db"
	"$triarch" snapshot new-key >"$dir/key" 2>"$dir/public"
	"$triarch" snapshot save "$dir/plain" --root "$root"
	"$triarch" snapshot save "$dir/sealed" --root "$root" --seal-to "$(cat "$dir/public")"
	mv "$root/etc/kubernetes/pki/sa.key" "$dir"
	"$triarch" snapshot save "$dir/incomplete" --root "$root" 2>&1
	mv "$dir/sa.key" "$root/etc/kubernetes/pki"
} >/dev/null
saved=$(all)
stop host1
cp -a "$data" "$dir/behind"
ETCD=${ETCD_BEFORE:-${ETCD:-}} start host1 "$data" 2379
ctl put /registry/later x >/dev/null
latest=$(all) seen=$(revision)
stop host1
cp -a "$data" "$dir/ahead"

before=$(tree)
recovers --check --from "$dir/sealed" --key "$dir/key"
expect "--check tells the age" ': complete, [0-9]+ (second|minute)s? old'
expect "... and what is in it" 'pods 2445, .*secrets 1,' '!would refuse'
recovers --check -o json
is "... of the member, for programs" "$(python3 -c 'import json,sys; d=json.load(sys.stdin); print(d["keys"], *d["members"])' <<<"$out")" '2449 host1'
[ "$before" = "$(tree)" ] || bad "--check has changed files"
invoke snapshot check "$dir/incomplete"
expect "snapshot check fails for an incomplete snapshot" '^status 1' 'cannot be restored.*sa.key is missing'

# A daily snapshot must not displace those that a recovery needs.
identity=$root/run/triarch-watch/identity
mkdir -p "$root/var/lib/triarch/snapshots" "${identity%/*}"
check "two daily snapshots do not run at once" says 'another snapshot is in progress' \
	flock "$root/var/lib/triarch/snapshots" "$triarch" snapshot save --daily --root "$root"
echo 'otherEtcd etcd has another cluster' >"$identity"
check "another cluster's data gets none" says 'no snapshot .* was taken: etcd has another' "$triarch" snapshot save --daily --root "$root"
rm "$identity"

head -c 500000 "$dir/plain" >"$dir/cut"
refused 1 'truncated.*Use another copy' --from "$dir/cut"
refused 3 'encrypted with the public key .*--key' --from "$dir/sealed"
refused 3 'host9 is not a master' --lost host9
refused 3 'host1 is this machine' --lost host1
refused 3 ': Host1 is this machine' --lost ' Host1, host9'
refused 3 'member/snap/db not found' --disk "$dir"
refused 3 'cannot be used together' --disk "$dir/ahead" --from "$dir/plain"
TMPDIR=$dir/none refused 1 'Set TMPDIR to another directory' --from "$dir/plain"
keys two a
refused 2 'encrypted with the key aescbc:v1:one.*Add the key to /etc/kubernetes/pki/keys.yaml'
keys one b
refused 2 'encrypted with .*contains the keys in files/etc/' --from "$dir/plain"
keys one a
cp "$manifests/kube-apiserver.yaml" "$dir"
sed -i 's/kube-apiserver:v.*/kube-apiserver:v1.30.9/' "$manifests/kube-apiserver.yaml"
refused 3 'this machine runs v1.30.9' --from "$dir/plain"
rm "$manifests/kube-apiserver.yaml"
refused 2 'encrypted with the key aescbc:v1:one.*put the manifest back first'
cp "$dir/kube-apiserver.yaml" "$manifests"
init "$dir/other"
root=$dir/other refused 3 'Use a snapshot of this cluster' --from "$dir/plain"
sed -i "s/host1/host2/; s/$self/172.18.0.155/" "$dir/other/etc/kubernetes/manifests/etcd.yaml"
root=$dir/other refused 3 "neither this cluster's CA nor any of its etcd members" --from "$dir/etcdctl.db"
root=$dir/other refused 2 'is unusable.*--from FILE'
mount -t tmpfs -o size=200k full "$data"
refused 2 'has 0 MiB of free space' --from "$dir/plain"
umount "$data"

cp "$root/etc/triarch/config.yaml" "$dir"
sed -i '/^etcd:/,/^[^ ]/{/^etcd:/d; /^ /d}; /^kind: ClusterConfiguration$/a etcd: {external: {endpoints: ["https://127.0.0.1:1"]}}' "$root/etc/triarch/config.yaml"
refused 2 'data is in an external etcd' --from "$dir/plain"
cp "$dir/config.yaml" "$root/etc/triarch"

# A failure of the machine says nothing about the data.
mkdir "$dir/small"
mount -t tmpfs -o size=200k small "$dir/small"
TMPDIR=$dir/small refused 1 "small: failed to store a temporary copy of $data: No space left.*TMPDIR to another directory$"
TMPDIR=$dir/small refused 1 "copy of $data: No space left" --disk "$dir/behind"
TMPDIR=$dir/none refused 1 "copy of $data: No such file" --disk "$dir/behind"
unprivileged() { # FILE PATTERN OPTION...: FILE is unreadable
	local mode
	mode=$(stat -c %a "$1")
	chmod 0 "$1"
	out=$(setpriv --bounding-set -dac_override,-dac_read_search "$triarch" recover --root "$root" "${@:3}" 2>&1)
	chmod "$mode" "$1"
	expect "a permission error is reported as one" "^triarch: $1.*failed to read: Permission denied$2"
}
unprivileged "$data/member" '$' --disk "$dir/behind"
unprivileged "$root/etc/triarch/config.yaml" '$' --from "$dir/plain"
unprivileged "$manifests/etcd.yaml" '$'
unprivileged "$root/etc/kubernetes/pki/keys.yaml" '$'
truncate -s 8192 "$data/member/snap/db"
recovers --check --disk "$dir/behind/member"
expect "damaged data gives way to a disk, with a warning" "warning: ignoring this machine's etcd data.*damaged"
cp "$dir/ahead/member/snap/db" "$data/member/snap/db"

# Backups made without triarch.
gzip -1 <"$dir/etcdctl.db" >"$dir/gzipped"
zstd -q <"$dir/behind/member/snap/db" >"$dir/zstd"
for backup in etcdctl.db gzipped zstd behind/member/snap/db behind; do
	recovers --check --from "$dir/$backup"
	expect "--from $backup" 'pods 2445, .*secrets 1,'
done
expect "... names the encryption key that it needs" 'warning: the data is encrypted with the key aescbc:v1:one'
head -c 500000 "$dir/gzipped" >"$dir/cut"
refused 1 'truncated or damaged' --from "$dir/cut"
head -c 499712 "$dir/etcdctl.db" >"$dir/cut"
refused 1 'truncated or damaged' --from "$dir/cut"
sed 's/again/AGAIN/' "$dir/etcdctl.db" >"$dir/altered"
refused 1 'SHA-256 does not match' --from "$dir/altered"
refused 1 'not a triarch snapshot' --from "$dir/key"

# The newest of several disks.
recovers --check --disk "$dir/behind"
expect "an older disk is passed over" "^$data: "
rm -r "$data"
cp -a "$dir/behind" "$data"
recovers --disk "$dir/ahead"
expect "it tells what may be lost" 'most recent writes may be missing'
is "the old data is set aside" "$(diff -r "$dir/behind/member" "$data"/member.before-* && echo same)" same
start host1 "$data" 2379
is "a newer disk is taken" "$(all)" "$latest"
first=$(revision)
stop host1
refused 3 'predates a recovery' --disk "$dir/ahead"

# From etcdctl's snapshot. The number of the old maintenance lock would cause a wait of ten minutes.
journal=$root/var/lib/triarch/upkeep/turn.json
mkdir -p "${journal%/*}"
echo '{"format": 1, "phase": "idle", "step": "command", "change": "", "can_take_back": false, "by_command": true, "again": false,
	"reboots": false, "last_week": false, "id": "00000000000000ff", "boot": "", "outcome": "open", "tries": 0, "standby": false, "seen": 7}' >"$journal"
recovers --from "$dir/gzipped"
is "the number of the maintenance lock starts again" "$(python3 -c 'import json,sys; print(json.load(sys.stdin)["seen"])' <"$journal")" 0
start host1 "$data" 2379
is "etcd serves the keys of etcdctl's snapshot" "$(all)" "$saved"
root_ca() { ctl put /registry/configmaps/kube-system/kube-root-ca.crt <"$1/etc/kubernetes/pki/ca.crt"; }
{
	root_ca "$dir/other" && ctl snapshot save "$dir/foreign.db"
	printf 'kind: ClusterConfiguration\nkubernetesVersion: v1.99.0\n' | ctl put /registry/configmaps/kube-system/kubeadm-config
	root_ca "$root" && ctl snapshot save "$dir/newer.db"
} >/dev/null
first=$(revision)
stop host1
refused 3 'belongs to another cluster.*kube-root-ca.crt' --from "$dir/foreign.db"
refused 3 'is from Kubernetes v1.99.0' --from "$dir/newer.db"
recovers --check --from "$dir/foreign.db"
expect "--check warns of another cluster's data" 'warning: this master would refuse.*another cluster'
recovers --check --from "$dir/newer.db"
expect "... and of a newer version" 'warning: this master would refuse.*v1.99.0'

# From the snapshot.
echo '# renewed' >>"$root/etc/kubernetes/pki/apiserver.crt"
recovers --from "$dir/sealed" --key "$dir/key"
is "this disk's PKI wins" "$(tail -1 "$root/etc/kubernetes/pki/apiserver.crt")" '# renewed'
start host1 "$data" 2379
is "all keys are as they were" "$(all)" "$saved"
is "of /triarch/ there is the pause alone" "$(ctl get /triarch/ --prefix --keys-only | xargs)" /triarch/upkeep/paused
is "the revision is raised each time" $((first >= seen + 10 ** 9 && $(revision) >= first + 10 ** 9)) 1
is "a watcher from the lost future is told" "$(ctl watch /registry --prefix --rev $((first + 1)))" '.*has been compacted.*'
is "roles stay" "$(ctl role list)" reader
ctl lease revoke "$lease" >/dev/null
is "a key ends with its lease" "$(ctl get /registry/events/a)" ''
wait_for 60 grep -q "initial cluster version" "$dir/host1.log" # nobody joins before
ctl member add host2 --learner --peer-urls https://$self:2480 >/dev/null
start host2 "$dir/joined" 2479 --initial-cluster-state existing --initial-cluster host1=https://$self:2380,host2=https://$self:2480
is "a member that joins gets all" "$(etcd_port=2479 all)" "$(all)"
lists_two() { recover --check && grep -Eq '^  members +[^ ]+ [^ ]+$' <<<"$out"; }
wait_for 30 lists_two && ok "--check lists a member that has no name in the database" || bad "members" "$out"
stop host2
is "etcd changes the tree that was written" "$(ctl del /registry/pods --prefix && ctl compact --physical "$(revision)")" 'compacted revision.*'
stop host1

# A recovery that stops halfway.
start host1 "$data" 2379
recover --from "$dir/plain"
out="$? $out"
expect "the data of a running etcd is not replaced" '^1 ' 'failed to replace the old etcd data.*busy.*not complete'
stop host1
refused 2 'recovery from different data is in progress' --from "$dir/newer.db"
journal=$root/var/lib/triarch/recover/journal.json
cp "$journal" "$dir"
sed -i 's/"next": "data"/"next": "future"/' "$journal"
refused 1 'started by a newer release'
echo '{' >"$journal"
refused 1 'failed to read the recovery journal'
cp "$dir/journal.json" "$journal"
recovers
expect "the next run completes it" 'resuming the interrupted recovery'

# The log in a directory of its own.
mv "$data/member/wal" "$data/log"
sed -i '/^    - etcd$/a\    - --wal-dir=/var/lib/etcd/log' "$manifests/etcd.yaml"
recovers --from "$dir/plain"
start host1 "$data" 2379 --wal-dir "$data/log"
is "with --wal-dir" "$(all) $(ls "$data"/log/*.wal.before-* | wc -l)" "$saved 1"
stop host1

# A machine that has nothing.
mv "$root" "$dir/old"
mkdir "$root"
refused 2 'lacks the configuration or keys of a master.*--from FILE'
refused 2 'does not contain the configuration and keys' --from "$dir/gzipped"
refused 1 'is unusable: .*sa.key is missing. No better snapshot' --from "$dir/incomplete"
refused 1 'the snapshot is incomplete' --check --from "$dir/incomplete"
mkdir -p "$root/etc/triarch"
sed s/host1/host2/ "$dir/config.yaml" >"$root/etc/triarch/config.yaml"
refused 1 'taken on host1, but this machine has lost its keys' --from "$dir/plain"
rm "$root/etc/triarch/config.yaml"
recovers --from "$dir/plain"
is "a bare machine gets the keys" "$(cmp {"$root","$dir/old"}/etc/kubernetes/pki/ca.key && stat -c %a "$root/etc/kubernetes/pki/ca.key")" 600
start host1 "$data" 2379
is "... and the data" "$(all)" "$saved"
is_case full || exit 0

# Memory does not grow with the database. Mapped pages would count as resident, too.
head -c 1400000 /dev/urandom >"$dir/value"
for i in {1..80}; do ctl put "/registry/pods/large$i" <"$dir/value"; done >/dev/null
stop host1
out=$(python3 -c 'import resource, subprocess, sys
subprocess.run(sys.argv[1:])
print("small" if resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss < 96 * 1024 else "large")' "$triarch" recover --root "$root" --check 2>&1)
expect "107 MiB are restored" 'pods 2525,'
expect "... in less than 96 MiB of memory" '^small$'

# A database of 1 GiB, in an address space of 512 MiB. Its keys are the size of pods, so there are over 100,000.
in_512_mib() { # OPTION...
	out=$(python3 -c 'import resource, subprocess, sys
status = subprocess.run(sys.argv[1:]).returncode
print(f"status {status}, peak RSS {resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss // 1024} MiB")' \
		"${limit[@]}" "$triarch" recover --root "$root" "$@" 2>&1)
	expect "1 GiB: recover $*" "pods $pods,|recovered etcd data: $((pods + 3)) keys"
	out=${out##*$'\n'}
	expect "... succeeds in less than 512 MiB of memory" '^status 0, peak RSS ([0-9]{1,2}|[1-4][0-9]{2}) MiB$'
}
limit=(prlimit --as=$((512 << 20)))
! grep -q __asan_init "$triarch" || limit=() # AddressSanitizer reserves terabytes of address space
start host1 "$data" 2379 --max-txn-ops 5000 --heartbeat-interval 100 --election-timeout 1000
pods=2525 value=$(head -c 5400 /dev/urandom | base64 -w0)
while [ "$(stat -c %s "$data/member/snap/db")" -lt $(((1024 + 16) << 20)) ]; do # etcd allocates 16 MiB ahead
	out=$({ echo; printf "put /registry/pods/many%s $value\n" $(seq $pods $((pods + 199))); echo; echo; } | ctl txn) || fatal "filling etcd" "$out"
	pods=$((pods + 200))
done
saved=$(ctl get "/registry/pods/many$((pods - 1))")
stop host1
in_512_mib --check
in_512_mib
start host1 "$data" 2379
is "etcd serves all keys of the large database" "$(ctl get /registry/pods/ --prefix --limit 1 -w fields | sed -n 's/^"Count" : //p')" $pods
is "... with their values" "$(ctl get "/registry/pods/many$((pods - 1))" | cmp - <(echo "$saved") && echo same)" same
stop host1
