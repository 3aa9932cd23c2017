# The lab's functions, sourced by its scripts.
#
# A lab is one process tree in mount, network and PID namespaces of its own: bridge, time server,
# client and the machines live inside, and none of its addresses or frames ever reach the host's
# network. Its first process is the holder; when that is killed the kernel takes everything else
# away, so cleaning up after a run that died is to kill one process and to forget one directory.
#
#   TRIARCH_LAB_RUN   directory of the lab (default /run/triarch-lab); labs of different directories
#                     do not see each other
#   TRIARCH_LAB_OUT   where logs and captures are kept (default build/lab)
#   BUILD             build directory with the lab's programs (default build/release)
#   TRIARCH_DEB       the package under test (default: the one in BUILD; "none": no triarch)
#   TRIARCH_LAB_TREE  the machines' base tree (default: the one that the script tree makes)
#   KUBE_BIN_DIR      programs to run instead of the packaged ones; see versions.sh, also for LAB_BUNDLE
set -euo pipefail
umask 022                               # sudo keeps the user's, and the machines' services must read the layers
[[ :$PATH: == *:/usr/sbin:* ]] || PATH+=:/usr/sbin

lab_dir=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
lab_source=$(cd "$lab_dir/../.." && pwd)
lab_run=${TRIARCH_LAB_RUN:-/run/triarch-lab}
lab_state=$lab_run/state                # a tmpfs, seen inside the lab alone
lab_out=${TRIARCH_LAB_OUT:-$lab_source/build/lab}
lab_cgroup=/sys/fs/cgroup/$(basename "$lab_run")
lab_build=$(realpath -m "${BUILD:-$lab_source/build/release}")
lab_programs=$lab_build/tests

machines=(host1 host2 host3)
workers=(host4 host5)                   # booted only by the tests that need them
declare -A machine_address=([host1]=172.18.0.154 [host2]=172.18.0.155 [host3]=172.18.0.156 [host4]=172.18.0.157 [host5]=172.18.0.158)
vip=172.18.0.192
prefix=22
declare -A machine_address6=([host1]=fd00:18::154 [host2]=fd00:18::155 [host3]=fd00:18::156 [host4]=fd00:18::157 [host5]=fd00:18::158)
vip6=fd00:18::192
prefix6=64
server_address=172.18.0.1
client_address=172.18.0.200
client_address6=fd00:18::200
bridge=br0
stack=node                              # the next fresh machine runs real programs; "podrunner": see podrunner.py

source "$lab_dir/../machine.sh"
source "$lab_dir/../packages.sh"
source "$lab_dir/versions.sh"

say() {
        printf '%s\n' "$*"
}

die() {
        printf '%s: %s\n' "$(basename "$0")" "$*" >&2
        exit 1
}

# wait_until SECONDS COMMAND...: pauses for twice as long as the command took, but for 0.1 to 1 s. The last attempt shows its output.
wait_until() {
        local end=$((SECONDS + $1)) tried_us pause_us

        shift
        while [ $SECONDS -lt $end ]; do
                tried_us=${EPOCHREALTIME/[.,]/}
                ! "$@" >/dev/null 2>&1 || return 0
                pause_us=$((2 * (${EPOCHREALTIME/[.,]/} - tried_us)))
                sleep "0.$((pause_us < 100000 ? 100000 : pause_us > 999999 ? 999999 : pause_us))"
        done
        "$@" >&2 || return 1
}

# CLOCK_MONOTONIC, without a process and hence to 10 ms: it begins windows and says how long something took.
now_ns() {
        local up

        read -r up _ </proc/uptime
        echo "${up/./}0000000"
}

# slurp VARIABLE FILE. Where the file is gone, $(<FILE) ends a bash 5.2 with `set -e`, whatever it is asked in.
slurp() {
        IFS= read -r -d '' "$1" <"$2" || [ -n "${!1}" ]
}

# --- the namespaces -------------------------------------------------------------------------

# When a process was started, in clock ticks since boot: with its id it is never mistaken.
process_start() {
        sed 's/.*) //' "/proc/$1/stat" 2>/dev/null | cut -d' ' -f20
}

# The only child of a process.
process_child() {
        local child=

        # The list ends without a line break, which read takes for a failure.
        read -r child _ 2>/dev/null <"/proc/$1/task/$1/children" || [ -n "$child" ] || return 1
        echo "$child"
}

# The id of the living holder, as the caller's namespace has it.
lab_holder() {
        local keeper start

        read -r keeper start 2>/dev/null <"$lab_run/keeper" || return 1
        [ -n "$start" ] && [ "$(process_start "$keeper")" = "$start" ] || return 1
        process_child "$keeper"
}

lab_inside() {
        [ "${TRIARCH_LAB_INSIDE:-}" = "$lab_run" ]
}

# Runs a command inside the lab, in the current directory. The host's proxy is unreachable there.
in_lab() {
        local holder

        if lab_inside; then
                "$@"
                return
        fi
        holder=$(lab_holder) || die "no lab is up; tests/lab/up starts one"
        TRIARCH_LAB_INSIDE=$lab_run nsenter -t "$holder" -m -n -p -- \
                bash -c 'unset {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY; cd "$1" && shift && exec "$@"' - "$PWD" "$@"
}

# For scripts that work inside only: run the calling script again in there.
lab_enter() {
        lab_inside && return 0
        in_lab "$0" "$@"
        exit
}

# What the holder does first (as PID 1 of the lab), before it waits for its end.
lab_holder_main() {
        mount -t proc proc /proc
        mount -t sysfs sysfs /sys               # of this network namespace
        mount -t cgroup2 cgroup2 /sys/fs/cgroup # whatever layout the host has
        mkdir -p "$lab_state" /run/netns /run/systemd/nspawn "$lab_cgroup"
        mount -t tmpfs -o mode=0755 triarch-lab "$lab_state"
        mount -t tmpfs -o mode=0755 triarch-lab /run/netns
        mount -t tmpfs -o mode=0755 triarch-lab /run/systemd/nspawn
        echo $$ >"$lab_cgroup/cgroup.procs"
        ip link set lo up
        ip link add "$bridge" type bridge stp_state 0 mcast_snooping 0
        ip addr add "$server_address/$prefix" dev "$bridge"
        ip link set "$bridge" up
        ip netns add client
        ip link add client0 type veth peer name eth0 netns client
        ip link set client0 master "$bridge" up
        ip -n client addr add "$client_address/$prefix" dev eth0
        ip -n client addr add "$client_address6/$prefix6" dev eth0 nodad
        ip -n client link set eth0 up
        ip -n client link set lo up
        touch "$lab_state/ready"
        trap 'exit 0' TERM
        while :; do
                sleep 3600 &
                wait $!
        done
}

# End the lab and whatever an earlier one left. Safe to call at any time.
lab_down() {
        local keeper holder

        if holder=$(lab_holder); then
                read -r keeper _ <"$lab_run/keeper"
                kill -KILL "$holder"
                wait_until 30 test ! -e "/proc/$keeper" || die "the lab's keeper $keeper does not end"
        fi
        rm -rf "$lab_run"
        lab_forget_cgroups
}

# A cgroup directory outlives its processes; it goes through a mount of our own, as the host may have
# the hierarchy anywhere or nowhere.
lab_forget_cgroups() {
        unshare --mount --propagation private bash -c '
                mount -t cgroup2 cgroup2 /mnt && cd /mnt &&
                { [ ! -d "$1" ] || find "$1" -depth -type d -exec rmdir {} + ; }' - \
                "$(basename "$lab_run")" 2>/dev/null || true
}

# The package under test and the lab's own programs; sets TRIARCH_DEB.
lab_make() {
        local make_log=$lab_out/make.log packages

        mkdir -p "$lab_out"
        [ -z "${TRIARCH_DEB:-}" ] || return 0
        mapfile -t packages < <(packages_to_build)
        install_missing "${packages[@]}"
        (
                set -e
                PATH=$("$lab_source/packaging/toolchain" cmake):$PATH
                CC=$("$lab_source/packaging/toolchain" cc)
                export CC
                [ -f "$lab_build/build.ninja" ] || cmake -S "$lab_source" --preset release -B "$lab_build"
                cmake --build "$lab_build"
                rm -f "$lab_build"/*.deb
                cd "$lab_build" && cpack -G DEB
        ) >"$make_log" 2>&1 &
        # Waited for, as `set -e` has no effect in a list that is tested.
        wait $! || { tail -n 30 "$make_log" >&2; die "the package was not made; see $make_log"; }
        TRIARCH_DEB=$(echo "$lab_build"/*.deb)
        export TRIARCH_DEB
}

# Downloads what vm.sh needs. Inside the lab, no mirror is reachable.
vm_prepare() {
        "$lab_dir/tree-vm"
        "$lab_dir/../containerd" sid
} >/dev/null

# Exits with 77 if the lab cannot run here. Call it before any download.
lab_check_machine() {
        local reason

        reason=$(need_lab) && return
        say "The lab $reason. tests/net/demo shows a failover without the lab." >&2
        trap - EXIT # there is no lab to remove
        exit 77
}

# The machines share the host's kernel, and cannot change it. Both changes last until the host reboots.
# The kernel loads the other modules (bridge, veth, nftables) on demand.
lab_prepare_kernel() {
        local module instances=/proc/sys/fs/inotify/max_user_instances

        if [ -e /proc/modules ] && [ -d "/lib/modules/$(uname -r)" ]; then
                for module in overlay br_netfilter nf_conntrack vxlan; do
                        modprobe "$module" || say "warning: failed to load the kernel module $module" >&2
                done
        fi
        [ -d /proc/sys/net/bridge ] || say "warning: the lab needs the kernel module br_netfilter. Load it on the host" >&2
        # All machines count against root's limit, which is 128 by default.
        [ "$(<$instances)" -ge 1024 ] || echo 1024 >$instances || say "warning: failed to raise $instances to 1024" >&2
}

lab_up() {
        local keeper

        lab_check_machine
        lab_down
        lab_prepare_kernel
        # Out here, where the mirror is: inside, nothing of the host's network is there.
        "$lab_dir/tree" >/dev/null
        lab_make
        mkdir -p "$lab_run" "$lab_out"
        kube_install
        setsid unshare --mount --net --pid --fork --kill-child --propagation private \
                bash -c 'source "$1"; lab_holder_main' triarch-lab-holder "$lab_dir/lib.sh" \
                </dev/null >"$lab_out/holder.log" 2>&1 &
        keeper=$!
        echo "$keeper $(process_start "$keeper")" >"$lab_run/keeper"
        disown
        wait_until 60 lab_holder || die "the lab's holder did not start: $(cat "$lab_out/holder.log")"
        wait_until 60 in_lab test -e "$lab_state/ready" ||
                die "the lab's namespaces could not be set up: $(cat "$lab_out/holder.log")"
        in_lab "$lab_dir/layers"
        in_lab setsid chrt --rr 1 "$lab_dir/timeserver.py" "$server_address" "$lab_state/offsets" \
                </dev/null >"$lab_out/timeserver.log" 2>&1 &
        disown
}

# --- machines (inside the lab) ----------------------------------------------------------------

# The child of the machine's nspawn.
machine_child() {
        local supervisor

        read -r supervisor 2>/dev/null <"$lab_state/$1/supervisor" || return 1
        process_child "$supervisor"
}

# The PID 1 of a running machine. While it is made, nspawn's child is a helper in the lab's own namespaces: who
# entered those would ask the host's systemd whether it has booted.
machine_pid() {
        local pid status=

        pid=$(machine_child "$1") && slurp status "/proc/$pid/status" &&
                [[ $status =~ NSpid:[0-9$'\t ']*$'\t'1$'\n' ]] && echo "$pid"
} 2>/dev/null

machine_running() {
        machine_pid "$1" >/dev/null
}

machine_mount() {
        local dir=$lab_state/$1

        mkdir -p "$dir/upper" "$dir/work" "$dir/root"
        mountpoint -q "$dir/root" && return
        mount -t overlay "$1" -o "lowerdir=$(cat "$lab_state/lower.$stack"),upperdir=$dir/upper,workdir=$dir/work" "$dir/root"
        echo "$stack" >"$dir/stack"
        [ -z "${kubelet_minor:-}" ] || ln -sf "/opt/kube/$kubelet_minor/kubelet" "$dir/root/usr/bin/"
}

machine_is_node() {
        [ "$(cat "$lab_state/$1/stack")" != podrunner ]
}

# See vm.sh.
machine_is_vm() {
        [ -e "$lab_state/$1/disk" ]
}

# vm_ssh MACHINE ARGUMENT...: all calls share one connection.
vm_ssh() {
        ssh -F "$lab_dir/vm/ssh_config" -i "$lab_state/ssh" -S "$lab_state/$1/ssh" "${machine_address[$1]}" "${@:2}"
}

# The pod network. Each machine has a /24 of its own, and a route to that of every other machine, unless flannel runs.
machine_pod_network() {
        local root=$lab_state/$1/root name

        mkdir -p "$root/etc/cni/net.d"
        printf '\n[Route]\nGateway=%s\n' "$server_address" >>"$root/etc/systemd/network/10-host0.network"
        ! lab_has_flannel || return 0
        cat >"$root/etc/cni/net.d/10-lab.conflist" <<END
{"cniVersion": "1.0.0", "name": "lab", "plugins": [{"type": "ptp", "ipam": {"type": "host-local", "dataDir": "/run/cni",
 "subnet": "10.244.${1#host}.0/24", "routes": [{"dst": "0.0.0.0/0"}]}}]}
END
        for name in "${!machine_address[@]}"; do
                [ "$name" = "$1" ] || printf '\n[Route]\nDestination=10.244.%s.0/24\nGateway=%s\n' "${name#host}" "${machine_address[$name]}"
        done >>"$root/etc/systemd/network/10-host0.network"
}

# What tells one machine from another: written before its first boot alone.
machine_identity() {
        local root=$lab_state/$1/root name

        [ ! -e "$lab_state/$1/upper/etc/hostname" ] || return 0
        echo "$1" >"$root/etc/hostname"
        # With an id it is not a first boot to systemd, which would enable every unit that it finds.
        echo -n "lab $1" | md5sum | cut -c1-32 >"$root/etc/machine-id"
        printf '127.0.0.1 localhost\n::1 localhost\n' >"$root/etc/hosts"
        for name in "${machines[@]}" "${workers[@]}"; do
                echo "${machine_address[$name]} $name" >>"$root/etc/hosts"
        done
        rmdir "$root/var/lib/etcd" # of Debian's package; a machine that becomes a master has none
        printf '[Match]\nName=host0\n\n[Network]\nAddress=%s/%s\nAddress=%s/%s\nLinkLocalAddressing=ipv6\nIPv6AcceptRA=no\n' \
                "${machine_address[$1]}" "$prefix" "${machine_address6[$1]}" "$prefix6" \
                >"$root/etc/systemd/network/10-host0.network"
        ! machine_is_node "$1" || machine_pod_network "$1"
}

# The clock may be read, as on any machine: nspawn forbids that together with setting it. Without bpf() systemd would pass
# over the units' network filters in silence.
machine_run() {
        local name=$1 dir=$lab_state/$1 cgroup=$lab_cgroup/$1 binds=() minor

        [ ! -d "$cgroup" ] || find "$cgroup" -depth -type d -exec rmdir {} + 2>/dev/null || true
        mkdir -p "$cgroup"
        for minor in $(kube_minors); do
                binds+=("--bind-ro=$(kube_dir "$minor"):/opt/kube/$minor")
        done
        if machine_is_node "$name"; then # its root is an overlay, which cannot carry containerd's
                mkdir -p "$dir/containerd"
                binds+=("--bind=$dir/containerd:/var/lib/containerd")
        fi
        (
                echo "$BASHPID" >"$cgroup/cgroup.procs"
                echo "$BASHPID" >"$dir/supervisor"
                SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 exec setsid systemd-nspawn --quiet --boot \
                        --directory="$dir/root" --machine="$name" --register=no --keep-unit \
                        --network-bridge="$bridge" --capability=CAP_IPC_LOCK \
                        --system-call-filter="adjtimex clock_adjtime bpf" \
                        --resolv-conf=off --timezone=off --link-journal=no --console=read-only "${binds[@]}"
        )
}

# systemd-nspawn exits with 133 when its machine reboots. The name is then added to $lab_state/reboots, and the machine stays off while
# $lab_state/firmware exists.
machine_start() {
        if machine_is_vm "$1"; then
                vm_start "$1"
                return
        fi
        machine_mount "$1"
        machine_identity "$1"
        (
                until machine_run "$1" || [ $? != 133 ]; do
                        echo "$1" >>"$lab_state/reboots"
                        ip link delete "vb-$1" || true # the kernel removes the old network namespace some time later
                        while [ -e "$lab_state/firmware" ]; do sleep 0.2; done
                done
        ) </dev/null >>"$lab_out/$1.console" 2>&1 &
        disown
}

# systemd itself waits, once it can be asked.
machine_booted() {
        machine_running "$1" &&
                case $(on "$1" systemctl is-system-running --wait 2>/dev/null) in
                running | degraded) true ;;
                *) false ;;
                esac
}

# Boot machines together and wait until all of them are up.
machine_boot() {
        local name

        for name in "$@"; do
                machine_start "$name"
        done
        for name in "$@"; do
                if machine_is_vm "$name"; then vm_await_boot "$name"; else wait_until 300 machine_booted "$name"; fi ||
                        die "$name did not boot; its console is $lab_out/$name.console"
        done
}

# Loss of power: not a frame leaves after the first step, and no process gets to say good-bye. What was
# written stays for the next boot; in a virtual machine, only what had reached the disk.
machine_kill() {
        local pid supervisor

        pid=$(machine_child "$1") || return 0
        read -r supervisor <"$lab_state/$1/supervisor"
        [ ! -e "/sys/class/net/vb-$1" ] || ip link set "vb-$1" down
        kill -KILL "$pid"
        wait_until 60 test ! -e "/proc/$supervisor" || die "$1: its supervisor $supervisor does not end"
        rm "$lab_state/$1/supervisor" # the number is anybody's now
        if machine_is_vm "$1"; then
                ip link delete "vb-$1"
                vm_ssh "$1" -O exit 2>/dev/null || true
        fi
}

machine_reboots() { # MACHINE
        grep -scx "$1" "$lab_state/reboots" || [ -e "$lab_state/reboots" ] || echo 0
}

machine_has_rebooted() { # MACHINE EARLIER_REBOOTS
        [ "$(machine_reboots "$1")" -gt "$2" ]
}

# Runs `systemctl reboot` in a container, through the command if there is one, and waits until it has booted again.
machine_reboot() { # MACHINE [COMMAND...]
        local before

        before=$(machine_reboots "$1")
        on "$@" systemctl reboot >>"$lab_out/$1.console" 2>&1 || true # the reboot may end the command
        wait_until 400 machine_has_rebooted "$1" "$before" || die "$1 does not reboot; its console is $lab_out/$1.console"
        wait_until 300 machine_booted "$1" || die "$1 did not boot; its console is $lab_out/$1.console"
}

# Back to the state before the first boot.
machine_wipe() {
        machine_kill "$1"
        ! mountpoint -q "$lab_state/$1/root" || wait_until 30 umount "$lab_state/$1/root" ||
                die "$1: its tree is still in use"
        rm -rf "${lab_state:?}/$1"
}

# Copies the journal and the pods' logs of each container, which end with the lab.
machines_save_logs() { # DIRECTORY
        local name root

        mkdir -p "$1"
        for name in "${machines[@]}" "${workers[@]}"; do
                root=$lab_state/$name/root
                [ -d "$root/var/log" ] || continue
                { on "$name" journalctl -q -o short-precise || journalctl -q -o short-precise -D "$root/var/log/journal"; } >"$1/$name.journal" || true
                [ ! -d "$root/var/log/pods" ] || cp -rT "$root/var/log/pods" "$1/$name.pods" || true
        done 2>/dev/null
}

# Whether the machine runs and has the virtual address, by its kernel and without a process.
machine_has_vip() {
        local pid table=

        pid=$(machine_pid "$1") || return 1
        if [[ $vip == *:* ]]; then
                slurp table "/proc/$pid/net/if_inet6" || return 1
                [[ $table == *fd000018000000000000000000000192* ]]
        else
                slurp table "/proc/$pid/net/fib_trie" || return 1
                [[ $table =~ "|-- $vip"$'\n'" "+"/32 host LOCAL" ]]
        fi
} 2>/dev/null

# on MACHINE COMMAND...: run as root in a machine.
on() {
        local pid machine=$1

        pid=$(machine_pid "$1") || { say "$1 is not running" >&2; return 1; }
        if machine_is_vm "$1"; then
                vm_ssh "$1" -- "LANG=C.UTF-8 $(printf '%q ' "${@:2}")"
                return
        fi
        shift
        # systemd briefly stops all processes at shutdown. A forking nsenter would then stop itself for good, and its unreaped child would
        # keep the machine from ending. timeout, without a limit, is a parent that only waits.
        nsenter -t "$pid" -m -u -i -n -p -C --no-fork -- /usr/bin/timeout --foreground 0 \
                /usr/bin/env -i HOME=/root LANG=C.UTF-8 TERM="${TERM:-dumb}" \
                PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin "$@" || return
        [ "${1:-}" != timeout ] || shift 2
        if [ "${1:-}" = triarch ] && machine_is_node "$machine" 2>/dev/null; then
                note_completed "$lab_state/$machine/root" "${*:2}"
        fi
}

# Tells the release gate (tests/gate) that a command has succeeded, unless ROOT has another version than the one under test.
note_completed() { # ROOT ARGUMENTS
        if [ -n "${TRIARCH_COMPLETED:-}" ] && cmp -s {"$1","$lab_state/layer.triarch"}/usr/bin/triarch; then
                printf '%s\n' "$2" >>"$TRIARCH_COMPLETED"
        fi
}

# kubeadm leaves this to the operator; triarch does it itself.
enable_forwarding() { # MACHINE
        on "$1" sh -c 'echo net.ipv4.ip_forward = 1 >/etc/sysctl.d/k8s.conf && sysctl -q -p /etc/sysctl.d/k8s.conf'
}

# The package only recommends this library, and the lab installs the package with dpkg.
install_libnftables() { # MACHINE...
        local name

        for name; do
                on "$name" sh -c 'dpkg --force-unsafe-io -i /var/cache/triarch-lab/libnftables1_*.deb' >/dev/null
        done
}

# Run in the client's network.
on_client() {
        nsenter --net=/run/netns/client -- "$@"
}
