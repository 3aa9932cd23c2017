#!/bin/bash
# The waits and limits beside a real kubelet:
# a rollout with a slow kubelet, a `check` that fails, requests during a reset, and a join and a reset beside a stuck container.
# Level: long, timed
# shellcheck source=tests/lab/changes.sh
# shellcheck disable=SC2154 # the variables of the sourced files
source "$(dirname "$0")/changes.sh"
lab_enter "$@"

manifest=/etc/kubernetes/manifests/kube-apiserver.yaml

took() { # FROM TO: seconds, of the last command
        [ "${seconds%.*}" -ge "$1" ] && [ "${seconds%.*}" -lt "$2" ]
}

create_cluster() {
        machines_fresh host1 host2
        run host1 init "${init_options[@]}"
        exited 0 || give_up "init succeeds"
        # A CoreDNS that has never reached the API would stay unready, which is another fault than that of failing_check.
        k -n kube-system rollout status deployment/coredns --timeout 120s >/dev/null
}

# The rollout cannot tell this kubelet from one that is stuck.
slow_kubelet() { # RESTARTS
        local pods

        pods=$(on host1 pgrep -x 'coredns|kube-proxy')
        on host1 timeout 120 sh -c "while [ -e $manifest ]; do sleep 0.01; done; kill -STOP $(on host1 pgrep -x kubelet); sleep 15; pkill -CONT -x kubelet" &
        edit host1 'argument("apiServer", "max-requests-inflight", "401")'
        run host1 config apply -f /root/F "${quickly[@]}"
        wait $! || true
        expect "a rollout completes although the kubelet pauses for 15 s" exited 0
        expect "the API server has the flag" has_flag kube-apiserver --max-requests-inflight=401 host1
        expect "restarts of the kubelet: $1" [ "$(on host1 journalctl -u triarch-upkeep | grep -c 'restarting the kubelet' || true)" = "$1" ]
        expect "the other pods keep their processes" [ "$(on host1 pgrep -x 'coredns|kube-proxy')" = "$pods" ]
}

# The rollout has just restarted the API server.
failing_check() { # FROM TO: seconds
        local pods rule

        pods=$(k -n kube-system get pods -l k8s-app=kube-dns -o 'jsonpath={.items[*].status.podIP}')
        rule=(PREROUTING -t raw -s "${pods// /,}" -p tcp --dport 6443 -j DROP)
        on host1 iptables -I "${rule[@]}"
        on host1 iptables -I "${rule[@]/6443/443}"
        run host1 check
        expect "check fails while CoreDNS cannot reach the API" exited 1 '^dns failed on '
        expect "after $1 to $2 s" took "$@"
        on host1 iptables -D "${rule[@]}"
        on host1 iptables -D "${rule[@]/6443/443}"
}

# The webhook never answers, so each write takes 8 s and then succeeds.
delay_writes() {
        k create -f - >/dev/null <<END
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: slow}
webhooks:
- name: slow.example.com
  sideEffects: None
  admissionReviewVersions: [v1]
  failurePolicy: Ignore
  timeoutSeconds: 8
  clientConfig: {url: 'https://${machine_address[host1]}:9/'}
  rules: [{apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: [podtemplates]}]
END
        on host1 iptables -I INPUT -p tcp --dport 9 -j DROP
}

write_through() { # MASTER NAME
        k --server "https://${machine_address[$1]}:6443" create --raw /api/v1/namespaces/default/podtemplates -f - \
                <<<'{"metadata": {"name": "'"$2"'"}, "template": {"spec": {"containers": [{"name": "a", "image": "a"}]}}}'
}

# The master's etcd member stops right after its API server has closed the port, so a longer wait saves no write.
reset_with_requests() { # FROM TO: seconds
        local writer

        cluster_join host2
        cluster_settle 120 host1 host2
        delay_writes
        timed write_through host2 before
        expect "a slow write succeeds" exited 0
        expect "after 8 s" took 8 20
        (wait_until 120 on host2 sh -c '! systemctl -q is-active triarch-agent' && write_through host2 during || true) &>"$lab_out/during.log" &
        writer=$!
        run host2 reset --yes
        wait $writer
        say "  the write: $(cut -c1-200 "$lab_out/during.log")"
        expect "a reset completes during such a write" exited 0 'removed etcd member host2' 'has been reset\.'
        expect "after $1 to $2 s" took "$@"
        expect "and the write fails" grep -E 'Timeout|GOAWAY|EOF' "$lab_out/during.log"
}

cripod() {
        on host2 POD_LOGS=/root POD_UID=first-start-triarch /root/cripod /run/containerd/containerd.sock "$@"
}

# Replaces the pod of a killed join. containerd opens the container's log during the start, and a FIFO blocks it for good.
kill_join_and_block_its_pod() {
        local words rule=(OUTPUT -p tcp --dport 2381 -j DROP) # the join cannot see that etcd has the data

        read -ra words <<<"$(join_words)"
        on host2 iptables -A "${rule[@]}"
        interrupt 'fetching the cluster' triarch_kill host2 join "${words[@]}" || die "no first start: $reached"
        on host2 iptables -D "${rule[@]}"
        install "$lab_build/tests/cripod" "$lab_state/host2/root/root/"
        cripod remove-all
        on host2 mkfifo /root/0.log
        (cripod run first-start triarch lab.invalid/workload:1 sleep infinity || true) &>/dev/null &
        wait_until 60 on host2 sh -c "ctr -n k8s.io containers list | grep -q workload"
}

stuck_container() { # SECONDS: the wait for each removal
        kill_join_and_block_its_pod
        run host2 join
        expect "the repeated join fails with containerd's message" exited 1 'starting state'
        expect "after two removals" took $((2 * $1)) $((2 * $1 + 25))
        run host2 reset --yes
        expect "a reset completes with a warning" exited 0 'warning: .*starting state'
        expect "after two removals" took $((2 * $1)) $((2 * $1 + 25))
        expect "host2 has left etcd" [ "$(etcd host1 member list | wc -l)" = 1 ]
}

create_cluster
slow_kubelet 1
failing_check 150 330
reset_with_requests 0 40
stuck_container 30
finish
