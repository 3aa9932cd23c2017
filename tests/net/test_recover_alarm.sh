#!/bin/bash
# A real etcd of two members with a CORRUPT alarm: recover and snapshot save report it, and recover prefers the other
# member's disk. In the full case, a snapshot in progress is visible to the defragmentation, which in turn makes a snapshot wait.
# Level: ci, untimed
# Case full: long, untimed
. "$(dirname "$0")/fixture.sh"
needs etcd etcdctl curl flock
isolate "$@"
root=$dir/m pki=$dir/m/etc/kubernetes/pki/etcd data=$dir/m/var/lib/etcd self=172.18.0.154 peer=172.18.0.155 plain=http://127.0.0.1:2479
ip address add $self/32 dev lo
ip address add $peer/32 dev lo
mkdir_tmpfs "$root"
"$triarch" init --root "$root" --vip 172.18.0.192/22 --interface eth0 --node-name host1 --apiserver-advertise-address $self >/dev/null || exit 1

start() { # NAME ADDRESS DATA CLIENT-URLS
	start_etcd "$1" "$2" --data-dir "$3" --{listen,advertise}-client-urls="$4" --heartbeat-interval 50 --election-timeout 500 \
		--initial-cluster host1=http://$self:2380,host2=http://$peer:2380 --cert-file "$pki/server.crt" --key-file "$pki/server.key"
}
ctl() { etcd_port=${port:-2479} run etcd_ctl "$@"; }
in_tree() { must "$triarch" "$@" --root "$root"; }
sends() { out=$("$BUILD/tests/etcdcare" $plain sending) && [ "$out" = "$1" ]; }
waits_for_lock() { grep -q -- "-> FLOCK .* $1 " /proc/locks; }

start host1 $self "$data" https://127.0.0.1:2379,$plain
start host2 $peer "$dir/host2" http://127.0.0.1:2579
etcd_port=2479 await_etcd
ctl put /registry/pods/a x
if is_case full; then
	head -c 1400000 /dev/urandom >"$dir/value"
	for i in {1..20}; do ctl put "/registry/pods/$i" <"$dir/value"; done

	# The reader of the pipe takes nothing, so the snapshot cannot end.
	sends no
	expect "no snapshot is in progress" '^no$'
	mkfifo "$dir/pipe"
	exec 3<>"$dir/pipe"
	"$triarch" snapshot save - --root "$root" >"$dir/pipe" 2>/dev/null 3>&- &
	saver=$!
	wait_for 60 sends yes
	expect "etcd's metrics show a snapshot in progress" '^yes$'
	out=$(flock --nonblock --exclusive "$data/member" echo free || echo held)
	expect "the snapshot holds the lock that a defragmentation needs" '^held$'
	exec 3>&-
	wait $saver
	wait_for 60 sends no
	expect "an aborted snapshot no longer counts" '^no$'

	flock --exclusive "$data/member" cat "$dir/pipe" &
	exec 3>"$dir/pipe" # returns when cat runs, that is, with the lock held
	"$triarch" snapshot save "$dir/late" --root "$root" >/dev/null 3>&- &
	saver=$!
	wait_for 60 waits_for_lock $saver || bad "a snapshot waits for a defragmentation"
	exec 3>&-
	wait $saver || bad "the snapshot is taken after the defragmentation"
fi

ctl get none -w fields
id=$(sed -n 's/^"MemberID" : //p' <<<"$out")
curl -s -o /dev/null -d "{\"action\": \"ACTIVATE\", \"alarm\": \"CORRUPT\", \"memberID\": \"$id\"}" $plain/v3/maintenance/alarm
second_knows() { port=2579 ctl endpoint status && [[ $out = *CORRUPT* ]]; }
wait_for 60 second_knows || bad "the alarm reaches the second member" "$out"

run "$triarch" snapshot save --daily --root "$root"
expect "snapshot save reports the alarm" 'is doubtful: etcd had a CORRUPT alarm'
daily=$(echo "$root"/var/lib/triarch/snapshots/*.tar.zst)
for day in {1..8}; do touch "${daily%-*}-2020010${day}T000000Z.tar.zst"; done
mv "$daily" "$dir/daily"
run "$triarch" snapshot save --daily --root "$root"
out=$(find "${daily%/*}" -name '*.tar.zst' | wc -l)
expect "... and removes no earlier snapshot" '^9$'
signal=TERM stop host1 host2

own='CORRUPT alarm for host1\. This data comes from that member'
in_tree recover --check
expect "recover --check reports the alarm" "$own"
in_tree recover --check -o json
expect "... in JSON, too" "$own"
in_tree recover --check --from "$dir/daily"
expect "... and of a snapshot" "$own"
in_tree recover --check --from "$data/member/snap/db"
expect "... and of a database whose member is unknown" 'CORRUPT alarm for host1\. If this data'
in_tree recover --lost host2 --disk "$dir/host2"
expect "recover takes the other member's disk" "^$dir/host2: etcd member data"
expect "... and says why" "warning: $data is not used: etcd raised a CORRUPT alarm"
