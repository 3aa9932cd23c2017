#!/bin/bash
# What upkeep asks of a full etcd, by the gateway (member 1) and by gRPC (member 2), and what it forgets of a removed master.
# ETCD=PROGRAM takes another etcd. tests/lab/test_space.sh has whole masters.
# Level: ci, untimed
set -u
. "$(dirname "$0")/alone.sh"
needs etcd etcdctl curl
alone "$@"
url() { echo "http://127.0.0.$1:2379"; }
care() { out=$("$(dirname "$client")/etcdcare" "$(url "$1")" "${@:2}"); }
must() { care "$@" || bad "$*" "$out"; }
says() { care "$1" space && [[ $out =~ $2 ]]; }
comes() { until_ok 60 says "$2" "$3"; expect "$1" "$3"; } # TEXT MEMBER PATTERN
ctl() { out=$(ETCDCTL_API=3 etcdctl --command-timeout 30s --endpoints "$(url 1)" "$@" 2>&1); }
raise() { curl -s -o /dev/null "$(url 1)/v3/maintenance/alarm" -d "{\"action\": \"ACTIVATE\", \"memberID\": \"7\", \"alarm\": \"$1\"}"; }
is_refused() { ! ctl put /fill <"$dir/value" && [[ $out = *"space exceeded"* ]]; }
is_handed_on() { care "$1" lead-by "$(url "$2")" || { care "$2" lead-by "$(url "$1")"; false; }; }

head -c 900000 /dev/zero | tr '\0' x >"$dir/value"
for n in 1 2; do
	"${ETCD:-etcd}" --name m$n --data-dir "$dir/m$n" --listen-client-urls "$(url $n)" --advertise-client-urls "$(url $n)" \
		--listen-peer-urls http://127.0.0.$n:2380 --initial-advertise-peer-urls http://127.0.0.$n:2380 \
		--initial-cluster m1=http://127.0.0.1:2380,m2=http://127.0.0.2:2380 --quota-backend-bytes 4194304 \
		--enable-grpc-gateway=$((n == 1)) >"$dir/etcd$n.log" 2>&1 &
done
until_ok 60 ctl put /triarch/upkeep/turn '{"number": 3, "node": "a", "id": "0000000000000001", "boot": "", "step": "command",
	"stops": "machine", "since": 0, "held": true, "refuted": []}'
for key in {node,leaves}/{a,ab}; do
	until_ok 60 ctl put /triarch/upkeep/$key '{}'
done
must 1 forget b
must 1 holder
expect "the turn of another stays" '^a$'
must 1 forget a
must 1 forget a
must 1 holder
expect "that of a removed master is free" '^nobody$'
ctl get --prefix --keys-only /triarch/upkeep/
out=$(xargs <<<"${out//\/triarch\/upkeep\//}")
expect "and only its records are gone" '^leaves/ab node/ab turn$'

out=$(for _ in {1..100}; do care 2 holder; echo "$out"; done | sort -u | xargs)
expect "by gRPC no answer is lost, however early it comes" '^nobody$'

for n in 1 2; do
	until_ok 60 is_refused
	raise NOSPACE # of a member that is none any more
	comes "member $n tells its quota and the alarm" $n '^quota=4194304 MiB=[1-9].* full=1 .* problem=$'
	until_ok 60 is_handed_on $n $((3 - n)) && ok "it hands the leadership on" || bad "leadership" "$out"
	ctl del /fill
	must $n compact
	must $n compact
	must $n defragment
	comes "it shrinks under the alarm" $n 'MiB=0 full=1'
	until_ok 60 eval "care $((3 - n)) defragment && says $((3 - n)) MiB=0"
	until_ok 60 eval "care $n end-nospace && ctl put /after 1"
	expect "and ends it" '^OK$'
done

raise NOSPACE
raise CORRUPT
must 1 end-nospace
comes "CORRUPT stays" 1 'full=0 .*CORRUPT'
exit $failed
