#!/bin/bash
# What commands and configuration ask of agents over the sealed transport. Three with the defaults: the address is moved, and
# nodes stand by. Three with groups of many kinds, an IPv6 transport and a witness: who has which address, and when. Two that
# become three: the key and the list of members. An observer sees that nothing ever has two owners.
# Level: ci, exclusive
. "$(dirname "$0")/agents.sh"
. "$here/sealed.sh"
needs nft openssl python3
isolate "$@"
build_hosts 3
refused() { # WHAT PATTERN I ARGUMENTS
	local what=$1 pattern=$2
	shift 2
	ctl "$@" >"$dir/text" 2>&1
	[ $? = 1 ] && grep -q "$pattern" "$dir/text" && ok "refused: $what" "$(head -n 1 "$dir/text" | cut -c -120)" || bad "$what" "$(cat "$dir/text")"
}

# --- move, from any member
make_key "$dir/vip.key"
for i in $hosts; do configure_default $i </dev/null; done
observe 10.77.0.100 $hosts
settle
# Health reports can arrive before the first lease message, which a move needs too.
wait_for 5 field_is $owner 'sum(p.get("ageMs") is not None for p in s["peers"])' 2 || bad "lease peers" "$(field $owner 's["peers"]')"
version=$(json_of 's["version"]' "$triarch" version -o json)
eventually "the members report their versions" field_is "$other" '[m.get("version") for m in s["members"]].count("'"$version"'")' 3
moved() { # WHAT WHERE-TO I ARGUMENTS: the command returns when it is there
	ctl "${@:3}" >"$dir/text" && $2 && ok "$1" "$(cat "$dir/text")" || bad "$1" "$(cat "$dir/text") $(owners)"
}
moved "vip move on the owner" "owner_is $other" $owner vip move n$other
moved "vip move on a third" "owner_is $owner" $third vip move n$owner
moved "vip move to the best other" "owner_is_not $owner" $third vip move
settle
refused "to a stranger" 'member "n9" does not exist; member list generation [0-9]*: n[123], n[123], n[123]$' $other vip move n9
refused "to who has it" "already" $other vip move n$owner
chmod 666 "$dir/a$owner/agent.sock"
install -m 755 "$triarch" "$dir/triarch" # where everybody may read it
setpriv --reuid 65534 --regid 65534 --clear-groups "$dir/triarch" vip move --socket "$dir/a$owner/agent.sock" >"$dir/text" 2>&1
[ $? = 1 ] && grep -q "only root may" "$dir/text" && ok "refused: not root" "$(cat "$dir/text")" || bad "not root" "$(cat "$dir/text")"

# --- standby
old=$owner
ctl $old vip standby on >/dev/null && wait_for 2 owner_is_not $old && ok "standby on: the address leaves" "n$(owners)" || bad standby "$(owners)"
stands_by() { field_is $1 "[m['standby'] for m in s['members'] if m['name'] == 'n$2']" "[$3]"; } # I OF True|False
settle
wait_for 3 stands_by $owner $old True && ok "the others know that it stands by" || bad standby "$(field $owner 's["members"]')"
refused "to one that stands by" "in standby" $owner vip move n$old
for i in $hosts; do [ $i = $old ] || [ $i = $owner ] || stop_agent $i; done
unheard() { field_is $1 '[m["session"] for m in s["members"] if not m["self"]].count(False)' 1; }
wait_for 10 unheard $owner && pause 0.5
refused "standby of the last one that is fit" "no other node" $owner vip standby on
ctl $owner vip standby on --force >/dev/null && wait_for 2 nobody && ok "forced: nobody has it" || bad "standby --force" "$(owners)"
ctl $owner vip standby off >/dev/null
ctl $old vip standby off >/dev/null
settle
ok "standby off: all take part again" "n$owner"
never_two

# --- groups: n1 is the preferred one of all but the first, and comes late; n3 is a witness
fresh
many=$(seq 107 126)
group() { # ADDRESS VRID PRIORITY MORE...
	printf -- '- address: %s\n  interface: eth0\n  virtualRouterID: %s\n  priority: %s\n' "$1" $2 $3
	printf '  %s\n' "${@:4}"
}
for i in $hosts; do
	{
		printf 'vip:\n'
		group 10.77.0.100/24 100 $((100 + 10 * i)) "preempt: always" "port: 7701" "keyFile: $dir/vip.key" "members:"
		for m in $hosts; do printf '  - { name: n%s, address: "fd77::%s", witness: %s }\n' $m $m $([ $m = 3 ] && echo true || echo false); done
		p=$((200 - 10 * i))
		group '"fd77::101/64"' 101 $p "preempt: always" "preemptDelay: 2s"
		group 10.77.0.102/24 102 $p "preempt: never"
		group '"fd77::103/64"' 103 $p "preempt: always" "election: priority"
		group '[10.77.0.104/24, "fd77::104/64"]' 104 $p "preempt: always" "accept: false"
		group 10.77.0.105/24 105 $p "preempt: always" "standby: $([ $i = 1 ] && echo true || echo false)"
		for m in $many; do group 10.77.0.$m/24 $m $p "preempt: always"; done
	} | configure $i
done
everything="10.77.0.100 fd77::101 10.77.0.102 fd77::103 10.77.0.104 fd77::104 10.77.0.105 $(printf '10.77.0.%s ' $many)"
has_all() { local a; for a in "${@:2}"; do owner_is $1 $a || return; done; } # I ADDRESS...
where() { local a; for a in $everything; do echo "$a: n$(owners $a)"; done | xargs; }
start_agent 3
start_agent 2
wait_for 15 has_all 2 $everything && ok "26 groups, a witness: the other one has all" "n2" || bad "26 groups" "$(where)"
grep -q ':1E15$' <(tr ' ' '\n' </proc/${agent[2]}/net/udp6) && ok "port: 7701, and members by IPv6" || bad port "$(cat /proc/${agent[2]}/net/udp6)"
observe fd77::101 $hosts
from=$(now)
start_agent 1
mine="fd77::103 10.77.0.104 fd77::104 $(printf '10.77.0.%s ' $many)"
wait_for 15 has_all 1 $mine && ok "preempt: always: the preferred one takes over, by majority and by priority" || bad preempt "$(where)"
wait_for 15 owner_is 1 fd77::101 || bad preemptDelay "$(where)"
waited=$(took $from 1)
[ "${waited:-0}" -ge 2000 ] && field_is 1 '(lambda since: since[101] > since[110])({v["virtualRouterID"]: v["since"] for v in s["vips"]})' True &&
	ok "preemptDelay: 2s: it waits before" "$waited ms after its start" || bad preemptDelay "${waited:-?} ms after its start"
has_all 2 10.77.0.100 10.77.0.102 10.77.0.105 && ok "preempt: never, standby: true, a lower priority: it takes nothing" || bad "never, standby" "$(where)"
for on in true true false; do
	curl -sf --unix-socket "$dir/a1/agent.sock" -d "{\"on\": $on, \"upkeep\": true, \"force\": true}" http://localhost/v1/vip/standby >/dev/null || bad upkeep "standby $on"
done
wait_for 5 field_is 1 '[v["virtualRouterID"] for v in s["vips"] if v["standby"]]' '[105]' && wait_for 15 has_all 1 $mine fd77::101 &&
	ok "upkeep ends its own standby, and not that of before" || bad "standby for upkeep" "$(where)"
upkeep_standby() { # ON GROUP
	curl -sf --unix-socket "$dir/a1/agent.sock" -d "{\"on\": $1, \"upkeep\": true, \"force\": true, \"group\": $2}" http://localhost/v1/vip/standby >/dev/null
}
in_standby() { field_is 1 '[v["virtualRouterID"] for v in s["vips"] if v["standby"]]' "$1"; }
upkeep_standby false 105 && in_standby '[105]' &&
	ok "a step that began before the agent's start keeps standby: true" || bad "configured standby" "$(where)"
upkeep_standby true 102 && ctl 1 vip standby on --group 102 >/dev/null && upkeep_standby false 102 && in_standby '[102, 105]' &&
	ok "a standby that was requested during a step outlasts it" || bad "standby during a step" "$(where)"
ctl 1 vip standby off --group 102 >/dev/null
ctl 1 vip standby off --group 105 >/dev/null && wait_for 5 owner_is 1 10.77.0.105 && ok "standby off for one group: it takes that" || bad "standby --group" "$(where)"
refused "which group?" "26 groups match.*: 100 (10.77.0.100), 101 (fd77::101)" 1 vip move
refused "a group that there is not" "group 7 does not exist. Configured groups: 100 (10.77.0.100), 101 (fd77::101)" 1 vip move --group 7
refused "to a witness" "is a witness" 1 vip move n3 --group 101

from=$(now)
stop_agent 1
wait_for 5 has_all 2 $everything && ok "SIGTERM: the other one has all of them" "within $(since $from) ms" || bad "SIGTERM" "$(where)"
start_agent 1
wait_for 15 has_all 1 $mine fd77::101 || bad "n1 again" "$(where)"
drops() { ip netns exec h1 nft list ruleset | grep -q drop; }
drops || bad "accept: false" "nothing is dropped"
excuse 1
stop_agent 1 KILL
wait_for 5 has_all 2 $everything && ok "kill -9: with the witness's vote the other one has them" || bad "kill -9" "$(where)"
! drops && ok "accept: false: what dropped packets ended with the agent" || bad "accept: false" "$(ip netns exec h1 nft list ruleset)"
stop_agent 3
none() { local a; for a in $everything; do [ $a = fd77::103 ] || nobody $a || return; done; }
wait_for 5 none && pause 0.7 && none && owner_is 2 fd77::103 && ok "one of three is no majority: it keeps what goes by priority" || bad "no majority" "$(where)"
never_two

# --- the key, and the list of members
fresh
for i in $hosts; do configure_default $i </dev/null; done
for i in 1 2; do sed -i '/name: n3/d' "$dir/a$i/config.yaml"; done
chmod 644 "$dir/vip.key"
observe 10.77.0.100 $hosts
start_agent 1
start_agent 2
waits() { [[ $(field $1 's["vip"].get("problem", "")') == *$2* ]]; }
wait_for 10 waits 1 "insecure file mode 0644" && ok "a key that others can read is not used" "$(field 1 's["vip"]["problem"]')" || bad "key mode" "$(field 1 's["vip"]')"
chmod 640 "$dir/vip.key"
wait_for 15 one_owner && ok "put right: it runs, without a restart" || bad "key mode" "$(owners)"
warns() { grep -q "with two members, the VIP is unavailable if either fails" "$dir/a$1/log"; }
warns 1 && warns 2 && ok "two members: the journal says what a death does" || bad "two members" "$(tail -n 5 "$dir/a1/log")"
configure_default 1 </dev/null
for i in 1 3; do echo 'membersGeneration: 2' >>"$dir/a$i/config.yaml"; done
stop_agent 1
start_agent 1 # it alone says so: the second one adopts its list, and then they know the third
start_agent 3
adopted() { local i; for i in $hosts; do field_is $i 's["vip"].get("generation"), len(s["members"])' "2 3" || return; done; }
wait_for 15 adopted && [ "$(grep -h '"gen"' "$dir"/a?/members.json | sort -u)" = '  "gen": 2,' ] && ok "one more member: all have the new list on disk" ||
	bad members "$(for i in $hosts; do field $i '[s["vip"].get("generation")] + [m["name"] for m in s["members"]]'; done)"
stop_agent 2
start_agent 2
wait_for 15 adopted && ok "restarted with the old file: the newer list counts" || bad members "$(field 1 's["vip"]')"
stop_agent 1
sed -i '/name: n2/d' "$dir/a1/config.yaml"
start_agent 1
wait_for 10 waits 1 "Increase it by 1" && ok "members changed, membersGeneration not: it does not take part" "$(field 1 's["vip"]["problem"]' | cut -c -120)" ||
	bad members "$(field 1 's["vip"]')"
never_two
