#!/bin/bash
# What a host that is no member can do to a group over protocol 112, which authenticates nobody: three agents, a
# stranger beside them. What is malformed must change nothing; what is well-formed is believed, as the RFC wants, and
# must cost no more than docs/vrrp.md says (section "Forged packets"). A is the interval, L = max(2 A, 1 s) what a
# learned interval is cut to.
#
# Each attack has a group of its own in each version and family, so that all of them are made at once. Who has the
# addresses is read from the kernels.
#
# usage: test_hostile_ip.sh     KEEP=1: keep the logs
# Level: long, exclusive
. "$(dirname "$0")/groups.sh"
needs curl python3
flood=$BUILD/tests/flood
isolate "$@"

ranks="250 230 210"
lower=240 # than the owner's, higher than the next one's
L=1000 next=40
declare -A attack=()
groups_for() { # ATTACK VERSION,FAMILY...
	local kind
	for kind in ${@:2}; do
		group $next ${kind#*,} ${kind%,*} "$ranks" "preempt: always"
		attack[$next]=$1
		next=$((next + 1))
	done
}
of() { local v; for v in "${groups[@]}"; do [ ${attack[$v]} != $1 ] || echo $v; done; } # ATTACK: its groups
interval_of() { [ ${version[$1]} = 2 ] && echo 1000 || echo 200; }                      # VRID

lines_of() { # VRID: its attack, as hostile.py reads it
	local v=$1 vips to A owner=10.77.0.1 stranger=10.77.0.99
	[ ${family[$v]} = 4 ] || owner=fe80::1 stranger=fe80::bad
	A=$(interval_of $v)
	vips_of $v
	to="$v ${version[$v]} ${vips[0]},${vips[1]}"
	case ${attack[$v]} in
	malformed) echo "$to spoilt" ;;
	own-address) echo "$to advert:254:$A src=$owner" ;;
	lower) printf "$to %s\n" advert:$lower:$A $([ ${version[$v]} = 2 ] || echo advert:$lower:40950 advert:$lower:$A:$stranger) ;;
	death) echo "$to advert:$lower:40950" ;;
	highest) echo "$to advert:255:$A" ;;
	highest-slow) echo "$to advert:255:40950" ;;
	highest-often) echo "$to advert:255:$A every=0.3 for=3" ;;
	zero) echo "$to advert:0:$A" ;;
	zero-by-owner) echo "$to advert:0:$A src=$owner" ;;
	replayed) echo "$to advert:250:$A src=$owner every=0.05 for=2" ;;
	esac
}
hostile() { in_ns 4 "$here/hostile.py" "$@" eth0; }
hit() { local v; for v; do lines_of $v; done | hostile >"$dir/sent" || fail "cannot send"; } # VRID...

# From then on, by the worse of a group's two addresses; sets none, double (ms without an owner, with two) and changes.
measure() { # VRID FROM_MS
	local vips
	vips_of $1
	read -r none double changes < <(awk -v from=$2 -v to="$(now)" -v one=${vips[0]} -v other=${vips[1]} '
		function pass(a, at) { lasted[a, n[a] + 0] += at - since[a]; since[a] = at }
		function worse(a, b) { return a > b ? a : b }
		BEGIN { since[one] = since[other] = from }
		$2 == "has" && $3 in since && $1 <= to {
			if ($1 > from) { pass($3, $1); changes[$3]++ }
			n[$3] = $4 == "-" ? 0 : split($4, hosts, ",") > 1 ? 2 : 1
		}
		END {
			pass(one, to); pass(other, to)
			printf "%.0f %.0f %d\n", worse(lasted[one, 0], lasted[other, 0]), worse(lasted[one, 2], lasted[other, 2]),
				worse(changes[one] + 0, changes[other] + 0)
		}' "$dir/witness")
}
# The bounds are said in A and L. What held is kept until all has.
bounded() { # TEXT ATTACK FROM_MS MAX-NONE MAX-DOUBLE
	local v A most=0 most_double=0
	for v in $(of $2); do
		A=$(interval_of $v)
		measure $v $3
		[ $none -le $(($4)) ] && [ $double -le $(($5)) ] || {
			why="$1, version ${version[$v]}, IPv${family[$v]}: $none ms without an owner (bound $(($4))), $double ms with two (bound $(($5)))"
			return 1
		}
		[ $none -le $most ] || most=$none
		[ $double -le $most_double ] || most_double=$double
	done
	held+=("$(printf '%-54s none for %4s ms (bound %s), two for %2s ms (bound %s)' "$1" $most "$4" $most_double "$5")")
}
tell() { printf 'ok      %s\n' "${held[@]}"; held=(); }

ones() { now_has 1 "${groups[@]}"; }
begin() { # with the groups that there are
	local i
	for i in 1 2 3; do configure $i; done
	for i in 1 2 3; do start_agent $i; done
	await 20 ones || fail "the first one has not all"
	rest 1
	await 5 ones || fail "the first one does not keep them"
}
notices() { grep -c ' dropped: \| advertises ' "$dir/$1"; } # HOST

case=start
build_hosts 4
start_witness 1+ 2+ 3+ || fail "no witness"
for name in malformed own-address lower highest highest-often zero zero-by-owner replayed; do groups_for $name 3,4 3,6 2,4; done
for name in highest-slow death; do groups_for $name 3,4 3,6; done
begin

# --- all but the last at once
moved() { # the owner gave way: the attack came through
	local v
	for v in $(of highest) $(of highest-slow) $(of highest-often); do
		measure $v $from
		[ $changes -ge 2 ] || { why="$v: nobody believed it"; return 1; }
	done
}
attacked() {
	local from ended v targets=()
	held=() why="the owner does not come back"
	await 15 ones || return
	for v in "${groups[@]}"; do [ ${attack[$v]} = death ] || targets+=($v); done
	from=$(now)
	hit "${targets[@]}"
	ended=$(now)
	await 15 ones || return
	rest 1
	ones || return
	moved &&
		bounded "malformed packets" malformed $from 0 0 &&
		bounded "from the owner's own address" own-address $from 0 0 &&
		bounded "lower than the owner, 40.95 s, other addresses" lower $from 0 0 &&
		bounded "priority 255 once" highest $from "4 * A" "A / 2" &&
		bounded "priority 255 once, 40.95 s" highest-slow $from "4 * L" "A / 2" &&
		bounded "priority 255 every 0.3 s, after its end" highest-often $ended "4 * A" "A / 2" &&
		bounded "priority 0 in its own name" zero $from 0 A &&
		bounded "priority 0 in the owner's name" zero-by-owner $from 0 A &&
		bounded "the owner's own advertisements played again" replayed $from 0 0
}
case="one stranger"
judged attacked || fail "$why"
tell
case="what they said of it"
for i in 1 2 3; do
	n=$(grep -c ' dropped: ' "$dir/$i")
	[ $n -ge 15 ] && [ $n -le 80 ] || fail "n$i told of $n packets"
	kinds=$(sed -n 's/.* dropped: //p' "$dir/$i" | sort -u | wc -l)
	[ $kinds -ge 8 ] || fail "n$i told of $kinds kinds"
done
ok "$case" "each kind once: $n lines for $(cat "$dir/sent") packets"

# --- a lower one says 40.95 s, and the owner dies before it can answer: the others have learned to wait
died=
dies() {
	local from v input attacker
	held=() why="the owner does not come back"
	if [ -n "$died" ]; then
		plug 1
		kill -CONT ${pid[1]}
		await 60 ones || return # nothing is judged yet: it is to be as before
	fi
	died=yes why="nobody takes over"
	# Ready to send: the others take over three intervals after the owner's last word, if that is not heard first.
	: >"$dir/sent"
	exec {input}> >(hostile >"$dir/sent")
	attacker=$!
	for v in $(of death); do lines_of $v; done >&$input
	echo >&$input
	await 10 test -s "$dir/sent" || return
	from=$(now)
	kill -STOP ${pid[1]}
	exec {input}>&-
	wait $attacker && grep -q '^[0-9]' "$dir/sent" || { why="nothing was sent"; return 1; }
	ip -n h0 link del port1 # with its address, as good as no power
	await 10 now_has 2 $(of death) || return
	bounded "40.95 s by a lower one, and the owner dies" death $from "4 * L" 0 && [ $none -gt 1000 ] || { why="${why:-nobody believed it}"; return 1; }
}
case="the owner dies"
judged dies || fail "$why"
tell

# --- floods, half of the packets IPv6. Whoever is flooded may lose advertisements: the owner may change, but an hour of it
# fills no journal, and when it ends there is the owner again.
for i in 1 2 3; do end_agent $i KILL; done
plug 1
groups=()
groups_for flood 3,4 3,6
begin
sent() { in_ns 1 curl -s http://127.0.0.1:7645/metrics | awk '/^triarch_vrrp_sent_total/ { n += $NF } END { print n + 0 }'; }
first=$(chrt --rr 50 true 2>/dev/null && echo "chrt --rr 50") # a stranger does not wait until the routers have had a processor
flooded() { # KIND
	local v vips from before lines
	await 15 ones || { why="the owner does not come back"; return 1; }
	for v in "${groups[@]}"; do vips_of $v; echo "$v 3 ${vips[0]},${vips[1]} $1"; done | hostile --frame >"$dir/frames"
	mark
	before=$(sent) from=$(now)
	rate=$(in_ns 4 $first "$flood" eth0 "$dir/frames" 100000 2 | awk '{ printf "%.0f", $1 / $2 }')
	await 20 ones || { why="the owner does not come back"; return 1; }
	none=0 double=0 text=
	for v in "${groups[@]}"; do measure $v $from; text+="; IPv${family[$v]}: none for $none ms, two for $double ms"; done
	answers=$(($(sent) - before))
	lines=$(($(cat "$dir"/[123] | wc -l) - ${marked[1]} - ${marked[2]} - ${marked[3]}))
	why="$answers advertisements by the owner, $lines lines in the journals$text"
	[ $answers -gt 0 ] && [ $answers -le 1000 ] && [ $lines -le 60 ] && { [ $1 != vrid ] || [ "$none $double" = "0 0" ]; }
}
for kind in checksum vrid advert:100:200; do
	case="flood of $kind"
	judged flooded $kind || fail "$why"
	ok "$case, $rate/s" "$why"
done
