#!/bin/bash
# A node that reboots leaves its Services, and then stops its pods in order. The demo has the plain case for the worker.
# Level: long, timed
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/outage.sh
source "$lab_dir/outage.sh"
# shellcheck source=tests/lab/damage.sh
source "$lab_dir/damage.sh"
lab_enter "$@"

shop_address=172.18.0.240
unit=triarch-node-shutdown
in_order="preStop SIGTERM exit sidecar"

create_cluster() {
        machines_fresh "${machines[@]}" "$worker"
        install_libnftables "${machines[@]}"
        on host1 triarch init "${init_options[@]}" --service-addresses "$shop_address"
        cluster_join host2
        cluster_join host3
        worker_join
        k apply -f /root/lab/shop.yaml
} >/dev/null

last_shutdown() { # NODE
        on "$1" journalctl -q -b -1 -u "$unit" -o short-unix
}

# Prints the whole seconds that the last shutdown has added to the pods' own time.
added_seconds() { # NODE
        last_shutdown "$1" | awk '/Stopping triarch/ { sum = -$1 } /Stopped triarch/ { sum += $1 } / containers in / { sum -= $(NF - 1) }
                END { print int(sum + 0.999) }'
}

# A master's handover takes about a second, and at most 11 s if the other masters stop too.
allowed_seconds() { # NODE HANDOVER_S
        if [ "$1" = "$worker" ]; then echo 5; else echo $((5 + $2)); fi
}

is_unmarked() {
        timed k get nodes -o 'jsonpath={..annotations}'
        exited 0 && ! said 'triarch.dev/(withdrawn|shutting-down)'
}

pod_names() {
        k get pods -l 'app in (shop, slow)' -o name
}

# Prints the HTTP status of a dry run with the worker's credentials.
announce_as_worker() { # NODE
        on_client curl -s -o /dev/null -w '%{http_code}' --cacert "$cluster_ca" -X PATCH -H 'Content-Type: application/merge-patch+json' \
                --cert "$lab_state/$worker/root$(on "$worker" realpath /var/lib/kubelet/pki/kubelet-client-current.pem)" \
                -d '{"metadata": {"annotations": {"triarch.dev/shutting-down": "now"}}}' "https://$vip:6443/api/v1/nodes/$1/status?dryRun=All"
}

restarts_withdraw_nothing() {
        local name

        slow_pods_start
        for name in "$worker" host2; do
                on "$name" systemctl restart kubelet containerd "$unit"
                expect "a restart of the units on $name stops no pod" [ -z "$(slow_pod_events "$name")" ]
        done
        expect "and announces nothing" is_unmarked
        expect "a kubelet may announce its own shutdown" [ "$(announce_as_worker "$worker")" = 200 ]
        expect "but not that of another node" [ "$(announce_as_worker host2)" = 403 ]
}

reboot_under_clients() { # NODE [COMMAND...]
        local before

        before=$(pod_names)
        outage_reboot "$@"
        expect "all requests succeed after the reboot of $1" outage_watch 0
        outage_report
        outage_end >/dev/null
        last_shutdown "$1"
        expect "no new connection failed" [ "${outage_totals[failed]}" = 0 ]
        expect "no DNS lookup failed" [ "${outage_totals[lookups_failed]}" = 0 ]
        expect "the slow pod stopped in order: $(slow_pod_events "$1")" [ "$(slow_pod_events "$1")" = "$in_order" ]
        expect "triarch added at most 5 s, and the handover" [ "$(added_seconds "$1")" -le "$(allowed_seconds "$1" 2)" ]
        expect "the same pods are ready again" poll 60 slow_pods_are_ready
        expect "and no other" [ "$(pod_names)" = "$before" ]
}

# Without the API, the runtime does not tell which container is a sidecar.
has_stopped_without_api() { # NODE
        [ "$(slow_pod_events "$1" | sed 's/sidecar \| sidecar//')" = "preStop SIGTERM exit" ]
}

reboot_without_api() {
        slow_pods_start
        ip link set "vb-$worker" down
        machine_reboot "$worker"
        last_shutdown "$worker"
        expect "without the API, the slow pod still gets its time" has_stopped_without_api "$worker"
        expect "and triarch adds at most 5 s" [ "$(added_seconds "$worker")" -le 5 ]
        shop_settle
}

reboot_all_together() {
        local name pids=()

        slow_pods_start
        for name in "${machines[@]}" "$worker"; do
                machine_reboot "$name" &
                pids+=($!)
        done
        wait "${pids[@]}"
        for name in "${machines[@]}" "$worker"; do
                expect "when all nodes stop together, the slow pod of $name gets its time" has_stopped_without_api "$name"
                expect "and triarch adds at most 5 s, and the handover" [ "$(added_seconds "$name")" -le "$(allowed_seconds "$name" 11)" ]
        done
        cluster_settle 180
        shop_settle
        expect "the masters remove all annotations" poll 120 is_unmarked
}

failover_is_off_on_worker() {
        on "$worker" sh -c 'systemctl start triarch-node-sync && ! test -e /var/lib/triarch/node/failover-enabled'
}

# logind allows less than that period, as it does with the package unattended-upgrades. The kubelet then stops no pod.
kubelet_grace_period_changes_nothing() {
        local config=/var/lib/kubelet/config.yaml limit=/etc/systemd/logind.conf.d/unattended-upgrades-logind-maxdelay.conf

        printf '[Login]\nInhibitDelayMaxSec=30\n' | on "$worker" install -D -m 0644 /dev/stdin "$limit"
        on "$worker" sh -c "cp $config /root/kubelet.yaml && echo 'shutdownGracePeriod: 60s' >>$config && systemctl restart kubelet"
        reboot_under_clients "$worker"
        on "$worker" sh -c "cp /root/kubelet.yaml $config && rm $limit && systemctl restart kubelet"
}

# The master's slow pod keeps its etcd member running for 15 s.
reboot_holds_up_defragmentation() {
        local reboot

        poll 240 lock_is_free host1 || die "the earlier maintenance does not end"
        slow_pods_start
        machine_reboot host3 &
        reboot=$!
        wait_until 30 on host3 grep -q SIGTERM /var/log/slow/events || die "host3 does not stop its pods"
        expect "the other masters know of the shutdown" grep -F '["host3"]' <(on host1 triarch status -o json | tr -d ' \n' | grep -o '"shuttingDown":[^]]*]')
        run host1 maintenance defragment
        wait $reboot
        expect "a defragmentation waits for a master that shuts down" said 'host3 is shutting down'
        expect "and then completes" exited 0
        cluster_settle 180
        shop_settle
}

report_mode_leaves_it_to_systemd() {
        on host1 sh -c "triarch config show | sed 's/^nodeFailover: .*/nodeFailover: report/' >/root/report.yaml"
        run host1 config apply -f /root/report.yaml --yes
        expect "the mode changes to report, as in an adopted cluster" exited 0
        expect "the worker learns that" poll 120 failover_is_off_on_worker
        slow_pods_start
        machine_reboot "$worker"
        expect "its shutdown is then left to systemd" omits preStop slow_pod_events "$worker"
}

[ -n "${LAB_HAS_CLUSTER:-}" ] || create_cluster
shop_settle
restarts_withdraw_nothing
reboot_under_clients "$worker"
reboot_under_clients "$(shop_address_holder)"
cluster_settle 120
reboot_under_clients "$(vip_holders)" triarch maintenance run --
cluster_settle 180
reboot_without_api
reboot_all_together
reboot_holds_up_defragmentation
kubelet_grace_period_changes_nothing
report_mode_leaves_it_to_systemd
finish
