#!/bin/bash
# All CAs and the service account key are rotated while three clients run: one with the old kubeconfig, a pod that read
# ca.crt only at its start, and `kubectl logs`. After `finish`, a copy of a master's old disk gets nothing. Then a new
# master joins. If TEST_SEED is odd, a second rotation survives a master and a worker that are off.
# In a lab that is still up, arguments select the parts to continue with.
# Level: long, timed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
lab_enter "$@"
# shellcheck source=tests/lab/rotation.sh
source "$lab_dir/rotation.sh"

etcd_processes() {
        local name

        for name in "${machines[@]}"; do
                on "$name" pgrep -x etcd
        done
}

part_cluster() {
        workload_ensure
        worker_syncs_often
        steal_disk host3
        join_words host1 --ttl 2h >"$stolen/join"
}

part_rotate() {
        local etcd_before

        etcd_before=$(etcd_processes)
        old_clients_start
        mark
        shown=8 rotate host2 "${quickly[@]}"
        exited 0 'the new keys issue' || give_up "the rotation reaches the issue stage"
        expect_old_clients
        no_gap 1000
        expect_pods_kept
        expect "etcd has not restarted" [ "$(etcd_processes)" = "$etcd_before" ]
        expect "the worker has followed" workers_synced
        k create -f - >/dev/null <<END
{"apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/service-account-token", "stringData": {"token": "$(<"$stolen/token")"},
 "metadata": {"name": "legacy", "annotations": {"kubernetes.io/service-account.name": "default"}}}
END
        shown=12 rotate host1 status
        expect "status names a Secret with an old token" exited 0 '^cluster +issue ' '^    default/legacy$'
}

log_server_refuses() { # MASTER
        [[ $(on_client curl --noproxy '*' -sSk -m 10 --cert "$stolen/triarch/pki/enroll.crt" --key "$stolen/triarch/pki/enroll.key" \
                "https://${machine_address[$1]}:7647" 2>&1) == *"alert unknown ca"* ]]
}

part_finish() {
        local name

        shown=6 rotate host1 finish "${quickly[@]}"
        expect "finish lists what depends on the old keys" exited 2 'Pods may still have tokens' '^    default/legacy$'
        k patch secret legacy --type json -p '[{"op": "remove", "path": "/data/token"}]' >/dev/null # as the manual says
        expect "the Secret gets a new token" poll 60 rotation_is "all(d['type'] != 'tokenSecret' for d in s['dependents'])"
        k delete secret legacy >/dev/null
        mark
        shown=4 rotate host1 finish --force "${quickly[@]}"
        exited 0 'only the current keys are accepted' 'triarch certs kubeconfig' || give_up "finish succeeds"
        no_gap 1000
        expect_pods_kept
        expect_old_pod
        expect_thief_refused
        expect "nor from the log server" poll 10 log_server_refuses host1
        for name in "${machines[@]}"; do
                expect "kubectl logs and exec work through $name" poll 30 reaches_pods "$name"
        done
        expect "a new pod works" new_pod_works
        timed on "$worker" kubectl --kubeconfig /root/old.conf get nodes
        expect "the old kubeconfig is rejected: $(tail -n 1 "$log")" exited 1 'must be logged in'
        on host1 triarch certs kubeconfig --ttl 1h 2>/dev/null >"$lab_state/$worker/root/root/new.conf"
        expect "a new kubeconfig works" on "$worker" kubectl --kubeconfig /root/new.conf get nodes
        shown=20 rotate host1 status
        expect "status shows that the rotation is finished" at_stage finished
}

part_join() {
        local old new

        shown=0 run host3 reset --force
        expect "reset leaves no key" [ ! -e "$lab_state/host3/root$pki/ring" ]
        # With the new hash, it is the server that must refuse.
        new=$(join_words host1)
        read -ra old < <(sed "s/sha256:[0-9a-f]*/sha256:${new##*sha256:}/" "$stolen/join")
        run host3 join "${old[@]}"
        expect "enrollment refuses a token from before the rotation" said 'invalid token'
        cluster_join host3
        cluster_settle
        expect "the new master serves the cross certificate" has_cross host3
        expect "kubectl logs and exec work through it" poll 60 reaches_pods host3
        expect "triarch's services reach etcd with the new CA" on host2 triarch vip rotate-key
        expect_old_pod
}

has_other_key() { # MASTER KEY
        [ "$(<"$lab_state/$1/root$pki/ca.key")" != "$2" ]
}

part_second() {
        local key pod

        shown=12 rotate host3 "${quickly[@]}"
        expect "a second rotation names the pod that has only the first CA" exited 2 '^    default/old-client$'
        sed -n 's|^    \(.*\)/|\1 |p' "$log" | while read -ra pod; do
                k -n "${pod[0]}" delete pod "${pod[1]}" --now --wait=false </dev/null >/dev/null
        done
        poll 90 rotation_is "not s['dependents']" || fail "the listed pods are gone"
        k wait --for delete pod/clients --timeout 60s >/dev/null
        k rollout status deployment web --timeout 120s >/dev/null
        clients_start
        k wait --for condition=Ready pod/clients --timeout 90s >/dev/null
        steal_disk host3

        key=$(on host2 cat "$pki/ca.key")
        rotate host1 --no-wait "${quickly[@]}" # this master goes first, and the others by name
        exited 0 || give_up "the second rotation begins"
        rotate host1 --same-key "${quickly[@]}"
        expect "another request does not pass for this one" exited 1 'still in progress'
        machine_kill "$worker"
        wait_until 400 has_other_key host2 "$key" || give_up "host2 begins the issue stage"
        machine_kill host2
        expect "while host2 is off, the API accepts a write" poll 60 k --request-timeout 2s create configmap rotated
        shown=4 rotate host1 status
        expect "status says that the rollout waits for it" exited 0 'is being rolled out' host2
        expect "and shows two different keys" [ "$(awk '$1 == "cluster" { print ($3 != $4) }' "$log")" = 1 ]
        expect "and host3 has not gone ahead" [ "$(on host3 cat "$pki/ca.key")" = "$key" ]
        machine_boot host2
        poll 400 at_stage issue || give_up "the rotation continues when the master returns"
}

part_second_finish() {
        shown=6 rotate host1 finish --force "${quickly[@]}"
        expect "finish refuses while the worker is off" exited 2 "^    $worker\$"
        machine_boot "$worker"
        poll 300 workers_synced || give_up "the worker syncs when it returns"
        shown=4 rotate host1 finish --force "${quickly[@]}"
        exited 0 'only the current keys are accepted' || give_up "the second finish succeeds"
        cluster_settle
        expect_thief_refused
        expect "a new pod works" poll 120 new_pod_works
        k rollout status deployment web --timeout 120s >/dev/null || fail "the application runs"
        truncate -s 0 "$client_logs"/*
        clients_start
}

parts=(cluster rotate finish join)
[ $((${TEST_SEED:-1} % 2)) = 0 ] || parts+=(second second_finish)
[ $# -gt 0 ] || set -- "${parts[@]}"
say "TEST_SEED=${TEST_SEED:-1}: $*"
for part; do
        say "$part, at $SECONDS s:"
        [ "$part" = cluster ] || [ -n "${probe_pid:-}" ] || { capture_start && probe_start 50; }
        "part_$part"
done
finish
