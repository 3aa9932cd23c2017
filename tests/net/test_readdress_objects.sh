#!/bin/bash
# A move with a real API server: what the dry run finds at both sites, and the change of the objects while webhooks are down.
# Level: long, untimed
. "$(dirname "$0")/workers.sh"
isolate "$@"

dry_run() { # LINE...
	out=$(printf '%s\n' "$@" | "$triarch" cluster readdress - --dry-run 2>&1; echo "status $?")
	out=$(grep -v '^    \|would ' <<<"$out")
}
# A swap shows whether an object is mapped twice.
swap() { out=$("$BUILD/tests/objectmove" first $'10.9.0.1 10.9.0.2\n10.9.0.2 10.9.0.1' 2>&1); }

except() { echo "namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values: [$1]}]}"; }
pod() { echo "{apiVersion: v1, kind: Pod, metadata: {namespace: $1, name: $2, labels: {$3}}, spec: {serviceAccountName: $2, containers: [{name: c, image: i}]}}"; }
is_admitted() { kubectl -n kube-flannel create configmap probe --dry-run=server &>/dev/null; }
is_rejected() { ! is_admitted; }

start_master
must "$triarch" init phase upload-config all
must "$triarch" init phase bootstrap-token
must "$triarch" init phase addon all
rm -f /etc/{default,sysconfig}/kubelet # in the test's overlay
create "$(pod kube-system kube-proxy 'k8s-app: kube-proxy')" "$(pod kube-flannel flannel 'app: flannel')" \
	"{apiVersion: v1, kind: Node, metadata: {name: n1}, status: {addresses: [{type: InternalIP, address: 10.9.0.1}, {type: InternalIP, address: 'fd00::1'}]}}" \
	"{apiVersion: v1, kind: Node, metadata: {name: n2}, status: {addresses: [{type: InternalIP, address: 10.9.0.2}, {type: InternalIP, address: 'fd00::2'}]}}" \
	"{apiVersion: v1, kind: Service, metadata: {name: external}, spec: {externalIPs: [10.9.0.1], ports: [{port: 80}]}}" \
	"{apiVersion: v1, kind: Service, metadata: {name: ranges}, spec: {type: LoadBalancer, loadBalancerSourceRanges: [10.9.0.0/24], ports: [{port: 80}]}}" \
	"{apiVersion: v1, kind: Endpoints, metadata: {name: manual}, subsets: [{addresses: [{ip: 10.9.0.2}]}]}" \
	"{apiVersion: v1, kind: Endpoints, metadata: {name: derived}, subsets: [{addresses: [{ip: 10.9.0.2, targetRef: {kind: Pod, name: p}}]}]}" \
	"{apiVersion: v1, kind: Secret, metadata: {name: login}, stringData: {url: '10.9.0.1:5432/a-value-whose-length-is-encoded-as-a-digit'}}" \
	"{apiVersion: v1, kind: ConfigMap, metadata: {name: unrelated}, data: {a: 10.9.0.11 10.0.0.0/8}}" \
	"{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: nfs}, provisioner: nfs, parameters: {server: 10.9.0.2}}" \
	"{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: api}, spec: {podSelector: {}, egress: [{to: [{ipBlock: {cidr: 10.9.0.1/32}}]}]}}" \
	"$(webhook open "'*'" "'*/*'" 'failurePolicy: Ignore')" "$(webhook ingress "'*'" ingresses)" \
	"$(webhook mesh CREATE pods 'namespaceSelector: {matchLabels: {mesh: enabled}}')" \
	"$(webhook exempting CREATE pods "$(except 'kube-system, kube-flannel')")" "$(kind=Mutating webhook services UPDATE services)" \
	"$(webhook policy CREATE "'*'" "$(except kube-system)")"
etcd_put /registry/example.com/widgets/custom <<<'{"spec": {"hosts": "a\n10.9.0.2"}}'
etcd_put /registry/example.com/widgets/observed <<<'{"status": {"host": "10.9.0.2"}}'
must wait_for 60 is_rejected

# --- the old site
dry_run '10.9.0.1 10.8.0.1' '10.9.0.2 10.8.0.2'
expect "a dry run works at the old site" '^status 0'
expect "it says what it has not checked" 'new network was not checked'
expect "it names a worker's other IP family" 'lacks fd00::2, which is also the node IP of n2'
report=$out
out=$(sed -n 's/.*warning: \([^/][^ ]*\) contains the old address.*/\1/p' <<<"$report" | sort | xargs)
expect "it names exactly the objects that keep an old address" \
	'^endpoints/default/manual example.com/widgets/custom networkpolicies/default/api secrets/default/login services/default/ranges storageclasses/nfs$'
out=$(sed -n 's/.*configurations.\([a-z]*\) fails closed for \([^,]*\),.*/\1: \2/p' <<<"$report" | sort | xargs)
expect "and exactly the webhooks that can block the move" '^policy: pods in kube-flannel services: Services$'
dry_run '10.9.0.1 10.100.0.1'
expect "a master cannot move into the Service network" ':1:1: .*serviceSubnet.*allowNetworkOverlap'
dry_run '10.9.0.2 10.244.0.2'
expect "a worker in the pod network gets a warning" 'warning: the new address 10.244.0.2 .*podSubnet'

# --- the objects
swap
expect "a webhook that blocks new pods leaves the move incomplete" '^incomplete: .*policy.example.com.*failurePolicy: Ignore'
out=$(kubectl get pods -A -o name | xargs)
expect "only the pod that can be replaced is deleted" '^pod/flannel$'
must kubectl -n kube-public get configmap cluster-info -o yaml
expect "later objects are mapped nevertheless" 'server: https://10.9.0.2:'
create "$(pod kube-system kube-proxy 'k8s-app: kube-proxy')"
must kubectl delete validatingwebhookconfiguration policy
must wait_for 60 is_admitted
swap
expect "without the webhook, the move completes" '^complete$'
expect "a rejected Service is left to the operator" 'these Services: default/external\. '
out=$(kubectl get pods -A -o name | xargs)
expect "each pod is deleted once" '^pod/kube-proxy$'
out=$(kubectl get -A daemonsets,configmaps -o yaml | grep -Eo '(server: https://|value: )10\.9\.0\.[0-9]+' | sort -u | xargs)
expect "each object is mapped once" '^server: https://10.9.0.2 value: 10.9.0.2$'

# --- the new site
must ip address add 10.8.0.1/24 dev eth0
must ip address del 10.9.0.1/24 dev eth0
must ip address add fd01::1/64 dev eth0 nodad
echo 'KUBELET_KUBEADM_ARGS="--node-ip=10.9.0.1,fd00::1"' >/var/lib/kubelet/kubeadm-flags.env
dry_run '10.9.0.1 10.8.0.1'
expect "a mapping without the second node IP is refused" '^triarch: .*no longer has its node IP fd00::1'
dry_run '10.9.0.1 10.8.0.1' 'fd00::1 fd01::9'
expect "so is one with a wrong second node IP" ':2:1: the node IP fd00::1 is mapped to fd01::9'
dry_run '10.9.0.1 10.8.0.1' 'fd00::1 fd01::1'
expect "the complete mapping is accepted" '^status 0'
sed -i 's|--listen-metrics-urls=|&http://10.7.0.1:2381,|' /etc/kubernetes/manifests/etcd.yaml
dry_run '10.9.0.1 10.8.0.1' 'fd00::1 fd01::1'
expect "unless etcd listens on an address that is gone" '^triarch: .*etcd listen address 10.7.0.1'
