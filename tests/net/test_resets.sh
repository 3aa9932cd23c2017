#!/bin/bash
# A sick master resets its pods' connections at each fault. Only a hang that follows the pods to a second master pauses that.
# The test plays triarch-dns.service, which confirms that the endpoint is withdrawn. net/pauses has that service and real API servers.
# It is timed, because three delayed answers make an API server count as overloaded, which postpones the reset to 60 s.
# Level: ci, timed
. "$(dirname "$0")/stalls.sh"
needs curl
isolate "$@"
start_masters
first=$((owner % 3 + 1)) second=$(((owner + 1) % 3 + 1))

while pause 0.5; do
	curl -s --unix-socket "$dir/a$owner/agent.sock" -d '{"allWithdrawn": true}' http://agent/v1/roles >/dev/null
done &

hang() { kill -STOP "${service[$1]}"; } # I
stall() { reads_take 60 "$1"; }         # I
connect_pod() {                         # I
	rm -f "$dir/pod"
	server=$prefix$1 timeout=5 client 5 hold >"$dir/pod" &
	must wait_for 10 grep -q "^n$1" "$dir/pod"
}
recover() { # I
	kill -CONT "${service[$1]}"
	reads_take 0 "$1"
	must wait_for 30 all_healthy
	pause 6 # a slow answer counts as overload for 5 s
}
is_reset() { # WHAT FAULT I
	connect_pod "$3"
	"$2" "$3"
	check_within 20 "$1" grep -q broken "$dir/pod"
	recover "$3"
}
pauses() { for i in $hosts; do field "$i" 's["resetPauseMs"] > 0'; done | xargs; }

is_reset "a stall, as in a restart of etcd, resets the pods" stall "$first"
is_reset "so does a hang right after it" hang "$first"
is_reset "and a second hang of that master" hang "$first"
check "no master has paused the resets" prints 'False False False' pauses
run ctl "$owner" status
expect "status shows no pause" "n$owner" '!resets are paused'

is_reset "a hang that follows to another master resets them too" hang "$second"
check "but now all masters pause" prints 'True True True' pauses
check "status says so" says 'resets are paused for [0-9]+ s' ctl "$owner" status
for i in $hosts; do check "and the log of n$i" grep -q 'paused the resets .* for 2 min' "$dir/a$i/log"; done

hold_diverted
connect_pod "$target"
hang "$target"
check_within 10 "during the pause, the holder resets a connection that it has diverted" grep -q broken "$dir/held"
pause 5
check "while the pods stay" omits broken cat "$dir/pod"
kill -CONT "${service[$target]}"
