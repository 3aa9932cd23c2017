#!/bin/bash
# Three masters whose time server never responds, with real agents, real chronyd and the chrony files that triarch writes.
# The test only makes chronyd faster. It reads the result of each clock check, which comes 30 s before the health status.
# Level: ci, timed
. "$(dirname "$0")/agents.sh"
needs openssl python3 chronyd chronyc
isolate "$@"
use_own_chronyd
build_hosts 4
hosts="1 2 3" # host 4 is a client in another subnet
shifter=$(realpath "$BUILD/tests/clockshift.so")
declare -A chronyd

show_state() {
	for i in $hosts; do
		field "$i" "$clock"
		in_ns "$i" chronyc -n -h 127.0.0.1 sources
	done
}

write_chrony_files() { # I MAIN-FILE
	local root=$dir/a$1/root
	mkdir -p "$root${2%/*}"
	printf 'pidfile %s\nbindcmdaddress %s\n' "$dir/a$1/chronyd.pid" "$dir/a$1/chronyd.sock" >"$root$2"
	cat >"$dir/init.yaml" <<-END
		apiVersion: triarch.dev/v1alpha1
		kind: AgentConfiguration
		timeSync: { servers: [10.77.0.254] }
		vip:
		  address: 10.77.0.100/24
		  interface: eth0
		  members:
		$(member_list '  ')
	END
	in_ns "$1" "$triarch" init phase host time --root "$root" --config "$dir/init.yaml" --node-name "n$1" \
		--apiserver-advertise-address "10.77.0.$1" >/dev/null || exit 1
	sed "s| /etc/| $root/etc/|" "$root$2" >"$dir/a$1/chrony.conf"
	# chronyd gives up a lost source when its error bound reaches 1 s. That takes 5 s at this rate, and otherwise hours or days.
	echo 'maxclockerror 200000' >>"$dir/a$1/chrony.conf"
	sed -i 's/ iburst$/ minpoll -2 maxpoll -2/' "$root/etc/chrony/conf.d/triarch.conf"
}
start_master() { # I
	ip netns exec "h$1" chronyd -x -d -u root -f "$dir/a$1/chrony.conf" >>"$dir/a$1/chronyd.log" 2>&1 &
	chronyd[$1]=$!
	TRIARCH_CLOCK_SHIFT=$dir/a$1/shift LD_PRELOAD=$shifter start_agent "$1"
}
stop_master() { # I
	kill "${chronyd[$1]}"
	wait "${chronyd[$1]}"
	stop_agent "$1"
}
shift_clock() { # I SECONDS: only the agent sees it
	python3 -c 'import struct, sys; sys.stdout.buffer.write(struct.pack("q", int(sys.argv[1]) * 10**9))' "$2" 1<>"$dir/a$1/shift"
}
block_ntp() { # I
	ip -n "h$1" rule add ipproto udp dport 123 blackhole && ip -n "h$1" rule add ipproto udp sport 123 blackhole
}

clock='[" ".join((c["class"], c["last"], c.get("lastDetail") or c["reason"])) for c in s["checks"] if c["name"] == "clock"][0]'
clock_is() { [[ $(field "$1" "$clock") =~ $2 ]]; } # I REGEX
leads() { # LEADER FOLLOWER...
	local i
	for i in "${@:2}"; do clock_is "$i" "^healthy ok .* 10.77.0.$1," || return; done
	clock_is "$1" '^healthy ok '
}
serves_other_subnet() { in_ns 4 chronyd -x -Q -t 5 -u root "pidfile $dir/client.pid" 'server 10.77.0.1 iburst maxsamples 1' 2>&1 | grep -q 'clock wrong by'; }
never_degraded() { ! grep 'healthy -> degraded.*clock' "$dir"/a?/log; }
parses() { chronyd -x -p -f "$dir/a$1/chrony.conf" >/dev/null; } # I

make_key "$dir/vip.key"
write_chrony_files 1 /etc/chrony.conf
write_chrony_files 2 /etc/chrony/chrony.conf
write_chrony_files 3 /etc/chrony/chrony.conf
for i in $hosts; do
	configure_default "$i" <<-END
		  advertisementInterval: 300ms
		health: { clock: { interval: 250ms } }
		stateDir: $dir/a$i
	END
	shift_clock "$i" 0
	start_master "$i"
done
eventually "n2 and n3 follow n1, and all clocks pass" leads 1 2 3

ip -n h4 address del 10.77.0.4/24 dev eth0
ip -n h4 address add 198.51.100.4/24 dev eth0
ip -n h4 route add 10.77.0.0/24 dev eth0
ip -n h1 route add 198.51.100.0/24 dev eth0
eventually "a node in another subnet gets the time" serves_other_subnet

stop_master 1
eventually "n1 fails: n3 follows n2" leads 2 3
eventually "n2 counts as synchronized" clock_is 2 'follows this clock'

# To prevent loops, chronyd takes no sample from a server that follows it. A leader that is followed before its first query, as after a
# reboot, therefore never sees its followers. It must stay healthy all the same.
ip -n h1 rule add ipproto udp dport 123 blackhole
start_master 1
eventually "n1 returns and leads again" leads 1 2 3
eventually "n1 passes without a sample of its followers" clock_is 1 '^healthy ok .*local mode'
ip -n h1 rule delete ipproto udp dport 123 blackhole

block_ntp 1 || exit 1
eventually "n1 loses NTP: n3 follows n2" leads 2 3
eventually "n1 passes while its clock agrees" clock_is 1 '^healthy ok .*local mode'
eventually "no clock has degraded a master so far" never_degraded
shift_clock 1 5
eventually "n1 is degraded once its clock is wrong" clock_is 1 "^degraded .* ahead of the other masters' clocks"
steps_back() { # the command's own clock is not shifted
	local step
	step=$(ctl 1 status --clock-step) && says '^-(5[01]..|49..)$' echo $(($(date -d "$step" +%s%3N) - $(date +%s%3N)))
}
eventually "the remedy steps it back to the followers' clocks" steps_back
eventually "another master holds the VIP" owner_is_not 1
eventually "n2 and n3 still pass" leads 2 3

rm -r "$dir/a1/root/etc/chrony" "$dir/a2/root/etc/chrony/conf.d"
eventually "chronyd accepts the include line without /etc/chrony" parses 1
eventually "chronyd accepts the include line without conf.d" parses 2
