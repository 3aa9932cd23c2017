#!/bin/bash
# Three agents from configuration files alone, without systemd, etcd or Kubernetes, each beside an HTTPS service that it
# checks, and a client of the address. The address moves when the service or the agent ends, over the sealed transport and
# over protocol 112, and the client reaches it again. What the agent tells, and to whom; and what it waits for.
#
# Times are from the end of the service or agent to the address on another host, by the kernels.
#
# usage: test_agent_standalone.sh [PART...]    (default: all, beside one another)
# Level: ci, timed
. "$(dirname "$0")/agents.sh"
. "$here/sealed.sh"
. "$here/services.sh"
needs curl openssl python3
isolate "$@"
[ $# = 1 ] || { side_by_side ${@:-tells sealed ip}; exit; }
build_hosts 4 # 4 is the client
hosts="1 2 3"
vip=10.77.0.100
lasted=

settle() { # everything runs
	for i in $hosts; do
		[ -n "${service[$i]:-}" ] && ! gone ${service[$i]} || start_service $i
		runs $i || start_agent $i
	done
	settled 20
}
reached() { in_ns 4 curl -sf -m 1 -o /dev/null --cacert "$dir/ca.crt" https://$vip:6443/; } # it remembers who had the address

kill_service() { kill -KILL ${service[$owner]}; }
term_agent() { kill -TERM ${agent[$owner]}; }
kill_agent() { excuse $owner; kill -KILL $(</proc/${agent[$owner]}/task/${agent[$owner]}/children) ${agent[$owner]}; } # with its cleaner
moves() { # LIMIT-MS COMMAND; sets lasted
	local from
	settle
	wait_for 5 reached || return
	old=$owner from=$(now)
	"$2"
	wait_for 9 taken || return
	lasted=$(between $from "$(passed "add [^$old]" $from)")
	wait_for 2 reached && below "$lasted" $1
}
moved() { # WHAT LIMIT-MS COMMAND
	lasted=
	judged busy moves $2 $3 && ok "$1: the next one has the address, and is reached" "$lasted ms" || bad "$1" "after ${lasted:-?} ms (limit: $2), owners: $(owners)"
}
gets_sick() {
	old=$owner
	touch "$dir/a$old/sick"
	wait_for 15 is_class $old degraded && wait_for 5 taken && pause 0.5 && taken && ok "service answers 500: degraded, the address moves" "$(reason $old)" ||
		bad "service answers 500" "$(reason $old) $(owners)"
	rm "$dir/a$old/sick"
}

make_ca
make_key "$dir/vip.key"
transport="keyFile: $dir/vip.key"
[ $1 != ip ] || transport="transport: ip"
for i in $hosts; do
	make_certificate $i
	echo "  $transport" | checked_group $i | configure $i
done
observe $vip $hosts

if [ $1 = tells ]; then
	for i in $hosts; do start_agent $i; done
	wait_for 15 is_class 1 failed && ok "nothing listens: class failed" "$(reason 1)" || bad "nothing listens" "$(field 1 's["class"], s["reason"]')"
	settle
	ok "three agents, one holder" "n$owner"
	cat "$dir"/a?/log | grep -q "ERROR:" && bad log "$(grep -h ERROR: "$dir"/a?/log)"

	# --- what it tells
	ctl $owner status -v >"$dir/text" && grep -q "^health   healthy" "$dir/text" && grep -q "active for" "$dir/text" && ok "status" "$(grep '^holder' "$dir/text")" ||
		bad status "$(cat "$dir/text")"
	elsewhere=$((owner % 3 + 1))
	ctl $elsewhere vip status | grep -q "^holder   n$owner (10.77.0.$owner)" && ok "vip status on another node names the owner" || bad "vip status" "$(ctl $elsewhere vip status)"
	"$triarch" status --socket "$dir/none.sock" 2>"$dir/text"
	[ $? = 1 ] && grep -q "cannot reach the agent at" "$dir/text" && ok "status without an agent: exit 1" "$(cut -c -80 "$dir/text")" || bad "status without an agent" "$(cat "$dir/text")"
	expect_http() { # WHAT CODE CURL-ARGUMENTS
		local got
		got=$(in_ns $owner curl -s -o "$dir/body" -w '%{http_code}' "${@:3}")
		[ "$got" = "$2" ] && ok "$1" "$got" || bad "$1" "$got, wanted $2"
	}
	expect_http "another Host is refused" 403 -H "Host: evil.example" http://127.0.0.1:7645/metrics
	expect_http "POST is refused" 405 -d x=1 http://127.0.0.1:7645/metrics
	expect_http "no such page" 404 http://127.0.0.1:7645/v1/status
	expect_http "GET /healthz" 200 http://localhost:7645/healthz
	expect_http "GET /metrics" 200 http://127.0.0.1:7645/metrics
	grep -q '^triarch_vip_state{.*state="active"} 1$' "$dir/body" && grep -qx 'triarch_check_ok{check="apiServer"} 1' "$dir/body" &&
		ok "metrics say active, apiServer ok" "$(grep -c '^triarch_' "$dir/body") samples" || bad metrics "$(cat "$dir/body")"
	python3 - "$dir/body" <<'END' && ok "every metric has HELP and TYPE, every line parses" || bad "metrics format" "see above"
import re, sys
typed, helped = set(), set()
for line in open(sys.argv[1]):
    if m := re.fullmatch(r"# TYPE (\w+) (gauge|counter)\n", line):
        typed.add(m[1])
    elif m := re.fullmatch(r"# HELP (\w+) \S.*\n", line):
        helped.add(m[1])
    else:
        m = re.fullmatch(r'(\w+)(\{\w+="(?:[^"\\\n]|\\.)*"(?:,\w+="(?:[^"\\\n]|\\.)*")*\})? [-+.e0-9]+\n', line)
        assert m and m[1] in typed and m[1] in helped, line
END
	[ "$(stat -c %a "$dir/a1/agent.sock")" = 660 ] && ok "mode of the control socket" 0660 || bad "socket mode" "$(stat -c %a "$dir/a1/agent.sock")"
	in_ns $owner "$triarch" agent --config "$dir/a$owner/config.yaml" 2>"$dir/text"
	[ $? = 1 ] && grep -q "another agent is already listening on" "$dir/text" && ! grep -q "stale VIP" "$dir/text" && owner_is $owner &&
		ok "a second agent on the same socket: exit 1, and the first one's address stays" || bad "second agent" "$(cat "$dir/text"); owners: $(owners)"

	# --- stuck clients: more connections than are allowed, none of them says anything
	in_ns $owner python3 - "$dir/a$owner/agent.sock" <<'END'
import socket, sys, time, urllib.request
held = []
for family, address in [(socket.AF_UNIX, sys.argv[1]), (socket.AF_INET, ("127.0.0.1", 7645))] * 100:
    s = socket.socket(family)
    s.setblocking(False)
    try:
        s.connect(address)
    except BlockingIOError:
        pass
    held.append(s)
time.sleep(0.2)
for s in held[1::4]:
    try:
        s.send(b"GET /met")
    except OSError:
        pass
begin = time.monotonic()
while True:
    try:
        status = urllib.request.urlopen("http://127.0.0.1:7645/healthz", timeout=2).status
        break
    except OSError:
        if time.monotonic() > begin + 30:
            sys.exit("the page does not come back")
        time.sleep(0.05)
print(f"        {len(held)} stuck clients: answered {status} after {time.monotonic() - begin:.1f} s")
END
	[ $? = 0 ] && owner_is $owner && ctl $owner status >/dev/null && ok "stuck clients harm neither pages nor address" || bad "stuck clients" "owners: $(owners)"
	exit 0
fi

# --- what moves the address, and what does not; over protocol 112 health is a priority
for i in $hosts; do start_agent $i; done
settle
ok "$1: one holder" "n$owner"
gets_sick
moved "service killed" 150 kill_service
from=$(now)
settle
! happened '[123]' $from && ok "after its return the address stays" "n$owner" || bad "service returns" "$(tail -n 3 "$dir/observer")"
moved "agent stopped" 80 term_agent
moved "agent killed" 600 kill_agent
[ $1 = sealed ] || exit 0

# --- flush: under a running agent; after kill -9, as ExecStopPost does; with nothing there
settle
from=$(now)
in_ns $owner "$triarch" vip flush --config "$dir/a$owner/config.yaml" >/dev/null || bad "vip flush" "exit $?"
wait_for 3 happened "add $owner" $from && owner_is $owner && ok "flushed under a running agent: put back" "n$owner" || bad flush "owners: $(owners)"
kill_agent
in_ns $owner "$triarch" vip flush --config "$dir/a$owner/config.yaml" | grep -Eq "removed the VIP [0-9.]* from 1 interface" && ! has_address $owner $vip &&
	ok "vip flush after kill -9 removes the address" || bad "vip flush" "address still there"
in_ns $owner "$triarch" vip flush --config "$dir/a$owner/config.yaml" && ok "vip flush with nothing to remove: exit 0" || bad "vip flush" "exit $?"

# --- the interface comes later than the agent, and is not up at first
settle
stop_agent 3 || bad "agent stopped" "it did not end"
ip -n h3 link set eth0 down && ip -n h3 link set eth0 name later0 # older kernels rename none that is up
start_agent 3
waiting() { [ -n "$(field 3 's["vip"].get("problem", "")')" ]; }
wait_for 10 waiting && ok "interface missing: the agent waits" "$(field 3 's["vip"]["problem"]')" || bad "interface missing" "$(tail -n 1 "$dir/a3/log")"
ip -n h3 link set later0 name eth0
wait_for 10 field_is 3 's["vip"].get("problem", "")' "eth0 is not up yet: Network is unreachable" && ok "interface down: the agent waits" || bad "interface down" "$(tail -n 1 "$dir/a3/log")"
ip -n h3 link set eth0 up
wait_for 15 field_is 3 's["vip"]["state"]' backup && ok "interface there: it runs" || bad "interface there" "$(ctl 3 status 2>&1; tail -n 8 "$dir/a3/log")"
never_two
