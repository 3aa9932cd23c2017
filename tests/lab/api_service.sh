# Helpers for kubernetesServiceOnVIP; sourced after changes.sh.
# shellcheck shell=bash disable=SC2154 # the variables of lib.sh and changes.sh

# The Endpoints and all EndpointSlices of the kubernetes Service have exactly these addresses.
api_endpoints_are() { # ADDRESS...
        [ "$(k get endpointslices -l kubernetes.io/service-name=kubernetes -o 'jsonpath={..addresses[0]}')" = "$*" ] &&
                [ "$(k get endpoints kubernetes -o 'jsonpath={..ip}')" = "$*" ]
}

api_endpoints_are_masters() {
        api_endpoints_are "${machine_address[host1]}" "${machine_address[host2]}" "${machine_address[host3]}"
}

api_service_on_vip() { # True|False
        edit host1 "agent['kubernetesServiceOnVIP'] = $1"
        run host1 config apply -f /root/F "${quickly[@]}"
}
