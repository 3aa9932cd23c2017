#!/bin/bash
# The hardened profile with a real etcd, API server and controller manager, started with the commands of triarch's manifests:
# the preview of the switch, Pod Security, the audit log, and the approval of kubelet serving certificates. The test sends
# the requests in place of a kubelet.
# Level: long, untimed
. "$(dirname "$0")/master.sh"
isolate "$@"

create_master() {
	echo 'apiServer: {certSANs: [10.9.0.100]}' >>"$dir/config.yaml"
	agent_config 'cni: none' >>"$dir/config.yaml"
	must init_tree --profile hardened
}
must openssl genrsa -out "$dir/tokens.key" 2048
start_master --disable-admission-plugins=ServiceAccount --service-account-key-file="$dir/tokens.key"
start_pod kube-controller-manager --controllers=csrsigning --leader-elect=false --use-service-account-credentials=false --kubeconfig="$KUBECONFIG"
must "$triarch" init phase upload-config all

# --- Pod Security. The pods are created while their namespace allows them, as in a cluster before the switch.
python3 - "$dir" <<-'END'
	import json, sys
	def context(**c): return {"container": {"securityContext": c}}
	cases = {
	    "plain": {}, "chown": context(capabilities={"add": ["CHOWN"]}), "root": context(runAsUser=0),
	    "safe-sysctl": {"securityContext": {"sysctls": [{"name": "net.ipv4.tcp_rmem", "value": "1"}]}},
	    "selinux-level": context(seLinuxOptions={"type": "container_engine_t", "level": "s0"}),
	    "port": {"container": {"ports": [{"containerPort": 80}]}},
	    "privileged": context(privileged=True), "net-admin": context(capabilities={"add": ["NET_ADMIN"]}),
	    "seccomp": {"securityContext": {"seccompProfile": {"type": "Unconfined"}}},
	    "apparmor": context(appArmorProfile={"type": "Unconfined"}), "selinux": context(seLinuxOptions={"type": "spc_t"}),
	    "proc": {"hostUsers": False, **context(procMount="Unmasked")},
	    "network": {"hostNetwork": True}, "pid": {"hostPID": True}, "ipc": {"hostIPC": True},
	    "host-path": {"volumes": [{"name": "v", "hostPath": {"path": "/srv"}}]},
	    "host-port": {"container": {"ports": [{"containerPort": 80, "hostPort": 80}]}},
	    "sysctl": {"securityContext": {"sysctls": [{"name": "kernel.msgmax", "value": "1"}]}},
	    "init": {"initContainers": [{"name": "i", "image": "i", "securityContext": {"privileged": True}}]},
	}
	pods = [{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name},
	         "spec": {"containers": [{"name": "c", "image": "c", **spec.pop("container", {})}], **spec}} for name, spec in cases.items()]
	json.dump({"apiVersion": "v1", "kind": "List", "items": pods}, open(sys.argv[1] + "/pods.json", "w"))
END
for namespace in old labeled; do
	must kubectl create -f - <<<"{\"apiVersion\": \"v1\", \"kind\": \"Namespace\",
		\"metadata\": {\"name\": \"$namespace\", \"labels\": {\"pod-security.kubernetes.io/enforce\": \"privileged\"}}}"
done
for namespace in old labeled kube-system; do must kubectl -n $namespace create -f "$dir/pods.json"; done
must kubectl label namespace old pod-security.kubernetes.io/enforce-
rejected=$(kubectl create -f "$dir/pods.json" 2>&1 | sed -n 's|.*pods "\(.*\)" is forbidden: violates PodSecurity "baseline.*|old/\1|p' | sort | xargs)
out=$(wc -w <<<"$rejected")
expect "the API server rejects the pods beyond the baseline" '^13$'

add_node() { # NAME ADDRESS
	must kubectl apply -f - <<<"{\"apiVersion\": \"v1\", \"kind\": \"Node\", \"metadata\": {\"name\": \"$1\"},
		\"status\": {\"addresses\": [{\"type\": \"InternalIP\", \"address\": \"$2\"}, {\"type\": \"Hostname\", \"address\": \"$1\"}]}}"
}
add_node w1 10.9.0.21
add_node w2 10.9.0.100

template='template: {metadata: {labels: {a: b}}, spec: {hostPID: true, containers: [{name: c, image: c}]'
must kubectl -n old create -f - <<-END
	---
	{apiVersion: batch/v1, kind: CronJob, metadata: {name: nightly}, spec: {suspend: true, schedule: '0 2 * * *', jobTemplate: {spec: {$template, restartPolicy: Never}}}}}}
	---
	{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: idle}, spec: {replicas: 0, selector: {matchLabels: {a: b}}, $template}}}}
	---
	{apiVersion: v1, kind: Service, metadata: {name: ingress}, spec: {type: LoadBalancer, externalTrafficPolicy: Local, ports: [{port: 80}]}}
END
must kubectl -n old create deployment controller --image registry.example/metallb/controller

# Signs a token as a pod would have it that was started two hours ago.
stale_token() {
	local body
	body=$(kubectl -n old create token reader | python3 -c 'import base64, json, sys
text = sys.stdin.read().split(".")[1]
claims = json.loads(base64.urlsafe_b64decode(text + "=="))
claims["kubernetes.io"]["warnafter"] = claims["iat"] - 3600
print(".".join(base64.urlsafe_b64encode(json.dumps(o).encode()).decode().rstrip("=") for o in ({"alg": "RS256"}, claims)))')
	echo "$body.$(printf %s "$body" | openssl dgst -sha256 -sign "$dir/tokens.key" | basenc -w0 --base64url | tr -d =)"
}
must kubectl -n old create serviceaccount reader
must kubectl --kubeconfig /dev/null --server https://10.9.0.1:6443 \
	--certificate-authority /etc/kubernetes/pki/ca.crt --token "$(stale_token)" get --raw /api

# --- the preview of the switch, on a master whose configuration has the default profile. The same change adds a pool.
cp /etc/triarch/config.yaml "$dir/hardened.yaml"
sed -i 's|^profile:.*|vip: {address: 10.9.0.100/16, interface: eth0}|; /^controlPlaneEndpoint:/d' /etc/triarch/config.yaml
start_watch # otherwise the preview waits for this master until its deadline
preview=$("$triarch" config diff -f - <<<'{apiVersion: triarch.dev/v1alpha1, kind: AgentConfiguration, profile: hardened,
  serviceAddresses: [198.51.100.7, 10.9.7.7]}' 2>&1)
out=$(sed -n 's|.*Pod Security would reject pod \([^:]*\):.*|\1|p' <<<"$preview" | sort | xargs)
expect "config diff lists exactly these pods" "^$rejected\$"
out=$(sed -n 's|.*would reject the pods of \([^:]*\):.*|\1|p' <<<"$preview" | xargs)
expect "and the workloads that have no pod now" '^StatefulSet old/idle CronJob old/nightly$'
for text in 'generation 1 -> 2: the kubelets get serving' 'tokens will expire after an hour' '198.51.100.7 is outside the VIP' \
	'10.9.7.7 is in no network of' 'Service old/ingress will be dropped' 'another load balancer is installed: old/controller'; do
	out=$(grep -F "$text" <<<"$preview")
	expect "it reports: $text" .
done
out=$(grep -c '198.51.100.7 is ' <<<"$preview")
expect "an address gets one warning" '^1$'
out=$(grep 'To allow them' <<<"$preview")
expect "and says how to allow them" 'kubectl label namespace NAME pod-security.kubernetes.io/enforce=privileged'
out=$(grep 'serving certificate' <<<"$preview")
expect "it asks to approve the address of an existing worker" 'error.*w1 needs a serving certificate for 10.9.0.21.*node approve w1'
stop watch
cp "$dir/hardened.yaml" /etc/triarch/config.yaml

# --- the audit log
must kubectl create secret generic audited --from-literal key=never-in-the-log
must kubectl get secret audited -o yaml
eventually "the audit log records the access to a Secret" grep -q '"verb":"get".*"resource":"secrets".*"name":"audited"' /var/log/kubernetes/audit/audit.log
out=$(grep -c -e never-in-the-log -e "$(printf never-in-the-log | base64)" /var/log/kubernetes/audit/audit.log)
expect "but not its content" '^0$'

# --- serving certificates
request() { # NAME SENDER NODE SANS
	openssl req -config /dev/null -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$dir/key" -out "$dir/$1.csr" \
		-subj "/O=system:nodes/CN=system:node:$3" -addext "subjectAltName=$4" 2>/dev/null
	must kubectl --as "system:node:$2" --as-group system:nodes create --validate=false -f - <<-END
		apiVersion: certificates.k8s.io/v1
		kind: CertificateSigningRequest
		metadata: {name: $1}
		spec: {signerName: kubernetes.io/kubelet-serving, usages: [digital signature, server auth], request: $(base64 -w0 "$dir/$1.csr")}
	END
}
is_signed() { # NAME ADDRESS
	kubectl get csr "$1" -o 'jsonpath={.status.certificate}' | base64 -d |
		openssl verify -CAfile /etc/kubernetes/pki/ca.crt -purpose sslserver -verify_ip "$2"
}
logged() { grep -Eq "$1" "$dir/approver.log"; }

request master n1 n1 DNS:n1,IP:10.9.0.1
"$triarch" upkeep approver >"$dir/approver.log" 2>&1 &
eventually "a master gets its certificate" is_signed master 10.9.0.1
request worker w1 w1 DNS:w1,IP:10.9.0.21
eventually "an unverified address waits" logged 'w1 \(worker\) is not approved: .*triarch node approve w1'
eventually "the Node has an event that says so" sh -c 'kubectl describe node w1 | grep ServingCertificatePending'
request of-master w1 w1 DNS:w1,IP:10.9.0.1
request of-api w2 w2 DNS:w2,IP:10.9.0.100
request of-service w1 w1 DNS:kubernetes.default.svc,IP:10.9.0.21
request of-other w2 w2 DNS:w1,IP:10.9.0.21
eventually "the approver has reviewed all requests" logged 'w2 \(of-other\) is not approved'

out=$("$triarch" node approve 2>&1)
expect "node approve lists the addresses" '^w1 +10.9.0.21 +not approved$'
out=$("$triarch" node approve --all --yes 2>&1)
expect "it refuses an address of the API server" 'cannot approve w2: 10.9.0.100 is in the API server.s certSANs'
out=$("$triarch" node approve w3 2>&1)
expect "and an unknown node" 'no node named "w3"'
out=$("$triarch" node approve w1 2>&1 </dev/null)
expect "it needs a confirmation" 'Use --yes'
out=$("$triarch" node approve w1 --yes 2>&1)
expect "it approves a worker" '^Approved 1 address\.$'
eventually "whose waiting request is then signed" is_signed worker 10.9.0.21
eventually "the approver logs that" logged 'approved the serving certificate of w1'
out=$(kubectl get events -o name | grep serving-certificate | xargs)
expect "only the other node keeps its event" '^event/w2.serving-certificate$'
request renewed w1 w1 DNS:w1,IP:10.9.0.21
eventually "its renewal needs no operator" is_signed renewed 10.9.0.21
out=$(kubectl get csr --no-headers | awk '$NF == "Pending" { print $1 }' | xargs)
expect "no request for a foreign name or address is approved" '^of-api of-master of-other of-service$'
out=$(kubectl --as system:node:w1 --as-group system:nodes -n kube-system patch configmap triarch-node-addresses -p '{"data": {"10.9.0.9": "w1"}}' 2>&1)
expect "a node cannot change the record" Forbidden
