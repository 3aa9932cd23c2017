#!/bin/bash
# Three members probe each other and 20 workers for 30 minutes, while all cores are saturated and every host drops 1% of the
# packets that it receives. No node may get a verdict. As the control, a worker then really fails under the same conditions.
#
#   MINUTES   the duration
#   BURNERS   the number of busy loops (default: two for each core); 0 if other work saturates the machine
# Level: long, exclusive
# shellcheck disable=SC2154,SC2034,SC2317 # the sourced files set dir and member, and use bin; wait_for calls functions
set -u
here=$(dirname "$0")
[ "$(id -u)" != 0 ] || bin=$("$here/../lab/programs" 1.33) || exit 1
# shellcheck source=/dev/null
for library in hosts agents node_loss simnodes; do . "$here/$library.sh"; done
needs nft curl python3
own_namespaces "$@"
failed=0 workers=20 minutes=${MINUTES:-30}

check() { if "${@:2}"; then ok "$1"; else bad "$1" "$(tail -n 20 "$dir"/member?.log)"; fi; } # WHAT COMMAND...
ticks() { awk '$1 == "cpu" { print $5 + $6, $2 + $3 + $4 + $5 + $6 + $7 + $8 + $9 }' /proc/stat; } # idle, and all
versions() { k -n default get endpointslices,pods -o 'jsonpath={..metadata.resourceVersion}'; }

start_simulation
before=$(versions) || exit 1
for i in $hosts; do
	must in_ns "$i" nft 'add table ip loss; add chain ip loss in { type filter hook prerouting priority -10; }
		add rule ip loss in iif eth0 counter numgen random mod 100 == 0 counter drop'
done
for _ in $(seq "${BURNERS:-$((2 * $(nproc)))}"); do
	sh -c 'while :; do :; done' &
done
read -r idle_before all_before < <(ticks)
pause $((60 * minutes))
read -r idle all < <(ticks)

idle=$(awk -v idle=$((idle - idle_before)) -v all=$((all - all_before)) 'BEGIN { printf "%.1f", 100 * idle / all }')
read -r received dropped < <(in_ns 4 nft list table ip loss | grep -oP 'packets \K\d+' | xargs)
check "the cores were saturated: $idle% idle, load $(cut -d' ' -f3 /proc/loadavg)" below "$idle" 5
check "the workers lost $dropped of $received packets" [ $((200 * dropped)) -gt "$received" ]
check "the members have probed each worker at least once a second" [ "$received" -gt $((2 * 3 * workers * 60 * minutes)) ] # SYN and RST
for i in 1 2 3; do check "member $i is still running" kill -0 "${member[i]}"; done
check "no verdict in $minutes minutes" [ -z "$(grep 'is down' "$dir"/member?.log)" ]
check "no EndpointSlice or pod has changed" [ "$(versions)" = "$before" ]

begun=$(now)
power_off 1
check "control: a worker that is off gets a verdict" wait_for 60 are_withdrawn 1
check "and its endpoints are withdrawn, after $(since "$begun") ms" [ "$(simulate withdrawn)" = "$endpoints_per_worker" ]
exit "$failed"
