#!/bin/bash
# A drain, a reboot and `cluster shutdown` give each kind of Job the outcome that `kubectl drain` gives it, with the real Job controller.
# A reboot completes no Job that is half done, also without the API. The full case adds a Job controller that is down, an API that fails midway,
# and a node that may not read the controller manager's Lease. job_nodes.py stands in for the nodes, and lab/interruptions has real ones.
# Level: ci, timed
# Case full: long, timed
. "$(dirname "$0")/master.sh"
isolate "$@"

port=9000
ignore='{action: Ignore, onPodConditions: [{type: DisruptionTarget}]}'
nfs='volumes: [{name: v, nfs: {server: 10.9.0.9, path: /}}]'
programs=(exits-0 exits-143 finishes)
shapes=(default no-retry on-failure queue patient per-index ignore fail-job)
declare -A fields=(
	[default]=''
	[no-retry]='backoffLimit: 0,'
	[on-failure]=''
	[queue]='backoffLimit: 0, parallelism: 2,'
	[patient]='podReplacementPolicy: Failed,'
	[per-index]='completionMode: Indexed, completions: 1, backoffLimitPerIndex: 1,'
	[ignore]="backoffLimit: 0, podFailurePolicy: {rules: [$ignore]},"
	[fail-job]='podFailurePolicy: {rules: [{action: FailJob, onExitCodes: {operator: In, values: [143]}}]},'
)

nodes() { # METHOD [ARGUMENT...]: see job_nodes.py
	local fd
	exec {fd}<>/dev/tcp/127.0.0.1/$port && echo "$*" >&$fd && cat <&$fd && exec {fd}<&-
}
show_state() { nodes outcomes | grep unfinished; }

# ---- workloads

job() { # NODE SHAPE PROGRAM [NAME POD_FIELDS]
	local policy=Never parallelism=1
	[ "$2" != on-failure ] || policy=OnFailure
	[ "$2" != queue ] || parallelism=2
	echo "---
{apiVersion: batch/v1, kind: Job, metadata: {name: $1-${4:-$2-$3}}, spec: {${fields[$2]} template: {
  metadata: {labels: {node: $1, program: $3, parallelism: '$parallelism'}},
  spec: {restartPolicy: $policy, containers: [{name: c, image: c}], ${5:-}}}}}"
}

bare_pod() { # NODE NAME PROGRAM [PORT]
	echo "---
{apiVersion: v1, kind: Pod, metadata: {name: $1-$2, labels: {program: $3}},
  spec: {nodeName: $1, restartPolicy: Never, containers: [{name: c, image: c, ports: [${4:+{containerPort: $4\}}]}]}}"
}

all_jobs() { # NODE
	local shape program
	for shape in "${shapes[@]}"; do
		for program in "${programs[@]}"; do job "$1" "$shape" "$program"; done
	done
}

start_on() { # NODE YAML
	create "{apiVersion: v1, kind: Node, metadata: {name: $1}, status: {nodeInfo: {bootID: $(</proc/sys/kernel/random/boot_id)},
  conditions: [{type: Ready, status: 'True'}]}}" "$2"
	must wait_for 180 prints "$(grep -c '^---' <<<"$2")" nodes working "$1"
}

all_have_ended() { omits unfinished nodes outcomes; }
outcome() { sed -n "s/^$1 //p" "$dir/outcomes"; } # JOB
await_jobs() {
	check_within 180 "all Jobs end" all_have_ended
	nodes outcomes >"$dir/outcomes"
}
events() { sed -n "s/^[0-9:]* $1-\($2\) \(.*\) as .* on $1$/\1 \2/p" "$dir/nodes.log" | grep -v starts | paste -sd,; } # NODE NAME_REGEX

# ---- reboots

# Gives a worker the files, the credentials and the runtime that its triarch-node-shutdown.service needs.
install_worker() { # NODE [API_PORT]
	local d=$dir/$1
	mkdir -p "$d"/{kubernetes,triarch,lib/triarch/node,containerd}
	touch "$d/lib/triarch/node/failover-enabled"
	must openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/O=system:nodes/CN=system:node:$1" \
		-addext basicConstraints=CA:FALSE -CA "$pki/ca.crt" -CAkey "$pki/ca.key" -keyout "$d/key" -out "$d/crt"
	cat >"$d/kubernetes/kubelet.conf" <<-END
		{apiVersion: v1, kind: Config, current-context: c, contexts: [{name: c, context: {cluster: c, user: u}}],
		 clusters: [{name: c, cluster: {server: "https://10.9.0.1:${2:-6443}", certificate-authority-data: $(base64 -w 0 "$pki/ca.crt")}}],
		 users: [{name: u, user: {client-certificate-data: $(base64 -w 0 "$d/crt"), client-key-data: $(base64 -w 0 "$d/key")}}]}
	END
	install /dev/stdin "$d/cri" <<-END
		#!/bin/bash
		exec 3<>/dev/tcp/127.0.0.1/$port && echo "cri $1 \$1 \$(base64 -w 0)" >&3 && exec base64 -d <&3
	END
	spawn "runtime-$1" "$BUILD/tests/standin-cri" "$d/containerd/containerd.sock" "$d/cri"
	must wait_for 60 test -S "$d/containerd/containerd.sock"
}

shut_down() { # NODE: in the background
	nodes stop_kubelet "$1" >/dev/null
	# shellcheck disable=SC2016
	spawn "$1" unshare --mount sh -ec 'mount --bind "$1/kubernetes" /etc/kubernetes; mount --bind "$1/triarch" /etc/triarch
		mount --bind "$1/lib" /var/lib; mount --bind "$1/containerd" /run/containerd; exec "$0" upkeep node-shutdown' "$triarch" "$dir/$1"
}
await() { wait "${pid[$1]}" || bad "the command for $1 succeeds" "$(<"$dir/$1.log")"; } # NODE
boot() { nodes boot "$1" >/dev/null; }                                                  # NODE

may_read_lease() { kubectl auth can-i get lease/kube-controller-manager -n kube-system --as system:node:x --as-group system:nodes; }
start_job_controller() {
	stop controllers
	start_controllers job --leader-elect=true --leader-elect-lease-duration 120s --leader-elect-renew-deadline 100s --kube-api-qps 500 --kube-api-burst 500
}

start_cluster() {
	start_master --disable-admission-plugins TaintNodesByCondition,ServiceAccount
	start_job_controller
	start_units
	touch "$dir/units/stopping"
	mkdir -p /run/{systemd,containerd,triarch-dns}
	ln -s "$dir/units/bus" /run/systemd/private
	admin_pem >"$dir/admin.pem"
	spawn nodes python3 -B "$here/job_nodes.py" "$dir/admin.pem" $port
	spawn failover "$triarch" upkeep dns
	eventually "the masters let the nodes read the controller manager's Lease" may_read_lease
	stop failover
	await_port ":$port"
	start_on spare ''
}

# ---- the comparison

has_exited() { [ "$(grep -c " $1-.*-exits-[0-9]* exits with .* on $1$" "$dir/nodes.log")" -ge $((2 * ${#shapes[@]} + 2)) ]; } # NODE: with the idle pods of queues

rebooted_jobs_have_ended() { ! nodes outcomes | grep '^reboot-[^h].* unfinished'; }

interrupt_nodes() {
	local node
	for node in kubectl drain; do start_on $node "$(all_jobs $node)"; done
	start_on reboot "$(all_jobs reboot; job reboot default exits-0 host 'hostPID: true'; bare_pod reboot bare finishes)"
	start_on offline "$(job offline default exits-0; job offline on-failure exits-0; bare_pod offline storage exits-0 2049
		job offline default exits-0 volume "$nfs, terminationGracePeriodSeconds: 3")"
	install_worker reboot
	install_worker offline 1

	# Each begins when the one before has done most of its work, because a busy API server would change the outcomes.
	shut_down offline
	shut_down reboot
	must wait_for 120 has_exited reboot
	spawn kubectl kubectl drain kubectl --timeout 3m
	must wait_for 120 has_exited kubectl
	spawn drain "$triarch" node remove drain --yes
	for node in offline reboot; do await $node; done
	run kubectl get pods -l job-name=reboot-host -o 'jsonpath={..deletionTimestamp}{..conditions[*].type}'
	expect "a pod with hostPID is neither marked nor deleted" '^PodScheduled$'
	check_within 120 "the other Jobs do not wait for the boot" rebooted_jobs_have_ended
	for node in offline reboot; do boot $node; done
	for node in kubectl drain; do await $node; done
}

shut_cluster_down() {
	start_on cluster "$(all_jobs cluster)"
	invoke cluster shutdown --yes
	expect "the cluster shuts down" 'The applications have stopped'
	must "$triarch" cluster shutdown --cancel
}

# No pod starts during a shutdown of the cluster, so no runs overlap.
compare() {
	local shape program row oracle wanted node differences=
	printf '%-22s%-36s%-8s%-8s%s\n' Job 'kubectl drain' drain reboot 'cluster shutdown'
	for shape in "${shapes[@]}"; do
		for program in "${programs[@]}"; do
			oracle=$(outcome "kubectl-$shape-$program")
			printf -v row '%-22s%-36s' "$shape $program" "$oracle"
			for node in drain reboot cluster; do
				wanted=$oracle
				[ $node != cluster ] || wanted=${oracle% overlap}
				out=$(outcome "$node-$shape-$program")
				[ "$out" = "$wanted" ] || differences+="$node-$shape-$program: $out; "
				case $out in "$oracle") row+='same    ' ;; "$wanted") row+='same, without the overlap' ;; *) row+='DIFFERS ' ;; esac
			done
			echo "$row"
		done
	done
	is "each Job ends as after kubectl drain" "$differences" ''
}

expect_rerun() { is "$1" "$(outcome "$2")" "Complete runs=2 failed=${3:-1}"; } # WHAT JOB [FAILURES]

check_outcomes() {
	is "a Job that forbids retries runs once" "$(outcome drain-no-retry-finishes)" 'Failed runs=1 failed=1'
	is "a work queue does not complete" "$(outcome drain-queue-exits-143)" 'Failed runs=2 failed=1'
	expect_rerun "a Job that is half done runs again" reboot-default-exits-0
	expect_rerun "podFailurePolicy ignores a reboot" reboot-ignore-exits-143 0
	expect_rerun "a pod with hostPID counts as failed" reboot-host
	check "a pod without a Job keeps its success" prints Succeeded kubectl get pod reboot-bare -o 'jsonpath={.status.phase}'
	expect_rerun "without the API, a Job runs again too" offline-default-exits-0
	expect_rerun "or its container restarts" offline-on-failure-exits-0 0
	expect_rerun "also with a network volume" offline-volume
	is "whose pod stops before its storage" "$(events offline 'volume\|storage')" 'volume exits with 137,storage gets SIGTERM,storage exits with 0'
	check "no container is removed" omits 'gets Remove' cat "$dir/nodes.log"
}

# ---- faults

is_deleted() { prints_line . kubectl get pods -l "job-name=$1" -o 'jsonpath={..deletionTimestamp}'; } # JOB
has_reported() { omits 'Running' kubectl get pods --field-selector "spec.nodeName=$1"; }              # NODE

# After the boot, the kubelet reports before the Job controller has started.
reboot_without_controller() { # NODE [COMMAND...]: which runs after the deletion
	start_on "$1" "$(job "$1" default exits-0; job "$1" default exits-0 volume "$nfs, terminationGracePeriodSeconds: 3")"
	install_worker "$1"
	stop controllers
	shut_down "$1"
	must wait_for 60 is_deleted "$1-default-exits-0"
	"${@:2}"
	await "$1"
	[ -n "${pid[kube-apiserver]}" ] || start_api_server --disable-admission-plugins TaintNodesByCondition,ServiceAccount
	boot "$1"
	must wait_for 120 has_reported "$1"
	must kubectl delete lease -n kube-system kube-controller-manager
	start_job_controller
	await_jobs
	expect_rerun "$1: a Job that is half done runs again" "$1-default-exits-0"
	expect_rerun "$1: also with a network volume" "$1-volume"
}

may_not_read_lease() { ! may_read_lease; }
reboot_without_permission() {
	start_on early "$(job early default exits-0; job early ignore finishes)"
	install_worker early
	must kubectl delete rolebinding -n kube-system triarch-node-shutdown
	must wait_for 60 may_not_read_lease
	shut_down early
	await early
	shut_down early
	await early
	boot early
	await_jobs
	expect_rerun "without the permission, and twice: a Job that is half done runs again" early-default-exits-0
	is "and one whose exit status counts completes" "$(outcome early-ignore-finishes)" 'Complete runs=1 failed=0'
}

start_cluster
interrupt_nodes
await_jobs
shut_cluster_down
await_jobs
compare
check_outcomes
if is_case full; then
	reboot_without_controller no-controller
	reboot_without_controller api-fails stop kube-apiserver
	reboot_without_permission
fi
