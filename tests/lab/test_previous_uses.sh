#!/bin/bash
# COMPAT(0.7.0): uses of that release that need a real kubelet. Its cluster gets each trial before and after this version's package.
# Then its Ansible role creates a cluster of this version, which a worker of 0.7.0 joins.
# Level: long, untimed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/bundles.sh
source "$lab_dir/bundles.sh"
# shellcheck source=tests/lab/ansible.sh
source "$lab_dir/ansible.sh"
lab_enter "$@"

nodes=("${machines[@]}" "$worker")
released=$("$lab_dir/released" latest) || exit $?

create_released_cluster() {
        local name

        machines_fresh "${nodes[@]}"
        for name in "${nodes[@]}"; do
                install_triarch "$name" "$released" dpkg -i
        done
        on host1 sed -i '/^kind: AgentConfiguration/a nodeFailover: report' /root/lab/cluster.yaml
        shown=0 run host1 init "${init_options[@]}"
        exited 0 || { cat "$log"; die "init of the release exited with $status"; }
        cluster_join host2
        cluster_join host3
        worker_join
        cluster_settle
        poll 120 dns_is_spread || give_up "CoreDNS runs on two nodes"
}

pod_on() { # NODE NAME
        k run "$2" --image lab.invalid/workload:1 --overrides "{\"spec\": {\"nodeName\": \"$1\", \"terminationGracePeriodSeconds\": 3}}" \
                --command -- sh -c 'echo started; exec sleep 86400' >/dev/null
        k wait "pod/$2" --for condition=Ready --timeout 120s >/dev/null || give_up "the pod $2 starts"
}

# Reboots host2 with the operator's own unit that drains it, and prints how the drain has ended.
drain_at_shutdown() { # [UNIT]: which the operator's unit is also ordered after
        on host2 install -m 0644 /dev/stdin /etc/systemd/system/drain.service <<END
[Unit]
After=network-online.target kubelet.service containerd.service ${1:-}
[Service]
Type=oneshot
RemainAfterExit=yes
Environment=KUBECONFIG=/etc/kubernetes/admin.conf
ExecStop=sh -c 'kubectl drain host2 --force --pod-selector run=drained --timeout 25s && echo complete >/root/drain'
END
        on host2 sh -c 'echo incomplete >/root/drain && systemctl daemon-reload && systemctl start drain'
        pod_on host2 drained
        machine_reboot host2
        cluster_settle
        k delete pod drained --ignore-not-found >/dev/null
        k uncordon host2 >/dev/null
        drain=$(on host2 cat /root/drain)
}

worker_pods() { k get pods -A --field-selector "spec.nodeName=$worker" -o name | wc -l; }
worker_allows() { [ "$(k get node "$worker" -o 'jsonpath={.status.allocatable.pods}')" = "$1" ]; } # PODS
check_has_left() { omits triarch-check k -n kube-system get pods; }

check_with_free_pods() { # NUMBER
        local pods

        poll 60 check_has_left || give_up "the pods of the last check are deleted"
        pods=$(($(worker_pods) + $1))
        on "$worker" sh -c "sed -i '/^maxPods:/d' /var/lib/kubelet/config.yaml && echo 'maxPods: $pods' >>/var/lib/kubelet/config.yaml"
        on "$worker" systemctl restart kubelet
        poll 60 worker_allows "$pods" || give_up "the worker allows $pods pods"
        shown=14 run host1 check --timeout 2m
}

upgraded_cluster() {
        local name

        create_released_cluster
        k create -f - <<<'{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: own}, spec: {podSelector: {}}}' >/dev/null
        check_with_free_pods 2
        expect "0.7.0: check needs room for two pods on a worker" exited 0
        drain_at_shutdown
        expect "0.7.0: the operator's unit drains a master at its shutdown" [ "$drain" = complete ]

        for name in "${nodes[@]}"; do
                install_triarch "$name" "$TRIARCH_DEB" apt-get install -y
                cluster_settle
        done
        check_with_free_pods 2
        expect "now: in a cluster with a NetworkPolicy, that is not enough" exited 2 "skipped on $worker: a test pod was rejected"
        check_with_free_pods 3
        expect "now: room for three is" exited 0
        drain_at_shutdown
        expect "now: the operator's unit waits in vain for the kubelet" [ "$drain" = incomplete ]
        drain_at_shutdown triarch-node-shutdown.service
        expect "now: it drains the master with the changelog's line" [ "$drain" = complete ]
}

has_log() { k logs "$1" | grep -x started; } # POD

new_cluster() {
        ansible_prepare
        git -c "safe.directory=$lab_source" -C "$lab_source" archive "$("$lab_dir/released" --list | tail -n 1)" packaging/ansible | tar -xC "$project"
        playbook=$project/packaging/ansible/site.yml
        cat >"$project/inventory.yml" <<END
all:
  vars:
    triarch_package: $TRIARCH_DEB
    triarch_bundle: $lab_state/bundles/$kube_minor.tar
    triarch_config: $lab_dir/node/cluster.yaml
    triarch_init_options: [--vip, $vip/$prefix, --pod-network-cidr, 10.244.0.0/16]
  children:
    masters: {hosts: {host1, host2, host3}}
END
        play
        exited 0 || give_up "the role of 0.7.0 creates a cluster of this version"
        cluster_settle
        play
        expect "its second run reports no change" [ "$status $(grep -Ec '^host. +: ok=.* changed=0 ' "$log")" = "0 3" ]

        install_triarch "$worker" "$released" dpkg -i
        worker_join
        pod_on "$worker" talker
        expect "kubectl logs works on a worker of 0.7.0" poll 60 has_log talker
        shown=12 run host1 status
        shown=12 run host1 node list
}

for part in ${PARTS:-upgraded_cluster new_cluster}; do
        "$part"
done
finish
