#!/bin/bash
# Three agents, of which n3 gets a round trip of 1.2 s. Its clock cannot be compared then, and `status` must say so.
# Level: long, untimed
# shellcheck source=tests/net/agents.sh
. "$(dirname "$0")/agents.sh"
needs openssl python3
isolate "$@"
build_hosts 3

gate() { run ctl 1 status --check; exited "$@"; } # STATUS REGEX

must ip -n h0 link set port3 nomaster
must ip -n h0 link add near up master br0 type veth peer name far
must ip -n h0 link set far up
echo 0 >"$dir/delay"
on_host=0 spawn link python3 "$here/slow_link.py" port3 far "$dir/delay"
make_key "$dir/vip.key"
for i in $hosts; do
	configure_default "$i" <<-END
		  advertisementInterval: 1s
		health: { clock: { enabled: true } }
		stateDir: $dir/a$i
	END
	start_agent "$i"
done
eventually "all clocks are compared" field_is 1 'sum("clockOffsetSeconds" in m for m in s["members"])' 2
eventually "and the group is healthy" gate 0 '^VIP group is healthy'

echo 0.6 >"$dir/delay"
eventually "n3 is no longer compared" field_is 1 'sum("clockOffsetSeconds" in m for m in s["members"])' 1
check_within 70 "status says so" gate 3 'only partly checked.*cannot check the clocks \(for [0-9]+ s\): the round trip to n3 takes over 1 s'
echo 0 >"$dir/delay"
eventually "until the link is fast again" gate 0 '^VIP group is healthy'
