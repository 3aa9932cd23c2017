# A cluster with a worker, an application and clients in pods; sourced after cluster.sh.
# shellcheck shell=bash disable=SC2154,SC2034 # the variables of lib.sh, cluster.sh and watch.sh

worker=host4
client_logs=$lab_state/$worker/root/var/log/clients
sync_drop_in=/etc/systemd/system/triarch-node-sync.timer.d/often.conf

# kubectl with the administrator's kubeconfig of the first master that is running.
k() {
        local name

        if [ -n "${kubeconfig:-}" ]; then # see use_kubeconfig_of in vm.sh
                on_client "$(kube_dir "$kube_minor")/kubectl" --kubeconfig "$kubeconfig" --cache-dir "$lab_state/kubectl" "$@"
                return
        fi
        for name in "${machines[@]}"; do
                machine_running "$name" && [ -e "$lab_state/$name/root/etc/kubernetes/admin.conf" ] && break
        done
        on "${kubectl_on:-$name}" GOGC=400 kubectl --kubeconfig /etc/kubernetes/admin.conf "$@"
}

# poll SECONDS COMMAND...: wait_until for commands that are too expensive to run ten times a second.
poll() {
        local end=$((SECONDS + $1))

        while [ $SECONDS -lt $end ]; do
                ! "${@:2}" >/dev/null 2>&1 || return 0
                sleep 1
        done
        "${@:2}" >&2 || return 1
}

# Prints the nodes of the ready pods with a label that are not terminating, each node once.
nodes_of() { # NAMESPACE LABEL
        k --request-timeout 5s -n "$1" get pods -l "$2" --no-headers \
                -o 'custom-columns=:spec.nodeName,:status.conditions[?(@.type=="Ready")].status,:metadata.deletionTimestamp' |
                awk '$2 == "True" && $3 == "<none>" { print $1 }' | sort -u | xargs
}

dns_nodes() {
        nodes_of kube-system k8s-app=kube-dns
}

dns_is_spread() {
        [[ $(dns_nodes) == *" "* ]]
}

nodes_ready() { # NODE...: these, and no others
        [ "$(k --request-timeout 5s get nodes --no-headers | awk '{ print $1 ($2 == "Ready" ? "" : ":" $2) }' | xargs)" = "$*" ]
}

worker_boot() {
        machine_wipe "$worker"
        machine_boot "$worker"
}

# The last five requests of each client have succeeded.
clients_served() {
        local client

        for client in dns application kubernetes; do
                [ "$(tail -n 5 "$client_logs/$client" | grep -c ' ok$')" = 5 ] || return 1
        done
}

workload_report() {
        k --request-timeout 5s get nodes,pods -A -o wide || true
        k --request-timeout 5s get events -A --field-selector type=Warning | tail -n 20 || true
}

clients_start() {
        # The pod writes its log to a hostPath volume.
        [ "$profile" = default ] || k label --overwrite namespace default pod-security.kubernetes.io/enforce=privileged >/dev/null
        k apply -f /root/lab/clients.yaml >/dev/null
        wait_until 120 clients_served || { workload_report; die "the clients in the pod get no answers"; }
}

workload_start() {
        poll 60 k get serviceaccount default || die "the controller-manager does not create the default service account"
        k apply -f /root/lab/application.yaml >/dev/null
        k rollout status deployment web --timeout 120s >/dev/null || { workload_report; die "the application does not start"; }
        clients_start
}

# experienced CLIENT [UNTIL_NS]: since `mark`, sets requests, failed, lost, longest_ms and last_lost_ms; see experience.py.
experienced() {
        local summary

        summary=$("$lab_dir/experience.py" "$client_logs/$1" "$mark_ns" "${2:-$(now_ns)}")
        read -r requests failed lost longest_ms last_lost_ms <<<"$summary"
}

# Prints one line for each client in the pod.
clients_report() {
        local client until

        until=$(now_ns)
        for client in application kubernetes dns; do
                experienced $client "$until"
                printf '    %-20s %4d requests, %d failed, %d needed a retry' \
                        "${client/kubernetes/kubernetes Service}:" "$requests" "$failed" $((lost - failed))
                [ "$lost" = 0 ] || printf '; the last of those began after %d.%d s' $((last_lost_ms / 1000)) $((last_lost_ms % 1000 / 100))
                echo
        done
}

move_vip() { # MASTER
        if ! holder_is "$1"; then
                poll 60 on "$1" triarch vip move "$1" || die "the VIP does not move to $1"
                wait_until 10 holder_is "$1"
        fi
}

# Moves the VIP to a master that runs CoreDNS, whose loss is the worst case. Sets `active`.
vip_to_dns_master() {
        active=$(dns_nodes | cut -d' ' -f1)
        move_vip "$active"
        sleep 5 # until the clients have reconnected after any move, and the holder has listed them (docs/dns.md)
}

other_masters() { # NODE
        printf '%s\n' "${machines[@]}" | grep -vx "$1"
}

leads_etcd() { # MASTER
        [ "$(etcd "$1" endpoint status | awk -F', ' '{ print $5 }')" = true ]
}

move_etcd_leader() { # MASTER
        local name

        for name in $(other_masters "$1"); do
                ! leads_etcd "$name" || etcd "$name" move-leader "$(etcd "$1" endpoint status | awk -F', ' '{ print $2 }')"
        done
        leads_etcd "$1"
}

# The Node is not ready. Kubernetes alone needs about 50 s for that.
node_is_lost() { # NODE
        k --request-timeout 5s get node "$1" --no-headers | grep -q NotReady
}

# A cluster of three masters and the worker, with the application and its clients running, and CoreDNS on two nodes.
# It keeps what earlier steps of the scenario have created.
workload_ensure() {
        cluster_ensure
        if ! machine_running "$worker" || [ ! -e "$client_logs/dns" ]; then
                worker_boot
                worker_join
                workload_start
        fi
        poll 120 dns_is_spread || { workload_report; die "CoreDNS runs only on $(dns_nodes)"; }
        wait_until 60 clients_served || { workload_report; die "the clients in the pod get no answers"; }
        # If an earlier step has rebooted the worker, the SYNs from before kube-proxy's start would block their ports for 120 s.
        on "$worker" conntrack -D -p tcp --state SYN_SENT >/dev/null 2>&1 || true
}

worker_join() {
        local words

        read -ra words <<<"$(join_line host1 --worker)"
        timed on "$worker" "${words[@]}"
        [ "$status" = 0 ] || { cat "$log"; die "join --worker exited with $status"; }
}

# Saves the minute that each command would wait for the worker's timer.
worker_syncs_often() {
        printf '[Timer]\nOnUnitInactiveSec=3s\nRandomizedDelaySec=0\n' | on "$worker" install -D -m 0644 /dev/stdin "$sync_drop_in"
        on "$worker" systemctl daemon-reload
}

# Prints when queries were lost since `mark`, and what triarch and Kubernetes did about CoreDNS.
dns_report() {
        local name

        say "    lost queries by second since $(date -u -d "@$mark_wall" +%T): $(awk -v from="$mark_ns" '
                $2 >= from && ($4 != "ok" || $3 - $2 > 4.5e9) { print int(($2 - from) / 1e9) }' "$client_logs/dns" | sort -nu | xargs)"
        for name in "${machines[@]}"; do
                on "$name" journalctl -q --since "@${mark_wall%.*}" -u 'triarch-*' --grep 'DNS|coredns' || true
        done
        k get events -A -o custom-columns=:lastTimestamp,:reason,:involvedObject.name,:message | grep -E 'coredns|NodeNotReady' | sort | tail -n 30 || true
}

# Prints which requests to the application failed since `mark`, and what happened to its pods and their node.
application_report() {
        on "$worker" journalctl -q -n 10 --since "@${mark_wall%.*}" -t systemd -t triarch --grep 'kubelet|containerd' || true
        k get events -o custom-columns=:lastTimestamp,:reason,:involvedObject.name,:message | grep -E " (web|$worker)" | sort | tail -n 10 || true
        k get pods -l app=web --no-headers \
                -o 'custom-columns=:metadata.name,:spec.nodeName,:status.conditions[?(@.type=="Ready")].lastTransitionTime' || true
        say "    failed requests, as start+duration in seconds since $(date -u -d "@$mark_wall" +%T):$(awk -v from="$mark_ns" '
                $2 >= from && $4 != "ok" { printf " %.1f+%.1f", ($2 - from) / 1e9, ($3 - $2) / 1e9 }' "$client_logs/application")"
        tail -n 1 "$client_logs/application.errors"
}

# Since `mark`: no DNS query was lost, and no request to the application failed.
expect_pods_undisturbed() {
        clients_report
        experienced dns
        expect "no DNS query was lost" [ "$lost" = 0 ]
        [ "$lost" = 0 ] || dns_report
        experienced application
        [ "$failed" = 0 ] || application_report
        expect "no request to the application failed" [ "$failed" = 0 ]
}

# kubectl logs and exec need the API server's client certificate to be authorized at the kubelet.
reaches_pods() { # MASTER
        local server=https://${machine_address[$1]}:6443

        k --server "$server" logs clients && [ "$(k --server "$server" exec clients -- echo hello)" = hello ]
}

# test_life_config.sh distributes a token file with this token.
shared_token=lab-shared-token

accepts_shared_token() { # MASTER
        on "$1" kubectl --kubeconfig /dev/null --server "https://${machine_address[$1]}:6443" --certificate-authority /etc/kubernetes/pki/ca.crt \
                --token "$shared_token" get nodes
}

# A new pod is scheduled, starts, and resolves a name.
new_pod_works() {
        k run "check-$RANDOM" --image lab.invalid/workload:1 --restart Never --rm --attach --quiet --pod-running-timeout 2m \
                --command -- getent hosts web | grep -q web.default
}
