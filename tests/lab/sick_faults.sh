# shellcheck shell=bash disable=SC2154,SC2034 # the variables of changes.sh
# Faults on a master that does not hold the VIP, and what the clients of sick_clients.py get: one through the VIP, and the
# others from the worker through the `kubernetes` Service. Sourced after changes.sh.

# shellcheck source=tests/lab/faults.sh
source "$lab_dir/faults.sh"

# Columns: the name; the sick master's role in etcd; the figure, a function below; the command.
sick_faults=(
        "fsync-700ms    leader    latency   slow_disk 700ms"
        "fsync-300ms    leader    latency   slow_disk 300ms"
        "large-packets  leader    outage    drop output oifname host0 meta length gt 1400"
        "large-write    leader    outage    drop output oifname host0 meta length gt 1400; write_large_object"
        "no-etcd        follower  stuck     drop output oifname lo tcp dport 2379"
        "fsync-2s       follower  stuck     slow_disk 2s"
        "blocked-port   follower  failing   drop input iifname host0 tcp dport 6443"
        "expired        follower  failing   serve_certificate ca -1 10.96.0.1"
        "client-ca      follower  failing   trust_other_client_ca"
)
sick_clients=()

# Its entry blocks the leader's stream to each follower at once, as it would in a busy cluster.
write_large_object() {
        k --request-timeout 1s annotate --overwrite namespace default "lab/large=$(head -c 3000 /dev/urandom | base64 -w0)" &>/dev/null || true
}

set_client_ca() { # FILE
        script "sed -i 's|--client-ca-file=.*|--client-ca-file=$pki/$1|' /etc/kubernetes/manifests/kube-apiserver.yaml; pkill -KILL -x kube-apiserver"
        poll 120 has_flag kube-apiserver "--client-ca-file=$pki/$1" "$broken"
        poll 120 livez "${machine_address[$broken]}"
}

trust_other_client_ca() {
        set_client_ca etcd/ca.crt
        undo set_client_ca ca.crt
        from=$(now_ns)
}

start_client() { # NETWORK_NAMESPACE KIND NAME [HOST]
        nsenter --net="$1" -- python3 -B "$lab_dir/sick_clients.py" "$2" "$lab_state/host1/root/etc/kubernetes/admin.conf" "${@:3}" >"$lab_state/$3.writes" &
        sick_clients+=($!)
}

# Each round gets new clients, so that the kept connections spread over all masters again.
start_clients() {
        local network

        poll 120 on "$worker" timeout 1 bash -c ': </dev/tcp/10.96.0.1/443' || give_up "the worker reaches the Service"
        network=/proc/$(machine_pid "$worker")/ns/net
        trap 'stop_clients; heal' EXIT
        start_client /run/netns/client new vip
        start_client "$network" new service 10.96.0.1
        start_client "$network" kept kept 10.96.0.1
        wait_until 60 grep -q '^kept-11 .* ok' "$lab_state/kept.writes" || give_up "the clients write before the fault"
}

stop_clients() {
        local pid

        for pid in "${sick_clients[@]}"; do
                end_process "$pid"
        done
        sick_clients=()
}

figure() { # median|failing|gap CLIENT FROM_S UNTIL_S: the seconds count from the fault
        python3 -B "$lab_dir/sick_clients.py" "$1" "$lab_state/$2.writes" $((from + $3 * 1000000000)) $((from + $4 * 1000000000))
}

watch_for() { # SECONDS since the fault
        while [ "$(now_ns)" -lt $((from + $1 * 1000000000)) ]; do sleep 0.2; done
}

# Each of the next four watches the clients, and sets `result`, `value` and its `target`.
latency() {
        watch_for 27
        value=$(figure median vip 20 25) target=$((2 * $(figure median vip -4 0)))
        result="a write takes $value ms after 20 s, and $((target / 2)) ms before; $(figure median service 20 25) ms through the Service"
}

outage() {
        watch_for 30
        value=$(figure gap vip 0 30) target=10000
        result="no write through the VIP for $value ms of 30 s"
}

stuck() {
        watch_for 30
        value=$(figure gap kept 0 30) target=10000
        result="a kept connection has no write for $value ms of 30 s"
}

failing() {
        watch_for 55
        value=$(figure failing service 30 50) target=5
        result="$value% of the new connections to the Service fail after 30 s"
}

api_endpoints_are() { # NUMBER
        [ "$(k --request-timeout 5s get endpointslice kubernetes -o 'jsonpath={.endpoints[?(@.conditions.ready==true)].addresses[0]}' | wc -w)" = "$1" ]
}

# Prints the sum of a metric over the masters.
total() { # METRIC_REGEX
        local name

        for name in "${machines[@]}"; do
                metrics "$name"
        done | awk -v name="^triarch_($1)_total$" '$1 ~ name { sum += $2; seen++ } END { print seen ? sum : "missing" }'
}

actions_since() { # EPOCH_SECONDS
        local name

        for name in "${machines[@]}"; do
                on "$name" journalctl -q --since "@$1" -u triarch-agent --grep 'etcd leadership|kubernetes Service|connections? to this master' || true
        done
}

names_only_the_slow_disk() {
        timed on "$kubectl_on" triarch status
        grep ": $broken is degraded" "$log" && grep "^$broken .*slow disk: fsync takes [0-9]* ms" "$log"
}

# Sets `broken` to the other backup each time.
choose_sick_master() { # leader|follower
        local leader

        poll 120 api_endpoints_are 3 || give_up "all API servers return to the Service"
        kubectl_on=$(vip_holders)
        broken=$(other_masters "$kubectl_on" | grep -vx "${broken:-}" | sed -n 1p)
        leader=$([ "$1" = leader ] && echo "$broken" || echo "$kubectl_on")
        poll 60 move_etcd_leader "$leader" || give_up "$leader becomes etcd's leader"
}

# Runs one fault, and prints its figure. CHECK is called before the fault ends.
sick_round() { # FAULT [CHECK]
        local name role measure command from began result value target

        read -r name role measure command < <(printf '%s\n' "${sick_faults[@]}" | grep "^$1 ") || die "there is no fault $1"
        choose_sick_master "$role"
        start_clients
        from=$(now_ns) began=$EPOCHSECONDS
        eval "$command"
        "$measure"
        say "$(printf '%-14s' "$name") $result"
        ${2:+"$2"}
        stop_clients
        heal
}
