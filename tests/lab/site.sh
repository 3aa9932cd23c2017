# A whole site: its creation, its power supply, and a ledger of acknowledged writes; sourced after changes.sh.
# shellcheck shell=bash disable=SC2154,SC2034 # the variables of lib.sh, cluster.sh and workload.sh

site_machines=("${machines[@]}" "$worker")
site_address=172.18.0.240
ledger=$lab_state/ledger

# The application answers a client outside the cluster.
site_answers() {
        [[ $(on_client curl -sf --noproxy '*' --max-time 1 "http://$site_address/") == web-* ]]
}

# Creates three masters, a worker and the application. Sets create_s, the time from `init` to the application's first answer.
site_create() {
        local begin

        machines_fresh "${site_machines[@]}"
        install_libnftables "${machines[@]}"
        on host1 sed -i "/^cni:/a serviceAddresses: [$site_address]" /root/lab/cluster.yaml
        begin=$SECONDS
        timed on host1 triarch init "${init_options[@]}"
        [ "$status" = 0 ] || { cat "$log"; die "init exited with $status"; }
        cluster_join host2
        cluster_join host3
        worker_join
        k apply -f /root/lab/application.yaml >/dev/null
        k expose deployment web --type LoadBalancer --name web-outside --port 80 --target-port 8080 >/dev/null
        wait_until 180 site_answers || { workload_report; die "the application does not answer at $site_address"; }
        create_s=$((SECONDS - begin))
}

# Cuts the power of all machines at the same moment.
site_power_off() {
        local name cuts=()

        for name in "${site_machines[@]}"; do
                machine_kill "$name" &
                cuts+=($!)
        done
        wait "${cuts[@]}"
        for name in "${site_machines[@]}"; do # the kernel would remove the link some time later
                ip link delete "vb-$name" 2>/dev/null || true
        done
}

# Starts the machines a second apart, in an order that follows from RANDOM. Sets boot_order.
site_power_on() {
        local off=("${site_machines[@]}") i

        boot_order=()
        while [ ${#off[@]} -gt 0 ]; do
                i=$((RANDOM % ${#off[@]}))
                machine_start "${off[i]}"
                boot_order+=("${off[i]}")
                off=("${off[@]:0:i}" "${off[@]:i+1}")
                sleep 1
        done
}

ledger_exceeds() { # COUNT
        [ "$(wc -l <"$ledger")" -gt "$1" ]
}

# Starts to write through the VIP, and returns after ten acknowledged writes.
ledger_start() {
        touch "$ledger"
        on host1 cat /etc/kubernetes/admin.conf >"$ledger.conf"
        nsenter --net=/run/netns/client -- "$lab_dir/ledger.py" "$ledger.conf" >>"$ledger" &
        ledger_pid=$!
        wait_until 120 ledger_exceeds $(($(wc -l <"$ledger") + 9)) || die "the API acknowledges no writes"
}

ledger_stop() {
        kill "$ledger_pid"
        wait "$ledger_pid" || true
}

# Every acknowledged write is in the cluster. Sets lost_writes.
ledger_complete() {
        lost_writes=unknown
        k --request-timeout 20s get configmaps -l ledger --no-headers | cut -d' ' -f1 >"$ledger.found" || return 1
        lost_writes=$(grep -cvxFf "$ledger.found" "$ledger" || true)
        [ "$lost_writes" = 0 ]
}
