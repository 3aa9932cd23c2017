# The active scheduler and controller manager (leaders.py); sourced after workload.sh.
# shellcheck shell=bash disable=SC2154 # the variables of lib.sh

leaders_log=$lab_state/leaders
elected=(kube-controller-manager kube-scheduler)

leader_of() { # COMPONENT
        awk -v name="$1" '$2 == name { if ($5 == "begins") active[$4] = $3; else delete active[$4] }
                END { for (pid in active) print active[pid] }' "$leaders_log"
}

has_leaders() { # [MASTER]
        local component

        for component in "${elected[@]}"; do
                [[ $(leader_of "$component") =~ ^${1:-host[0-9]}$ ]] || return 1
        done
}

# The observer has a real-time priority, because an exit that it notices late would look like an overlap.
leaders_start() {
        chrt --rr 1 python3 -B "$lab_dir/leaders.py" watch "$lab_state" >"$leaders_log" &
        leaders_pid=$!
        wait_until 60 has_leaders || die "the observer finds no active scheduler and controller manager"
}

# Prints the changes of the leaders, and fails if two were ever active at once, or if the observer has failed.
leaders_end() { # [--faults]
        kill "$leaders_pid" && "$lab_dir/leaders.py" check "$leaders_log" "$@"
}

runs_program() { # MASTER PROGRAM
        local pid

        pid=$(machine_pid "$1") && pgrep --ns "$pid" --nslist net -x "${2:0:15}" >/dev/null
}

signal_program() { # MASTER SIGNAL PROGRAM
        local pid

        pid=$(machine_pid "$1") || return 0
        pkill "-$2" --ns "$pid" --nslist net -x "${3:0:15}" || true
}

# Kills the leaders on the other masters, and lets only this one compete. Their kubelets are frozen meanwhile, because a new process
# would win.
move_leases() { # MASTER
        local component name from frozen=() pair status=0

        wait_until 60 has_leaders || return
        for component in "${elected[@]}"; do
                from=$(leader_of "$component")
                [ "$from" != "$1" ] || continue
                frozen+=("$from kubelet")
                signal_program "$from" STOP kubelet
                for name in $(other_masters "$1"); do
                        frozen+=("$name $component")
                        signal_program "$name" STOP "$component"
                done
                signal_program "$from" KILL "$component"
                k -n kube-system patch lease "$component" --type merge -p '{"spec": {"holderIdentity": ""}}' >/dev/null || status=1
        done
        wait_until 20 has_leaders "$1" || status=1
        for pair in "${frozen[@]}"; do
                signal_program "${pair% *}" CONT "${pair#* }"
        done
        return $status
}

# Each master has an instance that has begun to poll.
all_compete() {
        local name component newest

        for name in "${machines[@]}"; do
                for component in "${elected[@]}"; do
                        runs_program "$name" "$component" || return 1
                        newest=$(printf '%s\n' "$lab_state/$name/root/var/log/pods/kube-system_$component"-*/*/*.log | sort -V | tail -n 1)
                        grep -qi 'attempting to acquire' "$newest" || return 1
                done
        done
}

# A restart of the kubelet ends its back-off, which grows with each process that move_leases kills.
await_candidates() {
        local name

        ! wait_until 8 all_compete 2>/dev/null || return 0
        for name in "${machines[@]}"; do
                { runs_program "$name" kube-scheduler && runs_program "$name" kube-controller-manager; } || on "$name" systemctl restart kubelet
        done
        wait_until 120 all_compete || die "a master lacks a scheduler or controller manager"
}

# Gives a master etcd's leadership and both Leases.
give_roles() { # MASTER
        await_candidates
        poll 60 move_leases "$1" || die "$1 does not get the Leases"
        await_candidates
        poll 60 move_etcd_leader "$1" || die "$1 does not become etcd's leader"
}

last_shutdown_of() { # MASTER
        on "$1" journalctl -q -b -1 -u triarch-node-shutdown -o short-precise
}

# The scheduler may release its Lease itself.
has_handed_over() { # COMMAND...: prints the log
        local text

        text=$("$@") && say "$text" && [[ $text == *"transferred the etcd leadership to "*"released the Lease of kube-controller-manager"* ]]
}
