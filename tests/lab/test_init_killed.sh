#!/bin/bash
# init is killed after it has started the kubelet. The repeated command completes, and reset restores the machine.
# unit/init_faults kills it while it writes files.
# Level: long, timed
source "$(dirname "$0")/cluster.sh"
lab_enter "$@"
use_podrunner

# Mode and kind of everything, but for what the units' absence leaves in directories of systemd.
before_init() {
        disk_list host1 | grep -v '^/var/lib/triarch d\|^/etc/systemd/system' | cut -d' ' -f1-3
}

machines_fresh host1
before_init >"$lab_out/before"
for moment in 'starting kubelet' 'created ClusterRole '; do
        interrupt "$moment" triarch_kill host1 init "${init_options[@]}" -v || fail "init ended before it said $moment"
done
expect "the repeated init succeeds" on host1 triarch init "${init_options[@]}"
cluster_settle 120 host1
expect "reset succeeds" on host1 triarch reset --force --discard-all
expect "and leaves nothing" diff "$lab_out/before" <(before_init)
finish
