# The real programs of Kubernetes $minor, on PATH. master.sh starts them from triarch's manifests, and api_host.sh on a network.
# shellcheck disable=SC2034 # the tests use pki
. "$(dirname "${BASH_SOURCE[0]}")/fixture.sh"
needs python3 curl openssl
programs=$("$here/../lab/programs" "${minor:-1.33}") || exit 1
PATH=$programs:$PATH
export KUBECONFIG=/etc/kubernetes/super-admin.conf KUBECACHEDIR=$dir/kubectl
pki=/etc/kubernetes/pki

# Waits until the API server is ready. It creates the namespaces in the background, so /readyz is not enough.
await_api_server() {
	await_port :6443
	must wait_for 300 at_host kubectl get --raw /readyz
	must wait_for 120 at_host kubectl get namespace default kube-{system,public,node-lease}
}

# Gives admin.conf its rights, as init does, and waits until the authorizer knows them.
authorize_admins() {
	must at_host kubectl create clusterrolebinding admins --clusterrole cluster-admin --group kubeadm:cluster-admins
	must wait_for 120 at_host kubectl --as admin --as-group kubeadm:cluster-admins get --raw /api/v1/nodes
}

start_controllers() { # CONTROLLERS [OPTION...]
	spawn controllers kube-controller-manager --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0 --controllers "$@"
}

admin_pem() { sed -n 's/^ *client-.*-data: //p' "$KUBECONFIG" | base64 -d; }

# Prints a webhook that cannot be reached. kind=Mutating changes its type.
webhook() { # NAME OPERATIONS RESOURCES [FIELDS]
	echo "---
{apiVersion: admissionregistration.k8s.io/v1, kind: ${kind:-Validating}WebhookConfiguration, metadata: {name: $1}, webhooks: [{
  name: $1.example.com, sideEffects: None, admissionReviewVersions: [v1], clientConfig: {service: {namespace: default, name: absent}},
  rules: [{apiGroups: ['*'], apiVersions: ['*'], operations: [$2], resources: [$3]}], ${4:-}}]}"
}
