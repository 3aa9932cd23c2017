# shellcheck shell=bash disable=SC2154,SC2034 # the variables of lib.sh and workload.sh
# Operators (node/operator.yaml), each of which has one connection to an API server, and exits after 10 s without renewing its
# Lease. Source this file after workload.sh.

declare -A operator_node=() operator_ip=()

operator_log() { # OPERATOR
        echo "$lab_state/${operator_node[$1]}/root/var/log/operators/$1"
}

# Starts an operator on each of the nodes, which may repeat. They are named op0, op1, and so on.
operators_start() { # NODE...
        local node name

        k create namespace operators >/dev/null
        k label namespace operators pod-security.kubernetes.io/enforce=privileged >/dev/null
        k -n operators create serviceaccount operator >/dev/null
        k create clusterrolebinding operators --clusterrole cluster-admin --serviceaccount operators:operator >/dev/null
        for node; do
                operator_node[op${#operator_node[@]}]=$node
        done
        for name in "${!operator_node[@]}"; do
                sed "s|NAME|$name|; s|NODE|${operator_node[$name]}|; s|PROGRAM|/opt/kube/$kube_minor/kube-scheduler|" "$lab_dir/node/operator.yaml"
        done | k create --validate=false -f - >/dev/null
}

operators_stop() {
        k -n operators delete pods --all --wait=false >/dev/null
}

operators_lead() {
        local name node

        for name in "${!operator_node[@]}"; do
                grep -iE 'acquired lease|has exited' "$(operator_log "$name")" | tail -n 1 | grep -qi acquired || return 1
        done
        while read -r name node; do
                operator_ip[$name]=$node
        done < <(k -n operators get pods --no-headers -o custom-columns=:metadata.name,:status.podIP)
        [ "${#operator_ip[@]}" = "${#operator_node[@]}" ] && [[ ${operator_ip[*]} != *none* ]]
}

# Prints "OPERATOR ADDRESS" for each open connection to an API server.
operator_connections() {
        local node name pairs

        for node in $(printf '%s\n' "${operator_node[@]}" | sort -u); do
                pairs=
                for name in "${!operator_node[@]}"; do
                        [ "${operator_node[$name]}" != "$node" ] || pairs+=" ${operator_ip[$name]} $name"
                done
                on "$node" conntrack -L -p tcp --state ESTABLISHED --reply-port-src 6443 2>/dev/null | awk -v pairs="$pairs" '
                        BEGIN { for (i = split(pairs, words); i > 0; i -= 2) names["src=" words[i - 1]] = words[i] }
                        $5 in names { for (i = 6; i <= NF; i++) if (sub(/^src=/, "", $i)) print names[$5], $i }'
        done
}

# Makes each operator that is not on its API server connect again.
operators_are_placed() { # MASTER...: for op0, op1, and so on
        local connections name i=0 placed=0

        connections=$(operator_connections)
        for name; do
                if [ "$(grep "^op$i " <<<"$connections")" = "op$i ${machine_address[$name]}" ]; then
                        placed=$((placed + 1))
                elif grep -q "^op$i " <<<"$connections"; then
                        on "${operator_node[op$i]}" conntrack -D -p tcp -s "${operator_ip[op$i]}" &>/dev/null || true
                fi
                i=$((i + 1))
        done
        [ "$placed" = $# ] || { sleep 1; return 1; }
}

operators_exits() {
        local name

        for name in "${!operator_node[@]}"; do
                echo "$name $(grep -c 'has exited' "$(operator_log "$name")" || true)"
        done | sort
}

# Waits until each operator leads through its API server, and forgets earlier exits.
operators_place() { # MASTER...
        poll 180 operators_lead || { workload_report; die "the operators do not acquire their Leases"; }
        poll 180 operators_are_placed "$@" || die "the operators do not connect to the chosen API servers"
        sleep 2 # for one renewal through the new connection
        poll 180 operators_lead || die "the operators do not keep their Leases"
        operators_exits >"$lab_state/operators"
}

# Prints the operators that have exited since operators_place.
operators_exited() {
        comm -13 "$lab_state/operators" <(operators_exits) | cut -d' ' -f1 | xargs
}

operators_have_left() { # MASTER
        omits " ${machine_address[$1]}\$" operator_connections
}
