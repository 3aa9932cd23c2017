#!/bin/bash
# A master alone, which has nobody to ask or to give the address to: a broken etcd, a person who interferes with a step, what
# `adopt` may not take in, and an etcd that ends after the point of no return.
# Level: long, timed
# Also installs Kubernetes 1.34
source "$(dirname "$0")/changes.sh"
lab_enter "$@"
use_podrunner

old=v1.33.4 next=v1.34.3 asked=host1
manifests=/etc/kubernetes/manifests
maps=/api/v1/namespaces/kube-system/configmaps

replace_in() { # CONFIGMAP OLD NEW
        api PATCH "$maps/$1" "$(api GET "$maps/$1" | python3 -c '
import json, sys
print(json.dumps({"data": json.load(sys.stdin)["data"]}).replace(*sys.argv[1:]))' "$2" "$3")" >/dev/null
}

edits_in() { # PART FILE OLD NEW
        wait_until 60 in_step host1 "$1" proving || fail "the step $1 does not come"
        on host1 sed -i "s/$3/$4/" "$2"
        expect "$1 waits for that person" wait_until 30 declared '"maintenance end" in c["why"]'
        run host1 maintenance end
        expect "who ends the step" wait_until 60 declared "'$2: the file was changed externally' in c['why']"
        expect "and keeps the edit" on host1 grep -q -- "$4" "$2"
}

# Without encryption, so that no generation is stored before the first change.
old_cluster 'apiServer: {extraArgs: [{name: v, value: "1"}]}'"
---
{apiVersion: triarch.dev/v1alpha1, kind: AgentConfiguration, $plain_secrets_field}"
runtimes_start host1

say "  adopt"
on host1 sed -i 's/^\( *\)- name: v$/\1- {name: event-ttl, value: 2h}\n&/' /etc/triarch/config.yaml
on host1 sed -i 's/^\( *\)- --v=1$/\1- --event-ttl=2h\n&/' $manifests/kube-apiserver.yaml
wait_until 60 eval 'has_flag kube-apiserver --event-ttl=2h host1 && livez' || die "the flag was not put in by hand"
run host1 config accept --overwrite "${quickly[@]}"
expect "before the first change it keeps a flag of file and manifest" eval '[ $status = 0 ] && has_flag kube-apiserver --event-ttl=2h host1 &&
        api_has $maps/kubeadm-config event-ttl'
files=$(files_of host1)
replace_in kubeadm-config /var/lib/etcd /srv/etcd
shown=3 run host1 config accept "${quickly[@]}"
expect "it moves no etcd away from its data" eval '[ $status = 2 ] && said "etcd.local.dataDir cannot be changed"'
replace_in kubeadm-config /srv/etcd /var/lib/etcd

say "  a flag that etcd does not know"
edit host1 "cluster['etcd']['local']['extraArgs'] = [{'name': 'no-such-flag', 'value': '1'}]"
run host1 config apply -f /root/F "${quickly[@]}"
expect "refuted, and each file is as it was" eval '[ $status = 1 ] && said "etcd exited with status.*no-such-flag" && [ "$(files_of host1)" = "$files" ]'

say "  a person restarts the kubelet, and repeats a command"
edit host1 "kubelet(maxPods=99)"
run host1 config apply -f /root/F --yes --settle 8s --no-wait
wait_until 60 in_step host1 kubelet proving || fail "the kubelet's step does not come"
on host1 systemctl restart kubelet
run host1 config apply -f /root/F
expect "that refutes nothing" eval '[ $status = 0 ] && on host1 grep -q "maxPods: 99" /var/lib/kubelet/config.yaml'
edit host1 pass
run host1 config undo --yes --settle 8s --no-wait
run host1 config apply -f /root/F --settle 1s
expect "the file of now calls an undo off" eval '[ $status = 0 ] && said "^rolled back: " && on host1 grep -q "maxPods: 99" /var/lib/kubelet/config.yaml'
run host1 config undo "${quickly[@]}" --no-wait
run host1 config undo
expect "a second undo follows the first" eval '[ $status = 0 ] && [ "$(files_of host1)" = "$files" ]'

say "  a person edits a file in its step"
edit host1 "argument('scheduler', 'v', '3'); kubelet(maxPods=99)"
run host1 config apply -f /root/F --yes --settle 8s --no-wait --overwrite
edits_in kube-scheduler $manifests/kube-scheduler.yaml --v=3 --v=4
run host1 config apply -f /root/F --overwrite --no-wait
edits_in kubelet /var/lib/kubelet/config.yaml 'maxPods: 99' 'maxPods: 98'
run host1 config apply -f /root/F --overwrite --settle 1s
expect "until it is overwritten by a command" eval '[ $status = 0 ] && has_flag kube-scheduler --v=3 host1 && on host1 grep -q "maxPods: 99" /var/lib/kubelet/config.yaml'

say "  the plan reads kube-proxy's ConfigMap"
replace_in kube-proxy 'kind: KubeProxyConfiguration' 'featureGates: {ElasticIndexedJob: true}\nkind: KubeProxyConfiguration'
run host1 upgrade plan $next
expect "a gate there is named" eval '[ $status = 2 ] && said "error: ConfigMap kube-system/kube-proxy: .*ElasticIndexedJob"'
replace_in kube-proxy 'ElasticIndexedJob: true' ''

say "  etcd ends after the point of no return"
run host1 upgrade apply $next --yes --settle 30s --no-wait
wait_until 120 on host1 grep -qs '"risen": *true' /var/lib/triarch/upkeep/new-step.json || fail "etcd does not get its bridge"
on host1 mv /usr/lib/triarch-lab/bin/etcd{,.away}
on host1 install /bin/false /usr/lib/triarch-lab/bin/etcd
on host1 systemctl kill -s KILL pod-etcd
wait_until 60 in_step host1 etcd taking-back || fail "it is not refuted"
on host1 mv /usr/lib/triarch-lab/bin/etcd{.away,}
expect "it keeps its version, and serves again" wait_until 180 eval 'declared "c[\"result\"] == \"refuted\"" 2>/dev/null && [ "$(image host1 etcd)" = 3.5.32-0 ] && livez'
run host1 config accept "${quickly[@]}"
expect "adopt takes that in" eval '[ $status = 0 ] && on host1 grep -q 3.5.32-0 /etc/triarch/config.yaml'
finish
