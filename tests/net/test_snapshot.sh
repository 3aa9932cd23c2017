#!/bin/bash
# triarch snapshot with a real etcd: saved, checked, restored by etcdctl and read back; sealed; every day; what a full disk,
# a killed run, a cut or altered file and a wrong key do.
# Level: ci, untimed
. "$(dirname "$0")/fixture.sh"
needs etcd etcdctl zstd flock
isolate "$@"
root=$dir/m etcd_pki=$dir/m/etc/kubernetes/pki/etcd state=$dir/m/var/lib/triarch/snapshots
snapshot() { run "$triarch" snapshot "$@"; }
exits() { check "$1" exited "$2"; } # WHAT STATUS

mkdir_tmpfs "$root"
agent_config "$plain_secrets" >"$dir/plain.yaml" # the test creates and deletes the key ring
out=$("$triarch" init --root "$root" --config "$dir/plain.yaml" --vip 172.18.0.192/22 --interface eth0 --node-name host1 \
	--apiserver-advertise-address 172.18.0.154 2>&1) || { echo "$out"; exit 1; }
snapshot save "$dir/a" --root "$root"
exits "etcd does not answer" 1
expect "... and says so" 'etcd .*127.0.0.1:2379'
start_etcd host1 127.0.0.1 --data-dir "$root/var/lib/etcd"
await_etcd
etcd_ctl put /registry/a one >/dev/null
head -c 1000000 /dev/urandom >"$dir/large"
for i in {1..24}; do etcd_ctl put /registry/large$i <"$dir/large" >/dev/null; done

# Every account can open and lock the data directory if it is a mount point with the default mode.
run flock --exclusive "$root/var/lib/etcd" timeout 120 "$triarch" snapshot save "$dir/locked" --root "$root"
exits "a lock on etcd's data directory does not block a snapshot" 0
is "only etcd's user can open the directory that triarch locks" "$(stat -c %a "$root/var/lib/etcd/member")" 700
rm -f "$dir/locked"

# Runs a command after a snapshot has listed its files, while it waits for a defragmentation.
is_waiting() { [ -n "$(find "/proc/${pid[late]}/fd" -lname '*/member' ! -name "$locked_fd")" ]; }
during_snapshot() { # COMMAND...
	rm -f "$dir/late.log"
	lock_file "$root/var/lib/etcd/member"
	spawn late "$triarch" snapshot save "$dir/late" --root "$root"
	must wait_for 60 is_waiting
	"$@"
	unlock_file
	wait "${pid[late]}"
	status=$? out=$(<"$dir/late.log")
}
during_snapshot install -D /dev/null "$root/etc/kubernetes/pki/ring/new.key"
check "a snapshot that may lack a new encryption key fails" exited 1 'encryption keys changed'
check "and is not kept" test ! -e "$dir/late"
rm -r "$root/etc/kubernetes/pki/ring"
during_snapshot mv "$root"/etc/kubernetes/manifests/{kube-scheduler.yaml,.kube-scheduler.yaml.restarting}
check "so does one that would lack a restarting pod" exited 1 'a rollout is restarting kube-scheduler'
mv "$root"/etc/kubernetes/manifests/{.kube-scheduler.yaml.restarting,kube-scheduler.yaml}

snapshot save "$dir/a" --root "$root"
exits "saved" 0
expect "what it says" "^$dir/a: saved [0-9]+\.[0-9] MiB of etcd data \(25 keys\) and [0-9]+ files$"
out=$(stat -c %a "$dir/a")
expect "its mode" '^600$'
snapshot save "$dir/a" --root "$root"
exits "saved again" 1
expect "... is refused" 'already exists.*--force'
snapshot save "$dir/a" --root "$root" --force
exits "... but for --force" 0
mknod "$dir/null" c 1 3 && mkfifo "$dir/fifo" && ln -s a "$dir/link" && ln -s nowhere "$dir/dangling" && mkdir "$dir/folder"
for target in null fifo link dangling folder; do
	kind=$(stat -c %F "$dir/$target")
	snapshot save "$dir/$target" --root "$root" --force
	out="$status $(stat -c %F "$dir/$target"): $out"
	expect "--force replaces no $kind" "^1 $kind: .*refusing to replace"
done
snapshot check "$dir/a"
exits "checked" 0
expect "it is whole" ': complete, [0-9]+ seconds? old'
snapshot check "$dir/a" -o json
out=$(python3 -c 'import json,sys; d=json.load(sys.stdin); print(d["whole"], d["keys"], d["node"], d["etcd"])' <<<"$out")
expect "... for programs, too" '^True 25 host1 3\.[0-9.]+$'

# Without triarch: tar, sha256sum and etcdctl.
mkdir "$dir/x"
out=$(tar --zstd -xf "$dir/a" -C "$dir/x" && cd "$dir/x" && sha256sum -c SHA256SUMS --quiet && cmp files/etc/kubernetes/pki/ca.key \
	"$root/etc/kubernetes/pki/ca.key" && echo same)
expect "tar and sha256sum read it" '^same$'
out=$(ETCDCTL_API=3 etcdctl snapshot restore "$dir/x/etcd.db" --name new --data-dir "$dir/new" \
	--initial-cluster new=https://127.0.0.1:2480 --initial-advertise-peer-urls https://127.0.0.1:2480 2>&1) || bad "restored" "$out"
etcd_port=2479 start_etcd new 127.0.0.1 --data-dir "$dir/new"
etcd_port=2479 await_etcd
out=$(etcd_port=2479 etcd_ctl get /registry/a --print-value-only)
expect "etcd serves what was restored" '^one$'
out=$(etcd_port=2479 etcd_ctl get /registry/large24 --print-value-only | head -c 1000000 | cmp - "$dir/large" && echo same)
expect "... to the last byte" '^same$'

# Sealed.
"$triarch" snapshot new-key >"$dir/key" 2>"$dir/public"
"$triarch" snapshot new-key >"$dir/other" 2>/dev/null
key=$(grep ^seal- "$dir/public")
out=$(stat -c %a "$dir/key")
expect "the private half is for its owner" '^600$'
snapshot save "$dir/s" --root "$root" --seal-to "${key}0"
exits "a mistyped key" 3
snapshot save "$dir/s" --root "$root" --seal-to "$key"
exits "sealed" 0
snapshot check "$dir/s"
exits "a sealed one without its key" 3
expect "... names whose it is" "encrypted with the public key $key"
snapshot check "$dir/s" --key "$dir/other"
exits "... with another's" 3
snapshot check "$dir/s" --key "$dir/key"
exits "... with its own" 0
expect "the check prints what a restore needs" 'master +host1, node IP 172.18.0.154, interface eth0' 'others +none' \
	"^  triarch recover --from $dir/s --key $dir/key$"
{ echo '```'; sed 's/.*/  & /' "$dir/key"; echo '```'; } >"$dir/pasted"
snapshot check "$dir/s" --key "$dir/pasted"
exits "... also when it was pasted from a wiki" 0
snapshot unseal "$dir/s" "$dir/u" --key "$dir/key"
exits "unsealed" 0
snapshot check "$dir/u"
exits "... it is a plain one" 0
head -c -70000 "$dir/s" >"$dir/cut"
snapshot unseal "$dir/cut" "$dir/c" --key "$dir/key"
exits "a sealed one that was cut" 1
[ -e "$dir/c" ] && bad "... leaves nothing"
"$triarch" snapshot save - --root "$root" 2>/dev/null >"$dir/piped"
snapshot check "$dir/piped"
exits "through a pipe" 0

# Secrets on standard output.
umask 022
echo '{apiVersion: kubeadm.k8s.io/v1beta3, kind: InitConfiguration, bootstrapTokens: [{token: abcdef.0123456789abcdef}]}' >"$dir/kubeadm.yaml"
redirected() { "$triarch" "$@" >"$dir/redirected" && [ -s "$dir/redirected" ] && stat -c %a "$dir/redirected"; } # ARGUMENT...
# Without CAP_FOWNER, root can write to the file of another user, but cannot change its mode.
unowned() { chown nobody "$dir/redirected" && setpriv --bounding-set -fowner "$triarch" "$@" >"$dir/redirected"; } # ARGUMENT...
while read -ra command; do
	rm -f "$dir/redirected"
	check "${command[*]:0:2} > FILE is private" prints 600 redirected "${command[@]}"
	chmod 644 "$dir/redirected"
	run unowned "${command[@]}"
	check "... or it fails" exited 1 'refusing to write a secret.*mode 0644'
	check "... and writes nothing" test ! -s "$dir/redirected"
done <<END
snapshot new-key
snapshot save - --root $root
snapshot unseal $dir/s - --key $dir/key
certs kubeconfig --root $root
token create --root $root
config migrate --old-config $dir/kubeadm.yaml
END
check "a refusal leaves no token" prints 1 json_of 'len(s)' "$triarch" token list --root "$root"
check "an encrypted snapshot may go to a shared file" unowned snapshot save - --root "$root" --seal-to "$key"
check "and does not change its mode" prints 644 redirected snapshot save - --root "$root" --seal-to "$key"
rm "$dir/redirected"
check "other output keeps the mode" prints 644 redirected token list --root "$root"
out=$("$triarch" token create --root "$root" 2>&1 >>"$dir/redirected"; stat -c %a "$dir/redirected")
expect "a log becomes private, with a notice" 'now has mode 0600' '^600$'
"$triarch" snapshot new-key >"$dir/null"
check "a device keeps its mode" omits '^600$' stat -c %a "$dir/null"

# Every day.
mkdir -p "$root/etc/kubernetes/tmp/kubeadm-backup-etcd-2026-01-01-00-00-00"
snapshot save --daily --root "$root"
exits "the daily one" 0
snapshot list --root "$root"
expect "listed" "$state/host1-[0-9a-f]{8}-[0-9TZ]+\.tar\.zst  .* old, good$"
expect "... with what kubeadm has left" '/etc/kubernetes/tmp/kubeadm-backup-etcd-2026-01-01-00-00-00 '
out=$(stat -c %a "$state")
expect "the mode of its directory" '^700$'
sleep 1 # the name has the second
must mount -o "remount,size=$(($(df -k --output=used "$root" | tail -n 1) * 100 / 85))k" "$root"
snapshot save --daily --root "$root"
exits "a daily snapshot is refused if etcd needs the space" 1
expect "the message names the reserve" '1[5-9][0-9] MiB must remain free'
snapshot check "$state"/*.tar.zst
exits "the previous snapshot is kept" 0
must mount -o remount,size=2g "$root"
sed -i "/^kind: AgentConfiguration/a snapshotCopies:\n  directory: /share\n  sealTo: $key" "$root/etc/triarch/config.yaml"
sleep 1 # the name has the second
snapshot save --daily --root "$root"
exits "the share is not mounted" 1
expect "... and that is said" '/share: failed to copy the snapshot: the directory does not exist'
mkdir "$root/share"
sleep 1
snapshot save --daily --root "$root"
exits "copied" 0
snapshot check "$root"/share/host1-*.tar.zst.sealed --key "$dir/key"
exits "... the copy is sealed, and whole" 0

# A key that is lost. The share and the disk have a full week of earlier days.
count() { find "$1" -name "host1-*${2:-}*" | wc -l; } # DIRECTORY [TEXT]
daily() { sleep 1 && snapshot save --daily --root "$root"; }
prefix=$(find "$state" -name 'host1-*' | sed 's/-[0-9TZ]*.tar.zst$//; q')
good=$(find "$state" -name 'host1-*' | sort | tail -n 1)
touch "$prefix"-2020010{1..8}T000000Z.tar.zst "$root/share/${prefix##*/}"-2020010{1..8}T000000Z.tar.zst.sealed
etcd_ctl put /registry/secrets/a/lost k8s:enc:aescbc:v1:old:xyz >/dev/null
for _ in 1 2 3 4; do daily; done
check "data without its key fails the day" exited 1 'is unusable: the data is encrypted with the key aescbc:v1:old \(1 object\)'
is "no good snapshot or copy is displaced" "$(count "$state" -202001) $(count "$root/share" -202001)" "8 8"
is "and only three failed ones stay" "$(count "$state" .unusable.) $(count "$root/share" .unusable.)" "3 3"
snapshot list --root "$root"
expect "the list has the verdicts" 'unusable: the data is encrypted' "^$good .* good$" '20200101T.* the file is empty'
mkdir "$dir/empty"
run "$triarch" recover --root "$dir/empty" --from "$(find "$state" -name '*.unusable.*' -print -quit)"
check "a recovery refuses it, and names a better one" exited 2 "aescbc:v1:old.*The newest good snapshot of host1 is $good$"
run "$BUILD/tests/rollout-snapshot" "$root" upgrade snapshot v1.33.4 v1.34.3
exits "no upgrade begins with it" 1
etcd_ctl del /registry/secrets/a/lost >/dev/null
daily
exits "an earlier revision needs no key" 0

# A recovery has stopped the pods.
mkdir -p "$root/var/lib/triarch/recover/etc/kubernetes/manifests"
mv "$root"/etc/kubernetes/manifests/kube-* "$root/var/lib/triarch/recover/etc/kubernetes/manifests"
daily
check "a snapshot during a recovery is unusable" exited 1 'is unusable: .*/kube-apiserver.yaml is missing'
mv "$root"/var/lib/triarch/recover/etc/kubernetes/manifests/* "$root/etc/kubernetes/manifests"
rm -r "$root/var/lib/triarch/recover" "$state"/*{-202001,.unusable.}* "$root"/share/*

mkdir -p "$dir/many/var/lib/triarch/snapshots"
(cd "$dir/many/var/lib/triarch/snapshots" && touch n1-0123abcd-20{10..59}0101T{10..19}{10..19}00Z.tar.zst)
snapshot list --root "$dir/many"
is "the list has all of 5,000 files, the newest first" "$(wc -l <<<"$out") ${out%%  *}" '5000 .*-20590101T191900Z.tar.zst'

# The time server disputes the clock. Of ten earlier days, the first is beyond the retention.
daily_with_clock_error() { # SECONDS
	head -c 8 /dev/zero >"$dir/shift"
	spawn chronyd python3 "$here/fakechronyd.py" "$dir/shift" "$1"
	must wait_for 10 grep -q ':0143 ' /proc/net/udp
	sleep 1 # the name has the second
	snapshot save --daily --root "$root"
	stop chronyd
}
saved=("$state"/host1-*)
earlier=("${saved[0]%-*}"-202001{10..19}T000000Z.tar.zst)
touch "${earlier[@]}"
daily_with_clock_error 200000
check "a snapshot is taken although the date is in doubt" exited 0 'old snapshots are kept, because the clock'
check "and none is pruned" test -e "${earlier[0]}"
daily_with_clock_error 3600
check "an error of an hour does not suspend the pruning" test ! -e "${earlier[0]}"
rm -f "${earlier[@]}"

# A crowded disk, and a share that is unmounted. The kubelet evicts pods below 45 MiB.
daily_with_free() { # MIB
	rm -f "$state/images" "$root"/share/*
	must fallocate -l $(($(df -m --output=avail "$state" | tail -n 1) - $1))M "$state/images"
	sleep 1
	snapshot save --daily --root "$root"
}
must mount -t tmpfs -o size=300m disk "$state"
must mount -t tmpfs share "$root/share"
for day in 1 2 3 4; do must fallocate -l 1M "$prefix-2020010${day}T000000Z.tar.zst"; done
daily_with_free $((44 + $(du -m "$dir/a" | cut -f 1)))
is "old snapshots make room on a disk that is over 80% full" "$status $(count "$state") $(count "$root/share")" "0 2 1"
daily_with_free 46
is "a snapshot that would cause evictions goes only to the share" "$status $(count "$state") $(count "$root/share")" "1 2 1"
snapshot check "$root"/share/host1-*.tar.zst.sealed --key "$dir/key"
exits "that copy is complete" 0

# Others have filled the share.
rm -f "$state"/* "$root"/share/*
must mount -o remount,size=40m "$root/share"
for day in 1 2 3 4; do must fallocate -l 9M "$root/share/${prefix##*/}-2020010${day}T000000Z.tar.zst.sealed"; done
must fallocate -l 1M "$root/share/others"
daily
check "the operator learns that the share loses days" exited 0 'share is nearly full, so copies of earlier days were deleted'
must mount -o remount,size=2g "$root/share"

# The operator repeats the daily run while one of the two disks is broken.
for broken in "$state" "$root/share"; do
	rm -f "$state"/* "$root"/share/*
	touch "$prefix"-2020010{1..7}T000000Z.tar.zst "$root/share/${prefix##*/}"-2020010{1..7}T000000Z.tar.zst.sealed
	must mount -o remount,ro "$broken"
	today=$(date -u +%F)
	for _ in 1 2 3; do sleep 1 && snapshot save --daily --root "$root"; done
	[ "$today" != "$(date -u +%F)" ] ||
		is "with ${broken##*/} read-only, three runs replace one day" "$(find "$state" "$root/share" -name '*-2020010?T*' | wc -l)" 13
	must mount -o remount,rw "$broken"
done

# The snapshots of an upgrade.
rollout() { sleep 1 && run "$BUILD/tests/rollout-snapshot" "$root" "$@"; } # KIND STAGE FROM TO
rm -f "$state"/* "$root"/share/*
rollout upgrade snapshot v1.33.4 v1.34.3
first=$(tail -n 1 <<<"$out")
expect "the snapshot before an upgrade names the old version" "^$prefix-[0-9TZ]+-upgrade-from-v1.33.4-[0-9TZ]+.tar.zst$"
snapshot check "$root/share/${first##*/}.sealed" --key "$dir/key"
exits "it has a copy at once" 0
rollout upgrade masters v1.33.4 v1.34.3
expect "a later step uses another series" "^$prefix-[0-9TZ]+-extra-"
rollout upgrade snapshot v1.34.3 v1.34.3
expect "so does an upgrade to the same version" "^$prefix-[0-9TZ]+-extra-"
rollout downgrade snapshot v1.34.3 v1.33.4
expect "and an undo" "^$prefix-[0-9TZ]+-extra-"
must mount -o remount,ro "$root/share"
rollout upgrade snapshot v1.33.4 v1.34.3
exits "a broken share does not stop the next attempt" 0
check "but the failure is recorded" grep -q 'copyError": *"[^"]' "$root/var/lib/triarch/upkeep/snapshot.json"
must mount -o remount,rw "$root/share"
mv "$first" "$prefix-${first#"$prefix"-*Z-}" # as 0.6.0 named it
first=$prefix-${first#"$prefix"-*Z-}
daily_with_free 46
is "a crowded disk keeps the snapshots of both attempts" "$status $(find "$state" -name '*-upgrade-*' | wc -l)" "0 2"
snapshot check "$root/share/${first##*/}.sealed" --key "$dir/key"
exits "the daily run adds a missing copy, also under a former name" 0
must umount "$state" "$root/share"
snapshot save --daily --root "$root"
expect "the empty mount point does not get the copy" 'share is no longer mounted'
mv "$root/etc/kubernetes/manifests/etcd.yaml" "$dir/"
snapshot save --daily --root "$root"
exits "no etcd here" 0
expect "... nothing is made" 'Skipped the snapshot: etcd does not run'
mv "$dir/etcd.yaml" "$root/etc/kubernetes/manifests/"

# An etcd that is somebody else's: by command alone.
ext=$dir/ext
mkdir -p "$ext/ext"
cp "$etcd_pki/ca.crt" "$etcd_pki"/healthcheck-client.* "$ext/ext/"
master_config host9 172.18.0.154 'address: 172.18.0.192/22, interface: eth0' >"$dir/ext.yaml" \
	'etcd: { external: { endpoints: ["https://127.0.0.1:2379"], caFile: /ext/ca.crt, certFile: /ext/healthcheck-client.crt, keyFile: /ext/healthcheck-client.key } }'
out=$("$triarch" init --root "$ext" --config "$dir/ext.yaml" --apiserver-advertise-address 172.18.0.154 2>&1) || bad "init with an external etcd" "$out"
snapshot save "$dir/e" --root "$ext"
exits "an external etcd" 0
snapshot check "$dir/e"
exits "... it is whole" 0
out=$(tar --zstd -tf "$dir/e")
expect "... with what the API server opens etcd by" '^files/ext/healthcheck-client.key$'
snapshot save --daily --root "$ext"
expect "... not every day" 'Skipped the snapshot: etcd is external'

# A disk that is full; a run that is killed.
mkdir "$dir/small"
mount -t tmpfs -o size=3m small "$dir/small"
snapshot save "$dir/small/a" --root "$root"
exits "the disk is full" 1
expect "... and that is said" "small/a: failed to write: No space left on device; no partial file was left behind"
out=$(ls -A "$dir/small" | wc -l)
expect "... nothing is left" '^0$'
for signal in KILL TERM; do
	"$triarch" snapshot save "$dir/k" --root "$root" >/dev/null 2>&1 &
	while kill -0 $! 2>/dev/null && [ ! -s "$dir/.k.triarch" ]; do :; done
	kill -$signal $! 2>/dev/null
	wait $! 2>/dev/null
	if [ ! -e "$dir/k" ]; then ok "killed by SIG$signal: it has no name"; else ok "it was faster than SIG$signal"; fi
	[ $signal = KILL ] || [ ! -e "$dir/.k.triarch" ] || bad "SIG$signal" "it has left a part"
	snapshot save "$dir/k" --root "$root" --force
	exits "... and once more" 0
	out=$(ls -A "$dir" | grep -c triarch)
	expect "... nothing is left of the first" '^0$'
	snapshot check "$dir/k"
	exits "... it is whole" 0
	rm "$dir/k"
done

# One of two members: no quorum.
etcd_ctl member add host2 --peer-urls=https://127.0.0.1:2580 >/dev/null
out=$(etcd_ctl --command-timeout 1s put /registry/b two 2>&1)
expect "no quorum" 'Error|deadline|timed out'
snapshot save "$dir/q" --root "$root"
check "saved without a quorum, with a warning" exited 0 'is doubtful: the etcd member had no quorum'
snapshot check "$dir/q"
check "the check repeats it" exited 0 'verdict +doubtful'
run "$triarch" recover --root "$dir/empty" --from "$dir/q" --lost 127.0.0.1
expect "a recovery says what may be missing" 'writes since the member was cut off are missing'
must mount -t tmpfs share "$root/share"
snapshot save --daily --root "$root"
check "the day has failed" exited 1 '\.doubtful\.tar\.zst: the snapshot is doubtful'
is "the name of its copy warns too" "$(count "$root/share" .doubtful.)" 1
