# What the tests of upkeep share, sourced by them. See cluster.sh.
source "$(dirname "${BASH_SOURCE[0]}")/cluster.sh"
source "$lab_dir/workload.sh"

# The pods' containers, as a runtime tells them (cri.py).
runtime_start() { # MACHINE
        local file

        # A pod may start in the second in which init wrote its kubeconfig. That counts as a file that it has not read.
        for file in /etc/kubernetes/{controller-manager,scheduler}.conf; do
                on "$1" test ! -e $file || on "$1" touch -r $file -d '-1 second' $file # a witness has none
        done
        on "$1" mkdir -p /run/containerd /etc/triarch-lab
        on "$1" systemd-run --quiet --unit=lab-cri /usr/lib/triarch-lab/standin-cri /run/containerd/containerd.sock /usr/lib/triarch-lab/cri.py
        wait_until 30 on "$1" test -S /run/containerd/containerd.sock || die "$1: no runtime's socket"
}

container() { # MACHINE POD
        if machine_is_node "$1"; then
                on "$1" pgrep -f "^$2 "
        else
                on "$1" systemctl show -p InvocationID --value "pod-$2.service"
        fi
}

# Another one than that, and it runs.
restarted() { # MACHINE POD ID
        on "$1" pgrep -f "^([^ ]*/)?$2 " && [ "$(container "$1" "$2")" != "$3" ]
}

# told EXPRESSION: of Python, about `triarch maintenance status` on host3. s is all of it, host1 and so on are the masters.
told() {
        on host3 triarch maintenance status -o json | python3 -c '
import json, sys
s = json.load(sys.stdin)
sys.exit(not eval(sys.argv[1], {"s": s} | {m["name"]: m for m in s["masters"]}))' "$1"
}

upkeep_show() {
        on host3 triarch maintenance status | sed 's/^/    /'
}

has_ended() { # MACHINE UNIT
        [[ $(on "$1" systemctl is-active "$2" || true) =~ ^(inactive|failed)$ ]]
}

# As its timer does, and until it is over.
unit_run() { # MACHINE UNIT
        wait_until 300 has_ended "$@" && { on "$1" systemctl start "$2" || true; } && wait_until 300 has_ended "$@" ||
                fail "$1: $2 does not end"
}
