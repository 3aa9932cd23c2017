# The programs that run a machine with its own kernel, and the choice of one that works on this host; sourced by vm.sh.
#
#   kvm      QEMU with Debian 13's kernel
#   uml      Debian 13's User-mode Linux. It has one CPU, and iptables-legacy instead of nftables. It has panicked on a Xeon with AMX
#   uml-sid  Debian sid's User-mode Linux. It has no NAT, so kube-proxy fails, and its pods reach no Service
#   tcg      as kvm, but emulated. That is too slow for a master
#
#   LAB_HYPERVISOR  the ones to try, in order. The default is kvm where the processor supports it, and uml. A test that sets
#                   vm_fallbacks before it sources vm.sh adds those
# shellcheck shell=bash disable=SC2154 # the variables of lib.sh and vm.sh

vm_panic='Kernel panic - .*'

# Debian 13's kernel has the driver "tuntap", and newer ones have only "vector", whose interface is vec0.
vm_exec_uml() { # DISK TAP MAC KERNEL-ARGUMENT...
        vm_exec_uml_kernel "$vm_tree/root/boot/linux.uml" "$1" ${2:+"eth0=tuntap,$2,$3"} "${@:4}"
}

vm_exec_uml-sid() { # DISK TAP MAC KERNEL-ARGUMENT...
        vm_exec_uml_kernel "$vm_tree/sid/usr/bin/linux.uml" "$1" ${2:+"vec0:transport=tap,ifname=$2,mac=$3"} "${@:4}"
}

# The kernel is a program for Debian 13, so it runs in that tree. It traces each process of the guest, which is
# much faster if all of them stay on one core. A master needs most of that core, and so gets a high weight. With high-resolution
# timers, the short sleeps of Go programs alone would fill it.
vm_exec_uml_kernel() { # KERNEL DISK KERNEL-ARGUMENT...
        local core

        core=$(awk -F '[\t,-]' '/^Cpus_allowed_list/ { print $NF }' /proc/self/status)
        ulimit -c 0 # a panic would dump the guest's memory
        # shellcheck disable=SC2016
        exec setsid unshare --mount --pid --fork --kill-child sh -ec '
                { echo -14 >/proc/self/autogroup; } 2>/dev/null || true
                mount -t proc proc "$0/proc"
                mount --rbind /dev "$0/dev"
                mount -t tmpfs uml "$0/dev/shm"
                cp "$1" "$0/dev/shm/linux.uml"
                touch "$0/dev/shm/disk"
                mount --bind "$2" "$0/dev/shm/disk"
                shift 2
                chroot "$0" "$@" & wait' "$vm_tree/root" "$1" "$2" env -i HOME=/dev/shm taskset -c "$core" /dev/shm/linux.uml \
                "mem=$vm_memory" ubd0=/dev/shm/disk root=/dev/ubda highres=off con=null con0=null,fd:1 "${@:3}"
}

vm_exec_kvm() { vm_exec_qemu kvm host "$@"; }
vm_exec_tcg() { vm_exec_qemu tcg Nehalem "$@" mitigations=off; } # page table isolation would flush the emulated TLB at each system call

# The kernel has NVMe and ext4 built in, and so needs no initramfs.
vm_exec_qemu() { # ACCELERATOR CPU DISK TAP MAC KERNEL-ARGUMENT...
        exec setsid unshare --pid --fork --kill-child qemu-system-x86_64 -accel "$1" -cpu "$2" -smp 2 -m "$vm_memory" \
                -nodefaults -display none -serial stdio \
                -drive "file=$3,format=raw,if=none,id=disk" -device nvme,drive=disk,serial=lab -device virtio-rng \
                ${4:+-nic "tap,ifname=$4,script=no,downscript=no,model=virtio,mac=$5"} \
                -kernel "$vm_tree"/root/boot/vmlinuz-* -append "root=/dev/nvme0n1 rootwait console=ttyS0 ${*:6}"
}

vm_download_sid_kernel() (
        exec 9>"$vm_tree/sid.lock"
        flock 9
        [ ! -d "$vm_tree/sid" ] || exit 0
        rm -rf "$vm_tree/sid.new"
        mkdir "$vm_tree/sid.new" && cd "$vm_tree/sid.new" && patiently debian_apt sid download user-mode-linux &&
                dpkg-deb -x ./*.deb . && rm ./*.deb && mv "$vm_tree/sid.new" "$vm_tree/sid"
)

# Call it outside the lab, where a mirror is reachable.
vm_download() { # HYPERVISOR
        case $1 in
        kvm | tcg) install_missing qemu-system-x86 ;;
        uml-sid) vm_download_sid_kernel ;;
        uml) ;;
        *) die "\"$1\" in LAB_HYPERVISOR is not one of kvm, uml, uml-sid and tcg" ;;
        esac >&2
}

# Boots a guest that has no network, and whose init only prints a line. Prints the reason if that fails.
vm_probe() { # HYPERVISOR
        local work console emulator line last='' status end=$((SECONDS + 120)) reason='no process has started within 120 s'

        work=$(mktemp -d)
        mkdir -p "$work/root/dev"
        cp "$vm_tree/image/usr/bin/busybox" "$work/root/"
        printf '#!/busybox sh\necho init runs\nexec /busybox sleep 120\n' | install /dev/stdin "$work/root/init"
        mke2fs -q -t ext4 -d "$work/root" "$work/disk" 16M >/dev/null
        exec {console}< <(vm_memory=256M "vm_exec_$1" "$work/disk" '' '' init=/init </dev/null 2>&1)
        emulator=$!
        while [ $SECONDS -lt $end ]; do
                status=0
                IFS= read -r -t $((end - SECONDS)) -u "$console" line || status=$?
                line=${line%$'\r'}
                last=${line:-$last}
                if [[ $line == *'init runs'* ]]; then
                        reason=
                elif [[ $line =~ $vm_panic ]]; then
                        reason=${BASH_REMATCH[0]}
                elif [ $status = 1 ]; then
                        reason="the emulator has exited: $last"
                else
                        continue
                fi
                break
        done
        kill -KILL "$emulator" 2>/dev/null || true
        exec {console}<&-
        rm -r "$work"
        say "$reason"
        [ -z "$reason" ]
}

# Prints the first hypervisor that boots a guest. Returns 77, the status of a skipped test, if none does.
vm_choose() { # HYPERVISOR...
        local name reason

        for name; do
                if ! vm_download "$name"; then
                        say "failed to download $name" >&2
                elif reason=$(vm_probe "$name"); then
                        echo "$name"
                        return
                else
                        say "$name does not boot on this host: $reason" >&2
                fi
        done
        say "The test needs a machine with its own kernel, and none of these boots: $*. See tests/lab/vm_hypervisors.sh." >&2
        return 77
}

# Some virtual machines have /dev/kvm, but a processor that cannot run a guest.
vm_default_hypervisors() {
        [ ! -w /dev/kvm ] || ! grep -qwE 'vmx|svm' /proc/cpuinfo || echo kvm
        echo "uml ${vm_fallbacks:-}"
}
