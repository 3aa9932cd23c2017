#!/bin/bash
# Rewrites 1,000 and 10,000 Secrets of 1 KiB with a new key, through a real API server and etcd. triarch's time includes its
# two scans and the compaction. The peer is the command from the Kubernetes documentation, with another new key:
# `kubectl get secrets -A -o json | kubectl replace -f -`. Prints "name value unit".
#
#   COUNTS   the numbers of Secrets, ascending (default: 1000 10000)
. "$(dirname "$0")/../net/secrets.sh"
needs python3 curl containerd
isolate "$@"

report() { printf '%-50s %8s %s\n' "$@"; }
activate_new_key() {
	begin_change "$verb"
	verb=rotate
	must keystage enter 0
	must keystage enter 1
	start_api_server
}
# Prints the seconds, and the peak memory of the largest process in KiB.
with_kubectl() {
	python3 -c 'import resource, subprocess, time
begin = time.monotonic()
subprocess.run("kubectl get secrets -A -o json | kubectl replace --validate=false -f - >/dev/null", shell=True, check=True)
print(f"{time.monotonic() - begin:.2f}", resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss)'
}

start_master
start_services
verb=enable have=0
for count in ${COUNTS:-1000 10000}; do
	create_secrets "s$count" $((count - have)) 1024
	have=$count
	activate_new_key
	must keystage purge
	read -r rewritten seconds kib <<<"$out"
	[ "$rewritten" = "$count" ] || fatal "all Secrets are rewritten" "$out"
	report "triarch: rewrite $count Secrets" "$seconds" s
	report "triarch: peak memory, $count Secrets" $((kib / 1024)) MiB
	must keystage enter 2
	activate_new_key
	must with_kubectl
	read -r seconds kib <<<"$out"
	report "kubectl: rewrite $count Secrets" "$seconds" s
	report "kubectl: peak memory, $count Secrets" $((kib / 1024)) MiB
	must keystage purge
	must keystage enter 2
done
