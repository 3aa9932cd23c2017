#!/bin/bash
# What fails, and where the address is then: three agents with the defaults (the sealed transport, the lease of a
# majority), a client, and an observer that follows the address in all kernels from the first case to the last. Owners
# end, die, freeze, are cut off, suspended and robbed of the address. One line for each case, with what was measured.
#
# usage: test_vrrp_sealed.sh [CASE...]    (default: all, in three groups of hosts at once)    KEEP=1: keep the logs
# Level: ci, timed
. "$(dirname "$0")/agents.sh"
. "$here/sealed.sh"
needs curl openssl python3
isolate "$@"
[ $# -gt 0 ] || {
	side_by_side "start terminated power_loss killed guard" "cut minority frozen thawed_early connections" "repair dad link suspended"
	exit
}
vips=(10.77.0.100 fd77::100)
lasted=

# Its clock that counts a suspend is ahead by what is in $dir/aI/shift.
begin_agent() { # I
	head -c 8 /dev/zero >"$dir/a$1/shift"
	LD_PRELOAD=$(realpath "$BUILD/tests/clockshift.so") TRIARCH_CLOCK=boottime TRIARCH_CLOCK_SHIFT=$dir/a$1/shift start_agent $1
}
logs() { grep -Eq -- "$2" "$dir/a$1/log"; }                                              # I PATTERN
became() { field_is $1 '[(e["to"], e["reason"]) for e in s["history"] if e["what"] == "state"][-1]' "$2"; } # I ('STATE', 'REASON'), last
dies() { kill -KILL ${agent[$1]}; wait_for 5 gone ${agent[$1]}; } # I

case_start() {
	local i v lease locked policy role
	for v in ${vips[@]}; do owner_is $owner $v && wait_for 3 reaches 4 $v || bad "$v" "owners: $(owners $v); it does not answer"; done
	ok "three agents, one owner of both addresses, which answer" "n$owner"
	for i in $hosts; do
		role="'active' if m['name'] == 'n$owner' else 'backup'"
		wait_for 5 field_is $i "len(s['members']), all((m['role'], m['class'], m['generation'], m['keyID']) == ($role, 'healthy', 1, 1) for m in s['members'])" "3 True" &&
			wait_for 5 field_is $i "s['vip']['ownerName'], s['vip']['majority'], s['vip']['promisedTo']" "n$owner 2 n$owner" || bad "status of n$i" "$(field $i 's["members"], s["vip"]')"
	done
	lease=$(field $owner 's["vip"]["leaseMs"]')
	[ "$lease" -gt 50 ] && [ "$lease" -le 294 ] && ok "each one's status shows every member, and the owner's its lease" "$lease ms left" || bad lease "$lease"
	ip -n h$owner -o addr show dev eth0 to ${vips[0]} | grep -Eq 'valid_lft [1-6]sec' && ok "the kernel has the address for six seconds at most" ||
		bad lifetime "$(ip -n h$owner addr show dev eth0 to ${vips[0]})"
	locked=$(awk '$1 == "VmLck:" { print $2 }' /proc/${agent[$owner]}/status)
	policy=$(chrt -p ${agent[$owner]} 2>&1 | head -n 1)
	[ "$locked" -gt 0 ] && [[ $policy == *SCHED_RR* ]] && ok "memory locked, a real-time policy" "$locked KiB,${policy##*:}" || bad timeliness "$locked KiB locked, $policy"
}

ends() { # sets lasted, from losing the address to the next one's having it
	local from lost
	settle
	old=$owner from=$(now)
	stop_agent $old
	wait_for 3 taken || return
	lost=$(passed "del $old" $from)
	lasted=$(between $lost "$(passed "add [^$old]" $from)")
	owner=$(owners)
	wait_for 2 became ${owner% } "('active', 'named as successor')" && below "$lasted" 50
}
case_terminated() { judged ends && ok "SIGTERM: the successor that it names has the address" "$lasted ms after it left" || bad SIGTERM "n$old -> $(owners): ${lasted:-?} ms"; }

loses_power() {
	local from i
	for i in $hosts; do ip -n h0 link show port$i &>/dev/null || plug $i; done # if the measurement is repeated
	settle
	old=$owner from=$(now)
	ip -n h0 link del port$old # no frame of it any more, and no address, at one moment: as good as no power
	dies $old
	wait_for 3 taken || return
	lasted=$(between "$(passed "del $old" $from)" "$(passed "add [^$old]" $from)")
	below "$lasted" 500
}
silent() { field_is ${owner% } '[(m["session"], "class" in m) for m in s["members"] if m["name"] == "n'$old'"]' '[(False, False)]'; }
case_power_loss() {
	local from
	judged loses_power && ok "power loss: the next one has it when the lease has ended" "after $lasted ms" || bad "power loss" "owners: $(owners), after ${lasted:-?} ms"
	owner=$(owners)
	wait_for 6 silent && ok "its status: who is silent has no session and no class" || bad "a silent member" "$(field ${owner% } 's["members"]')"
	from=$(now)
	plug $old
	settle
	! happened '[123]' $from && ok "the node returns: the address stays" "n$owner" || bad return "$(tail -n 3 "$dir/observer")"
}

case_killed() {
	local from gone
	old=$owner from=$(now)
	dies $old
	wait_for 5 taken && gone=$(between $from "$(passed "del $old" $from)") && below "$gone" "$(between $from "$(passed "add [^$old]" $from)")" &&
		ok "kill -9 of the main process: the cleaner removes the VIP before the takeover" "$gone ms" || bad cleaner "$(tail -n 4 "$dir/observer")"
	settle
	old=$owner from=$(now)
	excuse $old
	pkill -KILL -P ${agent[$old]} # the cleaner
	dies $old
	wait_for 9 taken || { bad "kill -9" "owners: $(owners)"; return; }
	gone=$(between $from "$(passed "del $old" $from)")
	[ "$gone" != '?' ] && ok "kill -9: taken over after $(between $from "$(passed "add [^$old]" $from)") ms" "the kernel let the old one go after $gone ms" ||
		bad "kill -9" "n$old keeps the address"
}

case_cut() {
	local from lost
	old=$owner from=$(now)
	ip -n h0 link set port$old nomaster # carrier stays: nobody can know
	wait_for 3 taken || bad "cut off" "owners: $(owners)"
	lost=$(passed "del $old" $from)
	field_is $old 's["vip"]["state"]' backup || bad "cut off" "it says $(field $old 's["vip"]["state"]')"
	owner=$(owners)
	ip -n h0 link set port$old master br0
	stays ${owner% } 0.7 && ok "cut off: gives it up, then the others have it; joined again: it stays" \
		"$(between $from "$lost") ms, $(between "$lost" "$(passed "add [^$old]" $from)") ms later" || bad "joined again" "$(tail -n 4 "$dir/observer")"
	settle
	for i in $hosts; do ip -n h0 link set port$i nomaster; done
	wait_for 3 nobody && pause 0.7 && nobody && ok "each on its own: nobody has it" || bad "each on its own" "$(owners)"
	for i in $hosts; do
		wait_for 3 field_is $i 's["vip"]["promisedTo"] == ""' True || bad "n$i reports no expired vote" "$(field $i 's["vip"]')"
	done
	for i in $hosts; do ip -n h0 link set port$i master br0; done
	settle
	ok "together again: one owner" "n$owner"
}

case_minority() {
	dies $other
	stays $owner 0.7 && ok "two of three: it stays" || bad "two of three" "$(tail -n 3 "$dir/observer")"
	dies $third
	wait_for 3 nobody && pause 0.7 && nobody && ok "one of three: given up" || bad "one of three" "$(owners)"
	begin_agent $other
	wait_for 5 one_owner && ok "two again: one owner" "n$(owners)" || bad "two again" "$(owners)"
}

case_frozen() {
	local from gone late
	old=$owner from=$(now)
	excuse $old
	kill -STOP $(</proc/${agent[$old]}/task/${agent[$old]}/children) ${agent[$old]} # with its cleaner
	wait_for 5 taken || bad frozen "owners: $(owners)"
	gone=$(between $from "$(passed "del $old" $from)")
	late=$(stalled $from busy) || late=0
	owner=$(owners)
	kill -CONT ${agent[$old]}
	wait_for 3 field_is $old 's["vip"]["state"]' backup && stays ${owner% } 0.7 && below "$gone" $((2600 + late)) &&
		ok "SIGSTOP: taken over after $(between $from "$(passed "add [^$old]" $from)") ms" "the cleaner removed the frozen one's after $gone ms; thawed: without it" ||
		bad frozen "n$old had it for $gone ms; $(tail -n 3 "$dir/observer"); $(tail -n 3 "$dir/a$old/log")"
}

thaws_early() { # sets lasted, for which it still has the address
	local from
	settle
	old=$owner from=$(now)
	excuse $old
	kill -STOP ${agent[$old]}
	wait_for 5 happened "add [^$old]" $from || return
	from=$(now)
	kill -CONT ${agent[$old]}
	wait_for 3 taken || return
	lasted=$(between $from "$(passed "del $old" $from)")
	below "$lasted" 50
}
case_thawed_early() { judged busy thaws_early && ok "thawed while it still had the address: gone" "after $lasted ms" || bad "thawed early" "after ${lasted:-?} ms, owners: $(owners)"; }

# The main thread hangs, as in a handler that waits for something: then the guard thread alone keeps the lease.
case_guard() {
	local from freezer
	old=$owner from=$(now)
	python3 "$here/freeze.py" ${agent[$old]} >"$dir/frozen" 2>&1 &
	freezer=$!
	wait_for 5 grep -q . "$dir/frozen"
	wait_for 5 taken || bad guard "owners: $(owners); $(cat "$dir/frozen")"
	kill $freezer
	wait $freezer 2>/dev/null
	wait_for 3 field_is $old '[(v["state"], v["guardRemovals"] > 0) for v in s["vips"]]' "[('backup', True)]" && ! happened "add $old" $from &&
		ok "the main thread hangs: the guard thread removes the address" "$(between "$(at "del $old" $from)" "$(at "add [^$old]" $from)") ms before another has it" ||
		bad guard "$(field $old 's["vip"]'); $(tail -n 3 "$dir/observer")"
}

robbed() { # sets lasted, for which it was gone
	local from
	settle
	from=$(now)
	printf 'addr del %s dev eth0\n' ${vips[0]}/32 ${vips[1]}/128 | ip -n h$owner -batch - || return
	lasted=$(between "$(passed "del $owner" $from)" "$(passed "add $owner" $from)")
	wait_for 3 owner_is $owner ${vips[1]} && logs $owner 'restored the VIP .*, which was missing from eth0' && below "$lasted" 50
}
copied() { # sets lasted, for which a backup had it, too
	local from
	settle
	excuse $other
	from=$(now)
	printf 'addr add %s dev eth0\n' ${vips[0]}/24 ${vips[1]}/64 | sed '/:/s/$/ nodad/' | ip -n h$other -batch - || return
	lasted=$(between "$(passed "add $other" $from)" "$(passed "del $other" $from)")
	wait_for 3 owner_is $owner && wait_for 3 owner_is $owner ${vips[1]} && logs $other "${vips[0]}, which was added to eth0 outside of triarch with prefix length /24" && below "$lasted" 50
}
case_repair() {
	judged robbed && ok "deleted by hand: put back" "after $lasted ms" || bad "deleted by hand" "after ${lasted:-?} ms; $(tail -n 3 "$dir/a$owner/log")"
	judged copied && ok "added to a backup by hand: removed" "after $lasted ms" || bad "added by hand" "after ${lasted:-?} ms; $(tail -n 3 "$dir/a$other/log")"
}

# Somebody puts it there with duplicate address detection, which fails as another host has it.
usable() { omits 'tentative|dadfailed' ip -n h$owner -6 addr show dev eth0 to ${vips[1]}; }
repairs() { in_ns $owner curl -s http://127.0.0.1:7645/metrics | awk '/^triarch_vrrp_address_repaired_total/ { print $NF }'; }
repaired() { [ "$(repairs)" -gt $1 ]; } # THAN
duplicated() {
	local before from stopped
	settle
	before=$(repairs)
	ip -n h4 addr add ${vips[1]}/128 dev eth0 nodad
	from=$(now)
	kill -STOP ${agent[$owner]}
	printf 'addr %s %s/128 dev eth0\n' del ${vips[1]} add ${vips[1]} | ip -n h$owner -batch - # before its lease ends
	kill -CONT ${agent[$owner]}
	stopped=$(between $from "$(now)")
	wait_for 3 repaired $before
	set -- $?
	ip -n h4 addr del ${vips[1]}/128 dev eth0
	# Only a slow machine stops it for so long that its lease ends meanwhile.
	below "$stopped" 100 || ! happened "add [^$owner]" $from || excuse $owner $from
	[ $1 = 0 ]
}
case_dad() {
	judged busy duplicated && wait_for 3 owner_is $owner ${vips[1]} && usable && wait_for 5 reaches 4 ${vips[1]} &&
		ok "added with duplicate address detection: put back without" || bad "duplicate address detection" "$(ip -n h$owner -6 addr show dev eth0); $(tail -n 3 "$dir/a$owner/log")"
}

case_link() {
	local from
	old=$owner from=$(now)
	ip -n h0 link set port$old down
	wait_for 3 taken && wait_for 2 became $old "('initialize', 'link down')" && field_is $old 's["class"]' failed && ok "no carrier: taken over" "$(between "$(passed "del $old" $from)" "$(passed "add [^$old]" $from)") ms after it was removed" ||
		bad "no carrier" "$(owners); $(tail -n 2 "$dir/a$old/log")"
	ip -n h0 link set port$old up
	from=$(now)
	settle
	ip -n h$old link del eth0
	wait_for 5 field_is $old 's["vip"]["linkUp"]' False || bad "interface deleted" "not seen"
	plug $old
	settle
	! happened '[123]' $from && ok "back, and its interface made anew: a member each time, nothing moves" || bad "interface made anew" "$(tail -n 3 "$dir/observer")"
}

# The clock that counts a suspend jumps by a minute, as it does when a machine wakes up.
case_suspended() {
	local from
	old=$owner from=$(now)
	printf '\0\x58\x47\xf8\x0d\0\0\0' | dd of="$dir/a$old/shift" conv=notrunc status=none
	wait_for 3 logs $old 'the machine was suspended' && wait_for 3 taken || bad suspended "$(owners); $(tail -n 3 "$dir/a$old/log")"
	lasted=$(between "$(passed "del $old" $from)" "$(passed "add [^$old]" $from)")
	settle
	ok "resumed from a suspend: removes the address at once, begins anew" "n$owner has it $lasted ms later"
}

# From a client on the owner to a service there, both with the address as their own: when it goes, nobody else would tell them.
case_connections() {
	local client
	in_ns $owner python3 "$here/connections.py" 6443 ${vips[@]} >"$dir/connections" 2>&1 &
	client=$!
	wait_for 10 grep -qs connected "$dir/connections" || { bad connections "$(cat "$dir/connections")"; return; }
	ctl $owner vip move >/dev/null
	wait $client
	[ "$(grep -c '^ended' "$dir/connections")" = 2 ] && grep -q '^listens' "$dir/connections" && ok "both connections of the lost addresses end, the service still listens" \
		"$(sort -u "$dir/connections" | grep ended)" || bad connections "$(cat "$dir/connections")"
}

build_hosts 4
hosts="1 2 3"
make_key "$dir/vip.key"
for i in $hosts; do configure_default $i </dev/null; done
observe ${vips[0]} $hosts || { echo "FAILED  no observer: $(cat "$dir/observer")"; exit 1; }
for case; do
	settle
	"case_$case"
done
never_two
