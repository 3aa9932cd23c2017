# The application "shop", which has a pod on each node, and the requests that fail when a node loses power. The demo, lab/node_loss
# and bench/outage source this file after workload.sh.
# shellcheck shell=bash disable=SC2154,SC2034 # the variables of lib.sh, cluster.sh, watch.sh and workload.sh

shop_address=   # if set, a client outside the cluster uses it
outage_rate=10  # requests of each client per second
streak=40       # with one dead pod of four, so many requests in a row succeed once in 100,000 times
relapse_s=22    # by then, the API servers and a new controller manager have rewritten the endpoints
declare -A client_titles=([outside]="outside, to the Service address" [application]="pod, to the ClusterIP"
                          [kubernetes]="pod, to the Kubernetes API" [dns]="pod, DNS lookups")

other_masters() { # NODE
        printf '%s\n' "${machines[@]}" | grep -vx "$1"
}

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

# Starts the clients, in a pod on the node and outside the cluster.
outage_clients_start() { # NODE
        outage_pod=shop-clients-$EPOCHSECONDS
        outage_logs=$lab_state/$1/root/var/log/$outage_pod
        outage_clients=(${shop_address:+outside} application kubernetes dns)
        mkdir -p "$outage_logs"
        sed "s|name: clients|name: $outage_pod|; s|/var/log/clients|/var/log/$outage_pod|; s|nodeName: .*|nodeName: $1|
             s|/log]|/log, shop, \"$outage_rate\"]|" "$lab_dir/node/clients.yaml" | k create --validate=false -f - >/dev/null
        [ -n "$shop_address" ] || return 0
        nsenter --net=/run/netns/client -- python3 "$lab_dir/workload.py" outside "$outage_logs" "$shop_address" "$outage_rate" &
        outside_pid=$!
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

# Starts the clients on a node that survives, waits until all of their requests succeed, and cuts the power. Calls `mark`.
outage_begin() { # NODE [SURVIVOR]
        outage_clients_start "${2:-$([ "$1" = "$worker" ] && echo host1 || echo "$worker")}"
        mark
        wait_until 120 outage_is_over || { workload_report; die "requests fail before the power loss"; }
        mark
        machine_kill "$1"
}

# Waits for at least that long, and then until the requests succeed again.
outage_watch() { # SECONDS
        sleep "$1"
        poll 150 outage_is_over
}

outage_experienced() { # CLIENT UNTIL_NS
        client_logs=$outage_logs experienced "$@"
}

# A DNS lookup counts as failed even if the resolver's retry succeeds.
outage_report() {
        local client last until format='    %-33s %8s %7s  %s\n'

        until=$(now_ns)
        # shellcheck disable=SC2059 # one format for all rows
        printf "$format" CLIENT REQUESTS FAILED "LAST FAILED REQUEST"
        for client in "${outage_clients[@]}"; do
                outage_experienced "$client" "$until"
                last="$((last_lost_ms / 1000)).$((last_lost_ms % 1000 / 100)) s after the power loss"
                [ "$lost" != 0 ] || last=-
                # shellcheck disable=SC2059
                printf "$format" "${client_titles[$client]}" "$requests" "$lost" "$last"
        done
}

outage_end() {
        [ -z "$shop_address" ] || kill "$outside_pid"
        poll 60 k delete pod "$outage_pod" --wait=false --ignore-not-found
}
