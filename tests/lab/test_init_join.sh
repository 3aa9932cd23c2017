#!/bin/bash
# init, join, join, while a client asks at the address: three voting etcd members, one machine with the address.
# Before the third master joins it is refused for all that it must be refused for, and nothing is left on its disk or in etcd.
# Step of lab/setup
source "$(dirname "$0")/changes.sh"
lab_enter "$@"

# refused WHAT PATTERN OPTION...: join on host3.
refused() {
        local what=$1 pattern=$2

        shift 2
        timed on host3 triarch join "$@" "${join_options[@]}"
        say "  $what: $seconds s, status $status: $(grep -m 1 -E '^triarch: |\[ERROR' "$log")"
        [ "$status" != 0 ] || fail "$what was not refused"
        grep -Eqi "$pattern" "$log" || fail "$what: the reason is not given: $(cat "$log")"
        disk_list host3 >"$lab_out/after"
        cmp -s "$lab_out/before" "$lab_out/after" || fail "$what left on disk: $(diff "$lab_out/before" "$lab_out/after")"
        [ "$(members)" = "host1 host2" ] || fail "$what left in etcd: $(members)"
}

both_times() {
        expect "with both times" [ "$(grep -Eo '[0-9]{2}:[0-9]{2}:[0-9]{2}' "$log" | wc -l)" -ge 2 ]
}

token_of() {
        grep -o -- '--token [^ ]*' <<<"$1" | cut -d' ' -f2
}

# After 30 s a wait prints its reason on purpose, and on a busy machine that reason can be an HTTP 403.
has_no_noise() {
        ! awk '!/\(([3-9][0-9]|[0-9][0-9][0-9]+) s elapsed/' "$log" | grep -E 'HTTP 403|enabled triarch-'
}

expect_no_noise() { # WHAT
        expect "$1 prints no HTTP 403 and no list of units" has_no_noise
        has_no_noise || true # shows the lines
}

verdict_is() { # MASTER LINE
        timed on "$1" triarch status
        [ "$status $(head -n 1 "$log")" = "0 $2" ]
}

all_report_their_components() {
        [ "$(on host1 triarch status -o json | grep -Ec '"leader": "elected"')" = 8 ] # two for each member, and host1's own
}

# Without a version, init uses the version of an installed kubelet that is too old for the default one.
dry_run_with_old_kubelet() { # MACHINE
        local old pod

        old=$(kube_version_of "$kube_old_minor")
        package "$1" "$old"
        timed on "$1" triarch init --dry-run --vip "$vip/$prefix" --pod-network-cidr 10.244.0.0/16 --config /root/lab/cluster.yaml
        package "$1" "$kube_version"
        [ "$status" = 0 ] || tail -n 20 "$log"
        expect "a dry run without a version uses the kubelet's" exited 0 "using Kubernetes $old, the version of the installed kubelet"
        for pod in kube-apiserver kube-controller-manager kube-scheduler kube-proxy; do
                expect "and renders $pod:$old" said "image: registry.k8s.io/$pod:$old\$"
        done
}

# join_watched MACHINE WORD...: the address answers all the time.
join_watched() {
        local name=$1

        mark
        timed on "$name" triarch join "${@:2}" "${join_options[@]}"
        [ "$status" = 0 ] || { cat "$log"; fail "join of $name"; finish; }
        expect_no_noise "join of $name"
        cluster_settle 120 $masters "$name"
        measure
        masters+=" $name"
        say "  join of $name: $seconds s, longest gap at the address $gap_ms ms, changes of owner $takeovers, two MACs $overlap_ms ms"
        expect "the address stayed" [ "$(vip_holders) $takeovers" = "host1 0" ]
}

machines_fresh
disk_list host3 >"$lab_out/before"
bend host3 3600 # followed while the others make their cluster
if [ "$kube_minor" = "$kube_packaged" ]; then # with KUBE_BIN_DIR, the older kubelet may be missing or recent enough
        dry_run_with_old_kubelet host2
fi
capture_start
mark
timed on host1 triarch init "${init_options[@]}"
say "  init on host1: $seconds s, status $status"
[ "$status" = 0 ] || { cat "$log"; fail "init"; finish; }
expect "init prints the join command" grep -q 'triarch join 172.18.0.154:7644 --token ' "$log"
expect "init reports the add-ons, and none is failing" said '^\[wait-addons\] kube-proxy is' '^\[wait-addons\] CoreDNS is'
grep -E 'add-on|wait-addons' "$log" | sed 's/^/    /' || true
expect_no_noise init
masters=host1
cluster_settle 120 host1
probe_start 100 # for as long as all of this takes
once=$(join_words host1 --uses 1)
# shellcheck disable=SC2086 # words
join_watched host2 $once
expect "join of the second says what a death does" grep -q "two members and cannot tolerate a failure yet" "$log"

# ---- what is refused ----
line=$(join_line host2)
to=$vip
expect "the token is host2's, and host1 answers at the address" holder_is host1
token=$(token_of "$line")
hash=$(grep -o 'sha256:[0-9a-f]*' <<<"$line")
wait_until 120 clock_beyond host3 3000000 || fail "chronyd of host3 does not follow"
refused "a clock 1 h off" 'clock|time' "$to" --token "$token" --discovery-token-ca-cert-hash "$hash"
both_times
# Its own check is not all: the master compares the two clocks.
join_options=(--ignore-preflight-errors TimeSync)
refused "the same, with the joiner's check ignored" 'clock|time' "$to" --token "$token" --discovery-token-ca-cert-hash "$hash"
both_times
join_options=()
bend host3
wait_clocks host3
short=$(on host1 triarch token create --ttl 1s) # over after the two wrong tries, a second each
last=${token: -1}
if [ "$last" = a ]; then other=b; else other=a; fi
refused "a wrong token" 'token' "$to" --token "${token%?}$other" --discovery-token-ca-cert-hash "$hash"
refused "an unknown token" 'token' "$to" --token "zzzzz9.${token#*.}" --discovery-token-ca-cert-hash "$hash"
refused "a used-up token" 'no uses left' "$to" --token "$(token_of "$once")" --discovery-token-ca-cert-hash "$hash"
refused "an expired token" 'expired' "$to" --token "$(grep -Eo '[a-z0-9]{6}\.[a-z0-9]{16}' <<<"$short" | head -1)" \
        --discovery-token-ca-cert-hash "$hash"
refused "a wrong CA hash" 'hash|CA' "$to" --token "$token" \
        --discovery-token-ca-cert-hash "sha256:$(printf '0%.0s' {1..64})"
refused "a name that exists" 'host2|name' "$to" --token "$token" --discovery-token-ca-cert-hash "$hash" --node-name host2

# ---- the third: the token that was refused so often is still good ----
join_watched host3 "$to" --token "$token" --discovery-token-ca-cert-hash "$hash"
say "  voting members, started, as etcd says: $(voters)"
expect "they are three" [ "$(voters)" = "host1 host2 host3" ]
expect "https://$vip:6443/livez from the client, verified against the cluster CA" livez
expect "status begins with the verdict" poll 60 verdict_is host1 \
        "Control plane is healthy and can tolerate the failure of 1 master. No action is needed."
sed 's/^/    /' "$log"
expect "each master reports a leader for the scheduler and the controller manager" poll 120 all_report_their_components
expect "node list has the triarch version of each" poll 60 on host1 sh -c 'triarch node list | grep -Ec " master +[^ ]+ +v[^ ]+ +[0-9]+[.]" | grep -x 3'
expect "status -v lists both add-ons as ready" poll 60 on host1 sh -c 'triarch status -v | grep -Ec "^add-on +(kube-proxy|CoreDNS) is ready" | grep -x 2'
for name in "${machines[@]}"; do
        expect "$name: the agent runs as its own user" on "$name" bash -c \
                '[ "$(ps -o user= -p "$(systemctl show -p MainPID --value triarch-agent)")" = triarch ]'
        expect "$name: agent and enrolment are enabled" on "$name" systemctl is-enabled triarch-agent triarch-enroll.socket
done
finish
