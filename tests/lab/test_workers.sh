#!/bin/bash
# Settings reach two workers, of which kubeadm joined one. A setting that stops the kubelet is rolled back on the first worker. The
# coordinating master loses power during the retry. A change that skips the workers follows, then a new VIP, SAN and time server.
# Level: long, timed
# Frugal
# shellcheck disable=SC2016 # code for eval
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/workers.sh
source "$lab_dir/workers.sh"
lab_enter "$@"

new=172.18.0.193
config=/var/lib/kubelet/config.yaml

kubeadm_worker() {
        local words

        second_boot
        enable_forwarding "$second"
        read -ra words <<<"$(on host1 kubeadm token create --print-join-command)"
        timed on "$second" "${words[@]}" --ignore-preflight-errors all
        [ "$status" = 0 ] || { cat "$log"; die "kubeadm join exited with $status"; }
        on "$second" tee -a $config >/dev/null <<<'maxPods: 77'
        expect "a worker that kubeadm joined is manual" poll 60 node_is "$second" "worker +Ready .* manual$"
        expect "status names it, because its addresses are not approved" poll 90 on host1 sh -c "triarch status | grep 'triarch node approve $second'"
        run host1 node approve "$second" --yes
        expect "the API server reaches its kubelet after the approval" poll 60 k get --raw "/api/v1/nodes/$second/proxy/healthz"
        run "$second" node enable
        expect "one command enables it" exited 0
}

# A restarted kubelet may report its pods as not ready until their next probes, so one worker must not have both replicas.
spread_application() {
        k cordon "$worker" >/dev/null
        k delete "$(k get pods -l app=web -o name | head -n 1)" >/dev/null
        k rollout status deployment web --timeout 120s >/dev/null || { workload_report; die "the application does not start on $second"; }
        k uncordon "$worker" >/dev/null
        expect "the application runs on both workers" [ "$(nodes_of default app=web)" = "$worker $second" ]
}

kubelet_of() { # WORKER
        on "$1" cat $config
        on "$1" systemctl show -p InvocationID kubelet
}

give_ca() { # MACHINE...
        local name

        for name; do
                on "$name" cp /etc/kubernetes/pki/ca.crt /etc/kubernetes/clients.crt
        done
}

# Only the masters have the file that the setting names. host3 is the canary, so the two masters with CoreDNS follow each other.
# Half of the settle time must exceed the period of CoreDNS's readiness probe.
bad_setting() {
        local before untouched

        before=$(on "$worker" cat $config) untouched=$(kubelet_of "$second")
        give_ca "${machines[@]}"
        edit host3 'kubelet = next((d for d in docs if d["kind"] == "KubeletConfiguration"), None)
if not kubelet:
    docs.append(kubelet := {"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration"})
kubelet.setdefault("authentication", {})["x509"] = {"clientCAFile": "/etc/kubernetes/clients.crt"}'
        shown=10 run host3 config apply -f /root/F --yes --settle 30s
        expect "the preview names the workers" said "^workers: $worker, $second will be updated \(kubelet configuration\), one at a time"
        expect "the rollout halts with the kubelet's reason" exited 1 "rollout failed on worker $worker: the kubelet exited: .*clients.crt"
        expect "$worker has restored its file" [ "$(on "$worker" cat $config)" = "$before" ]
        expect "and its kubelet runs" on "$worker" systemctl -q is-active kubelet
        expect "$second was not touched" [ "$(kubelet_of "$second")" = "$untouched" ]
        expect "all nodes are Ready, and none is cordoned" poll 30 nodes_ready "${machines[@]}" "$worker" "$second"
        shown=12 run host2 node list
        expect "node list shows the failure" exited 0 "^$worker .* failed$" "^$second .* prepared$" "^$worker: the kubelet exited"
        expect "so does status" grep "failed on worker $worker" <(on host3 triarch status)
        expect "with the next command" grep 'triarch rollout retry' <(on host3 triarch status)
        run host3 config apply -f /root/F --yes --settle 30s
        expect "the same command does not retry" exited 1 'rollout retry'
}

coordinator() {
        on host1 triarch node list -o json | python3 -c 'import json, sys; print(json.load(sys.stdin)["workerRollout"]["coordinator"])'
}

is_cordoned() { # NODE
        k get node "$1" --no-headers | grep -q SchedulingDisabled
}

power_loss() {
        local lost asked=host1

        give_ca "$worker" "$second"
        run host1 rollout retry --no-wait
        wait_until 60 is_cordoned "$worker" || fail "$worker is not cordoned"
        lost=$(coordinator)
        [ "$lost" != host1 ] || asked=host2
        say "  $lost, which coordinates, loses power while $worker is cordoned"
        machine_kill "$lost"
        poll 60 on "$asked" triarch node list || true
        expect "another master completes the rollout by itself" poll 300 node_is "$second" "worker +Ready .* synced$"
        shown=12 run "$asked" node list
        expect "$worker is updated and uncordoned" said "^$worker +worker +Ready .* synced$"
        expect "both have the setting" eval 'on $worker grep -q clients.crt $config && on $second grep -q clients.crt $config'
        expect "$second keeps its own setting" on "$second" grep -q 'maxPods: 77' $config
        machine_boot "$lost"
        cluster_settle
}

skip_and_continue() {
        local name hosts=/etc/containerd/certs.d/quay.io/hosts.toml

        edit host1 "agent['registryMirrors'] = {'quay.io': ['http://127.0.0.1:5001']}"
        shown=6 run host1 config apply -f /root/F --skip-workers "${quickly[@]}"
        expect "--skip-workers changes only the masters" exited 0 "^workers: $worker, $second will be skipped" 'node rollout'
        for name in "$worker" "$second"; do
                run "$name" node sync
                expect "$name stays as it is" on "$name" test ! -e $hosts
        done
        # The upgrade of a package such as libc does this once, at any moment.
        on "$second" systemd-run -q --unit reexec bash -c 'while sleep 0.3; do for _ in {1..8}; do systemctl daemon-reexec; done; done'
        shown=8 run host2 node rollout --max-unavailable 100%
        on "$second" pkill -f '^[^ ]*bash -c while sleep'
        expect "node rollout updates them later, while the systemd of one executes itself again" exited 0 '^workers: 2 of 2 updated$'
        for name in "$worker" "$second"; do
                expect "$name has the mirror" on "$name" grep -q 127.0.0.1:5001 $hosts
        done
}

uses_new_vip() { # WORKER
        on "$1" grep -q "https://$new:6443" /etc/kubernetes/kubelet.conf &&
                grep -q kubelet <(on "$1" ss -Htnp dst "$new:6443")
}

serves_name() { # MASTER NAME
        on_client openssl s_client -connect "${machine_address[$1]}:6443" -CAfile "$cluster_ca" -verify_hostname "$2" -verify_return_error </dev/null
}

new_vip() {
        local name

        edit host1 "agent['vip']['address'] = '$new/$prefix'
agent['registryMirrors'] = {'registry.k8s.io': ['http://127.0.0.1:5000']}
agent.setdefault('timeSync', {})['servers'] = ['$server_address']
cluster.setdefault('apiServer', {})['certSANs'] = ['api.example.org']"
        shown=10 run host1 config apply -f /root/F "${quickly[@]}"
        expect "one command changes the VIP everywhere" exited 0 '^workers: 2 of 2 updated$'
        expect "the new VIP answers" livez "$new"
        expect "so does the old one" livez
        for name in "${machines[@]}"; do
                expect "$name serves the new SAN" serves_name "$name" api.example.org
                expect "its admin.conf has the new VIP" on "$name" grep -q "server: .\?https://$new:6443" /etc/kubernetes/admin.conf
        done
        expect "a removed mirror leaves no file or directory" wait_until 60 on host3 test ! -e /etc/containerd/certs.d/quay.io
        expect "cluster-info has the new VIP" api_has /api/v1/namespaces/kube-public/configmaps/cluster-info "https://$new:6443"
        expect "and kube-proxy" api_has /api/v1/namespaces/kube-system/configmaps/kube-proxy "https://$new:6443"
        for name in "$worker" "$second"; do
                expect "the kubelet of $name uses the new VIP" uses_new_vip "$name"
                expect "so does its kube-proxy" poll 120 eval 'on $name ss -Htnp dst $new:6443 | grep kube-proxy'
                expect "its containerd has the mirror" on "$name" grep -q 127.0.0.1:5000 /etc/containerd/certs.d/registry.k8s.io/hosts.toml
                expect "its chronyd has the server" on "$name" grep -q "^server $server_address " /etc/chrony/conf.d/triarch.conf
        done
}

expect_application_served() {
        clients_report
        experienced application
        expect "no request to the application failed" [ "$failed" = 0 ]
}

workload_ensure
kubeadm_worker
spread_application
worker_syncs_often
worker=$second worker_syncs_often
mark
bad_setting
expect_pods_undisturbed
power_loss
[ "$failures" = 0 ] || workers_report
skip_and_continue
expect_application_served
capture_start
probe_start 50
mark
new_vip
no_gap 300 # for a client that knows only the old VIP
expect_application_served
[ "$failures" = 0 ] || workers_report
finish
