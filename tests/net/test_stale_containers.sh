#!/bin/bash
# After a clock was set back, dead sandboxes and containers hide their replacements from the kubelet. triarch removes them from a real
# containerd: on a master without any API, and on a worker, whose clock it also compares with a real API server's.
# The test creates the later attempt first, which leaves the same order as a step back. lab/vm_clock has a real clock and kubelet.
# Level: ci, untimed
# shellcheck disable=SC2016 # for the inner shell
. "$(dirname "$0")/containerd.sh"
. "$(dirname "$0")/master.sh"
needs runc gcc setpriv
isolate "$@"
cd "$dir" || exit 1
show_state() { tail -n 20 watch.log; }

declare -A old new uid
start_container() { POD_UID=${uid[$1]} POD_ATTEMPT=$2 pod run "$1" n1 example.org/wait:1 /wait; } # POD ATTEMPT
sandbox_of() { in_containerd node containers info "$1" | json 's["Spec"]["annotations"]["io.kubernetes.cri.sandbox-id"]'; } # CONTAINER
# These set old[POD] to the dead one, and new[POD] to the running container. ATTEMPT is that of the dead one.
hide_by_sandbox() { # POD [ATTEMPT]
	new[$1]=$(start_container "$1" $((${2:-0} + 1))) && old[$1]=$(sandbox_of "$(start_container "$1" "${2:-0}")") || fatal "no pod can be run"
	must pod stop-sandbox "${old[$1]}"
}
hide_by_container() { # POD
	new[$1]=$(start_container "$1" 1) && old[$1]=$(POD_SANDBOX=$(sandbox_of "${new[$1]}") start_container "$1" 0) || fatal "no pod can be run"
	must pod stop "${old[$1]}" 0
}
are_kept() { # POD...
	local name
	for name; do says "${old[$name]}" in_containerd node containers list --quiet || return; done
}
are_cured() { # POD...
	local name
	for name; do
		omits "${old[$name]}" in_containerd node containers list --quiet && prints_line "${new[$name]}.*RUNNING" in_containerd node tasks list || return
	done
}
set_clock() { python3 -c "import struct, sys; sys.stdout.buffer.write(struct.pack('q', $1 * 10**9))" 1<>error; } # SECONDS
set_source() { # SECONDS: the error that chronyd reports
	stop chronyd
	spawn chronyd python3 "$here/fakechronyd.py" error $((-$1))
	must wait_for 60 says :323 ss -lun
}
shifted=(env TRIARCH_CLOCK=time "TRIARCH_CLOCK_SHIFT=$dir/error" "LD_PRELOAD=$BUILD/tests/clockshift.so")

install_master
start_pod_runtime
mkdir -p /run/{containerd,systemd} && ln -s "$dir/node/c.sock" /run/containerd/containerd.sock
n=10
for name in etcd kube-scheduler once; do uid[$name]=5e0c1f527a514c0e9d550b6a3f1c2d$((n++)); done
for name in replica job bare copy; do uid[$name]=5e0c1f52-7a51-4c0e-9d55-0b6a3f1c2d$((n++)); done

section='a master without the API'
echo '{apiVersion: v1, kind: Pod, metadata: {name: once, namespace: kube-system}, spec: {restartPolicy: OnFailure, containers: [{name: once, image: a}]}}' \
	>/etc/kubernetes/manifests/once.yaml
hide_by_sandbox etcd
hide_by_container kube-scheduler
hide_by_container once
POD_LABEL=controller-revision-hash hide_by_sandbox replica
POD_LABEL=job-name hide_by_sandbox job
set_clock -60 # all containers are from the future
set_source 3600
spawn watch "${shifted[@]}" "$triarch" upkeep watch
eventually "a finding names the pods that triarch leaves" says 'newest in kube-system/once-n1, kube-system/job-n1. triarch leaves' cat /run/triarch-watch/findings.json
expect "and those that wait" 'kube-system/etcd-n1, kube-system/kube-scheduler-n1, kube-system/replica-n1. triarch removes'
check "nothing is removed while chronyd disputes the clock" are_kept etcd kube-scheduler replica
set_source 0
check_within 60 "with a correct clock, the pods that always restart are cured" are_cured etcd kube-scheduler replica
stop chronyd
hide_by_sandbox etcd 2
check_within 30 "also a second time, and without a time server" are_cured etcd
check "the other pods are untouched" are_kept once job
check "the journal has each removal" prints 3 grep -c 'removed the dead sandbox' watch.log
stop watch

section='a worker that follows no rollouts'
start_pod etcd --unsafe-no-fsync
# shellcheck disable=SC2119 # it needs no options
start_api_server
authorize_admins
mkdir worker && cp /etc/kubernetes/admin.conf worker/kubelet.conf
touch /run/systemd/container # with this file, and without the capability, nothing can set the machine's clock
as_worker() { # ARGUMENT...
	unshare --mount sh -c 'mount --bind worker /etc/kubernetes && mount -t tmpfs none /etc/triarch && exec "$@"' sh \
		setpriv --bounding-set -sys_time --inh-caps -sys_time "${shifted[@]}" "$triarch" "$@"
}
create_pod() { # NAME POLICY
	create "{apiVersion: v1, kind: Pod, metadata: {name: $1-n1, namespace: kube-system},
  spec: {restartPolicy: $2, automountServiceAccountToken: false, containers: [{name: $1, image: a}]}}"
	uid[$1]=$(kubectl -n kube-system get pod "$1-n1" -o 'jsonpath={.metadata.uid}')
}
steps_to_now() {
	local step
	step=$(as_worker status --clock-step) && says '^-?[012]$' echo $(($(date -d "$step" +%s) - EPOCHSECONDS))
}
create '{apiVersion: v1, kind: ServiceAccount, metadata: {name: default, namespace: kube-system}}'
create_pod bare Always
create_pod copy OnFailure
hide_by_sandbox bare
POD_LABEL=pod-template-hash hide_by_sandbox copy
set_clock 63115200
check "two years ahead, the API server's certificate has expired, but its time counts" steps_to_now
must as_worker upkeep clock
check "nothing is removed" are_kept bare
set_source 63111600
check "there is no step if the time server contradicts the API server" says 'no step to apply.*time source 10.77.0.254' as_worker status --clock-step
set_source 63115200
check "there is one if it agrees" steps_to_now
stop chronyd
set_clock 0
must as_worker upkeep clock
check "a pod without a controller is cured by its restartPolicy" are_cured bare
check "which overrides the labels" are_kept copy
must pod remove-all
