#!/bin/bash
# A single master with its own kernel is upgraded to the next minor version while CoreDNS and a pod with a memory limit run. The
# power fails right after that, and again while `upgrade undo` replaces the kubelet.
# Level: long, timed
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/vm.sh
source "$lab_dir/vm.sh"
lab_enter "$@"

runs_version() { # VERSION
        kubelets_are "$1" host1 && grep -q "Server Version: $1" <(k version) && [ "$(installed_version host1 kubelet)" = "$1" ] &&
                grep -q "kubernetesVersion: .\?$1" <(on host1 triarch config show)
}

machines_wipe
old=$(vm_bundle "$kube_old_minor")
next=$(vm_bundle "$kube_minor")
vm_install host1 "bundle.tar=$old" "next.tar=$next"
vm_init

type_in host1 "triarch upgrade apply --bundle next.tar ${quickly[*]}"
on host1 journalctl -u kubelet -o cat >"$lab_out/kubelet.log"
say "power cut: right after upgrade apply"
power_cycle host1
expect "the new kubelet had started" grep -q "kubeletVersion=\"$kube_version" "$lab_out/kubelet.log"
expect "without a panic" [ "$(grep -Ec '^panic|Observed a panic' "$lab_out/kubelet.log")" = 0 ]
expect_working_master host1
require host1 "the master runs $kube_version" runs_version "$kube_version"

cut_when host1 '[ /usr/local/bin/kubelet -nt /run/start ]' upgrade undo "${quickly[@]}"
require host1 "the rollback completes by itself" runs_version "$(kube_version_of "$kube_old_minor")"
expect_working_master host1
finish
