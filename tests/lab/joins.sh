# What the tests of joins that stop half way share; sourced in the place of cluster.sh.
source "$(dirname "${BASH_SOURCE[0]}")/cluster.sh"

joinkill=/usr/lib/triarch-lab/joinkill
line=() # the arguments of the next join

# new_line [MASTER [OPTION...]]: with a token of one use.
new_line() {
        read -ra line <<<"$(join_words "$@") ${join_options[*]}"
}

# hasty_line MACHINE TIME: for a join that waits so long for a pod, and ten seconds for a learner.
hasty_line() {
        on "$1" tee /tmp/join.yaml >/dev/null <<END
apiVersion: kubeadm.k8s.io/v1beta4
kind: JoinConfiguration
controlPlane: {}
timeouts: { etcdAPICall: 10s, controlPlaneComponentHealthCheck: $2 }
END
        new_line
        line+=(--config /tmp/join.yaml)
}

steps() {
        "$lab_programs/joinkill" steps "${1:-master}"
}

# ends STATUS PATTERN MACHINE COMMAND...: or the test ends.
ends() {
        timed on "${@:3}"
        [ "$status" = "$1" ] && { [ -z "$2" ] || grep -Eq -- "$2" "$log"; } && return
        cat "$log"
        fail "${*:3:4}: status $status; wanted $1 and \"$2\""
        finish
}

# killed_at MOMENT MACHINE: see joinkill.c.
killed_at() {
        ends 137 '' "$2" "$joinkill" "$1" join "${line[@]}"
}

undo() {
        ends 0 'The join was undone' "$1" triarch join --undo
        ! grep warning "$log" || fail "--undo warns"
}

leave() { # MASTER...
        local name

        for name; do
                ends 0 '' "$name" triarch reset --force
        done
}

# Replaces host2 and host3, which are not members, by new machines for the next step.
new_joiners() {
        machine_wipe host2
        machine_wipe host3
        machine_boot host2 host3
}

# All that a join of this machine changes: its files, units, settings and addresses, and what the cluster has of it.
traces() {
        disk_list "$1" | cut -d' ' -f1-3
        on "$1" sh -c 'find /etc -type f -exec cksum {} + | sort -k3
                systemctl list-units --plain --no-legend --state=active,activating "triarch*" "kubelet*" "pod-*" "chrony*"
                sysctl net.ipv4.ip_forward net.ipv4.ip_nonlocal_bind net.ipv4.conf.all net.ipv6.conf.all.forwarding
                ip -brief address'
        etcd host1 member list
        etcd host1 get --prefix --keys-only /triarch/ | grep "learners\|$1" || true
        listed host1
        ! on host1 /usr/lib/triarch-lab/api.py GET "/api/v1/nodes/$1" >/dev/null 2>&1 || echo "a Node"
}

note_traces() {
        traces "$1" >"$lab_out/traces"
}

same_traces() {
        traces "$1" | diff "$lab_out/traces" - >"$lab_out/traces.diff"
}

# nothing_left MACHINE TEXT
nothing_left() {
        if wait_until 10 same_traces "$1"; then
                say "  ok: $2"
        else
                fail "$2: $(head -n 30 "$lab_out/traces.diff")"
                finish
        fi
}
