# What a client sees of the virtual address, and who answers for it; sourced by cluster.sh.
source "$lab_dir/../stall.sh"

# Capture who answers for the virtual address until the test ends: of connections what begins and refuses them.
capture_start() { # [FILTER]
        local answers="src host $vip and (not tcp or tcp[tcpflags] & (tcp-syn|tcp-rst) != 0)"

        [[ $vip != *:* ]] || answers="src host $vip"
        capture=$lab_out/$test_name.pcap
        rm -f "$capture"
        tcpdump -i "$bridge" -Z root -U --immediate-mode -s 128 -w "$capture" \
                "${1:-arp or icmp6 or ip proto 112 or ($answers)}" 2>/dev/null &
        capture_pid=$!
        probe_pid=
        trap watch_end EXIT
        wait_until 30 test -s "$capture" || die "tcpdump does not start"
}

watch_end() {
        kill $capture_pid $probe_pid 2>/dev/null || true
        stalls_end || true # a test may have called this function already
        [ -z "$probe_pid" ] || cp "$probe_log" "$lab_out/" || true
}

# probe_start [PERIOD_MS]: a new connection every 10 ms. The client has a real-time priority, as it would
# have a machine of its own. The log is in memory: no disk delays the next question.
probe_start() {
        probe_log=$lab_state/$test_name.probe
        rm -f "$probe_log"
        cp "$cluster_ca" "$lab_state/ca.crt"
        nsenter --net=/run/netns/client -- chrt --rr 1 "$lab_programs/probe" "$vip" "${api_port:-6443}" "$lab_state/ca.crt" "$probe_log" "${1:-10}" \
                >"$lab_out/$test_name.probe.sum" 2>&1 &
        probe_pid=$!
        BUILD=$lab_build stalls_begin "$lab_state/$test_name.stalls" || die "no watcher of stalls"
        wait_until 30 test -s "$probe_log" || die "the client has no verified connection to $vip"
}

# Before an event: remember the time on both clocks.
mark() {
        mark_ns=$(now_ns)
        mark_wall=$EPOCHREALTIME
}

# After it: sets gap_ms, overlap_ms, takeovers and priority0 of the time since mark, and calm_ms, the longest gap in the
# second before the mark, when nothing happened: the control.
measure() {
        local gaps

        if gaps=$("$lab_dir/gap.py" "$probe_log" "$mark_ns" "$(now_ns)"); then
                read -r gap_ms calm_ms gap_began_ms <<<"$gaps"
        else
                gap_ms=none calm_ms=none
                fail "the client has no answer any more"
        fi
        owners_since
}

# The measured gap is shorter than MS, apart from the time in it when processes had to wait for a processor.
gap_is_explained() { # MS
        local gap=${gap_ms%.*}

        [ "$gap" != none ] && [ $((gap - $(kept_waiting "$gap_began_ms" $((${gap_began_ms%.*} + gap))))) -lt "$1" ]
}

owners_since() {
        local facts

        facts=$("$lab_dir/owners.py" "$capture" "$vip" "$mark_wall")
        sed '$d' <<<"$facts"
        eval "$(tail -n 1 <<<"$facts" | tr ' ' '\n' | grep -E '^[a-z0-9_]+=[0-9.]+$')"
}

# within MS COMMAND...: the command makes something happen and measures; a longer gap than MS is a failure, unless this
# machine stood still meanwhile or kept processes such as the API server waiting: then it happens again.
within() {
        judged busy gap_below "$@" || fail "$gap_ms ms without an answer, $1 ms are allowed (with nothing happening: $calm_ms ms)"
}

gap_below() {
        local limit=$1

        shift
        "$@"
        [ "$gap_ms" != none ] && [ "${gap_ms%.*}" -lt "$limit" ]
}
