# The application "shop", which has a pod on each node, and the requests that fail when a node loses power or reboots. Source this
# file after workload.sh.
# shellcheck shell=bash disable=SC2154,SC2034 # the variables of lib.sh, cluster.sh, watch.sh and workload.sh

shop_address=   # if set, a client outside the cluster uses it
shop_ipv6=      # if set, a second Service with an IPv6 cluster IP, which gets clients too
outage_rate=10  # requests of each client per second
streak=40       # with one dead pod of four, so many requests in a row succeed once in 100,000 times
relapse_s=22    # by then, the API servers and a new controller manager have rewritten the endpoints
address_rate=50 # of the client of shop_address
declare -A client_titles=([address]="Service address" [nodeport]=NodePort [application]=ClusterIP [kubernetes]="Kubernetes API"
                          [dns]="DNS lookups" [nodeport6]="NodePort, IPv6")

shop_address_holder() {
        local name

        for name in "${machines[@]}"; do
                [ -z "$(on "$name" ip -o address show to "$shop_address" 2>/dev/null)" ] || echo "$name"
        done
}

# Prints the addresses to which kube-proxy's rules on a node forward a Service port.
forwarded_to() { # NODE NAMESPACE/SERVICE[:PORT]
        on "$1" iptables-save -t nat | sed -n "s|.*\"$2 -> \([0-9.]*\):.*|\1|p" | sort -u | xargs
}

# Each node forwards to all API servers, and to a pod on each node, which answers.
shop_is_complete() {
        local name address pods

        pods=$(forwarded_to "$worker" default/shop)
        [ "$(wc -w <<<"$pods")" = 4 ] || return 1
        for name in "${machines[@]}" "$worker"; do
                [ "$(forwarded_to "$name" default/shop)" = "$pods" ] && [ "$(forwarded_to "$name" default/kubernetes:https | wc -w)" = 3 ] || return 1
        done
        for address in $pods; do
                on "$worker" timeout 1 bash -c ": </dev/tcp/$address/8080" || return 1
        done
}

shop_settle() {
        wait_until 180 shop_is_complete && poll 120 nodes_ready "${machines[@]}" "$worker" && poll 120 dns_is_spread ||
                { workload_report; die "a node or its endpoints are not ready"; }
}

outside_client_start() { # NAME ADDRESS RATE
        nsenter --net=/run/netns/client -- python3 "$lab_dir/workload.py" outside "$outage_logs/outside/$1" "$2" "$3" &
        outside_pids+=($!)
        outage_clients+=("outside/$1")
}

pod_clients_start() { # NODE SERVICE NAME
        local pod=$2-clients-$1-$EPOCHSECONDS

        outage_pods+=("$pod")
        outage_clients+=("$3"/{application,kubernetes,dns})
        mkdir -p "$lab_state/$1/root/var/log/$pod"
        ln -s "$lab_state/$1/root/var/log/$pod" "$outage_logs/$3"
        sed "s|name: clients|name: $pod|; s|/var/log/clients|/var/log/$pod|; s|nodeName: .*|nodeName: $1\n  tolerations: [{operator: Exists}]|
             s|/log]|/log, $2, \"$outage_rate\"]|" "$lab_dir/node/clients.yaml" | k create --validate=false -f - >/dev/null
}

node_port() { # SERVICE
        k get service "$1" -o 'jsonpath={.spec.ports[0].nodePort}'
}

# Starts the clients outside the cluster, and in a pod on each of the nodes. The last node serves the NodePort.
outage_clients_start() { # NODE...
        local name

        outage_logs=$lab_state/outage-$EPOCHSECONDS
        outage_clients=() outage_pods=() outside_pids=()
        mkdir -p "$outage_logs/outside"
        [ -z "$shop_address" ] || outside_client_start address "$shop_address" "$address_rate"
        outside_client_start nodeport "${machine_address[${!#}]}:$(node_port shop)" "$outage_rate"
        for name; do
                pod_clients_start "$name" shop "$name"
        done
        [ -n "$shop_ipv6" ] || return 0
        outside_client_start nodeport6 "[${machine_address6[${!#}]}]:$(node_port "$shop_ipv6")" "$outage_rate"
        pod_clients_start "${!#}" "$shop_ipv6" "${!#}v6"
}

# The latest requests of each client began after `mark`, and succeeded without a retry. A missing number is a request that hangs.
outage_is_over() {
        local client

        for client in "${outage_clients[@]}"; do
                sort -n "$outage_logs/$client" | tail -n "$streak" | awk -v from="$mark_ns" -v streak="$streak" '
                        NR == 1 { first = $1 }
                        $1 == first + NR - 1 && $2 >= from && $4 == "ok" && $3 - $2 < 4.5e9 { good++ }
                        END { exit good != streak }' || return 1
        done
}

# Starts the clients on a master and the worker, if it survives, and waits until all their requests succeed. Calls `mark`.
outage_prepare() { # NODE
        lost_pod=$(k get pods -l app=shop --field-selector "spec.nodeName=$1" -o 'jsonpath={.items[0].metadata.name}')
        survivors=("$(other_masters "$1" | sed -n 1p)")
        [ "$1" = "$worker" ] || survivors+=("$worker")
        outage_clients_start "${survivors[@]}"
        mark
        wait_until 120 outage_is_over || { workload_report; die "requests fail before the event"; }
        mark
}

# The same, and takes the node's link down.
outage_disconnect() { # NODE
        outage_prepare "$1"
        ip link set "vb-$1" down
        off_ns=$(($(now_ns) + 50000000)) # the clock has steps of 10 ms, and a client needs time to notice its connection
}

# The same, but the node loses power.
outage_begin() { # NODE
        outage_disconnect "$1"
        machine_kill "$1"
}

slow_pods_are_ready() {
        [ "$(nodes_of default app=slow)" = "${machines[*]} $worker" ]
}

# Runs a slow pod on each node (node/slow.yaml), and forgets its earlier stops.
slow_pods_start() {
        k apply -f - <"$lab_dir/node/slow.yaml" >/dev/null
        poll 120 slow_pods_are_ready || { workload_report; die "the slow pods are not ready"; }
        rm -f "$lab_state"/host?/root/var/log/slow/events
}

# Prints the steps in which the node's slow pod has stopped.
slow_pod_events() { # NODE
        on "$1" sh -c 'cat /var/log/slow/events 2>/dev/null | xargs'
}

# Reboots a node that also runs a slow pod, and returns when its pods receive requests again. See machine_reboot.
outage_reboot() { # NODE [COMMAND...]
        slow_pods_start
        outage_prepare "$1"
        machine_reboot "$@"
        off_ns=$(now_ns)
        shop_settle
}

# Counts the connections that the clients had open to the lost node's pod, those that got an error, the seconds until the last such
# error, and the broken connections to other pods.
count_open_connections() {
        read -r open_count open_broken open_last_s open_others < <(awk -v pod="$lost_pod" -v from="$mark_ns" '
                $2 != pod { others += $1 == "broken"; next }
                { count[$1]++ }
                $3 - from > last { last = $3 - from }
                END { printf "%d %d %.1f %d\n", count["open"], count["broken"], last / 1e9, others }' "$outage_logs"/*/*.open)
}

open_connections_are_released() {
        count_open_connections
        [ "$open_count" -gt 0 ] && [ "$open_broken" = "$open_count" ]
}

# Waits for at least that long, and then until the requests succeed again.
outage_watch() { # SECONDS
        sleep "$1"
        poll 150 outage_is_over
}

# Prints a row for each client, and sets outage_totals to the figures of experience.py for all TCP clients.
outage_report() {
        local client until summary requests failed accepted slowest late format='    %-14s %-16s %8s %7s %8s\n'

        until=$(now_ns)
        declare -gA outage_totals=([requests]=0 [failed]=0 [accepted]=0 [slowest]=0 [late]=0 [lookups_failed]=0)
        # shellcheck disable=SC2059 # one format for all rows
        printf "$format" FROM TO REQUESTS FAILED SLOWEST
        for client in "${outage_clients[@]}"; do
                summary=$("$lab_dir/experience.py" "$outage_logs/$client" "$mark_ns" "$until" "$off_ns")
                read -r requests failed accepted slowest late <<<"$summary"
                client=${client/#host/pod on host}
                # shellcheck disable=SC2059
                printf "$format" "${client%/*}" "${client_titles[${client#*/}]}" "$requests" "$failed" "$((slowest / 1000)).$((slowest % 1000 / 100)) s"
                if [[ $client == */dns ]]; then
                        outage_totals[lookups_failed]=$((outage_totals[lookups_failed] + failed))
                        continue
                fi
                for summary in requests failed accepted late; do
                        outage_totals[$summary]=$((${outage_totals[$summary]} + ${!summary}))
                done
                [ "$slowest" -le "${outage_totals[slowest]}" ] || outage_totals[slowest]=$slowest
        done
        [ "${outage_totals[accepted]}" = 0 ] || say "    Requests that were in progress, and broke: ${outage_totals[accepted]}"
        [ "${outage_totals[failed]}" = 0 ] || cut -d' ' -f2- "$outage_logs"/*/*.errors | sort | uniq -c
}

outage_end() {
        kill "${outside_pids[@]}"
        poll 60 k delete pod "${outage_pods[@]}" --wait=false --ignore-not-found
}
