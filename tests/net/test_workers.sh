#!/bin/bash
# The rollout over four simulated workers, with the real `node` commands, etcd and API server. The test plays the masters' rollout,
# the timers and the kubelets.
# Level: ci, untimed
. "$(dirname "$0")/workers.sh"
isolate "$@"

simworkers=$BUILD/tests/simworkers
await() { eventually "$1" prints_line "$2" "$triarch" node list; } # WHAT PATTERN
sync_now() { "$triarch" node sync --root "$dir/$1" "${@:2}" >>"$dir/$1.log" 2>&1; } # WORKER [OPTION]
config_of() { cat "$dir/$1/var/lib/kubelet/config.yaml"; }
set_ready() { kubectl patch node "$1" --subresource status -p '{"status": {"conditions": [{"type": "Ready", "status": "'"$2"'"}]}}' >/dev/null; }
coordinate() { "$triarch" node coordinate >>"$dir/coordinator.log" 2>&1 & coordinator=$!; }
is_published() { kubectl -n kube-system get configmap triarch-workers -o yaml 2>&1 | grep -q "\"generation\": $1,"; }
begin() { # GENERATION SED_SCRIPT [KUBELET_SETTING]
	wait "$coordinator"
	generation "$@"
	coordinate
	wait_for 60 is_published "$1" || bad "generation $1 is published" "$(tail -n 3 "$dir/coordinator.log")"
}

start_master
"$simworkers" create "$dir" 4 || exit 1
"$simworkers" kubelets "$dir" 4 &
echo 'podPidsLimit: 500' >>"$dir/w2/var/lib/kubelet/config.yaml"

# --- the first contact; w4 never syncs
for name in w1 w2 w3; do sync_now $name; done
must kubectl delete clusterrolebinding admins # as on an API server that has not read it yet
must wait_for 60 says Forbidden "$triarch" node list
coordinate
eventually "a denial that lasts is logged" grep -qs 'HTTP 403' "$dir/coordinator.log"
check "but not at once" says '^waiting: the API server does not accept requests yet$' head -n 1 "$dir/coordinator.log"
authorize_admins
wait_for 60 is_published 1
for name in w1 w2 w3; do sync_now $name; done
await "workers that have the configuration are not changed" '^w3 +worker +Ready +v1.33.4 +[0-9][^ ]+ +1 +synced$'
expect "a worker without the timer is manual" '^w4 +worker +Ready +v1.33.4 +- +- +manual$'
out=$(kubectl --kubeconfig "$dir/w1/etc/kubernetes/kubelet.conf" -n kube-system label configmap triarch-workers a=b 2>&1)
expect "a worker cannot write the ConfigMap" 'Forbidden'
flock "$dir/w1/var/lib/triarch/node" sh -c 'sleep 2 &' # the child inherits the lock
check "a manual sync waits for the timer's run" sync_now w1

# --- the watch on the list of images holds a lock while there is no list
lock=$dir/w1/run/triarch-node-images/none.lock
sees_no_list() { [ -e "$lock" ] && ! flock -ns "$lock" true; }
"$simworkers" watches "$dir" 1 &
watcher=$!
check "a worker may watch the list before it exists" wait_for 60 sees_no_list
kubectl -n kube-system create configmap triarch-images >/dev/null
check "it sees the new list" wait_for 60 flock -ns "$lock" true
kubectl -n kube-system delete configmap triarch-images >/dev/null
check "and its deletion" wait_for 60 sees_no_list
kill $watcher

# --- w1's kubelet does not come back; w3 is off
before=$(config_of w1)
touch "$dir/w1/broken"
set_ready w3 Unknown
begin 2 's/kubeletHealthCheck: .*/kubeletHealthCheck: 1s/' 'maxPods: 50'
sync_now w1 --wait &
first=$!
await "no worker changes before all have prepared" '1 of 3 prepared; w2 has not reported yet'
sync_now w2
wait $first
invoke node rollout
expect "the rollout halts with the reason" 'rollout failed on worker w1: not healthy after 1 s: the kubelet does not renew its Lease.*rollout retry'
check "w1 has restored its file" [ "$(config_of w1)" = "$before" ]
await "and is uncordoned" '^w1 +worker +Ready +.* 1 +failed$'
expect "w2 has not changed" '^w2 +worker +Ready +.* 1 +prepared$'

# --- the next generation; the coordinator and w1 are killed in the middle
rm "$dir/w1/broken"
begin 3 "/^kind: AgentConfiguration/a bundleKeys: [$(openssl genpkey -algorithm ed25519 | openssl pkey -pubout | sed -n 2p)]" \
	$'maxPods: 60\npodPidsLimit: 100'
sync_now w2
"$triarch" node sync --root "$dir/w1" --wait >>"$dir/w1.log" 2>&1 &
first=$!
wait_for 60 grep -q 'maxPods: 60' "$dir/w1/var/lib/kubelet/config.yaml"
kill -KILL $first $coordinator
wait $first $coordinator 2>/dev/null
report_of() { kubectl get node "$1" -o jsonpath='{.metadata.annotations.triarch\.dev/sync}'; }
applying=$(report_of w1)
mount --bind -o ro "$dir/w1/var/lib/kubelet" "$dir/w1/var/lib/kubelet"
sync_now w1
out=$(report_of w1)
expect "a rollback that cannot finish is reported" '"state":"failed".*The rollback is incomplete: .*Read-only file system'
umount "$dir/w1/var/lib/kubelet"
kubectl annotate node w1 --overwrite "triarch.dev/sync=$applying" >/dev/null
: >"$dir/w1.log"
coordinate
sync_now w2 --wait &
sync_now w1 --wait
out=$(<"$dir/w1.log")
expect "an interrupted change is rolled back and repeated" 'previous change was interrupted'
invoke node rollout
expect "the rollout completes" '^workers: 2 of 3 updated$'
expect "a worker that is off is named" '^workers: w3 is not Ready, and is updated when it returns$'
expect "and is not a failure" '^status 0$'
out=$(config_of w2 | grep -E 'maxPods|podPids' | xargs)
expect "a worker keeps its own value" '^maxPods: 60 podPidsLimit: 500$'
await "and says so" '^w2: keeps its own podPidsLimit$'
invoke init phase install --root "$dir/w2" --download --dry-run
expect "a worker has received bundleKeys" 'requires a signed bundle'

# --- w3 returns
wait $coordinator
set_ready w3 True
sync_now w3
coordinate
await "a worker that returns is signaled" '^w3 +worker +Ready,cordoned '
sync_now w3 --wait
await "and catches up" '^w3 +worker +Ready +.* 3 +synced$'

# --- a kubelet package, and removal
begin 4 's/v1.33.4/v1.34.1/' $'maxPods: 60\npodPidsLimit: 100'
for name in w1 w2 w3; do sync_now $name; done
await "a package is waited for" "^w1 \(and 2 more.*: waiting for kubelet package v1.34.1 .* then run: dnf install 'kubelet-1.34.1-\*'$"
echo garbage >"$dir/w3/var/lib/triarch/node/sync.json"
sync_now w3
await "a worker that cannot start its run says why" '^w3: .*sync.json: the file is corrupt'
kubectl create serviceaccount default >/dev/null
kubectl run bare --image web --overrides '{"spec": {"nodeName": "w4"}}' >/dev/null
invoke node remove w4 --timeout 1s
expect "a drain that times out names the pod" 'failed to drain w4 .*default/bare has no controller.*The node was not removed$'
await "and is undone" '^w4 +worker +Ready +v'
set_ready w4 Unknown
invoke node remove w4 --yes
expect "a worker that is off is removed" '^w4 was removed'
invoke node remove w4
expect "an unknown name is refused" 'there is no node w4'
