#!/bin/bash
# A cluster from the quick start enforces NetworkPolicies on a worker with Debian's kernel, and says so where the controller
# does not work. No package has the programs, so KUBE_BIN_DIR must have flannel's, and kube-network-policies as `netpol`.
# Level: long, timed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
if [[ ! -x ${KUBE_BIN_DIR:-}/netpol || ! -x $KUBE_BIN_DIR/flanneld ]]; then
        say "The test needs flannel's programs and netpol in KUBE_BIN_DIR. See tests/lab/README.md."
        exit 77
fi
: "${LAB_HYPERVISOR:=$(grep -qwE 'vmx|svm' /proc/cpuinfo && [ -w /dev/kvm ] && echo kvm || echo tcg)}" # the others lack nftables
# shellcheck source=tests/lab/vm.sh
source "$lab_dir/vm.sh"
lab_enter "$@"

add_pod() { # NAME NODE [true: on the host's network]
        sed "s/NAME/$1/; s/NODE/$2/; s/HOST/${3:-false}/" "$lab_dir/vm/pod.yaml" | k apply -f - >/dev/null
}
is_running() { k wait --timeout 0 --for condition=Ready "${@/#/pod/}"; } # POD...
address_of() { k get pod "$1" -o 'jsonpath={.status.podIP}'; }           # POD

add_policy() { # POD SPEC
        k apply -f - <<<"{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: $1},
                spec: {podSelector: {matchLabels: {app: $1}}, $2}}" >/dev/null
}

# The pod reports the result, so that a failure of `kubectl exec` counts as neither.
result_of() { # POD ADDRESS
        k exec "$1" -- sh -c "wget -q -T 10 -O /dev/null http://$2:8080/hostname 2>&1 && echo connected"
}
reaches() { grep -x connected <(result_of "$@"); }     # POD ADDRESS
is_denied() { grep 'timed out' <(result_of "$@"); }    # POD ADDRESS
host_reaches() { on "$1" timeout 5 bash -c "</dev/tcp/$2/${3:-8080}"; } # MACHINE ADDRESS [PORT]

controller() { k -n kube-system get pods -l app=kube-network-policies --field-selector "spec.nodeName=$worker" -o "jsonpath={.items[0].$1}"; }
controller_is_ready() { [ "$(controller 'status.conditions[?(@.type=="Ready")].status')" = "$1" ]; } # True|False
status_says() { grep -E -- "$1" <(on host1 triarch status); }                                        # REGEX
queued() { on "$worker" grep -E '^ *98 +[0-9]+ +[1-9]' /proc/net/netfilter/nfnetlink_queue; }

test_enforcement() {
        require "$worker" "without a policy, a pod of the other node connects" reaches remote "$server"
        expect "and status has no warning" omits 'NetworkPolic|kube-network-policies' on host1 triarch status
        add_policy server 'ingress: [{from: [{podSelector: {matchExpressions: [{key: app, operator: In, values: [friend, far-friend]}]}}]}]'
        add_policy on-host 'policyTypes: [Ingress, Egress]'
        require "$worker" "a policy denies a pod of the same node" is_denied stranger "$server"
        expect "and of the other node" is_denied remote "$server"
        expect "also through a Service" is_denied stranger server.default.svc.cluster.local.
        expect "it admits a pod of the same node" reaches friend "$server"
        expect "and of the other node, through the Service" reaches far-friend server.default.svc.cluster.local.
        expect "and the pod's own host" host_reaches "$worker" "$server"
        add_policy friend 'policyTypes: [Egress], egress: [{to: [{podSelector: {matchLabels: {app: server}}}]}]'
        require "$worker" "an egress policy denies other pods" is_denied friend "$remote"
        expect "and the hosts" is_denied friend "${machine_address[$worker]}"
        expect "and admits the server" reaches friend "$server"
}

# host1 is a container, and enforces policies only if the lab's kernel has nft_queue.
test_reports() {
        timed on host1 triarch check --timeout 5m
        sed 's/^/      | /' "$log"
        if on host1 nft -c 'add table inet probe { chain c { queue; }; }' 2>/dev/null; then
                expect "check passes" exited 0 'network-policy +passed'
                return
        fi
        expect "check names only the node without the module" exited 1 'network-policy +failed on host1: a denied connection succeeds'
        expect "so does status" status_says 'NetworkPolicies have no effect on at least one node.* on host1 .*nft_queue'
        on host1 triarch status | sed 's/^/      | /' || true
}

# Under emulation, `kubectl exec` takes so long that the kubelet would end the hang first.
namespace_of() { # ADDRESS
        # shellcheck disable=SC2016 # for the machine's shell
        on "$worker" sh -c 'for ns in /run/netns/*; do nsenter --net=$ns ip -o address | grep -q " $0/" && echo $ns; done; true' "$1"
}
namespace_reaches() { on "$worker" nsenter "--net=$1" timeout 5 bash -c "</dev/tcp/$2/8080"; } # NAMESPACE ADDRESS
namespace_stalls() { ! namespace_reaches "$@" && queued; }                                     # NAMESPACE ADDRESS
has_restarted() { [ "$(controller 'status.containerStatuses[0].restartCount')" -gt "$1" ]; }   # EARLIER-COUNT

test_hang() {
        local restarts stranger namespace

        restarts=$(controller 'status.containerStatuses[0].restartCount')
        stranger=$(address_of stranger)
        namespace=$(namespace_of "$stranger")
        on "$worker" pkill -STOP -x netpol
        expect "while the controller hangs, a selected pod's new connection waits in the queue" namespace_stalls "$namespace" "$server"
        expect "pods that no policy selects connect" namespace_reaches "$namespace" "$remote"
        expect "in both directions" reaches remote "$stranger"
        expect "the worker reaches the API" host_reaches "$worker" "$vip" 6443
        expect "a host's port is reachable, although a policy selects its pod" host_reaches host1 "${machine_address[$worker]}"
        expect "the controller has hung all this time" on "$worker" pgrep -x -r T netpol
        add_pod late "$worker"
        require "$worker" "a new pod starts" is_running late
        require "$worker" "the kubelet restarts the controller" has_restarted "$restarts"
        require "$worker" "denied connections fail again" is_denied late "$server"
        require "$worker" "and allowed ones work" reaches friend "$server"
}

test_lost_rules() {
        require "$worker" "the controller is ready" controller_is_ready True
        k -n kube-system exec "$(controller metadata.name)" -c verify -- nft delete table inet kube-network-policies
        require "$worker" "without its rules, the controller is not ready" controller_is_ready False
        k delete pod late >/dev/null
        require "$worker" "the next change of a pod restores them" is_denied stranger "$server"
}

apply_edited() { # SED-SCRIPT
        timed on host1 sh -c "triarch config show | sed '$1' >/root/edited.yaml && triarch config apply --yes -f /root/edited.yaml"
}

test_field() {
        apply_edited '/networkPolicies:/d'
        expect "a file without the field changes nothing" exited 0 '[Nn]othing|no change'
        apply_edited 's/networkPolicies: true/networkPolicies: false/'
        expect "the field turns the controller off" exited 0
        require "$worker" "and its rules go" reaches stranger "$server"
        expect "status names the field" status_says 'no effect, because flannel allows all traffic. Set the field flannel.networkPolicies'
        apply_edited 's/^  backend: vxlan/&\n  networkPolicies: true/'
        expect "the field turns it on again" exited 0
        require "$worker" "denied connections fail" is_denied stranger "$server"
}

stack=bare
machines_fresh host1
cp "$(vm_bundle "$kube_minor")" "$lab_state/host1/root/root/bundle.tar"
on host1 rm -f /etc/cni/net.d/10-lab.conflist
type_in host1 "triarch ${readme_init[*]} --config /root/lab/cluster.yaml"
use_kubeconfig_of host1
vm_install "$worker"
type_in "$worker" "triarch join $(join_words host1 --worker)"

for name in server friend stranger; do add_pod "$name" "$worker"; done
for name in remote far-friend; do add_pod "$name" host1; done
add_pod on-host "$worker" true
k expose pod server --port 8080 >/dev/null
require "$worker" "the worker's pod network is ready" k -n kube-flannel rollout status --timeout 5s daemonset/kube-flannel-ds
require "$worker" "the pods run" is_running server friend stranger remote far-friend on-host
require "$worker" "the worker's controller is ready" controller_is_ready True
server=$(address_of server) remote=$(address_of remote)

test_enforcement
test_reports
test_hang
test_lost_rules
test_field
power_cycle "$worker"
require "$worker" "after a power cut, an allowed connection works" reaches far-friend server.default.svc.cluster.local.
require "$worker" "and a denied one fails" is_denied remote "$(address_of server)"
finish
