#!/bin/bash
# kubernetesServiceOnVIP: `config apply` switches it on while a pod uses the API, the endpoint follows a new VIP and is
# restored after a deletion, and the switch back returns the masters. tests/bench/watches covers `init` and a power loss.
# Level: long, timed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/api_service.sh
source "$lab_dir/api_service.sh"
lab_enter "$@"

new_vip=172.18.0.193

# A Service without endpoints would fail for a whole restart of an API server.
expect_api_served() {
        experienced kubernetes
        expect "the pod keeps its access to the API: $failed of $requests requests failed, longest gap $longest_ms ms" [ "$longest_ms" -lt 5000 ]
}

workload_ensure
mark
api_service_on_vip True
expect "config apply switches the setting on" exited 0
expect "the VIP is the only endpoint" api_endpoints_are "$vip"
expect "the API servers have no reconciler" has_flag kube-apiserver --endpoint-reconciler-type=none
expect_api_served
run host2 config accept
expect "the flag is not drift" exited 0 'nothing to change'

k delete endpoints,endpointslices kubernetes >/dev/null 2>&1
on host2 systemctl restart triarch-watch # saves up to a minute
expect "deleted endpoints are restored" poll 70 api_endpoints_are "$vip"

edit host1 "agent['vip']['address'] = '$new_vip/$prefix'"
worker_syncs_often
run host1 config apply -f /root/F "${quickly[@]}"
expect "config apply changes the VIP" exited 0
expect "the endpoint follows" api_endpoints_are "$new_vip"
expect "the pod reaches it" wait_until 30 clients_served

edit host1 "agent['kubernetesServiceOnVIP'] = False; argument('scheduler', 'no-such-flag', '1')"
mark
run host1 config apply -f /root/F "${quickly[@]}"
expect "a switch with a bad flag is rolled back" exited 1 no-such-flag
expect "and the VIP is the only endpoint again" poll 70 api_endpoints_are "$new_vip"

api_service_on_vip False
expect "config apply switches the setting off" exited 0
expect "the masters are the endpoints again" poll 30 api_endpoints_are_masters
expect_api_served
finish
