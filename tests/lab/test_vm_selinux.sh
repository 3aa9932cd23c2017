#!/bin/bash
# The quick start with SELinux in enforcing mode and Debian's policy.
# Level: long, timed
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/vm.sh
source "$lab_dir/vm.sh"
lab_enter "$@"

machines_wipe
bundle=$(vm_bundle "$kube_minor")
vm_install host1 "bundle.tar=$bundle"
type_in host1 'apt install selinux-policy-default policycoreutils'
type_in host1 'setfiles -F -e /proc -e /sys -e /dev -e /run /etc/selinux/default/contexts/files/file_contexts /'
on host1 sh -c 'sed -i "s/^SELINUX=.*/SELINUX=enforcing/" /etc/selinux/config && restorecon /etc/selinux/config; sync'
kernel_arguments=security=selinux
power_cycle host1
expect "SELinux is enforcing" [ "$(on host1 getenforce)" = Enforcing ]

vm_init
type_in host1 'ls -Z /etc/kubernetes/pki/ca.key'
expect "the CA's key has no label that every container may read" eval '! said container_file_t'
power_cycle host1
expect_working_master host1
finish
