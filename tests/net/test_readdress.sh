#!/bin/bash
# Three real etcd members are killed and get new peer URLs in their files. Writes that are only in the WAL of a majority survive.
# ETCD names another etcd than Debian's. The full case adds a second move, with Raft snapshots and several WAL files.
# Level: ci, untimed
# Case full: long, untimed
. "$(dirname "$0")/fixture.sh"
needs etcd etcdctl
isolate "$@"
address=('' 10.0.0.1 10.0.0.2 10.0.0.3) written=0

ctl() { etcd_address=${address[$1]} etcd_ctl "${@:2}" 2>&1; } # MEMBER WORD...

start() { # OPTION...
	local i corrupt_check=--feature-gates=InitialCorruptCheck=true

	[[ $("${ETCD:-etcd}" --version) != *"Version: 3."[45].* ]] || corrupt_check=--experimental-initial-corrupt-check
	for i in 1 2 3; do
		ip address replace "${address[i]}/32" dev lo
		start_etcd "m$i" "${address[i]}" "$corrupt_check" "$(initial_cluster m http://10.0.0. 1 2 3)" "$@"
	done
	for i in 1 2 3; do etcd_address=${address[i]} await_etcd; done
}

put() { ctl 2 put "$1" <"$2"; }

write() { # COUNT BYTES
	head -c "$2" /dev/zero | tr '\0' x >"$dir/value"
	for _ in $(seq "$1"); do
		wait_for 90 put "key$((++written))" "$dir/value" >/dev/null || exit 1
	done
}

move() { # ADDRESS...
	local i mapping

	mapping=$(printf '%s %s\n' "${address[1]}" "$1" "${address[2]}" "$2" "${address[3]}" "$3")
	for i in 1 2 3; do
		"$BUILD/tests/etcdmove" "/run/etcd/m$i" "$mapping" || exit 1
		ip address delete "${address[i]}/32" dev lo
	done
	address=('' "$@")
}

verify() { # TEXT
	local i

	for i in 1 2 3; do
		out="$(ctl $i get key --prefix --keys-only | grep -c ^key) $(ctl $i member list | cut -d, -f3,4 | sort | xargs)"
		expect "$1: m$i has all keys and the new URLs" \
			"^$written m1, http://${address[1]}:2380 m2, http://${address[2]}:2380 m3, http://${address[3]}:2380\$"
	done
}

# damage MEMBER PYTHON: edits `wal`, the last WAL file, whose records end at `end`.
damage() {
	python3 -c '
import glob, sys
path = max(glob.glob(sys.argv[1] + "/member/wal/*.wal"))
wal, end = bytearray(open(path, "rb").read() + bytes(8192)), 0
while size := int.from_bytes(wal[end:end + 7], "little"):
    end += 8 + size + (wal[end + 7] & 7)
exec(sys.argv[2])
open(path, "wb").write(wal)' "/run/etcd/m$1" "$2"
}

start --backend-batch-interval 1h --strict-reconfig-check=false
id=$(ctl 1 member add former --learner --peer-urls http://192.168.100.101:2380 | awk '/^Member/ { print $2 }')
ctl 1 member remove "$id" >/dev/null || exit 1
stop m1
write 5 10
stop m2 m3
out=$(cat /run/etcd/m?/member/snap/db | grep -ac "key$written")
expect "no database has the last write" '^0$'
damage 2 'wal[end:end + 108] = (4096).to_bytes(8, "little") + b"x" * 100'
move 192.168.100.101 192.168.100.102 192.168.100.103
start --snapshot-count 20
verify "a lagging member, a torn write, and a former member's address"

if is_case full; then
	write 50 1400000
	stop m1 m2 m3
	out=$(cd "/run/etcd/m2/member" && echo snap/* wal/*)
	expect "there are Raft snapshots and two WAL files" '\.snap .*\.wal .*\.wal'
	move 192.168.100.102 192.168.100.101 192.168.100.103
	start
	verify "swapped addresses"
fi

write 1 10
stop m1 m2 m3
damage 1 'wal[wal.index(b"xxxxxxxx")] ^= 1'
damage 2 'wal[20] ^= 1' # the length of the second record
for i in 1 2; do
	out=$("$BUILD/tests/etcdmove" "/run/etcd/m$i" "${address[i]} 10.0.0.$i" 2>&1)
	expect "m$i: a damaged WAL is refused" '\.wal: this file of etcd is damaged'
done

# The command has no --root, so this namespace gets an /etc of its own.
mount -t tmpfs etc /etc && mkdir /etc/triarch || exit 1
kubeadm_config m1 10.0.0.1 'controlPlaneEndpoint: 10.0.0.9' 'etcd: {external: {endpoints: ["http://10.0.0.8:2379"]}}' >/etc/triarch/config.yaml
out=$(printf '\xef\xbb\xbf10.0.0.1 10.1.0.1\r\n' | "$triarch" cluster readdress --dry-run - 2>&1)
out="$? $out"
expect "an external etcd is refused" '^2 .*cannot move a cluster with an external etcd'
