#!/bin/bash
# init and join name a kubelet, a static pod or an add-on that keeps exiting, and their advice leads to a working cluster.
# Level: long, timed
# Frugal
# shellcheck disable=SC2154 # the variables of cluster.sh
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
lab_enter "$@"

step() { # TEXT STATUS PATTERN MACHINE ARGUMENT...: ends the test unless triarch exits with that status and output
        timed on "$4" triarch "${@:5}"
        exited "$2" "$3" || { cat "$log"; fail "$1: status $status"; finish; }
        say "  ok: $1 ($seconds s): $(grep -E -m 1 -- "$3" "$log")"
}

break_kubelet() {
        on "$1" sed -i 's/^KUBELET_EXTRA_ARGS=/&--no-such-flag /' /etc/default/kubelet
}

repair_kubelet() {
        on "$1" sed -i 's/--no-such-flag //' /etc/default/kubelet
        on "$1" systemctl restart kubelet
}

status_says() {
        timed on host1 triarch status
        exited 0 "$@"
}

kubelet_error='^triarch: the kubelet keeps exiting: .*no-such-flag'

machines_fresh
break_kubelet host1
step "init names the kubelet's error" 1 "$kubelet_error" host1 init "${init_options[@]}"

on host1 systemd-run --quiet --unit occupy-port python3 -c '
import socket
server = socket.create_server(("127.0.0.1", 10259))
while True:
    server.accept()[0].close()'
wait_until 30 on host1 bash -c ': </dev/tcp/127.0.0.1/10259' || die "the scheduler's port is not occupied"
repair_kubelet host1
step "init takes another option, and names the scheduler's error" 1 '^triarch: kube-scheduler keeps exiting with status.*address already in use' \
        host1 init "${init_options[@]}" --ignore-preflight-errors Port-10259
on host1 systemctl stop occupy-port
on host1 systemctl restart kubelet
step "the earlier exits do not fail the next init" 0 '^\[wait-addons\] kube-proxy is' host1 init "${init_options[@]}"
cluster_settle 120 host1

on host1 kubectl --kubeconfig /etc/kubernetes/admin.conf -n kube-system patch daemonset kube-proxy --type json \
        -p '[{"op": "add", "path": "/spec/template/spec/containers/0/command/-", "value": "--no-such-flag"}]'
expect "status names the add-on and its error" poll 120 status_says 'needs attention' '^add-on +kube-proxy is failing.*CrashLoopBackOff.*no-such-flag'
sed 's/^/    /' "$log"
expect "so does init" poll 60 on host1 sh -c 'triarch init phase wait-addons 2>&1 | grep "warning: the add-on kube-proxy is failing"'

break_kubelet host3
read -ra words <<<"$(join_words host1 --worker)"
step "a worker's join names the kubelet's error" 1 "$kubelet_error" host3 join "${words[@]}"
repair_kubelet host3
step "and resumes" 0 'is now a worker' host3 join "${words[@]}"

break_kubelet host2
read -ra words <<<"$(join_words host1)"
step "a master's join names the kubelet's error" 1 "$kubelet_error" host2 join "${words[@]}"
repair_kubelet host2
step "and resumes with other options" 0 'is now a master' host2 join --ignore-preflight-errors Mem --skip-phases host/time
finish
