#!/bin/bash
# The masters' clocks. The time server of the active machine alone drifts: the address leaves, status and metrics there say why,
# init and signing are refused. All time servers drift together: nothing moves. Right again all are healthy, and the address stays.
# Level: long, timed
# Frugal
source "$(dirname "$0")/cluster.sh"
lab_enter "$@"

# report MACHINE 'EXPRESSION of r'
report() {
        on "$1" triarch status -o json | python3 -c "import json, sys; from datetime import datetime; r = json.load(sys.stdin); print($2)"
}

# A machine that stands still, or whose servers do, loses the address rightly. So it is the reason that counts: nobody has given
# it up since then for a clock, nor to a better member while it was healthy itself.
no_needless_move() { # SINCE_NS
        moves $((($(now_ns) - $1) / 1000000)) >"$lab_out/$test_name.moves"
        ! grep -Eq '^[^:]*: clock|healthy: preempted by a member' "$lab_out/$test_name.moves"
}

# all_steady SINCE_NS: since then no clock's check has another class, and none has moved the address.
all_steady() {
        local name ms

        for name in "${machines[@]}"; do
                ms=$((($(now_ns) - $1) / 1000000))
                [ "$(report "$name" "all(c['classMs'] >= $ms for c in r['checks'] if c['name'] == 'clock')")" = True ] || return 1
        done
        no_needless_move "$1"
}

elsewhere() {
        one_holder && ! holder_is "$bent"
}

# Both times of a refusal: two clock times in one message.
shows_both_times() {
        [ "$(grep -Eo '[0-9]{2}:[0-9]{2}:[0-9]{2}' "$1" | wc -l)" -ge 2 ]
}

refused() {
        say "  $1: status $status: $(grep -m 1 'TimeSync\|clock' "$log")"
        expect "$1 is refused" [ "$status" != 0 ]
        expect "with both times" shows_both_times "$log"
}

cluster_ensure
bent=$(vip_holders)

say "  the time server of $bent, which has the address, drifts by 50 ms/s"
bend "$bent" 0 0.05
# The agent compares with the other masters' clocks, whose account of the limit is a few ms another.
wait_until 120 clock_beyond "$bent" 120 || fail "chronyd of $bent does not follow"
from=$(date +%s%3N)
wait_until 120 elsewhere || { fail "the address stays at $bent"; finish; }
now_at=$(vip_holders)
expect "its history has that move, with the reason" grep -q "^$bent .*: clock" <(moves 120000)
# By its agent's own account: how long it takes to ask for that does not count, nor how long it looks for a better owner.
judged=$(report "$bent" '[int(datetime.fromisoformat(r["time"][:-1] + "+00:00").timestamp() * 1000) - c["classMs"]
        for c in r["checks"] if c["name"] == "clock" and c["class"] == "degraded"][0]')
say "  beyond 120 ms by chronyd's account, degraded by the agent's after $((judged - from)) ms (a poll is 1 s), the address is at $now_at"
expect "that is within two polls" [ $((judged - from)) -lt 2000 ]
timed on "$bent" triarch status
grep -i 'clock\|degraded' "$log" | sed 's/^/    status: /'
expect "status says degraded" grep -Eqi 'degraded.*' "$log"
expect "with clock and offset" grep -Eqi 'clock.*[0-9.]+ ?m?s' "$log"
expect "as the odd one out" grep -q "the other masters' clocks (limit" "$log"
metrics "$bent" | grep -E '^triarch_(clock|class\{)' | sed 's/^/    metrics: /'
expect "metrics say degraded" [ "$(metric "$bent" 'triarch_class{class="degraded"}')" = 1 ]

timed on "$bent" triarch init "${init_options[@]}"
refused "init on $bent"
on "$bent" mv /etc/kubernetes/pki/apiserver.crt /root/kept
timed on "$bent" triarch init phase certs apiserver "${init_options[@]}"
refused "signing a certificate on $bent"
expect "no certificate was made" on "$bent" test ! -e /etc/kubernetes/pki/apiserver.crt
on "$bent" mv /root/kept /etc/kubernetes/pki/apiserver.crt
bend "$bent"
wait_clocks "$bent"

# Meanwhile the agent of that machine waits for a minute before it trusts its clock again.
say "  the time servers of all masters drift by 25 ms/s"
began=$(now_ns)
bend "${machines[*]}" 0 0.025
wait_until 120 clock_beyond "$now_at" 100 || fail "chronyd of $now_at does not follow"
sleep 4 # four polls of the agents
expect "beyond the limit nothing moves, nobody's class changes" all_steady "$began"
back=$(awk -v ms=$((($(now_ns) - began) / 1000000)) 'BEGIN { print ms / 1000 }')
# As slowly: each chronyd would see a step at a moment of its own.
bend "${machines[*]}" "$(awk -v s="$back" 'BEGIN { print 0.025 * s }')" -0.025
sleep "$back"
bend "${machines[*]}"
wait_clocks
expect "nor on the way back" all_steady "$began"
cluster_settle
expect "the address did not return to $bent with its health" no_needless_move "$began"
sed 's/^/    /' "$lab_out/$test_name.moves"
finish
