#!/bin/bash
# The container of a static pod in a real containerd: found by the kubelet's labels with the time of its start, and stopped; a
# neighbour's, another pod's and one that has ended are not taken for it. A rollout's step is verified only by the right container.
# A removal waits for a container that is starting, and the manual's remedy for one that is stuck works.
# Level: ci, untimed
. "$(dirname "$0")/containerd.sh"
needs runc gcc
isolate "$@"

start_pod_runtime

out=$(pod find kube-apiserver host1 2>&1)
expect "none runs" '^none$'
before=$(date +%s%6N)
first=$(pod run kube-apiserver host1 example.org/wait:1 /wait) || fatal "no pod can be run"
other=$(pod run kube-apiserver host10 example.org/wait:1 /wait)
stubborn=$(pod run kube-scheduler host1 example.org/wait:1 /wait for ever)
out=$(pod find kube-apiserver host1 2>&1)
expect "it is found among its neighbours" "^$first [0-9]+$"
started=${out#* }
[ "$started" -ge "$before" ] && [ "$started" -le "$(date +%s%6N)" ] && ok "with the time of its start" || bad "the time of its start" "$started"
flagged=$(pod run etcd host1 example.org/wait:1 /wait --a=1 --b=2)
while IFS='|' read -r image fields wanted; do
	is "compared with $image, $fields" \
		"$(pod compare "$flagged" "spec: {containers: [{name: sidecar}, {name: main, image: 'example.org/$image', $fields}]}" 2>&1)" "$wanted"
done <<-'END'
	wait:1|command: [/wait, --a=1, --b=2]|same
	alias:1|command: [/wait, --a=$(A)], args: [--b=2]|same
	wait:1|args: [--a=1, --b=2]|same
	wait:1|command: [/wait, --a=secret, --b=2]|its command line differs near --a
	wait:1|command: [/wait, --a=1, --b=2, --c=3]|its command line differs near --c
	wait:1|command: [/wait, --b=2]|its command line differs
	wait:2|command: [/wait, --a=1, --b=2]|its image is not example.org/wait:2
	absent:1|command: [/wait, --a=1, --b=2]|its image is not example.org/absent:1
END
for status in 0 3; do
	out=$(pod exec "$first" /wait $status 2>&1)
	expect "an exec probe that exits with $status" "^status $status$"
done
out=$(pod exec "$first" /bin/sh -c true 2>&1)
expect "an exec probe whose program is not in the image" '^cannot start$'
out=$(pod stop "$first" 20 2>&1; echo "status $?"; pod find kube-apiserver host1 2>&1)
expect "stopped, it is not found any more" '^none$'
out=$(pod stop "$first" 20 2>&1; echo "status $?")
expect "to stop it again is no error" '^status 0$'
out=$(pod find kube-apiserver host10 2>&1)
expect "the neighbour runs" "^$other "
out=$(pod stop "$stubborn" 1 2>&1; echo "status $?"; pod find kube-scheduler host1 2>&1)
expect "who does not listen is killed" '^none$'

static=$(POD_UID=5e0c1f527a514c0e9d550b6a3f1c2d4e pod run external-etcd host1 example.org/wait:1 /wait)
check "a removed machine stops its pods" pod stop-all 4
is "also one that ignores the signal" "$(pod find kube-apiserver host10) $(pod find etcd host1)" "none none"
out=$(pod find external-etcd host1 2>&1)
expect "the operator's static pod keeps running" "^$static "
is "and has the only sandbox" "$(in_containerd node tasks list | grep -c RUNNING)" 2

section=rollout
overlay_etc
for d in /var/{lib,log}; do must mount -t tmpfs none "$d"; done
manifest=/etc/kubernetes/manifests/kube-scheduler.yaml
mkdir -p "${manifest%/*}"
python3 -c 'import sys; sys.stdout.buffer.write((100 * 10**9).to_bytes(8, sys.byteorder))' >"$dir/shift"

write_manifest() { # [FIELD]
	echo "{kind: Pod, metadata: {name: kube-scheduler, namespace: kube-system},
  spec: {containers: [{name: kube-scheduler, image: 'example.org/wait:1', command: [/wait, --a=new, --b], ${1:-}}]}}" >$manifest
}
restart_scheduler() { # ARGUMENT...
	must pod stop-all 0
	must pod run kube-scheduler host1 example.org/wait:1 /wait "$@"
}
verdict() { "$BUILD/tests/stepcheck" "$dir/node/c.sock" "${1:-healthy}"; }
later() { LD_PRELOAD=$BUILD/tests/clockshift.so TRIARCH_CLOCK_SHIFT=$dir/shift "$@"; } # COMMAND...: in 100 s

write_manifest
check "a pod that does not run is not verified" says '^pending: .* to restart' verdict
restart_scheduler --a=old --b
check "nor is a container with the old flags" says '^pending: .* to restart' verdict
check "which fails the step in the end" says '^failed: .*does not match its manifest.*--a' later verdict
check "and does not complete a rollback either" says '^pending: .* to restart' later verdict rollback
restart_scheduler --a=new --b
check "a container with the new flags is verified" prints passed verdict
check "but only on a healthy master" says '^pending' verdict unhealthy
sed s/new/old/ $manifest >$manifest.bak
check "and without a second manifest" says '^failed: .*yaml.bak is a second manifest' verdict
rm $manifest.bak
write_manifest "readinessProbe: {exec: {command: [/wait, '3']}}"
touch -d '1 hour ago' $manifest
check "a container that is not ready is not verified" says '^pending: .* to become ready' verdict
write_manifest 'env: [{name: A, value: new}]'
touch -d '1 hour' $manifest
check "nor is one that is older than its manifest" says '^pending: .* to restart' verdict
touch -d '1 hour ago' $manifest
restart_scheduler 3
check_within 60 "a container that exits fails the step" says '^failed: kube-scheduler exited with status 3' verdict

section=removal
mkfifo "$dir/0.log"
count_starts() { grep -c 'StartContainer for [^ ]*$' "$dir/node.log"; }
# containerd opens the container's log during the start, and a FIFO blocks it until there is a reader.
begin_blocked_start() {
	local starts
	must pod stop-all 0
	starts=$(count_starts)
	POD_LOGS=$dir pod run first-start triarch example.org/wait:1 /wait &>/dev/null &
	must wait_for 60 prints $((starts + 1)) count_starts
}
has_refused() { grep -q 'in starting state' "$dir/node.log"; }
is_empty() { prints '' in_containerd node containers list --quiet; }

begin_blocked_start
(wait_for 60 has_refused && : <"$dir/0.log") &
check "it waits for a container that is starting" pod remove-all
check "which containerd had refused to remove" has_refused
check "and no container is left" is_empty
begin_blocked_start
check "it gives up on one that is stuck, with the manual's message" says 'in starting state' pod remove-all
signal=TERM stop node
start_runtime
check "it succeeds after a restart of containerd" pod remove-all
check "and no container is left" is_empty
