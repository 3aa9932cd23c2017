#!/bin/bash
# Measures the CPU time and memory of the node failover (triarch-dns.service) with a real etcd and API server, three members,
# and simulated workers (simnodes.sh).
#
# usage: bench_nodes.sh [WORKERS[xSERVICES]...]      (default: 100 100x100 1000)
#
# SERVICES is the number for each worker, by default 10. A Service has three endpoints.
#
# Each figure is that of the busiest member. The memory is the peak of its resident set since the start. The CPU time includes
# the workers' answers, which the same kernel computes. No figure fails the benchmark.
. "$(dirname "$0")/simnodes.sh"
[ $# -gt 0 ] || set -- 100 100x100 1000
if [ $# -gt 1 ]; then
	for size; do "$0" "$size" || exit; done
	exit
fi
[[ $1 =~ ^[1-9][0-9]+(x[1-9][0-9]*)?$ ]] || { echo "usage: $0 [WORKERS[xSERVICES]...], with at least 10 workers" >&2; exit 2; }
needs nft curl python3
isolate "$@"
workers=${1%x*} used_ns=() note=
[[ $1 != *x* ]] || services=${1#*x}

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

has_withdrawn() { pause 0.2; [ "$(simulate withdrawn)" -ge "$1" ]; } # ENDPOINTS
lose() { # COUNT SECONDS
	local end=$((SECONDS + $2)) endpoints=$(($1 * 3 * services))
	power_off "$1"
	note="not reported"
	! wait_for "$2" are_withdrawn "$1" || note="reported after $(since "$begun") ms"
	! wait_for $((end > SECONDS ? end - SECONDS : 0)) has_withdrawn $endpoints || note+=", complete after $(since "$begun") ms"
	[ $SECONDS -ge $end ] || pause $((end - SECONDS))
	note="$(simulate withdrawn) of $endpoints endpoints withdrawn, $note"
}

start_simulation
echo "$workers workers, $((services * workers)) Services, $(nproc) cores, load $(cut -d' ' -f1 /proc/loadavg)"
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
