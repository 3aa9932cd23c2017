#!/bin/bash
# What `triarch status` and the metrics say about the scheduler, the controller manager and the master's Node. The control plane, the
# agent and its services are real, and the profile is hardened. The cases add the other faults, a restart and patches, and missing facts.
# Level: long, untimed
# Case faults: long, untimed
# Case no_alarms: long, untimed
# Case unknown: long, untimed
# shellcheck disable=SC2016 # in patterns
. "$(dirname "$0")/master.sh"
isolate "$@"
manifest=/etc/kubernetes/manifests/kube-scheduler.yaml

create_master() {
	master_config n1 10.9.0.1 'address: 10.9.0.100/24, interface: eth0' 'kubernetesVersion: v1.33.4' >"$dir/config.yaml"
	printf '%s\n' 'profile: hardened' 'nodeFailover: disabled' 'stateDir: /run/triarch' \
		'health: {clock: {enabled: false}, kubelet: {enabled: false}}' >>"$dir/config.yaml"
	must init_tree
	sed -i 's/10.9.0.100/10.9.0.1/' "$tree$KUBECONFIG" # the VIP comes only with the agent
}
metrics() { curl -s http://127.0.0.1:7645/metrics; }
has_metric() { prints_line "^triarch_$1\$" metrics; }
scheduler_is() { has_metric "component_state.component=\"kube-scheduler\",state=\"$1\". 1"; }
has_leader() { has_metric "component_has_leader.component=\"kube-$1\". $2"; }
verdict() { "$triarch" status | head -n 1; }
as_user() { run setpriv --reuid nobody --regid nogroup --clear-groups "$dir/triarch" "$@"; }
audited_reads() { grep -Ec '"verb":"get".*"resource":"leases".*"name":"kube-(sched|contr)' /var/log/kubernetes/audit/audit.log; }
never_alarms() { ! wait_for "$1" prints_line 'kube-scheduler' verdict; } # SECONDS

check_faults() {
	section=faults
	kill -STOP "${pid[kube-scheduler]}"
	eventually "a scheduler that hangs" scheduler_is unhealthy
	stop kube-scheduler
	eventually "one that has exited" says 'has no leader.* It is not running on n1. Check `triarch logs kube-scheduler kubelet`' verdict
	must kubectl -n kube-system delete lease/kube-scheduler rolebinding/system::leader-locking-kube-scheduler
	must kubectl patch clusterrole system:kube-scheduler --type merge \
		-p '{"rules": [{"apiGroups": ["coordination.k8s.io"], "resources": ["leases"], "verbs": ["get"]}]}'
	start_pod kube-scheduler
	eventually "one that runs" scheduler_is healthy
	pause 10 # a scheduler with the rights would lead by now
	eventually "but may not take the Lease" says 'kube-scheduler has no leader, so new pods are not scheduled. Check `triarch logs kube-scheduler`' verdict
	must kubectl delete clusterrolebinding system:kube-scheduler
	eventually "one whose user has no rights" says 'It cannot use the API on n1. Check its kubeconfig' verdict
	must kubectl create clusterrolebinding scheduler --clusterrole cluster-admin --user system:kube-scheduler
	eventually "and its recovery" says '^Control plane is healthy' verdict

	section='API server'
	stop kube-scheduler
	eventually "the scheduler is down" scheduler_is notRunning
	stop kube-apiserver
	eventually "but is not blamed without its API server" scheduler_is unknown
}

check_no_alarms() {
	local reads
	section=restart
	reads=$(audited_reads)
	start_pod kube-scheduler
	check "it is no alarm, although the new process waits for the Lease" never_alarms 45
	check "the checks add nothing to the audit log" prints "$reads" audited_reads

	section=patches
	stop kube-scheduler
	sed -i -e 's/10259/10300/; s/127.0.0.1/10.9.0.1/' \
		-e 's/^    - --leader-elect=true/&\n    - --secure-port=10300\n    - --leader-elect-resource-name=other/' "$manifest"
	start_pod kube-scheduler
	check "another address, port and Lease are no alarm" never_alarms 45
	check "the scheduler is healthy" scheduler_is healthy
	check "and has a leader" has_leader scheduler 1
	sed -i 's/--leader-elect=true/--leader-elect=false/' "$manifest"
	start_pod kube-scheduler
	check "nor is a disabled election" never_alarms 45
}

gate() { run "$triarch" status --check; exited "$@"; } # STATUS REGEX
has_probe() { kubectl -n kube-system get lease,rolebinding triarch-node-loss-probe; }
delete_probe() { must kubectl -n kube-system delete lease,rolebinding triarch-node-loss-probe; }

check_unknown() {
	local key=$pki/etcd/healthcheck-client.key
	section='failed reads'
	eventually "everything is checked" says '"unknown": \[\]' "$triarch" status -o json
	as_user status --check
	check "a user without root gets no alarm" exited 0 '^Control plane is healthy'
	must mv "$key" "$dir/key"
	run "$triarch" status -v
	expect "etcd's client key is missing" "cannot check etcd's members, etcd's alarms, the rollouts" '!^Control plane is healthy'
	must mv "$dir/key" "$key"
	echo garbage >"$dir/garbage"
	must mount --bind "$dir/garbage" /etc/kubernetes/admin.conf
	run "$triarch" status -v
	expect "admin.conf is damaged" 'cannot check .*the number of nodes and the add-ons: .*admin.conf' '!^Control plane is healthy'
	must umount /etc/kubernetes/admin.conf
	must mount --bind "$dir/garbage" "$pki/front-proxy-client.crt"
	check "a certificate is damaged" gate 3 'cannot check the certificates: failed to read .*front-proxy-client.crt'
	must umount "$pki/front-proxy-client.crt"

	section="the probe's objects"
	delete_probe
	check_within 45 "they are put back" has_probe
	create '{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, metadata: {name: deny}, spec: {validations: [{expression: "false"}],
		matchConstraints: {resourceRules: [{apiGroups: [rbac.authorization.k8s.io], apiVersions: ["*"], operations: [CREATE], resources: [rolebindings]}]}}}'
	create '{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding, metadata: {name: deny}, spec: {policyName: deny, validationActions: [Deny]}}'
	must wait_for 60 says denied kubectl create rolebinding try --role try --dry-run=server
	delete_probe
	check_within 90 "or named, if a policy blocks that" gate 3 'cannot read the Lease kube-system/triarch-node-loss-probe'
	must kubectl delete validatingadmissionpolicybinding deny
	check_within 120 "until it is lifted" gate 0 '^Control plane is healthy'

	section='stopped watcher'
	stop watch
	rm /run/triarch-watch/*.json # as systemd does
	pause 5
	check "a restart is no alarm" gate 0 '^Control plane is healthy'
	check_within 90 "a longer silence is" gate 3 'cannot check the scheduler and controller manager.*systemctl restart triarch-watch'
	check "also in the metrics" has_metric 'subject_unknown.subject="components". 1'
	check "and on the page" says 'is only partly checked' curl -s http://127.0.0.1:7645/
	start_watch
	eventually "until it runs again" gate 0 '^Control plane is healthy'
}

check_policies() {
	local policy='{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, spec: {podSelector: {}}, metadata: {namespace: kube-system'
	local ignored='[a.get("ignoredPolicies") for a in s["addons"] if a["name"] == "flannel"]'
	section=NetworkPolicies
	must "$triarch" init phase addon flannel
	create "$policy, name: check, labels: {triarch.dev/check: check}}}"
	eventually "that of a running check does not count as ignored" prints '[0]' json_of "$ignored" "$triarch" status
	create "$policy, name: own}}"
	eventually "any other does" prints '[1]' json_of "$ignored" "$triarch" status
}

start_master
mv "$manifest" "$dir"
start_idle_controller_manager
mkdir /run/triarch-dns
spawn agent "$triarch" agent
spawn dns "$triarch" upkeep dns
start_watch

section=Node
eventually "a missing Node has a metric" has_metric 'node_registration.state="noNode". 1'
eventually "and a remedy" says 'the Node n1 does not exist. Run `systemctl restart kubelet` and then `triarch init phase mark' "$triarch" status
create '{apiVersion: v1, kind: Node, metadata: {name: n1}, status: {conditions: [{type: Ready, status: "True"}]}}'
eventually "so has a Node without its label" says 'the Node n1 lacks its role label.* Run `triarch init phase mark-control-plane` on n1' "$triarch" status
must "$triarch" init phase mark-control-plane
eventually "the remedy works" has_metric 'node_registration.state="complete". 1'
check "and restores the taint" says 'control-plane' kubectl get node n1 -o 'jsonpath={.spec.taints[*].key}'
must kubectl taint node n1 node-role.kubernetes.io/control-plane-

section='no scheduler'
eventually "the verdict names it" says '^Control plane is degraded .*: kube-scheduler has no leader, so new pods are not scheduled' verdict
invoke status --check
expect "with the cause, the remedy and the exit status" 'It has no valid manifest on n1. Restore it with `triarch config apply' '^status 1$'
check "its state is a metric" scheduler_is noManifest
check "and so is the missing leader" has_leader scheduler 0
eventually "the controller manager has a leader" has_leader controller-manager 1
eventually "the master stays healthy, and holds the VIP" prints_line '^n1 +10.9.0.1 +healthy +10.9.0.100 .*kube-scheduler has no valid manifest' "$triarch" status
cp "$triarch" "$dir/triarch"
chmod 666 /run/triarch/agent.sock
as_user status
expect "status needs no root for that" 'kube-scheduler has no leader'

section=restored
mv "$dir/kube-scheduler.yaml" "$manifest"
start_pod kube-scheduler
eventually "the scheduler has a leader" has_leader scheduler 1
eventually "the control plane is healthy, also without the taint" says '^Control plane is healthy' verdict
if is_case faults; then check_faults; fi
if is_case no_alarms; then check_no_alarms; fi
if is_case unknown; then check_unknown; fi
[ -n "${TEST_CASE:-}" ] || check_policies
