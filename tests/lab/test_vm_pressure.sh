#!/bin/bash
# The quick start's master, with 2 GB, under pods without limits: one leaks memory, one uses all CPU, one forks without end, and one
# fills etcd's disk. No write takes over 5 s, and neither a control plane pod nor a service of triarch restarts.
# Level: long, timed
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/vm.sh
source "$lab_dir/vm.sh"
# shellcheck source=tests/lab/pressure.sh
source "$lab_dir/pressure.sh"
lab_enter "$@"

bundle=$(vm_bundle "$kube_minor")
vm_install host1 "bundle.tar=$bundle"
vm_init
pressure_reboot
expect "the master has no finding" omits '^warning  .*\]: ' on host1 triarch status
for pod in "${pressure_pods[@]}"; do
        pressure_measure "$pod"
        say "$row"
        expect "no write fails or takes over 5 s" [ "$failed_writes" = 0 ]
        expect "nothing restarts" [ -z "$restarted" ]
        [[ $pod != @(memory|disk) ]] || expect "the pod is stopped" grep -E 'Evicted|OOMKilled' <<<"$outcome"
done
expect "the kernel kills no process of triarch" omits 'Killed process [0-9]* .triarch' on host1 dmesg
finish
