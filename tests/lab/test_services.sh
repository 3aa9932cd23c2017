#!/bin/bash
# serviceAddresses: `config apply` adds a pool, Helm installs a chart, and a client outside the cluster reaches it,
# also in a partition. The case "faults" continues with a rolling update, kube-proxy's nftables mode, a power loss without API
# servers, a changed pool and a recovery.
# Step of lab/site
# Case faults: long, timed
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
lab_enter "$@"

cluster_ip=172.18.0.240 local_ip=172.18.0.241

helm() {
        on_client env HOME="$lab_state/helm" "$lab_run/helm/helm" --kubeconfig "$lab_state/host1/root/etc/kubernetes/admin.conf" "$@"
}

# Prints the application's reply: "POD CLIENT_IP".
get() { # ADDRESS
        on_client curl -sf --noproxy '*' --max-time 1 "http://$1/"
}

answers() { # ADDRESS REGEX
        [[ $(get "$1") =~ $2 ]]
}

both_answer() {
        answers "$cluster_ip" '^web-' && answers "$local_ip" "^front-.* $client_address\$"
}

holders() { # ADDRESS
        local name

        for name in "${machines[@]}"; do
                [ -z "$(on "$name" ip -o address show to "$1" 2>/dev/null)" ] || echo "$name"
        done | xargs
}

left() { # ADDRESS MASTER
        [[ $(holders "$1") =~ ^host[0-9]$ ]] && [ "$(holders "$1")" != "$2" ]
}

# The tree has no package of nft, which kube-proxy runs in nftables mode, so the machines get the host's program.
install_nftables() { # MACHINE...
        local name

        for name; do
                install_libnftables "$name"
                [ "$TEST_CASE" != faults ] || install "$(command -v nft)" "$lab_state/$name/root/usr/sbin/"
        done
}

set_pool() { # PYTHON_LIST
        edit host1 "agent['serviceAddresses'] = $1"
        shown=3 run host1 config apply -f /root/F "${quickly[@]}"
}

lists() { # MASTER REGEX...
        timed on "$1" triarch services
        said "${@:2}"
}

has_event() { # SERVICE REGEX
        k get events --field-selector "involvedObject.name=$1" | grep -E "$2"
}

expose() { # NAME
        k expose deployment web --type LoadBalancer --name "$1" --port 80 --target-port 8080 >/dev/null
}

no_objects() {
        omits triarch-services k get validatingadmissionpolicies,clusterroles -o name
}

diagnose() {
        local name

        for name in "${machines[@]}"; do
                on "$name" triarch services || true
                on "$name" journalctl -q -n 12 -u triarch-services -u triarch-agent -o short-monotonic || true
        done
        k --request-timeout 5s get pods,services -o wide || true
}

check() { # TEXT COMMAND...
        local before=$failures

        expect "$@"
        [ "$failures" = "$before" ] || diagnose
}

# Reports what the client saw of the Local address since `mark`.
observed() { # EVENT [LIMIT_MS]
        sleep 1
        vip=$local_ip measure
        say "  $1: longest gap $gap_ms ms, changes of owner $takeovers, two owners $overlap_ms ms"
        expect "$1: never two owners" [ "${overlap_ms%.*}" -lt 1 ]
        [ "$TEST_CASE" != faults ] || expect "$1: the client does not wait for Kubernetes" [ "${gap_ms%.*}" -lt "${2:-2000}" ]
        check "$1: both Services answer" wait_until 30 both_answer
}

owner_replies() {
        [ "$(tcpdump -nr "$capture" "arp src host $local_ip and arp dst host $server_address" 2>/dev/null | wc -l)" -gt 0 ]
}

has_spare_pod() { # on a master other than the owner, and that master knows it
        local name

        for name in "${machines[@]}"; do
                [ "$name" = "$(holders "$local_ip")" ] || on "$name" triarch services -o json | python3 -c '
import json, sys
print(json.load(sys.stdin)["addresses"][1]["class"])'
        done | grep -x healthy
}

# Drops the agents' messages to and from a master, which the client can still reach.
partition() { # MASTER -I|-D
        on "$1" iptables "$2" INPUT -p udp --dport 7644 -j DROP
        on "$1" iptables "$2" OUTPUT -p udp --dport 7644 -j DROP
}

workload_ensure
expect "without a pool, the allocator does not run" [ "$(on host1 systemctl is-active triarch-services || true)" = inactive ]
install_nftables host1 host2
edit host1 "agent['serviceAddresses'] = ['$client_address', '${machine_address[$worker]}']"
shown=0 run host1 config diff -f /root/F
expect "addresses that are in use are refused" said "error: .*$client_address is already in use by" "error: .* is an address of the node $worker"
expect "so is a master without libnftables" said "error: host3: .*Install libnftables1"
install_nftables host3
set_pool "['$cluster_ip-$local_ip']"
expect "config apply adds a pool" exited 0
timed helm install front "$lab_dir/chart" --wait --timeout 90s --set-json "service.annotations={\"metallb.io/loadBalancerIPs\": \"$local_ip\"}"
check "Helm installs a chart, and waits for its address: $seconds s" exited 0
expose web-outside
check "both Services answer, and the Local one sees the client" wait_until 30 both_answer
check "triarch services shows them" wait_until 10 lists host2 "^$cluster_ip +default/web-outside +Cluster +host" \
        "^$local_ip +default/front +Local +host. +the holder has a ready pod"
sed 's/^/    /' "$log"
expect "the allocator is unprivileged" on host3 pgrep -u triarch-services -f 'services allocate'
expect "the API server is not reachable on a Service address" [ -z "$(livez $cluster_ip 2>/dev/null && echo reachable)" ]

# Only ARP shows the owners. kube-proxy on a former owner still answers a connection that began just before the takeover.
capture_start arp
python3 "$lab_dir/../net/service_client.py" ask "$bridge" "$server_address" $local_ip &
capture_pid+=" $!"
probe_log=$lab_state/$test_name.probe
nsenter --net=/run/netns/client -- chrt --rr 1 python3 "$lab_dir/../net/service_client.py" probe $local_ip 80 "$probe_log" &
probe_pid=$!
wait_until 30 test -s "$probe_log" || die "the client gets no answer from $local_ip"
wait_until 30 owner_replies || fail "the capture has no ARP reply for $local_ip"

wait_until 30 has_spare_pod || fail "only one master has a pod"
owner=$(holders $local_ip)
mark
partition "$owner" -I
check "the address leaves a master that is cut off from the others" wait_until 10 left $local_ip "$owner"
observed partition
partition "$owner" -D

if [ "$TEST_CASE" != faults ]; then
        helm uninstall front >/dev/null
        k delete service web-outside >/dev/null
        shown=3 run host1 rollout undo "${quickly[@]}"
        expect "rollout undo removes the pool" exited 0
        check "and its objects" poll 30 no_objects
        expect "no master holds its addresses" [ -z "$(holders $cluster_ip)$(holders $local_ip)" ]
        cluster_settle
        finish
fi

# After a reboot, the endpoints have the pod's old address until the controller-manager has a leader again.
endpoints_are_current() {
        [ "$(k get endpointslices -l kubernetes.io/service-name=front -o 'jsonpath={..addresses[0]}' | xargs -n 1 | sort | xargs)" = \
                "$(k get pods -l app=front -o 'jsonpath={..podIP}' | xargs -n 1 | sort | xargs)" ] &&
                for ip in $(k get pods -l app=front -o 'jsonpath={..podIP}'); do
                        on "$worker" timeout 1 bash -c ": </dev/tcp/$ip/8080" || return 1
                done
}

runs_nftables() {
        local name

        for name in "${machines[@]}"; do
                [[ $(on "$name" nft list table ip kube-proxy) == *$local_ip* && $(on "$name" iptables-save -t nat) != *$local_ip* ]] || return 1
        done
}

api_servers() { # MANIFEST_DIRECTORY NEW_DIRECTORY
        local name

        for name in "${machines[@]}"; do
                on "$name" mv "$1/kube-apiserver.yaml" "$2/"
                on "$name" pkill -KILL -x kube-apiserver || true
        done
}

no_api_server() {
        local name

        for name in "${machines[@]}"; do
                ! on "$name" pgrep -x kube-apiserver || return 1
        done
}

sleep 35 # longer than the delay of serviceFailback
check "the address does not return to $owner" left $local_ip "$owner"
install_nftables "$worker"
mark
timed helm upgrade front "$lab_dir/chart" --wait --timeout 120s --reuse-values --set revision=2
expect "Helm performs a rolling update: $seconds s" exited 0
observed "rolling update"

expose waiting
check "a full pool is an event" poll 20 has_event waiting 'AllocationFailed .*all addresses in serviceAddresses are assigned'
timed on host3 triarch status
expect "and a line in triarch status" said '^services 2 of 2' 'default/waiting: all addresses'
sed 's/^/    /' "$log"
edit host1 "agent['serviceAddresses'] = ['$cluster_ip']"
shown=0 run host1 config diff -f /root/F
expect "an assigned address cannot be removed" said "error: .*$local_ip cannot be removed, .* default/front"

wait_until 30 has_spare_pod || fail "only one master has a pod"
mark
edit host1 "agent['serviceAddresses'] = ['$cluster_ip-172.18.0.243']
next(d for d in docs if d['kind'] == 'KubeProxyConfiguration')['mode'] = 'nftables'"
shown=3 run host1 config apply -f /root/F "${quickly[@]}"
expect "config apply enlarges the pool, and selects nftables mode" exited 0
check "the waiting Service gets a new address, and the others keep theirs" wait_until 30 lists host3 "^$cluster_ip +default/web-outside" \
        "^$local_ip +default/front" '^172.18.0.242 +default/waiting'
k -n kube-system rollout status daemonset kube-proxy --timeout 120s >/dev/null || true
expect "kube-proxy runs in nftables mode" poll 30 runs_nftables
check "the new address answers" wait_until 30 answers 172.18.0.242 '^web-'
observed "changed pool" 10000 # kube-proxy deletes the rules of one mode before it writes those of the other

wait_until 30 has_spare_pod || fail "only one master has a pod"
api_servers /etc/kubernetes/manifests /root
expect "all API servers are down" wait_until 30 no_api_server
check "both Services still answer" wait_until 5 both_answer
owner=$(holders $local_ip)
mark
machine_kill "$owner"
check "the address fails over without an API server" wait_until 10 left $local_ip "$owner"
observed "power loss"
machine_boot "$owner"
check "the rebooted master knows the Services" wait_until 30 lists "$owner" "^$local_ip +default/front"
api_servers /root /etc/kubernetes/manifests
cluster_settle

poll 90 endpoints_are_current || fail "the pod of the rebooted master does not return"
survivor=$(holders $cluster_ip)
mark
run "$survivor" maintenance begin
check "an address moves before maintenance" left $cluster_ip "$survivor"
observed maintenance

read -r first second < <(printf '%s\n' "${machines[@]}" | grep -vx "$survivor" | xargs)
kubectl_on=$survivor cluster_ca=${cluster_ca/host1/$survivor}
machine_wipe "$first"
machine_wipe "$second"
run "$survivor" recover --lost "$first,$second"
expect "recover succeeds" exited 0
cluster_settle 120 "$survivor"
check "the Services keep their addresses" wait_until 60 lists "$survivor" "^$cluster_ip +default/web-outside +Cluster +$survivor" \
        "^$local_ip +default/front" '^172.18.0.242 +default/waiting'
check "and answer" wait_until 60 answers $cluster_ip '^web-'
machine_boot "$first"
install_nftables "$first"
cluster_join "$first" "$survivor"
expose after-recovery
check "a new master joins, and the allocation continues" wait_until 60 lists "$first" '^172.18.0.243 +default/after-recovery +Cluster +host'
finish
