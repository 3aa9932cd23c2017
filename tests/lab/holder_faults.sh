# shellcheck shell=bash disable=SC2154,SC2034 # the variables of changes.sh
# Faults on the VIP's holder, host1, and what a client outside the cluster gets. It writes five times a second, on a new
# connection each time, and waits 3 s for an answer. Sourced after changes.sh.

# shellcheck source=tests/lab/faults.sh
source "$lab_dir/faults.sh"
# shellcheck source=tests/lab/kubeadm.sh
source "$lab_dir/kubeadm.sh"

broken=host1
ports='{ 6443, 8443 }' # of the API server, and of HAProxy
target_ms=10000

# Columns: the name; what triarch must do; the command.
#   heals   the VIP moves at most once, and the client writes again within the target
#   stays   the VIP stays, and the client keeps writing
#   shared  the VIP stays, and `status` says "unavailable"
#   tries   the same, after the VIP has tried each master once. The next attempt comes after the watched time
holder_faults=(
        "api-without-etcd      heals   drop output oifname lo tcp dport 2379"
        "api-port              heals   drop input iifname host0 tcp dport 6443"
        "api-port-rejected     heals   filter input iifname host0 tcp dport 6443 reject with tcp reset"
        "new-connections       heals   drop input tcp dport 6443 'tcp flags & (syn | ack) == syn'"
        "vip-port              heals   drop_for_vip"
        "large-replies         heals   drop output oifname host0 tcp sport \$ports meta length gt 1000"
        "full-size-replies     heals   drop output oifname host0 tcp sport \$ports meta length gt 1450"
        "large-requests        heals   drop input iifname host0 tcp dport \$ports meta length gt 1000"
        "cert-without-vip      heals   serve_certificate ca 300 127.0.0.1"
        "cert-expired          heals   serve_certificate ca -1 $vip"
        "cert-foreign          heals   serve_certificate front-proxy-ca 300 $vip"
        "hang-impaired-backups heals   impair_backups; start_clock; freeze kube-apiserver"
        "crash-after-vip-port  heals   fail_vip_on_backups; start_clock; crash_api_server"
        "path-to-backup        stays   cut_path_to host2"
        "node-ip-port          stays   drop input iifname host0 ip daddr != $vip tcp dport 6443"
        "overload              stays   overload"
        "all-without-etcd      shared  on_all drop output oifname lo tcp dport 2379"
        "all-api-port          shared  on_all drop input iifname host0 tcp dport 6443"
        "all-cert-without-vip  shared  on_all serve_certificate ca 300 127.0.0.1"
        "all-vip-port          tries   on_all drop_for_vip"
)
table=()

drop_for_vip() {
        drop prerouting iifname host0 ip daddr "$vip" tcp dport "$ports"
}

# A fault that needs preparation calls this after it.
start_clock() {
        holder_is "$broken" || give_up "$broken holds the VIP before the fault"
        wait_until 60 writes_steadily || give_up "the client writes before the fault"
        addresses=$(service_addresses)
        from=$(now_ns)
}

backups() {
        local name

        for name in host2 host3; do
                [ ! -e "$lab_state/$name/root/etc/kubernetes/manifests/kube-apiserver.yaml" ] || echo "$name"
        done
}

health_is() { # MACHINE STATUS
        on "$1" triarch status | grep -E "^$1 .* $2 " >/dev/null
}

# Only the kubelets' health endpoint fails, so the Nodes stay ready, and keep their Service addresses.
impair_backups() {
        local broken

        for broken in $(backups); do
                drop input tcp dport 10248
        done
        for broken in $(backups); do
                poll 90 health_is "$broken" degraded || give_up "$broken becomes degraded"
        done
}

# Each backup loses the VIP through a fault that then ends.
fail_vip_on_backups() {
        local broken

        for broken in $(backups); do
                move_vip "$broken"
                drop_for_vip
                poll 30 health_is "$broken" failed || give_up "$broken loses the VIP"
                heal
        done
}

crash_api_server() {
        mask kubelet
        script 'pkill -KILL -x kube-apiserver'
}

cut_path_to() { # MACHINE
        drop input ip saddr "${machine_address[$1]}" tcp dport "$ports"
        drop output ip daddr "${machine_address[$1]}" tcp dport "$ports"
}

writer_start() {
        nsenter --net=/run/netns/client -- python3 -B "$lab_dir/writer.py" "$lab_state/host1/root/etc/kubernetes/admin.conf" 3 \
                "$lab_state/failed_writes" >"$lab_state/writes" &
        writer=$!
        trap writer_stop EXIT
}

writer_stop() {
        kill "$writer" 2>/dev/null || true
}

count_since() { # LOG NS
        awk -v from="$2" '$1 > from { n++ } END { print n + 0 }' "$lab_state/$1"
}

# The client has written in the last two seconds, and nothing has failed.
writes_steadily() {
        local from=$(($(now_ns) - 2000000000))

        [ "$(count_since writes $from)" -gt 0 ] && [ "$(count_since failed_writes $from)" = 0 ]
}

# Watches for at least MIN_S, and until the client writes steadily. Sets `moves`.
watch_holder() { # MIN_S MAX_S
        local began=$SECONDS holder=$broken now

        moves=0
        while [ $((SECONDS - began)) -lt "$1" ] || { [ $((SECONDS - began)) -lt "$2" ] && ! writes_steadily; }; do
                sleep 0.3
                now=$(vip_holders)
                [[ $now =~ ^host[0-9]$ && $now != "$holder" ]] || continue
                holder=$now
                moves=$((moves + 1))
        done
}

# Sets `gap_ms`, the longest time without a write ("": the writes never resume), and `failing`, the share of the last 6 s.
judge_writes() { # FROM_NS
        local now recent good bad

        now=$(now_ns) recent=$((now - 6000000000))
        gap_ms=$(awk -v from="$1" -v now="$now" 'BEGIN { last = from } $1 > from { if ($1 - last > gap) gap = $1 - last; last = $1 }
                END { if (last > from && now - last < 1e10) printf "%d", gap / 1e6 }' "$lab_state/writes")
        good=$(count_since writes $recent) bad=$(count_since failed_writes $recent)
        failing=$((good + bad ? 100 * bad / (good + bad) : 100))
        ! writes_steadily || failing=0
}

# Sets `verdict` and `check_status`.
read_verdict() {
        timed on host2 triarch status --check
        check_status=$status
        verdict=$(sed -nE '1s/^Control plane (is )?(healthy|degraded|unavailable|needs attention).*/\2/p' "$log")
        say "    $(head -n 1 "$log")"
}

service_addresses() {
        local name

        for name in "${machines[@]}"; do
                metrics "$name" | sed -n "s/^triarch_service_address_active.* 1$/$name &/p"
        done
}

check_triarch() { # KIND
        local most=0

        [ "$1" != heals ] || expect "status reports a problem, but no outage" poll 20 check_exits 1
        read_verdict
        [ "$1" != heals ] || most=1
        [ "$1" != tries ] || most=2
        expect "the VIP moves at most $most times" [ "$moves" -le $most ]
        expect "the Service addresses stay" [ "$(service_addresses)" = "$addresses" ]
        case $1 in
        heals)
                expect "the client writes again within $target_ms ms, and without further failures" [ "${gap_ms:-99999}" -le $target_ms -a "$failing" = 0 ]
                ;;
        stays) expect "the client keeps writing" [ -n "$gap_ms" ] ;;
        *)
                expect "status --check exits with 2" [ "$verdict $check_status" = "unavailable 2" ]
                expect "the alert's metric is set" [ "$(metric host2 triarch_vip_unusable)" = 1 ]
                ;;
        esac
}

check_exits() { # STATUS
        timed on host2 triarch status --check
        [ "$status" = "$1" ]
}

no_takeover_problems() {
        [[ $(on host2 triarch status -o json) == *'"takeoverProblems": []'* ]]
}

prepare_triarch() {
        state 240 healthy || give_up "the masters become healthy"
        poll 60 no_takeover_problems || give_up "the takeover problems clear"
        move_vip "$broken"
        sleep 5 # otherwise the next fault counts as a repetition, and the wait for recovery grows (standing.h)
        addresses=$(service_addresses)
}

# keepalived's priorities return the VIP to host1. HAProxy needs two good checks, 2 s apart.
prepare_kubeadm() {
        local name

        for name in "${machines[@]}"; do
                poll 240 k --request-timeout 3s --server "https://${machine_address[$name]}:6443" get --raw /readyz || die "$name does not recover"
        done
        wait_until 60 holder_is "$broken" || die "keepalived does not return the VIP to $broken"
        sleep 5
}

holder_round() { # TOOL LABEL NAME KIND COMMAND
        local from verdict=- seconds_text=none

        "prepare_$1"
        wait_until 60 writes_steadily || give_up "the client writes before the fault"
        say "$2: $3"
        from=$(now_ns)
        eval "$5"
        case $1-$4 in
        triarch-heals) watch_holder 8 36 ;;
        kubeadm-heals) watch_holder 12 45 ;; # its script must fail for 30 s
        *-tries) watch_holder 30 30 ;;
        *) watch_holder 20 20 ;;
        esac
        judge_writes "$from"
        [ "$1" != triarch ] || check_triarch "$4"
        [ -z "$gap_ms" ] || seconds_text=$((gap_ms / 1000)).$((gap_ms % 1000 / 100))
        add_holder_row "$2" "$3" "$seconds_text" "$failing%" "$moves" "$verdict"
        say "  ${table[-1]}"
        heal
}

add_holder_row() {
        table+=("$(printf '%-10s %-21s %-14s %-14s %-6s %s' "$@")")
}

# Runs the named faults, or those of FAULTS, or all.
holder_rounds() { # TOOL LABEL [FAULT...]
        local chosen=${FAULTS:-${*:3}} row name kind command

        [ ${#table[@]} != 0 ] || add_holder_row CLUSTER FAULT 'NO WRITE FOR' 'STILL FAILING' MOVES VERDICT
        writer_start
        for row in "${holder_faults[@]}"; do
                read -r name kind command <<<"$row"
                [[ $1 == triarch || $command != *start_clock* ]] || continue
                [[ -n $chosen && " $chosen " != *" $name "* ]] || holder_round "$1" "$2" "$name" "$kind" "$command"
        done
        writer_stop
}

addresses_are_spread() {
        [ "$(service_addresses | cut -d' ' -f1 | uniq | xargs)" = "${machines[*]}" ]
}

cluster_with_pool() {
        machines_fresh
        install_libnftables "${machines[@]}"
        run host1 init "${init_options[@]}" --service-addresses 172.18.0.240-172.18.0.242
        [ "$status" = 0 ] || die "init exited with $status"
        cluster_join host2
        cluster_join host3
        cluster_settle
        poll 60 addresses_are_spread || die "the Service addresses do not spread over the masters"
}

# TOOLS="triarch kubeadm" adds the comparison, which checks nothing.
run_holder() {
        if [[ ${TOOLS:-triarch} == *triarch* ]]; then
                [ -n "${LAB_HAS_CLUSTER:-}" ] || cluster_with_pool
                holder_rounds triarch triarch
        fi
        if [[ ${TOOLS:-} == *kubeadm* ]]; then
                machines_fresh "${machines[@]}" "$worker"
                use_haproxy
                kubeadm_cluster host2 host3
                machine_kill "$worker" # the other cluster has none
                holder_rounds kubeadm kubeadm
        fi
}

set_load_balancing() { # true|false
        local name

        for name in "${machines[@]}"; do
                on "$name" sed -i "s/^apiServerLoadBalancing.*/apiServerLoadBalancing: $1/" /etc/triarch/config.yaml
                on "$name" systemctl restart triarch-agent
                cluster_settle
        done
}

run_variants() {
        local some=(api-without-etcd api-port cert-without-vip path-to-backup) words

        cluster_ensure
        install_libnftables "${machines[@]}"
        set_load_balancing true
        holder_rounds triarch balanced "${some[@]}" vip-port
        set_load_balancing false

        use_profile hardened
        cluster_make host1 host2
        join_options=(--witness)
        cluster_join host3
        holder_rounds triarch witness "${some[@]}" large-replies hang-impaired-backups crash-after-vip-port
}
