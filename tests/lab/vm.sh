# Machines with a kernel of their own, on the lab's bridge; sourced after changes.sh.
#
# Such a machine is a minimal Debian 13 (tree-vm) with an address and an SSH key, and none of the containers' workarounds. It has
# cgroups and a clock of its own, and machine_kill is a true power cut: whatever its kernel has not written to the disk is lost.
# The tests are timed, so that they run alone: User-mode Linux is many times slower beside a busy process on its core.
# shellcheck shell=bash disable=SC2154,SC2034 # the variables of lib.sh and cluster.sh
# shellcheck source=tests/lab/vm_bundle.sh
source "$lab_dir/vm_bundle.sh"
# shellcheck source=tests/lab/vm_hypervisors.sh
source "$lab_dir/vm_hypervisors.sh"

vm_tree=$("$lab_dir/tree-vm")
# A test starts outside the lab, and then runs again inside it.
if ! lab_inside || [ -z "${LAB_CHOSEN_HYPERVISOR:-}" ]; then
        # shellcheck disable=SC2046,SC2086 # words
        LAB_CHOSEN_HYPERVISOR=$(vm_choose ${LAB_HYPERVISOR:-$(vm_default_hypervisors)}) || exit
        export LAB_CHOSEN_HYPERVISOR
fi
hypervisor=$LAB_CHOSEN_HYPERVISOR
vm_memory=4G
few_cpus=()
[[ $hypervisor != uml* ]] || few_cpus=(--ignore-preflight-errors=NumCPU)

# What an installer or cloud-init would write. The site's time server has the name in Debian's chrony.conf.
vm_identity() { # MACHINE
        local root=$lab_state/$1/root

        echo "$1" >"$root/etc/hostname"
        echo -n "vm $1" | md5sum | cut -c1-32 >"$root/etc/machine-id"
        printf '127.0.0.1 localhost\n127.0.1.1 %s\n%s 2.debian.pool.ntp.org\n' "$1" "$server_address" >"$root/etc/hosts"
        echo "nameserver $server_address" >"$root/etc/resolv.conf"
        printf '[Match]\nName=eth0 vec0\n\n[Network]\nAddress=%s/%s\nGateway=%s\n' "${machine_address[$1]}" "$prefix" "$server_address" \
                >"$root/etc/systemd/network/10-eth0.network"
        [ -e "$lab_state/ssh" ] || ssh-keygen -q -t ed25519 -N '' -f "$lab_state/ssh"
        install -D -m 0600 "$lab_state/ssh.pub" "$root/root/.ssh/authorized_keys"
}

# A limit of User-mode Linux: its /proc/cpuinfo has no clock rate, without which the kubelet exits.
vm_adapt_to_uml() { # MACHINE
        local root=$lab_state/$1/root

        printf 'processor\t: 0\ncpu MHz\t\t: 2000.000\n' >"$root/etc/cpuinfo"
        install -m 0644 "$lab_dir/vm/cpuinfo.service" "$root/etc/systemd/system/"
        systemctl --quiet --root="$root" enable cpuinfo.service
}

vm_add_sid_modules() { # MACHINE
        local root=$lab_state/$1/root modules=("$vm_tree"/sid/usr/lib/uml/modules/*)

        cp -a "${modules[0]}" "$root/usr/lib/modules/"
        chroot "$root" depmod "${modules[0]##*/}"
}

# Creates a machine's disk, with the package under test and the given files in /root. machine_boot starts the machine.
# vm_preinstall may name a function that adds more to the machine's tree.
vm_create() { # MACHINE [NAME=FILE...]
        local dir=$lab_state/$1 file

        machine_wipe "$1"
        echo "$vm_tree/root" >"$lab_state/lower.vm"
        stack=vm kubelet_minor='' machine_mount "$1"
        vm_identity "$1"
        [[ $hypervisor != uml* ]] || vm_adapt_to_uml "$1"
        [ "$hypervisor" != uml-sid ] || vm_add_sid_modules "$1"
        for file in "${TRIARCH_DEB##*/}=$TRIARCH_DEB" "${@:2}"; do cp "${file#*=}" "$dir/root/root/${file%%=*}"; done
        [ -z "${vm_preinstall:-}" ] || "$vm_preinstall" "$dir/root"
        mke2fs -q -t ext4 -d "$dir/root" "$dir/disk" 16G >/dev/null
        rm "$dir"/root/root/*
}

# Prints what the machine's console has shown since the last vm_mark_console.
vm_console() { # MACHINE
        tail -c "+$(($(<"$lab_state/$1/console-mark") + 1))" "$lab_out/$1.console" | tr -d '\r'
}

vm_mark_console() { # MACHINE
        touch "$lab_out/$1.console"
        stat -c %s "$lab_out/$1.console" >"$lab_state/$1/console-mark"
}

# Called by machine_start. kernel_arguments is for the tests.
vm_start() { # MACHINE
        [ ! -e "/sys/class/net/vb-$1" ] || ip link delete "vb-$1" # of an emulator that has exited by itself
        wait_until 30 ip tuntap add "vb-$1" mode tap || die "cannot create the tap device of $1"
        ip link set "vb-$1" master "$bridge" up
        vm_mark_console "$1"
        rm -f "$lab_state/$1/supervisor"
        (
                echo "$BASHPID" >"$lab_state/$1/supervisor"
                "vm_exec_$hypervisor" "$lab_state/$1/disk" "vb-$1" "02:00:00:00:00:0${1#host}" \
                        rw net.ifnames=0 ${kernel_arguments:+"$kernel_arguments"}
        ) </dev/null 2>&1 | cat &>>"$lab_out/$1.console" & # the console of User-mode Linux cannot be a file
        disown
}

# Prints the reason, and succeeds, if the machine's kernel has panicked or its emulator has exited.
vm_crashed() { # MACHINE
        local supervisor

        if read -r supervisor 2>/dev/null <"$lab_state/$1/supervisor" && [ ! -e "/proc/$supervisor" ]; then
                sleep 0.5 # for the console's last lines
                grep -a -m 1 -o "$vm_panic" <(vm_console "$1") || say "the emulator has exited"
        else
                grep -a -m 1 -o "$vm_panic" <(vm_console "$1")
        fi
}

# Called by machine_boot. The wait runs in the background, because SSH takes minutes to notice a dead peer.
vm_await_boot() { # MACHINE
        local waiter reason

        { wait_until 300 machine_booted "$1" || exit 1; } >/dev/null 2>&1 &
        waiter=$!
        while sleep 0.5 && [ -e "/proc/$waiter" ]; do
                reason=$(vm_crashed "$1") || continue
                disown "$waiter"
                kill -KILL "$waiter" 2>/dev/null || true
                say "$1 ($hypervisor): $reason" >&2
                return 1
        done
        wait "$waiter"
}

# --- what the tests share

# Ends the test with what is needed to understand a failure.
vm_give_up() { # MACHINE TEXT
        fail "$2"
        on "$1" sh -c 'triarch status -v; journalctl -q --no-pager -n 25 -u containerd; journalctl -q --no-pager -n 40 -u kubelet
                journalctl -q --no-pager -n 30 -u "triarch*"; tail -n 4 /var/log/pods/*/*/*.log' 2>&1 | cut -c1-400 || true
        k --request-timeout 10s get pods -A -o wide || true
        exit 1
}

# Runs a command line in a shell of the machine, and prints the transcript. The answer to any question is the default.
type_in() { # MACHINE LINE
        say "$1# $2"
        timed on "$1" bash -c "cd /root; yes '' | $2"
        tr -d '\r' <"$log" | grep -Ev '^(Get:|Selecting|Preparing to|Unpacking|\(Reading|Setting up|debconf:|update-alternatives:)' || true
        say "  (exit status $status after $seconds s)"
        [ "$status" = 0 ] || vm_give_up "$1" "$2"
}

# A new, running machine with the README's packages.
vm_install() { # MACHINE [NAME=FILE...]
        local line

        vm_create "$@"
        machine_boot "$1"
        line=$(readme_command 'apt install')
        type_in "$1" "$line"
}

# From now on, kubectl runs outside the machines.
use_kubeconfig_of() { # MASTER
        kubeconfig=$lab_state/admin.conf
        on "$1" cat /etc/kubernetes/admin.conf >"$kubeconfig"
}

power_cycle() { # MACHINE
        machine_kill "$1"
        machine_boot "$1"
}

vm_has_shut_down() { # MACHINE
        grep -aq 'reboot: Restarting system' <(vm_console "$1") || vm_crashed "$1"
}

# Runs `systemctl reboot`, and returns when the kernel restarts. vm_await_boot waits for the rest.
vm_reboot() { # MACHINE
        vm_mark_console "$1"
        on "$1" systemctl reboot || [ $? = 255 ] # the connection may close first
        vm_ssh "$1" -O exit 2>/dev/null || true
        wait_until 300 vm_has_shut_down "$1" || return
        [ "$hypervisor" = uml-sid ] || return 0
        machine_kill "$1" # when that kernel restarts itself, it cannot open its tap device again
        vm_start "$1"
}

# Prints a kernel argument with which the machine starts five years in the past, as if its clock had no battery.
clock_in_the_past() {
        echo "systemd.clock_usec=$(date -d '5 years ago' +%s)000000"
}

clock_was_advanced() { # MACHINE
        on "$1" journalctl -q -b -u triarch-clock | grep -E 'advanced the clock by [0-9]{9} s'
}

# Creates the DaemonSet and the Service "on-NODE".
start_pod() { # NODE
        sed "s/NODE/$1/" "$lab_dir/vm/web.yaml" | k apply -f - >/dev/null
}

# The pod reaches itself through cluster DNS and its Service. After a power cut, the API reports the pod as ready before it runs.
pod_works() { # NODE [NODE OF ANOTHER POD]
        local target=on-${2:-$1}

        k --request-timeout 20s exec "daemonset/on-$1" -- wget -q -T 5 -O - "http://$target.default.svc.cluster.local./hostname" | grep -x "$target"
}

is_healthy() { # MASTER
        grep -q '^Control plane is healthy' <(on "$1" triarch status)
}

# Like expect with poll, but ends the test on a failure, and leaves the slow machine time to work.
require() { # MACHINE TEXT COMMAND...
        local begin=$SECONDS

        until "${@:3}" >/dev/null 2>&1; do
                [ $((SECONDS - begin)) -lt 420 ] || vm_give_up "$1" "$2"
                sleep 3
        done
        say "  ok: $2 (after $((SECONDS - begin)) s)"
}

# Runs a triarch command, and cuts the power when it prints a line that matches PATTERN. The machine then boots again.
cut_at_line() { # MACHINE PATTERN WORD...
        local line lines=

        while IFS= read -r line && [[ ! $line =~ $2 ]]; do
                lines+=$'\n'$line
        done < <(on "$1" env --ignore-signal=PIPE stdbuf -oL triarch "${@:3}" 2>&1 </dev/null)
        [ -n "$line" ] || vm_give_up "$1" "$3 ended before it printed \"$2\":$lines"
        say "power cut: $3, after \"$line\""
        power_cycle "$1"
}

# The same, as soon as a test of bash succeeds in the machine. Files can be compared with /run/start.
cut_when() { # MACHINE TEST WORD...
        local line

        # shellcheck disable=SC2016
        read -r line < <(on "$1" bash -c 'exec 3<> <(:); touch /run/start; triarch "$@" &>/run/output & renice -n -20 $$ >/dev/null
                until eval "$0"; do kill -0 $! || { tail -n 1 /run/output; exit; }; read -t 0.01 -u 3; done; echo reached' "${@:2}" </dev/null)
        [ "$line" = reached ] || vm_give_up "$1" "$3 $4 ended before \"$2\": $line"
        say "power cut: $3 $4, when $2"
        power_cycle "$1"
}

# The same, right after the command has succeeded.
cut_after() { # MACHINE WORD...
        type_in "$1" "triarch ${*:2}"
        say "power cut: right after $2"
        power_cycle "$1"
}

expect_working_master() { # MASTER
        require "$1" "a pod on $1 reaches its Service by name" pod_works "$1"
        require "$1" "the control plane is healthy" is_healthy "$1"
}

# The arguments of triarch in the README's offline init.
read -ra readme_init <<<"$(readme_command 'triarch init --bundle' | cut -d' ' -f2-) ${few_cpus[*]}"

# Runs the README's init on host1, and starts a pod.
vm_init() {
        type_in host1 "triarch ${readme_init[*]}"
        use_kubeconfig_of host1
        start_pod host1
        expect_working_master host1
}
