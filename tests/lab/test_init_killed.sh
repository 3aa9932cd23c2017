#!/bin/bash
# init is killed at several moments and repeated: it completes, and reset takes the machine back.
# Level: long, timed
source "$(dirname "$0")/cluster.sh"
lab_enter "$@"
use_podrunner

# What init says last before it is killed.
moments=('created .*/etcd/ca\.crt' 'starting kubelet' 'created ClusterRole ')
[ "${TEST_LONG:-0}" != 1 ] || moments+=('created /etc/modules-load' 'created .*/kubelet\.conf' 'created .*/etcd\.yaml' 'starting triarch-agent' 'created .*kube-flannel-cfg')

# Mode and kind of everything, but for what the units' absence leaves in directories of systemd.
before_init() {
        disk_list host1 | grep -v '^/var/lib/triarch d\|^/etc/systemd/system' | cut -d' ' -f1-3
}

bare_ensure
before_init >"$lab_out/before"
for moment in "${moments[@]}"; do
        interrupt "$moment" triarch_kill host1 init "${init_options[@]}" -v || fail "init ended before it said $moment"
        timed on host1 triarch init "${init_options[@]}"
        say "  killed after \"$reached\"; repeated: $seconds s, status $status"
        [ "$status" = 0 ] || { cat "$log"; fail "the repeated init"; finish; }
        cluster_settle 120 host1
        timed on host1 triarch reset --force
        [ "$status" = 0 ] || fail "reset: status $status: $(cat "$log")"
        before_init >"$lab_out/after"
        diff "$lab_out/before" "$lab_out/after" >"$lab_out/reset.diff" || fail "reset left: $(head -20 "$lab_out/reset.diff")"
done
finish
