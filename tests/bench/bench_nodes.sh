#!/bin/bash
# Measures the CPU time and memory of the node failover (triarch-dns.service) with a real etcd and API server, three members,
# and simulated workers with ten Services each (simnodes.sh).
#
# usage: bench_nodes.sh [WORKERS...]      (default: 100 1000)
#
# Each figure is that of the busiest member. The memory is the peak of its resident set since the start. The CPU time includes
# the workers' answers, which the same kernel computes. No figure fails the benchmark.
. "$(dirname "$0")/simnodes.sh"
[ $# -gt 0 ] || set -- 100 1000
if [ $# -gt 1 ]; then
	for workers; do "$0" "$workers" || exit; done
	exit
fi
[[ $1 =~ ^[1-9][0-9]+$ ]] || { echo "usage: $0 [WORKERS...], at least 10 each" >&2; exit 2; }
needs nft curl python3
isolate "$@"
workers=$1 used_ns=() note=

# Prints the row for the time since the previous one.
row() { # PHASE
	local i ns most_ns=0 kib most_kib=0
	for i in 1 2 3; do
		read -r ns _ <"/proc/${member[i]}/schedstat" || exit 1
		kib=$(awk '$1 == "VmHWM:" { print $2 }' "/proc/${member[i]}/status")
		most_ns=$((ns - ${used_ns[i]:-0} > most_ns ? ns - ${used_ns[i]:-0} : most_ns)) most_kib=$((kib > most_kib ? kib : most_kib))
		used_ns[i]=$ns
	done
	awk -v phase="$1" -v ns=$most_ns -v kib=$most_kib -v ms="${begun:+$(since "$begun")}" -v note="$note" 'BEGIN {
		printf "%-24s%9.2f%13s%8.1f  %s\n", phase, ns / 1e9, ms ? sprintf("%.2f", ns / ms / 1e4) : "-", kib / 1024, note }'
	begun=$(now) note=
}

lose() { # COUNT SECONDS
	local end=$((SECONDS + $2))
	power_off "$1"
	note="not complete"
	! wait_for "$2" are_withdrawn "$1" || note="complete after $(since "$begun") ms"
	[ $SECONDS -ge $end ] || pause $((end - SECONDS))
	note="$(simulate withdrawn) of $(($1 * endpoints_per_worker)) endpoints withdrawn, $note"
}

start_simulation
echo "$workers workers, $((10 * workers)) Services, $(nproc) cores, load $(cut -d' ' -f1 /proc/loadavg)"
printf '%-24s%9s%13s%8s\n' phase 'CPU s' '% of a core' MiB
row start
pause 60
row "idle, 60 s"
lose 1 30
row "one worker off, 30 s"
lose $((workers / 10)) 60
row "a tenth off, 60 s"
power_off $((workers / 2))
pause 30
row "half off, 30 s"
