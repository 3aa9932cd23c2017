#!/bin/bash
# Each file, directory, unit, API object and etcd key of three masters and a worker is removed in turn. triarch puts it back, or `status` names it
# with a remedy that restores it. See tests/removals.py, which gets the options in REMOVALS. net/removals has flannel's objects.
# Level: long, untimed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/product.sh
source "$lab_dir/product.sh"
lab_enter "$@"

paths() { disk_list "$1" | cut -d' ' -f1 | LC_ALL=C sort; } # MACHINE
describe() { echo "$1 ${machine_address[$1]} nsenter -t $(machine_pid "$1") -m -u -i -n -p -C -- env -i HOME=/root PATH=/usr/sbin:/usr/bin"; } # MACHINE
kubeadm_drop_in=/usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf # it would replace a missing one of triarch

machines_fresh "${machines[@]}" "$worker"
install_libnftables "${machines[@]}"
paths host1 >"$lab_out/removals.before"
timed on host1 triarch init "${init_options[@]}" --service-addresses "$product_address"
[ "$status" = 0 ] || { cat "$log"; die "init has failed"; }
cluster_join host2
cluster_join host3
worker_join

# The state of the second day: a rollout has run, and each master has a snapshot. A repair waits for the operator, who is faster.
echo '{apiVersion: v1, kind: ConfigMap, metadata: {name: site}}' >"$lab_state/host1/root/root/site.yaml"
on host1 sh -c 'triarch config show | sed "/^# generation/d; s|^etcdAutoRepair: .*|etcdAutoRepair: false\nmanifests: [/root/site.yaml]|" >/root/new.yaml'
archive_give host1 lab.invalid/late/workload:1 /root/late.tar
cp "$lab_state"/host{1,2}/root/root/late.tar
apply='triarch config apply -f /root/new.yaml --yes --settle 1s' add='triarch images add /root/late.tar'
timed on host1 sh -c "$apply && $add"
expect "a rollout with manifests, and an added image ($seconds s)" exited 0
paths "$worker" | LC_ALL=C comm -13 "$lab_out/removals.before" - | grep -v '^/root' >"$lab_out/removals.worker"
on "$worker" rm -f $kubeadm_drop_in
options=(--complete 'triarch config apply' "$apply" --complete 'triarch images add FILE' "$add")
options+=(--worker "$(describe "$worker")" --worker-files "$lab_out/removals.worker")
for name in "${machines[@]}"; do
        expect "a snapshot on $name" on "$name" triarch snapshot save --daily
        on "$name" rm -f $kubeadm_drop_in
        cp "$TRIARCH_DEB" "$lab_state/$name/root/var/tmp/triarch.deb"
        paths "$name" | LC_ALL=C comm -13 "$lab_out/removals.before" - >"$lab_out/removals.new.$name"
        options+=(--master "$(describe "$name")")
done
grep -hv '^/root' "$lab_out"/removals.new.host? >"$lab_out/removals.new"
on host1 cat /etc/triarch/config.yaml >"$lab_out/removals.yaml"
"$lab_programs/inventory" "$lab_out/removals.yaml" >"$lab_out/removals.list"
read -ra more <<<"${REMOVALS:-}"
"$lab_source/tests/removals.py" "$lab_out/removals.list" "${options[@]}" --new-files "$lab_out/removals.new" \
        --reinstall 'dpkg --force-unsafe-io -i /var/tmp/triarch.deb' "${more[@]}" || fail "not everything is put back or named"
finish
