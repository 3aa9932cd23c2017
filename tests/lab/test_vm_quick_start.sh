#!/bin/bash
# The README's offline quick start, typed without pauses on an untouched machine with its own kernel. A pod with a memory limit
# runs, also after a power cut.
# Level: long, timed
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/vm.sh
source "$lab_dir/vm.sh"
lab_enter "$@"

# containerd sometimes misses the event, and then reports the reason Error instead of OOMKilled.
was_killed_for_memory() {
        on host1 dmesg | grep 'Memory cgroup out of memory: Killed process [0-9]* (dd)'
}

bundle=$(vm_bundle "$kube_minor")
init=$(readme_command 'triarch init --bundle')
vm_install host1 "bundle.tar=$bundle"
type_in host1 "$init ${few_cpus[*]}"
type_in host1 'triarch status'
type_in host1 'uname -r; containerd --version'
expect "the runtime is containerd 2" said 'containerd.* v?2\.[0-9]+\.'

use_kubeconfig_of host1
require host1 "the API accepts a pod" start_pod host1
require host1 "a pod reaches its Service by name" pod_works host1
expect "it has its memory limit" [ "$(k exec daemonset/on-host1 -- cat /sys/fs/cgroup/memory.max)" = $((64 << 20)) ]
expect "and more than 1,024 open files" [ "$(k exec daemonset/on-host1 -- sh -c 'ulimit -n')" -gt 1024 ]

say "power cut"
on host1 sh -c 'echo data >/root/unsynced'
power_cycle host1
expect "data that was not synced is lost" on host1 test ! -s /root/unsynced
require host1 "the pod runs again" pod_works host1
require host1 "the control plane is healthy" is_healthy host1
expect "a process that exceeds the memory limit fails" eval '! k exec daemonset/on-host1 -- dd if=/dev/zero of=/dev/null bs=100M count=1'
require host1 "because the kernel killed it" was_killed_for_memory
finish
