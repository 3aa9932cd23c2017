#!/bin/bash
# Around `triarch config`: patches and a master that joins later, other kinds of settings, `undo`, a broken etcd, a refutation on
# the second master, changes by hand and by kubeadm, a master that is off, and an address that is taken away.
# Level: long, timed
source "$(dirname "$0")/changes.sh"
lab_enter "$@"
use_podrunner
init_options+=(--kubernetes-version v1.36.4) # the test imitates an upgrade from it

new=172.18.0.193
manifests=/etc/kubernetes/manifests

all_have() { # FILE REGEX
        local name

        for name in "${machines[@]}"; do
                on "$name" grep -Eq -- "$2" "$1" || return 1
        done
}

cluster_ensure host1 host2
runtimes_start host1 host2

say "  patches belong to the generation"
on host1 mkdir -p /root/patches
on host1 tee /root/patches/kube-scheduler.yaml <<<'metadata: {annotations: {example.org/patched: "yes"}}' >/dev/null
edit host1 'init["patches"] = {"directory": "/root/patches"}'
run host1 config apply -f /root/F "${quickly[@]}"
on host1 rm -r /root/patches
cluster_join host3
cluster_settle
runtimes_start host3
expect "all have them, also the master that joined since" all_have $manifests/kube-scheduler.yaml example.org/patched
run host3 config diff
expect "and nothing differs on any" eval '[ $status = 0 ] && ! said "^(note|warning|error)"'

say "  settings of all kinds, and back"
files=$(files_of "${machines[@]}")
edit host1 "argument('controllerManager', 'v', '2'); cluster['etcd']['local']['extraArgs'] = [{'name': 'snapshot-count', 'value': '9000'}]
agent['health']['apiServer']['fall'] = 3; agent['timeSync']['servers'] = ['$server_address']
kubelet(maxPods=99)"
run host1 config apply -f /root/F "${quickly[@]}"
expect "it said what restarts" said 'host2: restarts chronyd, etcd, kube-controller-manager, kubelet, triarch-agent'
expect "etcd and the controller-manager" eval 'has_flag etcd --snapshot-count=9000 && has_flag kube-controller-manager --v=2'
expect "the kubelets" eval 'all_have /var/lib/kubelet/config.yaml "maxPods: 99" && api_has /api/v1/namespaces/kube-system/configmaps/kubelet-config "maxPods: 99"'
expect "the agents, and chrony" eval 'all_have /etc/triarch/config.yaml "fall: 3" && all_have /etc/chrony/conf.d/triarch.conf "^server $server_address"'
on host1 cp /root/F /root/other
shown=1 run host1 config apply -f /root/other --yes
expect "another file of an earlier generation is refused" exited 3 "based on generation 2"
run host3 config undo "${quickly[@]}"
expect "undo, from another master: each file is as it was" [ "$(files_of "${machines[@]}")" = "$files" ]
expect "chrony's is gone" on host2 test ! -e /etc/chrony/conf.d/triarch.conf

say "  a flag that etcd does not know: that master can ask nobody, and takes it back all the same"
edit host1 "cluster['etcd']['local']['extraArgs'] = [{'name': 'no-such-flag', 'value': '1'}]"
run host1 config apply -f /root/F "${quickly[@]}"
expect "refuted" eval '[ $status = 1 ] && said "triarch: rollout failed on host1: etcd exited with status.*no-such-flag"'
expect "each file is as it was" [ "$(files_of "${machines[@]}")" = "$files" ]
cluster_settle

say "  refuted on the second master"
on host2 install /dev/stdin /usr/lib/triarch-lab/bin/kube-scheduler <"$lab_dir/files/faulty-scheduler"
edit host1 "argument('scheduler', 'v', '3')"
run host1 config apply -f /root/F "${quickly[@]}"
expect "it halts" eval '[ $status = 1 ] && declared "c[\"stage\"] == \"halted\" and c[\"refuted\"][\"node\"] == \"host2\""'
expect "host2 is as it was, host3 never began" eval '[ "$(files_of host2 host3)" = "$(tail -n "$(files_of host2 host3 | wc -l)" <<<"$files")" ]'
machine_boot host4
# shellcheck disable=SC2046 # words
timed on host4 timeout 8 stdbuf -oL triarch join $(join_words host1 --worker) "${join_options[@]}"
expect "nobody joins meanwhile" said 'no machine can join until the rollout has finished'
on host2 rm /usr/lib/triarch-lab/bin/kube-scheduler
run host1 config apply -f /root/F "${quickly[@]}"
expect "it does not go on by the same command" eval '[ $status = 1 ] && said "triarch rollout retry"'
run host1 rollout retry
expect "but with rollout retry" eval '[ $status = 0 ] && has_flag kube-scheduler --v=3'

say "  changes by others"
on host2 sed -i 's/^\( *\)- --leader-elect=true/&\n\1- --v=4/' $manifests/kube-controller-manager.yaml
edited=$(files_of host2)
edit host1 "argument('controllerManager', 'v', '1')"
run host1 config apply -f /root/F "${quickly[@]}"
expect "a manifest that was edited is named, and stays" eval '[ $status = 2 ] && said "error: host2: .*kube-controller-manager.yaml matches no generation" "--v=4" && [ "$(files_of host2)" = "$edited" ]'
run host2 config accept "${quickly[@]}"
expect "adopt gives it to all" eval '[ $status = 0 ] && said "^host2: no restarts" && has_flag kube-controller-manager --v=4'
on host3 mv $manifests/kube-scheduler.yaml /root/
run host1 config diff
expect "a manifest that is gone is told" said 'note: host3: .*kube-scheduler.yaml .* the file is missing'
edit host1 pass
run host1 config apply -f /root/F "${quickly[@]}" --overwrite
expect "and comes back by a command" eval '[ $status = 0 ] && has_flag kube-scheduler --v=3 host3'

# What `kubeadm upgrade` leaves behind a patch release: new images, and the version in its ConfigMap.
text=$(api GET /api/v1/namespaces/kube-system/configmaps/kubeadm-config | python3 -c '
import json, sys
print(json.dumps({"data": json.load(sys.stdin)["data"]}).replace("v1.36.4", "v1.36.5"))')
api PATCH /api/v1/namespaces/kube-system/configmaps/kubeadm-config "$text" >/dev/null
for name in "${machines[@]}"; do
        on "$name" sh -c "sed -i s/:v1.36.4/:v1.36.5/ $manifests/kube-*.yaml"
        sleep 3
        cluster_settle
done
edit host1 "argument('apiServer', 'v', '1')"
run host1 config apply -f /root/F "${quickly[@]}" --overwrite
expect "no version falls, whatever is said" eval '[ $status = 2 ] && said "would be downgraded to v1.36.4"'
processes=$(processes_of "${machines[@]}")
run host1 config accept "${quickly[@]}"
expect "adopt takes the version in, and restarts nothing" eval '[ $status = 0 ] && [ "$(processes_of "${machines[@]}")" = "$processes" ]'
expect "all have it" all_have /etc/triarch/config.yaml 'kubernetesVersion: v1.36.5'

say "  a new address, with a worker; the old one is taken away"
# shellcheck disable=SC2046 # words
timed on host4 triarch join $(join_words host1 --worker) "${join_options[@]}"
[ $status = 0 ] || { cat "$log"; die "the worker does not join"; }
on host4 triarch node disable >/dev/null # test_workers.sh has the workers that follow the cluster
edit host1 "agent['vip']['address'] = '$client_address/$prefix'"
run host1 config diff -f /root/F
expect "one that a machine has is refused" eval '[ $status = 2 ] && said "$client_address is already in use"'
edit host1 "agent['vip']['address'] = '$new'"
run host1 config apply -f /root/F "${quickly[@]}"
expect "the worker's line works" on host4 sh -c "$(sed -n 's/^  host4 ([^)]*): //p' "$log" | tail -n 1)"
expect "it asks the new address" on host4 /usr/lib/triarch-lab/api.py -k /etc/kubernetes/kubelet.conf GET /api/v1/nodes/host4
expect "by its file" on host4 grep -q "https://$new:6443" /etc/kubernetes/kubelet.conf
on_client python3 -c "
import socket, ssl, time
s = ssl._create_unverified_context().wrap_socket(socket.create_connection(('$vip', 6443)))
time.sleep(10)" &
edit host1 "agent['vip']['address'] = '$new/$prefix'; cluster['apiServer']['certSANs'].remove('$vip')"
run host1 config apply -f /root/F "${quickly[@]}"
expect "who still uses the old one is named" said "warning: .*$client_address is still connected to $vip"
expect "it is gone, and the new one answers" eval '[ $status = 0 ] && holder_is "" && livez $new'
expect "no certificate has it" omits "$vip" openssl x509 -in "$lab_state/host2/root/etc/kubernetes/pki/apiserver.crt" -noout -ext subjectAltName

machine_kill host3
edit host1 "argument('apiServer', 'v', '1')"
run host1 config apply -f /root/F "${quickly[@]}"
expect "nothing begins while a master is off" eval '[ $status = 2 ] && said "error: host3: the master did not respond"'
finish
