#!/bin/bash
# The lab itself: it notices at once that a guest's kernel has panicked or its emulator has exited, and chooses a hypervisor that boots.
# Level: long, timed
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
vm_fallbacks='uml-sid tcg'
# shellcheck source=tests/lab/vm.sh
source "$lab_dir/vm.sh"
lab_inside || { vm_download uml-sid && vm_download tcg; }
lab_enter "$@"

# Runs vm_choose while these hypervisors get an init that does not exist. User-mode Linux exits after the panic, and QEMU does not.
choose_with_panics() ( # "HYPERVISOR..." CANDIDATE...
        for name in $1; do
                eval "real_$(declare -f "vm_exec_$name"); vm_exec_$name() { real_vm_exec_$name \"\$@\" init=/missing; }"
        done
        vm_choose "${@:2}"
)

boot() ( machine_boot "$worker" )

expect_quick() {
        expect "it takes less than a minute ($seconds s)" [ "${seconds%.*}" -lt 60 ]
}

timed choose_with_panics uml uml uml-sid tcg
expect "after a panic, the lab chooses the newer kernel" exited 0 '^uml does not boot on this host: Kernel panic' '^uml-sid$'
expect_quick
timed choose_with_panics 'uml uml-sid' uml uml-sid tcg
expect "if that panics too, it chooses QEMU" exited 0 '^uml-sid does not boot on this host: Kernel panic' '^tcg$'
timed choose_with_panics 'uml tcg' uml tcg
expect "if none boots, the test is skipped" exited 77 '^tcg does not boot on this host: Kernel panic' 'none of these boots: uml tcg'
expect_quick

vm_create "$worker"
kernel_arguments=init=/bin/false timed boot
expect "a panic during a machine's boot fails the test" exited 1 'Kernel panic.*kill init' "$worker did not boot"
expect_quick
machine_kill "$worker"
hypervisor=tcg vm_memory=invalid timed boot
expect "so does an emulator that exits" exited 1 'the emulator has exited' "$worker did not boot"
expect_quick
timed boot
expect "the machine boots afterwards" exited 0
finish
