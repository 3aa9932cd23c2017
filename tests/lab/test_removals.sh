#!/bin/bash
# Each file, directory, unit, API object and etcd key of three masters is removed in turn. triarch puts it back, or `status` names it
# with a remedy that restores it. See tests/removals.py, which gets the options in REMOVALS. net/removals has flannel's objects.
# Level: long, untimed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
lab_enter "$@"

paths() { disk_list "$1" | cut -d' ' -f1 | LC_ALL=C sort; } # MACHINE

machines_fresh
paths host1 >"$lab_out/removals.before"
timed on host1 triarch init "${init_options[@]}"
[ "$status" = 0 ] || { cat "$log"; die "init has failed"; }
cluster_join host2
cluster_join host3

# The state of the second day: a rollout has run, and each master has a snapshot. A repair waits for the operator, who is faster.
on host1 sh -c 'triarch config show | sed "s/^etcdAutoRepair: .*/etcdAutoRepair: false/" >/root/new.yaml'
timed on host1 triarch config apply -f /root/new.yaml --yes --settle 1s
expect "a rollout ($seconds s)" exited 0
options=()
for name in "${machines[@]}"; do
        expect "a snapshot on $name" on "$name" triarch snapshot save --daily
        on "$name" rm -f /usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf # kubeadm's would replace a missing one
        cp "$TRIARCH_DEB" "$lab_state/$name/root/var/tmp/triarch.deb"
        paths "$name" | LC_ALL=C comm -13 "$lab_out/removals.before" - >"$lab_out/removals.new.$name"
        options+=(--master "$name ${machine_address[$name]} nsenter -t $(machine_pid "$name") -m -u -i -n -p -C -- env -i HOME=/root PATH=/usr/sbin:/usr/bin")
done
grep -hv '^/root' "$lab_out"/removals.new.host? >"$lab_out/removals.new"
on host1 cat /etc/triarch/config.yaml >"$lab_out/removals.yaml"
"$lab_programs/inventory" "$lab_out/removals.yaml" >"$lab_out/removals.list"
read -ra more <<<"${REMOVALS:-}"
"$lab_source/tests/removals.py" "$lab_out/removals.list" "${options[@]}" --new-files "$lab_out/removals.new" \
        --reinstall 'dpkg --force-unsafe-io -i /var/tmp/triarch.deb' "${more[@]}" || fail "not everything is put back or named"
finish
