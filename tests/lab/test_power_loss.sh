#!/bin/bash
# `triarch drill` walks the address over all three and home. Then the active machine loses its power: the address answers from
# another and stays there when it is back; while it is down a drill is refused. DNS in pods survives that, and a stopped agent
# does not disturb it. Prometheus and the status page report the loss.
# Level: long, timed
source "$(dirname "$0")/changes.sh"
source "$lab_dir/monitoring.sh"
lab_enter "$@"

# The other one that runs.
third() {
        printf '%s\n' "${machines[@]}" | grep -v "$active\|$next"
}

power_loss() {
        machine_running "$active" || comes_back # the measurement is repeated
        poll 120 dns_is_spread || fail "CoreDNS runs only on $(dns_nodes)"
        vip_to_dns_master
        mark
        machine_kill "$active"
        wait_until 60 vip_has_left "$active" || fail "no other machine took the address"
        next=$(vip_holders)
        sleep 0.5
        measure
        say "  power loss: $active -> $next, gap $gap_ms ms (with nothing happening $calm_ms ms), two MACs $overlap_ms ms"
}

dns_survives() {
        poll 120 node_is_lost "$active" || fail "$active is not marked NotReady"
        until [ $(($(now_ns) - mark_ns)) -gt 40000000000 ]; do # triarch may mark the Node before the 25 s below are over
                sleep 1
        done
        clients_report
        experienced dns
        expect "no lookup failed" [ "$failed" = 0 ]
        expect "no query was lost after 25 s" [ "$last_lost_ms" -lt 25000 ]
        [ "$failed" = 0 ] || dns_report
        experienced application
        expect "no request to the application failed" [ "$failed" = 0 ]
}

dns_endpoints() {
        k -n kube-system get endpointslices -l k8s-app=kube-dns -o custom-columns=:metadata.resourceVersion,:endpoints[*].conditions.ready
}

vip_stayed() {
        [ "$(vip_holders) $takeovers" = "$next 0" ]
}

comes_back() {
        mark
        machine_boot "$active"
        cluster_settle
        measure
        say "  $active is back: the address is at $(vip_holders), longest gap $gap_ms ms, changes of owner $takeovers"
        expect "the address stayed at $next" vip_stayed
}

drill_refused() {
        timed on "$(third)" triarch drill
        expect "refused while $active is down" [ "$status" = 2 ]
        expect "and it says which: $(tail -n 1 "$log")" grep -q "$active is unreachable" "$log"
        expect "the address did not move" holder_is "$next"
}

workload_ensure
monitoring_start 2s
active=$(vip_holders)
asked=host2
[ "$active" != host2 ] || asked=host3
capture_start
probe_start
timed on "$asked" triarch drill
sed 's/^/    /' "$log"
expect "the drill on $asked succeeds" [ "$status" = 0 ]
expect "three moves" [ "$(grep -c ' -> .*responses' "$log")" = 3 ]
expect "the address is at home at $active" holder_is "$active"

vip_to_dns_master
before=$(dns_endpoints)
on "$active" systemctl stop triarch-agent
sleep 8 # twice as long as triarch may take to remove a dead endpoint
expect "a stopped agent leaves the DNS endpoints alone" [ "$(dns_endpoints)" = "$before" ]
on "$active" systemctl start triarch-agent
cluster_settle
monitoring_sees_health host1

for trial in 1 2 3; do
        within 1000 power_loss
        expect "never two owners" [ "${overlap_ms%.*}" -lt 1 ]
        [ "$trial" -gt 1 ] || drill_refused
        dns_survives
        [ "$trial" -gt 1 ] || monitoring_sees_loss "$active" "$(third)"
        comes_back
done
monitoring_stop
expect "CoreDNS runs on two nodes again" poll 120 dns_is_spread
finish
