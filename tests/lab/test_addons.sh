#!/bin/bash
# CoreDNS, kube-proxy and flannel: applied by init, twice without a change; what an operator changed is kept.
# Step of lab/setup
source "$(dirname "$0")/cluster.sh"
lab_enter "$@"

addon() {
        timed on host1 triarch init phase addon "$@" --config /root/with-flannel.yaml
}

api() {
        on host1 /usr/lib/triarch-lab/api.py "$@"
}

# Value of a path in an object: field PATH 'EXPRESSION of o'.
field() {
        api GET "$1" | python3 -c "import json, sys; o = json.load(sys.stdin); print($2)"
}

objects=(
        api/v1/namespaces/kube-system/{serviceaccounts,configmaps}/{coredns,kube-proxy}
        api/v1/namespaces/kube-system/services/kube-dns
        apis/apps/v1/namespaces/kube-system/{deployments/coredns,daemonsets/kube-proxy}
        apis/rbac.authorization.k8s.io/v1/{clusterroles,clusterrolebindings}/system:coredns
        apis/rbac.authorization.k8s.io/v1/clusterrolebindings/kubeadm:node-proxier
        apis/rbac.authorization.k8s.io/v1/namespaces/kube-system/{roles,rolebindings}/kube-proxy
        api/v1/namespaces/kube-flannel
        api/v1/namespaces/kube-flannel/{serviceaccounts/flannel,configmaps/kube-flannel-cfg}
        apis/apps/v1/namespaces/kube-flannel/daemonsets/kube-flannel-ds
        apis/rbac.authorization.k8s.io/v1/{clusterroles,clusterrolebindings}/flannel
)
# Controllers keep writing the status of workloads, so those are compared by generation and by the time of the last apply.
versions() {
        { api GET "${objects[@]/#//}" || true; } | python3 -c '
import json, sys
for path, reply in zip(sys.argv[1:], sys.stdin):
    meta = json.loads(reply)["metadata"]
    writes = [f["time"] for f in meta.get("managedFields", []) if f["operation"] == "Apply"]
    print(path, meta.get("generation") or meta.get("resourceVersion"), *writes)' "${objects[@]}"
}

cluster_ensure
# By default the lab has no flannel image, so only its objects are checked.
on host1 sh -c 'sed "s/^cni: .*/cni: flannel/" /etc/triarch/config.yaml >/root/with-flannel.yaml'
addon all
expect "applied, by init or now" [ "$status" = 0 ]
versions >"$lab_out/addons.before"
expect "all ${#objects[@]} objects are there" [ "$(grep -c ' [0-9]' "$lab_out/addons.before")" = "${#objects[@]}" ]
addon all -v 1
expect "once more: status 0" [ "$status" = 0 ]
expect "and everything is kept" [ "$(grep -c '^\[addon\] kept ' "$log")" = "${#objects[@]}" ]
versions >"$lab_out/addons.after"
expect "no object was written" cmp "$lab_out/addons.before" "$lab_out/addons.after"

warns_of_policy() {
        [[ $(on host1 triarch status) == *"1 NetworkPolicy has no effect"* ]]
}
ignores_no_policy() {
        on host1 triarch status -o json | grep '"ignoredPolicies": *0'
}
flannel=/apis/apps/v1/namespaces/kube-flannel/daemonsets/kube-flannel-ds
policies=/apis/networking.k8s.io/v1/namespaces/kube-flannel/networkpolicies
expect "status has no warning without a NetworkPolicy" wait_until 60 ignores_no_policy
api POST $policies '{"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "deny"}, "spec": {"podSelector": {}}}' >/dev/null
expect "it warns that flannel does not enforce one" wait_until 60 warns_of_policy
names_broken_controller() {
        [[ $(on host1 triarch status) =~ "no effect on at least one node, because kube-network-policies does not work there: "[^$'\n']*(cannot\ start|not\ ready) ]]
}
on host1 sh -c 'sed "s/^flannel:/&\n  networkPolicies: true/; /^  networkPolicies/d" /root/with-flannel.yaml >/root/with-policies.yaml'
expect "the API accepts the policy controller" on host1 triarch init phase addon network-policies --config /root/with-policies.yaml
expect "without its image, the warning stays and gives the cause" wait_until 60 names_broken_controller
expect "but it is not a failing add-on" omits 'add-on +kube-network-policies' on host1 sh -c 'triarch status -v; true'
api DELETE /apis/apps/v1/namespaces/kube-system/daemonsets/kube-network-policies >/dev/null
api PATCH $flannel '{"metadata": {"annotations": {"triarch.dev/enforces-network-policies": "true"}}}' >/dev/null
expect "unless a DaemonSet is declared a policy controller" wait_until 60 ignores_no_policy
api PATCH $flannel '{"metadata": {"annotations": {"triarch.dev/enforces-network-policies": "false"}}}' >/dev/null
expect "the warning returns without the declaration" wait_until 60 warns_of_policy
on host1 kubectl --kubeconfig /etc/kubernetes/admin.conf -n kube-flannel patch daemonset kube-flannel-ds >/dev/null \
        -p '{"spec": {"template": {"spec": {"containers": [{"name": "policies", "image": "lab.invalid/kube-network-policies:1"}]}}}}'
expect "a known controller needs no declaration" wait_until 60 ignores_no_policy
api DELETE $policies/deny >/dev/null

corefile=/api/v1/namespaces/kube-system/configmaps/coredns
proxy=/api/v1/namespaces/kube-system/configmaps/kube-proxy
deployment=/apis/apps/v1/namespaces/kube-system/deployments/coredns
daemonset=/apis/apps/v1/namespaces/kube-system/daemonsets/kube-proxy
expect "DNS answers in reverse, too" [ "$(field $corefile '"kubernetes cluster.local in-addr.arpa ip6.arpa {" in o["data"]["Corefile"]')" = True ]
expect "kube-proxy goes to the virtual address" [ "$(field $proxy '"server: https://'"$vip"':6443" in o["data"]["kubeconfig.conf"]')" = True ]
expect "CoreDNS is there twice" [ "$(field $deployment 'o["spec"]["replicas"]')" = 2 ]

say "  an operator changes the Corefile and the replicas"
api PATCH "$corefile?fieldManager=operator" '{"data": {"Corefile": ".:53 {\n    errors\n}\n"}}' >/dev/null
api PATCH "$deployment?fieldManager=operator" '{"spec": {"replicas": 3}}' >/dev/null
addon all
expect "the next run ends well" [ "$status" = 0 ]
expect "and warns of the Corefile, naming field and manager" \
        grep -q 'warning: ConfigMap kube-system/coredns was not updated.*Corefile.*operator' "$log"
expect "the Corefile is the operator's" [ "$(field $corefile 'o["data"]["Corefile"]')" = ".:53 {
    errors
}" ]
expect "the replicas are" [ "$(field $deployment 'o["spec"]["replicas"]')" = 3 ]
api DELETE "$corefile" >/dev/null
addon coredns
expect "what was deleted is made again" [ "$(field $corefile '"in-addr.arpa" in o["data"]["Corefile"]')" = True ]

api DELETE $daemonset >/dev/null
addon coredns
expect "one of them alone: CoreDNS, not kube-proxy" [ "$(api GET $daemonset 2>&1 | grep -c 'HTTP 404')" = 1 ]
addon kube-proxy
expect "kube-proxy alone" api GET $daemonset
api DELETE $flannel >/dev/null
if lab_has_flannel; then
        addon flannel
        expect "flannel alone" api GET $flannel
fi
api PATCH "$deployment?fieldManager=operator" '{"spec": {"replicas": 2}}' >/dev/null
finish
