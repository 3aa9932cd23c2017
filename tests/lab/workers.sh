# A second worker, and an application that survives the drain of either; sourced after changes.sh.
# shellcheck shell=bash disable=SC2154 # the variables of lib.sh, cluster.sh and workload.sh

second=host5

second_boot() {
        machine_wipe "$second"
        machine_boot "$second"
}

# The application gets a disruption budget that keeps one of its pods. A DaemonSet adopts the clients' pod, so that a drain leaves it.
workload_protect() {
        k create poddisruptionbudget web --selector app=web --min-available 1 >/dev/null
        k label pod clients app=clients >/dev/null
        k create -f - >/dev/null <<END
{"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": "clients"}, "spec": {
  "selector": {"matchLabels": {"app": "clients"}}, "updateStrategy": {"type": "OnDelete"},
  "template": {"metadata": {"labels": {"app": "clients"}}, "spec": {"nodeSelector": {"kubernetes.io/hostname": "$worker"},
    "containers": [{"name": "clients", "image": "lab.invalid/workload:1"}]}}}}
END
}

workload_unprotect() {
        k delete poddisruptionbudget web >/dev/null
        k delete daemonset clients --cascade=orphan >/dev/null
        k label pod clients app- >/dev/null
}

# node_is NODE REGEX: matches its row of `triarch node list`, after the name.
node_is() {
        grep -Eq "^$1 +$2" <(on "${asked:-host3}" triarch node list)
}

workers_report() {
        local name

        on "${asked:-host3}" triarch node list || true
        for name in "${machines[@]}" "$worker" "$second"; do
                machine_running "$name" || continue
                say "--- $name"
                on "$name" journalctl -q --no-pager -n 40 -u triarch-workers -u triarch-node-sync | cut -c1-300 || true
        done
}

# Drains and deletes the second worker. The application returns to the first.
second_remove() {
        shown=3 run host1 node remove "$second"
        expect "node remove drains and deletes $second" exited 0 "^$second was removed"
        machine_wipe "$second"
        expect "the other nodes are Ready, and none is cordoned" poll 60 nodes_ready "${machines[@]}" "$worker"
}
