#!/bin/bash
# The last release starts a configuration change, and the masters get this version's package while it rolls out.
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
lab_enter "$@"
flavor=upgraded

# Sets `busy` to a master that has not been upgraded and is verifying its restarted API server.
find_busy() {
        for busy in "${old_masters[@]}"; do
                ! in_step "$busy" kube-apiserver proving || return 0
        done
        return 1
}

upgrade() { # MASTER
        install_triarch "$1" "$TRIARCH_DEB" apt-get install -y
        mapfile -t old_masters < <(printf '%s\n' "${old_masters[@]}" | grep -vx "$1" || true)
}

released=$("$lab_dir/released" latest) || exit $?
machines_fresh
for name in "${machines[@]}"; do
        install_triarch "$name" "$released" dpkg -i
done
timed on host1 triarch init "${init_options[@]}"
[ "$status" = 0 ] || { cat "$log"; die "init of the last release ended with $status"; }
cluster_join host2
cluster_join host3
cluster_settle
old_masters=("${machines[@]}")
capture_start
probe_start 50
mark

edit host1 'argument("apiServer", "event-ttl", "2h")'
run host1 config apply -f /root/F --yes --no-wait --settle 10s
expect "the release starts the change" exited 0
for position in first second; do
        wait_until 300 find_busy || die "no $position master reaches its step"
        say "  $busy, the $position master, is upgraded in the middle of its step"
        upgrade "$busy"
done
# The last master still runs the release, and continues from a record that this version wrote.
wait_until 300 find_busy || die "the last master does not reach its step"
expect "the rollout completes with both versions" poll 300 declared 'not c.get("wanted")'
expect "every API server has the flag" has_flag kube-apiserver --event-ttl=2h
upgrade "$busy"
cluster_settle

shown=12 run host2 config diff
expect "this version finds no drift" exited 0
run host2 config undo "${quickly[@]}"
expect "this version rolls back the release's change" exited 0
expect "no API server has the flag" lacks_flag kube-apiserver --event-ttl
cluster_settle
no_gap 1000
finish
