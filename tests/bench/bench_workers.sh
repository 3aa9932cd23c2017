#!/bin/bash
# The load of `triarch node sync` at rest, and the rollout of a kubelet setting, with simulated workers (tests/net/simworkers.c) and
# a real etcd and API server. Each worker runs triarch's own code on its timer's schedule; only the kubelet's restart is simulated.
#
# usage: bench_workers.sh [WORKERS]      (default: 100, then 1000)
#
# It fails if the workers send more than 40 requests per second at rest, or if the machine cannot keep their schedule.
. "$(dirname "$0")/../net/workers.sh"
[ $# -gt 0 ] || { "$0" 100 && "$0" 1000; exit; }
needs python3
isolate "$@"
simworkers=$BUILD/tests/simworkers
count=$1 rest_s=30

# The API server's own count of the requests for the kinds that triarch uses here, without the simulated kubelets' renewals.
requests() {
	kubectl get --raw /metrics | awk '/^apiserver_request_total/ && (/resource="(nodes|configmaps|pods)"/ || /resource="leases".*verb="GET"/) { n += $NF }
		END { print n + 0 }'
}

report() { printf '%-58s %8s %s\n' "$count workers: $1" "$2" "$3"; }
per_second() { awk -v from="$2" -v to="$EPOCHREALTIME" -v n=$(($(requests) - $1)) 'BEGIN { printf "%.1f", n / (to - from) }'; } # REQUESTS TIME
is_published() { kubectl -n kube-system get configmap triarch-workers >/dev/null 2>&1; }
metric() { kubectl get --raw /metrics | awk "/^$1/"' { n += $NF } END { printf "%d", n }'; } # PATTERN
watches() { metric 'apiserver_longrunning_requests.*resource="configmaps".*verb="WATCH"'; }
has_watches() { [ "$(watches)" -ge "$1" ] || { sleep 2; false; }; }

# Prints the coordinator's elapsed time, processor time and peak memory.
coordinate() {
	python3 -c '
import os, subprocess, sys, time
began = time.monotonic()
child = subprocess.Popen([sys.argv[1], "node", "coordinate"], stdout=open(sys.argv[2], "a"))
_, _, usage = os.wait4(child.pid, 0)
print(f"{time.monotonic() - began:.0f} {usage.ru_utime + usage.ru_stime:.1f} {usage.ru_maxrss / 1024:.1f}")' "$triarch" "$dir/coordinator.log"
}

ulimit -n 16384
start_master
mkdir /var/lib/workers # a tmpfs: real workers do not share a disk
"$simworkers" create /var/lib/workers "$count" && "$simworkers" once /var/lib/workers 1 || exit 1
coordinate >/dev/null &
wait_for 60 is_published && "$simworkers" once /var/lib/workers "$count" >/dev/null && wait $! || exit 1

before=$(watches) memory=$(metric process_resident_memory_bytes)
"$simworkers" watches /var/lib/workers "$count" &
wait_for 300 has_watches $((before + count)) || exit 1
report "API server's memory for the watches" $((($(metric process_resident_memory_bytes) - memory) >> 20)) MiB

before=$(requests) began=$EPOCHREALTIME
"$simworkers" timers /var/lib/workers "$count" >"$dir/runs.log" 2>"$dir/workers.log" &
sleep $rest_s
on_time=$((100 * $(grep -c 'has run$' "$dir/runs.log") * 60 / (count * rest_s)))
at_rest=$(per_second "$before" "$began")
report "requests at rest" "$at_rest" "per second"
report "runs that kept their schedule" "$on_time" %

generation 2 '' 'maxPods: 50'
before=$(requests) began=$EPOCHREALTIME
read -r seconds cpu memory < <(coordinate)
report "requests during a rollout" "$(per_second "$before" "$began")" "per second"
report "rollout, 10% at a time" "$seconds" s
report "coordinator's processor time" "$cpu" s
report "coordinator's peak memory" "$memory" MiB

updated=$(grep -l 'maxPods: 50' /var/lib/workers/*/var/lib/kubelet/config.yaml | wc -l)
[ "$updated" = "$count" ] || { echo "only $updated workers were updated"; tail -n 5 "$dir"/{coordinator,workers}.log; exit 1; }
[ "$on_time" -ge 90 ] || { echo "the machine is too busy for $count simulated workers, so the request rates are too low"; exit 1; }
awk -v n="$at_rest" 'BEGIN { exit n > 40 }'
