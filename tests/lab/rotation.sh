# What the tests and the benchmark of `certs rotate-ca` share; sourced after changes.sh.
# shellcheck shell=bash disable=SC2154,SC2034 # the variables of lib.sh, cluster.sh and workload.sh

pki=/etc/kubernetes/pki
stolen=$lab_state/stolen

rotate() { # MASTER WORD...
        run "$1" certs rotate-ca "${@:2}"
}

# rotation_is EXPRESSION: of Python, about s, which is the status on the first master.
rotation_is() {
        on "${machines[0]}" triarch certs rotate-ca status -o json | python3 -c '
import json, sys
sys.exit(not eval(sys.argv[1], {"s": json.load(sys.stdin)}))' "$1"
}

at_stage() { # STAGE
        rotation_is "not s['changing'] and {k['stage'] for k in s['keys']} == {'$1'}"
}

workers_synced() {
        rotation_is "not s['changing'] and all(d['type'] != 'worker' for d in s['dependents'])"
}

has_cross() { # MASTER
        [ "$(on "$1" grep -c 'BEGIN CERT' "$pki/apiserver.crt")" = 2 ]
}

# ---- the stolen disk ----

steal_disk() { # MASTER
        rm -rf "$stolen"
        cp -a "$lab_state/$1/root/etc/kubernetes" "$stolen"
        cp -a "$lab_state/$1/root/etc/triarch" "$stolen/triarch"
        k create token default >"$stolen/token"
        expect "the copy of the disk works before the rotation" [ "$(thief_gets "${machines[0]}") $(thief_gets_from_worker)" = "200 200 200 200 200 200" ]
}

status_of() { # CURL-ARGUMENT...
        on_client curl --noproxy '*' --http1.1 -sk -m 10 -o /dev/null -w '%{http_code}' "$@" || true
}

# Prints the HTTP statuses from etcd's two ports, from the API server with a certificate and with a token, and from the kubelet.
thief_gets() { # MASTER
        # The peer port accepts a certificate with addresses only from those addresses. This one has none.
        local etcd=(--cert "$stolen/pki/etcd/healthcheck-client.crt" --key "$stolen/pki/etcd/healthcheck-client.key")
        local at=https://${machine_address[$1]}
        local api=(--cert "$stolen/pki/apiserver-kubelet-client.crt" --key "$stolen/pki/apiserver-kubelet-client.key")

        echo "$(status_of "${etcd[@]}" "$at:2379/version") $(status_of "${etcd[@]}" "$at:2380/version")" \
                "$(status_of "${api[@]}" "$at:6443/api") $(status_of -H "Authorization: Bearer $(<"$stolen/token")" "$at:6443/api")" \
                "$(status_of "${api[@]}" "$at:10250/healthz")"
}

thief_gets_from_worker() {
        status_of --cert "$stolen/pki/apiserver-kubelet-client.crt" --key "$stolen/pki/apiserver-kubelet-client.key" \
                "https://${machine_address[$worker]}:10250/healthz"
}

expect_thief_refused() {
        local name got

        for name in "${machines[@]}"; do
                got=$(thief_gets "$name")
                expect "the stolen disk gets nothing from $name: $got" [ "$got" = "000 000 401 401 401" ]
        done
        expect "nor from the worker" [ "$(thief_gets_from_worker)" = 401 ]
}

# ---- three clients that know only the old CA ----

old_logs=$lab_out/$test_name
old_client_pids=()

# Prints "NANOSECONDS ok", or kubectl's error.
ask_for_logs() {
        local reply

        while :; do
                reply=$(on "$worker" kubectl --kubeconfig /root/old.conf --request-timeout 10s logs --tail 1 old-client 2>&1) && reply=ok
                echo "$(now_ns) ${reply//$'\n'/ }"
                sleep 1
        done
}

old_kubeconfig_works() {
        cp "$stolen/admin.conf" "$lab_state/$worker/root/root/old.conf"
        on "$worker" kubectl --kubeconfig /root/old.conf logs --tail 1 old-client
}

old_pod_start() {
        k run old-client --image lab.invalid/workload:1 --restart Never --overrides "{\"spec\": {\"nodeName\": \"$worker\"}}" \
                --command -- python3 -c "$(<"$lab_dir/rotation_pod.py")" >/dev/null
        poll 90 old_pod_is_served || { workload_report; die "the pod has no answer: $(tail -n 3 "$old_logs.pod")"; }
}

ends_ok() { # FILE
        [ "$(tail -n 1 "$1" | cut -d' ' -f2)" = ok ]
}

# The pod is never restarted, so it still runs with the CA from its start.
old_pod_is_served() {
        k logs old-client >"$old_logs.pod" && ends_ok "$old_logs.pod" &&
                [ "$(k get pod old-client -o 'jsonpath={.status.phase}')" = Running ]
}

application_containers() {
        k get pods -l app=web -o 'jsonpath={.items[*].status.containerStatuses[0].containerID}'
}

# A kubelet that starts reports its pods as not ready until their next readiness probe, and both of the application's pods are
# on the worker. So its requests count only until that restart.
expect_pods_kept() {
        clients_report
        experienced dns
        expect "no DNS query was lost" [ "$lost" = 0 ]
        experienced application "$(on "$worker" systemctl show --value -p ExecMainStartTimestampMonotonic kubelet)000"
        expect "none of $requests requests to the application failed before the worker's kubelet restarted" [ "$failed" = 0 ]
        expect "the application is served" wait_until 60 clients_served
        expect "and has not restarted" [ "$(application_containers)" = "$(<"$lab_state/containers")" ]
}

old_clients_start() {
        application_containers >"$lab_state/containers"
        k create secret generic client --from-literal value=plain-text >/dev/null
        old_pod_start
        cp "$stolen/admin.conf" "$lab_state/$worker/root/root/old.conf"
        nsenter --net=/run/netns/client -- "$lab_dir/secrets_client.py" "$stolen/admin.conf" >"$old_logs.kubeconfig" 2>&1 &
        old_client_pids=($!)
        ask_for_logs >"$old_logs.logs" &
        old_client_pids+=($!)
        trap 'kill "${old_client_pids[@]}" 2>/dev/null || true; watch_end' EXIT
        wait_until 30 ends_ok "$old_logs.kubeconfig" || die "the client has no answer: $(tail -n 3 "$old_logs.kubeconfig")"
        wait_until 30 ends_ok "$old_logs.logs" || die "kubectl logs has no answer: $(tail -n 3 "$old_logs.logs")"
}

# A connection may break when the VIP moves or a server restarts. No certificate or token may be refused.
expect_never_refused() { # CLIENT
        local file=$old_logs.$1

        grep -Ei '^[0-9]+ (error [0-9]|wrong )|certificate|x509|tls:|alert|unauthorized|authorization|forbidden|logged in|credentials' \
                "$file" >"$file.refused" || true
        head -n 5 "$file.refused" | cut -c1-300
        expect "$1: $(grep -c ' ok$' "$file") requests succeeded, $(grep -vc ' ok$' "$file" || true) were interrupted, and none was refused" \
                [ ! -s "$file.refused" ]
}

expect_old_pod() {
        expect "the pod that read ca.crt only at its start is served" poll 60 old_pod_is_served
        expect_never_refused pod
}

# Stops the two clients that `finish` locks out.
expect_old_clients() {
        expect "the client with the old kubeconfig is served" wait_until 60 ends_ok "$old_logs.kubeconfig"
        expect "kubectl logs works" wait_until 60 ends_ok "$old_logs.logs"
        kill "${old_client_pids[@]}"
        expect_never_refused kubeconfig
        expect_never_refused logs
        expect_old_pod
        k delete secret client >/dev/null
}
