#!/bin/bash
# Measures what the reset of one API server's connections costs in a large cluster, with a real etcd and API server. Each simulated
# worker has two agents in pods, each with one HTTP/2 connection and five watches. A third of them reconnect at once (reconnect.py).
# One API server takes them all, whereas two would share them in a cluster.
#
# usage: bench_reconnect.sh [WORKERS]      (default: 1000; needs python3-h2)
#
# No figure fails the benchmark.
. "$(dirname "$0")/../net/master.sh"
isolate "$@"
workers=${1:-1000}

start_master
admin_pem >"$dir/admin.pem"
create '{apiVersion: v1, kind: ServiceAccount, metadata: {name: default}}'
must kubectl create clusterrolebinding agents --clusterrole cluster-admin --serviceaccount default:default
must python3 "$here/../net/large_cluster.py" "$dir/admin.pem" create "$workers" 3
kubectl create token default >"$dir/token"
ulimit -n 8192
echo "$workers workers, $(nproc) cores, load $(cut -d' ' -f1 /proc/loadavg)"
for _ in 1 2 3; do
	python3 "$here/../bench/reconnect.py" "$dir/token" "${pid[kube-apiserver]}" $((2 * workers / 3))
	sleep 5
done
