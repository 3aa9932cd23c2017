#!/bin/bash
# All CAs and the service account key are rotated while three clients run: one with the old kubeconfig, a pod that read
# ca.crt only at its start, and `kubectl logs`. After `finish`, a copy of a master's old disk gets nothing. Then a new
# master joins, and a second rotation survives a power loss and a worker that is off.
# Run it with TEST_LONG=1, which raises the time limit.
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
lab_enter "$@"

pki=/etc/kubernetes/pki
stolen=$lab_state/stolen
requests=$lab_out/$test_name.requests
logs_requests=$lab_out/$test_name.logs
client_pids=()

rotate() { # MASTER WORD...
        run "$1" certs rotate-ca "${@:2}"
}

report_rollout() {
        local name

        for name in "${machines[@]}"; do
                on "$name" journalctl -q -n 25 -u triarch-upkeep -u triarch-watch -u triarch-workers -o short-precise || true
        done
        on "$worker" journalctl -q -n 25 -u triarch-node-sync -o short-precise || true
        fail "$1"
        finish
}

# ---- the clients ----

# Prints "NANOSECONDS ok", or kubectl's error.
ask_for_logs() {
        local reply

        while :; do
                reply=$(on "$worker" kubectl --kubeconfig /root/old.conf --request-timeout 10s logs clients 2>&1) &&
                        reply=ok
                echo "$(now_ns) ${reply//$'\n'/ }"
                sleep 1
        done
}

old_clients_start() {
        cp "$stolen/admin.conf" "$lab_state/$worker/root/root/old.conf"
        nsenter --net=/run/netns/client -- "$lab_dir/secrets_client.py" "$stolen/admin.conf" >"$requests" 2>&1 &
        client_pids=($!)
        ask_for_logs >"$logs_requests" &
        client_pids+=($!)
        trap 'kill "${client_pids[@]}" 2>/dev/null || true; watch_end' EXIT
        wait_until 30 grep -q ' ok$' "$requests" || die "the client has no answer: $(tail -n 3 "$requests")"
        wait_until 30 grep -q ' ok$' "$logs_requests" || die "kubectl logs has no answer: $(tail -n 3 "$logs_requests")"
}

ends_ok() { # FILE
        [ "$(tail -n 1 "$1" | cut -d' ' -f2)" = ok ]
}

# A connection may break when the VIP moves or a kubelet restarts. No certificate or token may be refused.
expect_old_clients() {
        local file

        for file in "$requests" "$logs_requests"; do
                say "  ${file##*.}: $(grep -c ' ok$' "$file") ok, $(grep -vc ' ok$' "$file" || true) other"
                expect "the client is served" wait_until 60 ends_ok "$file"
        done
        if grep -E -m 5 '^[0-9]+ (error|wrong) ' "$requests" ||
                grep -Ei -m 5 'certificate|x509|tls:|unauthorized|forbidden|logged in|credentials' "$requests" "$logs_requests"; then
                fail "no request is refused"
        fi
}

# ---- the stolen disk ----

status_of() { # CURL-ARGUMENT...
        on_client curl --noproxy '*' -sk -m 10 -o /dev/null -w '%{http_code}' "$@" || true
}

# Prints the status of a request with the stolen files to each port of the master.
thief_gets() { # MASTER
        local at=https://${machine_address[$1]} etcd=(--cert "$stolen/pki/etcd/peer.crt" --key "$stolen/pki/etcd/peer.key")
        local api=(--cert "$stolen/pki/apiserver-kubelet-client.crt" --key "$stolen/pki/apiserver-kubelet-client.key")

        echo "$(status_of "${etcd[@]}" "$at:2379/version") $(status_of "${etcd[@]}" "$at:2380/version")" \
                "$(status_of "${api[@]}" "$at:6443/api") $(status_of -H "Authorization: Bearer $stolen_token" "$at:6443/api")" \
                "$(status_of "${api[@]}" "$at:10250/healthz")"
}

worker_status() {
        status_of --cert "$stolen/pki/apiserver-kubelet-client.crt" --key "$stolen/pki/apiserver-kubelet-client.key" \
                "https://${machine_address[$worker]}:10250/healthz"
}

has_cross() { # MASTER
        [ "$(on "$1" grep -c 'BEGIN CERT' "$pki/apiserver.crt")" = 2 ]
}

at_stage() { # STAGE
        on "${asked:-host3}" triarch certs rotate-ca status -o json | python3 -c '
import json, sys
s = json.load(sys.stdin)
sys.exit(s["changing"] or {k["stage"] for k in s["keys"]} != {sys.argv[1]})' "$1"
}

workers_synced() {
        local status

        status=$(on host1 triarch certs rotate-ca status -o json) && [[ $status != *'"worker"'* ]]
}

etcd_processes() {
        local name

        for name in "${machines[@]}"; do
                on "$name" pgrep -x etcd
        done
}

workload_ensure
k create secret generic client --from-literal value=plain-text >/dev/null
cp -a "$lab_state/host3/root/etc/kubernetes" "$stolen"
stolen_token=$(k create token default)
old_join=$(join_words host1)
pod_before=$(k get pod clients -o 'jsonpath={.status.containerStatuses[0].containerID}')
etcd_before=$(etcd_processes)
expect "the copy of the disk works before the rotation" [ "$(thief_gets host1) $(worker_status)" = "200 200 200 200 200 200" ]
capture_start
probe_start 50
old_clients_start
mark

shown=8 rotate host2 "${quickly[@]}"
exited 0 'the new keys issue' || report_rollout "the rotation reaches the issue stage"
expect_old_clients
no_gap 1000
expect_pods_undisturbed
expect "etcd has not restarted" [ "$(etcd_processes)" = "$etcd_before" ]
expect "the worker has followed" workers_synced

on host1 kubeadm certs renew apiserver >/dev/null 2>&1 || fail "kubeadm renews a certificate"
expect "triarch adds the cross certificate that kubeadm has removed" wait_until 60 has_cross host1
kill "${client_pids[@]}"

shown=4 rotate host1 finish "${quickly[@]}"
expect "finish waits for the tokens of the pods" exited 2 'Pods may still have tokens'
mark
shown=4 rotate host1 finish --force "${quickly[@]}"
exited 0 'only the current keys are accepted' 'triarch certs kubeconfig' || report_rollout "finish succeeds"
no_gap 1000
expect_pods_undisturbed
for name in "${machines[@]}"; do
        expect "the stolen disk gets nothing from $name" [ "$(thief_gets "$name")" = "000 000 401 401 401" ]
        expect "kubectl logs and exec work through $name" poll 30 reaches_pods "$name"
done
expect "nor from the worker" [ "$(worker_status)" = 401 ]
expect "the pod that knows only the old CA is served" wait_until 60 clients_served
expect "and has not restarted" [ "$(k get pod clients -o 'jsonpath={.status.containerStatuses[0].containerID}')" = "$pod_before" ]
expect "a new pod works" new_pod_works
on host1 triarch certs kubeconfig --ttl 1h 2>/dev/null >"$lab_state/host1/root/root/new.conf"
expect "a new kubeconfig works" on host1 kubectl --kubeconfig /root/new.conf get nodes

# ---- a new master ----

shown=0 run host3 reset --force
expect "reset leaves no key" [ ! -e "$lab_state/host3/root$pki/ring" ]
# shellcheck disable=SC2086 # words
run host3 join $old_join "${join_options[@]}"
expect "a join token from before the rotation is refused" [ "$status" != 0 ]
shown=0 run host3 reset --force
cluster_join host3
cluster_settle
expect "the new master serves the cross certificate" has_cross host3

# ---- a second rotation, with faults ----

shown=6 rotate host3 "${quickly[@]}"
expect "a second rotation names the pod that has only the first CA" exited 2 '^    default/clients$'
k delete pod clients --now >/dev/null
k delete pods -l app=web --now >/dev/null
k -n kube-system delete pods -l 'k8s-app in (kube-dns, kube-proxy)' --now >/dev/null
clients_start
machine_kill "$worker"
rotate host3 --no-wait "${quickly[@]}"
exited 0 || report_rollout "the second rotation begins"
key=$(on host2 cat $pki/ca.key)
has_new_key() { [ "$(<"$lab_state/host2/root$pki/ca.key")" != "$key" ]; }
wait_until 400 has_new_key || report_rollout "host2 begins the issue stage"
machine_kill host2
machine_boot host2
poll 400 at_stage issue || report_rollout "the rotation continues after a power loss"
shown=4 rotate host1 finish --force "${quickly[@]}"
expect "finish refuses while the worker is off" exited 2 "^    $worker\$"
machine_boot "$worker"
poll 300 workers_synced || report_rollout "the worker syncs when it returns"
rotate host1 finish --force "${quickly[@]}"
exited 0 'only the current keys are accepted' || report_rollout "the second finish succeeds"
cluster_settle
expect "pods are served" wait_until 120 clients_served
k delete secret client >/dev/null
finish
