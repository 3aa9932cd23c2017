#!/bin/bash
# `triarch cluster shutdown`: a restart of all machines, cancellations, a failed snapshot, a timeout, an admission webhook, a lost
# record, a held lock, and machines that stay on, stay off or return late.
# Level: long, timed
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/site.sh
source "$lab_dir/site.sh"
# shellcheck source=tests/lab/shutdown.sh
source "$lab_dir/shutdown.sh"
lab_enter "$@"

refusals() {
        run host1 cluster shutdown
        expect "without a terminal, it needs --yes" exited 3 'Use --yes'
        timed on host1 sh -c 'echo n | script -qec "triarch cluster shutdown" /dev/null'
        expect "on a terminal, it asks" exited 1 'Continue\?' 'nothing was changed'
        run host1 cluster shutdown --yes --timeout 90
        expect "a timeout needs a unit" exited 3 'invalid duration "90"'
        expect "no node is tainted" tainted_are
}

restart_of_all() {
        local begin

        shutdown_cluster
        site_power_off
        begin=$SECONDS
        site_power_on
        expect "the application answers with no command" wait_until 300 site_answers
        say "  after $((SECONDS - begin)) s; order: ${boot_order[*]}"
        expect_resumed
}

cancellation() {
        local output=$lab_out/$test_name.canceled running

        rm -f "$output"
        on host1 triarch cluster shutdown --yes &>"$output" &
        running=$!
        wait_until 60 grep -q '^Waiting' "$output" || fail "the shutdown does not wait for the database"
        run host2 cluster shutdown --cancel
        expect "another master cancels a running shutdown" exited 0
        ! wait "$running" || fail "the canceled command exits with 0"
        expect "the canceled command says so" grep -qx 'triarch: the shutdown was canceled' "$output"
        expect_resumed
}

failures_of_steps() {
        run host1 cluster shutdown --yes --timeout 3s
        expect "a timeout is a failure" exited 1 'the shutdown is incomplete'
        expect "status does not call that complete" status_begins host2 "Cluster is shutting down"
        timed on host1 flock /var/lib/triarch/snapshots triarch cluster shutdown --yes
        expect "the applications stop although the snapshot fails" exited 1 '^The applications have stopped' 'snapshot or its copy failed'
        run host1 maintenance pause
        run host2 cluster shutdown --cancel
        expect "the operator's pause outlasts the shutdown" told 's["paused"]'
        run host1 maintenance resume
        expect_resumed
}

# A recovery keeps the Nodes, but none of triarch's keys.
webhook_and_lost_record() {
        local other

        k rollout status deployment web --timeout 120s >/dev/null
        k create -f - >/dev/null <<END
{"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration", "metadata": {"name": "web"},
 "webhooks": [{"name": "web.lab.invalid", "sideEffects": "None", "admissionReviewVersions": ["v1"],
               "clientConfig": {"service": {"namespace": "default", "name": "web"}}}]}
END
        on host2 triarch cluster shutdown --yes >/dev/null &
        other=$!
        run host1 cluster shutdown --yes
        expect "the pods of a webhook keep running" exited 0 'default/web-.* serves an admission webhook'
        expect "a second master can run the command at the same time" wait "$other"
        expect "two shutdown snapshots are kept" [ "$(on host1 ls /var/lib/triarch/snapshots | grep -c -e -shutdown-)" = 2 ]
        k delete validatingwebhookconfiguration web >/dev/null
        etcd host1 del /triarch/declared/shutdown >/dev/null
        expect_resumed
}

# host1 and host3 stay on, host2 is dead with the lock, and the worker restarts.
partial_restart() {
        cluster_settle
        run host2 maintenance begin
        machine_kill host2
        shown=8 run host1 cluster shutdown --yes --timeout 90s
        expect "neither a dead master nor its lock blocks the shutdown" exited 0 'warning: host2 holds the maintenance lock'
        machine_kill "$worker"
        ip link delete "vb-$worker" 2>/dev/null || true
        machine_boot "$worker"
        expect "the first node that is back waits for the others" poll 90 status_begins host1 "Cluster is starting after a shutdown: 1 of"
        expect "then the application starts without them" poll 300 site_answers
        expect "only the dead master keeps its taint" tainted_are host2
        machine_boot host2
        expect_resumed
}

site_create
shutdown_prepare
for scenario in refusals restart_of_all cancellation failures_of_steps webhook_and_lost_record partial_restart; do
        say "${scenario//_/ }"
        "$scenario"
done
finish
