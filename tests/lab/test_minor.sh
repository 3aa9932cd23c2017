#!/bin/bash
# Kubernetes 1.33 with etcd 3.4 goes to 1.34: what stands against it, no registry, etcd's bridge, a disruption budget, the kubelet's
# package, `undo` before the point of no return, and on again while the program is killed at every step and a machine loses its power.
# Debian has etcd 3.4 and 3.5; 3.5 also runs for the tag 3.6.
# Level: long, timed
# Also installs Kubernetes 1.34
source "$(dirname "$0")/changes.sh"
lab_enter "$@"
use_podrunner

old=v1.33.4 next=v1.34.3
default=/api/v1/namespaces/default
budgets=/apis/policy/v1/namespaces/default/poddisruptionbudgets

all_run() { # POD TAG
        [ "$(for name in "${machines[@]}"; do image "$name" "$1"; done | sort -u)" = "$2" ]
}

etcd_cluster() {
        on host3 python3 -c 'import json, urllib.request; print(json.load(urllib.request.urlopen("http://127.0.0.1:2381/version"))["etcdcluster"])' 2>/dev/null ||
                etcd host3 endpoint status -w json | python3 -c 'import json, sys; print(json.load(sys.stdin)[0]["Status"]["version"])'
}

cordoned() {
        api_has "/api/v1/nodes/$1" '"unschedulable": ?true'
}

# Kills the service whenever its journal says something that it has not said before.
kill_at_each_step() { # MACHINE
        on "$1" python3 -c '
import json, subprocess, time
seen = set()
while True:
    try:
        j = json.load(open("/var/lib/triarch/upkeep/turn.json"))
    except (OSError, ValueError):
        j = {}
    now = (j.get("change"), j.get("phase"))
    if now not in seen and "generation" in str(now) and "back" not in now[0]:
        seen.add(now)
        if subprocess.run(["pkill", "-KILL", "-f", "triarch upkeep [r]un"]).returncode == 0:
            print(*now, flush=True)
            subprocess.run(["systemctl", "restart", "triarch-upkeep"])
    time.sleep(0.005)'
}

old_cluster 'apiServer: {extraArgs: [{name: feature-gates, value: ElasticIndexedJob=true}]}'
cluster_join host2
cluster_join host3
cluster_settle
runtimes_start "${machines[@]}"
etcd host1 put /lab/before kept >/dev/null

say "  what stands against it"
api POST /api/v1/nodes '{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "w1"}}' >/dev/null
worker() { api PATCH /api/v1/nodes/w1/status "{\"status\": {\"nodeInfo\": {\"kubeletVersion\": \"$1\"}}}" >/dev/null; }
worker v1.30.2
api POST /apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations '{"apiVersion": "admissionregistration.k8s.io/v1",
        "kind": "ValidatingWebhookConfiguration", "metadata": {"name": "policy"}, "webhooks": [{"name": "pods.example.org",
        "admissionReviewVersions": ["v1"], "sideEffects": "None", "clientConfig": {"service": {"name": "none", "namespace": "default"}},
        "objectSelector": {"matchLabels": {"none": "none"}},
        "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}]}]}' >/dev/null
on host2 sh -c 'echo "KUBELET_EXTRA_ARGS=--feature-gates=PodDisruptionConditions=true" >/etc/default/kubelet
        printf "\nPackage: kubelet\nStatus: hold ok installed\n" >>/var/lib/dpkg/status'
shown=30 run host1 upgrade plan -v
expect "next patch and minor, and the bridge" said 'Next patch release: v1.33.[0-9]+. Next minor version: v1.34' 'etcd 3.4.23-0 -> 3.5.32-0: intermediate etcd version'
expect "the log of 3.4" said 'warning: etcd 3.6 does not start while its log has recent entries from 3.4'
expect "a gate that is gone, on each master" [ "$status $(grep -c 'error: all masters: kube-apiserver: .*ElasticIndexedJob was removed' "$log")" = "2 1" ]
expect "one in /etc/default/kubelet, a held package" said 'error: host2: /etc/default/kubelet: .*PodDisruptionConditions' 'warning: host2: .*held.*--allow-change-held'
expect "a worker that is too old, a webhook" said 'error: .*kubelet v1.30.2 on node w1' 'warning: webhook pods.example.org'
run host1 upgrade apply v1.35.0 --yes
expect "no minor is skipped" eval '[ $status = 3 ] && said "minor versions cannot be skipped"'
on host2 rm /etc/default/kubelet
worker $old
edit host1 'del cluster["apiServer"]'
run host1 config apply -f /root/F "${quickly[@]}"

say "  no registry"
files=$(files_of "${machines[@]}")
on host3 touch /etc/triarch-lab/no-registry
run host1 upgrade plan $next --pull
expect "images that cannot be had are named" eval '[ $status = 2 ] && said "error: (all masters|.*host3): .*kube-apiserver:$next"'
run host1 upgrade apply $next "${quickly[@]}"
expect "and nothing begins without them" eval '[ $status = 1 ] && [ "$(files_of "${machines[@]}")" = "$files" ]'
cp "$lab_state"/host1/root/etc/triarch-lab/images "$lab_state"/host3/root/etc/triarch-lab/images # as `config images load`

say "  to the point of no return, and back"
uid=$(api GET /api/v1/nodes/host1 | python3 -c 'import json, sys; print(json.load(sys.stdin)["metadata"]["uid"])')
api POST $default/pods '{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web", "labels": {"app": "web"}, "ownerReferences":
        [{"apiVersion": "v1", "kind": "Node", "name": "host1", "uid": "'"$uid"'", "controller": true}]},
        "spec": {"nodeName": "host1", "terminationGracePeriodSeconds": 0, "containers": [{"name": "web", "image": "web"}]}}' >/dev/null
api PATCH $default/pods/web/status '{"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}' >/dev/null
api POST $budgets '{"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": {"name": "web-budget"},
        "spec": {"minAvailable": 1, "selector": {"matchLabels": {"app": "web"}}}}' >/dev/null
capture_start
probe_start 50
mark
timed on host1 triarch upgrade apply $next "${quickly[@]}" --hold --no-wait
expect "the point is said before it begins, and the worker's command" said 'is upgraded to 3.6, on host3. That is the point of no return' "w1 \($old\): kubectl drain w1"
expect "a budget is waited for, by name" poll 300 declared 'c["master"] == "host1" and "cannot evict pod default/web" in c["why"] and "web-budget" in c["why"]'
expect "all members have the bridge by then" eval 'all_run etcd 3.5.32-0 && [[ $(etcd_cluster) == 3.5.* ]]'
expect "host1 is cordoned, and has its API server still" eval 'cordoned host1 && all_run kube-apiserver $old'
expect "there is a snapshot" on host1 sh -c 'triarch snapshot check /var/lib/triarch/snapshots/*-upgrade-from-*.zst'
api DELETE $budgets/web-budget >/dev/null
timed follow host1 upgrade apply $next --hold
sed 's/^/    /' "$log" | cut -c1-200
expect "it holds before the last member" eval '[ "$status $(image host2 kube-scheduler) $(image host3 etcd)" = "0 $next 3.5.32-0" ]'
expect "the pod is evicted, the cordons are gone" eval '! api GET $default/pods/web && ! cordoned host1 && ! cordoned host2'
timed follow host2 upgrade undo
expect "undo: all have $old, and keep the bridge" eval '[ $status = 0 ] && all_run kube-apiserver $old && all_run kube-scheduler $old && all_run etcd 3.5.32-0'
expect "it has asked for the old package" said "waiting for kubelet package $old.*--allow-downgrades"
no_gap

say "  all the way, killed at every step"
mark
timed on host1 triarch upgrade apply $next "${quickly[@]}" --no-wait
for name in "${machines[@]}"; do
        kill_at_each_step "$name" >"$lab_out/$test_name.killed.$name" 2>&1 &
done
follow host1 upgrade apply $next >"$lab_out/$test_name.follow" &
following=$!
wait_until 600 eval '[ "$(image host2 kube-apiserver)" = $next ]' || fail "host2 does not get its API server"
no_gap
machine_kill host2
machine_boot host2
runtimes_start host2
kill_at_each_step host2 >>"$lab_out/$test_name.killed.host2" 2>&1 &
asked=host1 poll 600 declared 'c["passed"]' || fail "the last member does not begin"
mark
run host1 upgrade undo
expect "past that point there is no undo" eval '[ $status = 1 ] && said "etcd cannot be downgraded"'
expect "it ends well, though host2 lost its power in a step" wait $following
no_gap
expect "the command that ends it names the worker, and a snapshot of before that point" \
        eval 'log=$lab_out/$test_name.follow said "w1 \($old\): kubectl drain" "snapshot taken before the point of no return .* on host3"'
tail -n 6 "$lab_out/$test_name.follow" | sed 's/^/    /'
say "  killed $(cat "$lab_out/$test_name".killed.* | grep -c generation) times, in: $(awk '/generation/ { print $NF }' "$lab_out/$test_name".killed.* | sort -u | xargs)"
for step in etcd "control plane" kubelet; do
        expect "killed in the step $step, before and after it" [ "$(cat "$lab_out/$test_name".killed.* | grep -Eo ": $step (ready|proving)" | sort -u | wc -l)" = 2 ]
done
for name in "${machines[@]}"; do
        on "$name" pkill -f 'python3 -c' || true
        expect "$name: no skew was ever wrong" on "$name" test ! -e /var/log/triarch-lab-skew
        expect "$name: its kubelet is $next, and it takes pods" eval 'api_has /api/v1/nodes/$name "\"kubeletVersion\": ?\"$next" && ! cordoned $name'
done
expect "all run $next" eval 'all_run kube-apiserver $next && all_run kube-controller-manager $next && all_run etcd 3.6.5-0'
expect "add-ons came last" eval 'api_has /apis/apps/v1/namespaces/kube-system/daemonsets/kube-proxy kube-proxy:$next &&
        api_has /apis/apps/v1/namespaces/kube-system/deployments/coredns coredns:v1.12.1'
expect "kubeadm-config says so" api_has /api/v1/namespaces/kube-system/configmaps/kubeadm-config "kubernetesVersion: $next"
expect "the data is there, in etcd $(etcd_cluster)" [ "$(etcd host2 get --print-value-only /lab/before)" = kept ]
run host2 config diff
expect "each file is the generation's" eval '[ $status = 0 ] && ! said "^(note|warning|error)"'
cluster_settle
finish
