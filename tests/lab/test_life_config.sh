#!/bin/bash
# Configuration changes that are rolled back and one that reaches all masters, while clients in a pod keep working.
# Step of lab/setup
# Case crashes: long, untimed
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
lab_enter "$@"

crash_s=60 # half of the default settle time

# Kills each scheduler with the new flag when it has run for crash_s, until the flag is gone again.
crash_late() { # MASTER
        local pid

        poll 400 has_flag kube-scheduler --v=3 "$1" || return
        while on "$1" grep -qs -e --v=3 /etc/kubernetes/manifests/kube-scheduler.yaml; do
                ! pid=$(on "$1" pgrep --older "$crash_s" -f '^[^ ]*kube-scheduler .*--v=3') || on "$1" kill -KILL "$pid"
                sleep 0.5
        done
}

apply_with_crash_on() { # MASTER
        local crashing

        crash_late "$1" &
        crashing=$!
        edit host1 'argument("scheduler", "v", "3")'
        shown=6 run host1 config apply -f /root/F --yes
        kill "$crashing" 2>/dev/null || true
}

# The kubelet's probe must be rejected for 30 seconds, which is too long for CI.
fail_a_probe() {
        on host1 mkdir -p /root/patches
        on host1 tee /root/patches/kube-apiserver.yaml >/dev/null \
                <<<'spec: {containers: [{name: kube-apiserver, readinessProbe: {httpGet: {path: /metrics}}}]}'
        edit host1 'init["patches"] = {"directory": "/root/patches"}'
        shown=1 run host1 config apply -f /root/F "${quickly[@]}"
        expect "an API server that fails the kubelet's probe is rolled back" exited 1 "on host1: .*readinessProbe .*/metrics.* HTTP 403"
        expect "all files are as they were" [ "$(files_of "${machines[@]}")" = "$files" ]
        expect "nothing restarted on the other masters" [ "$(processes_of host2 host3)" = "$processes" ]
}

crash_on_each() {
        local second

        apply_with_crash_on host1
        expect "a scheduler that crashes after $crash_s s fails the canary" exited 1 "on host1: kube-scheduler exited with status 137"
        expect "the canary is rolled back" [ "$(files_of "${machines[@]}")" = "$files" ]
        expect "nothing restarted on the other masters" [ "$(processes_of host2 host3)" = "$processes" ]

        second=$(files_of host2)
        apply_with_crash_on host2
        expect "on the second master it halts the rollout" exited 1 "on host2: kube-scheduler exited with status 137" "the rollout is halted"
        expect "the second master is rolled back" [ "$(files_of host2)" = "$second" ]
        expect "the canary keeps the change" has_flag kube-scheduler --v=3 host1
        run host1 rollout undo --settle 1s
        expect "undo rolls back the others" [ "$status $(files_of "${machines[@]}")" = "0 $files" ]
}

workload_ensure
worker_syncs_often
files=$(files_of "${machines[@]}") processes=$(processes_of host2 host3)
capture_start
probe_start 100
mark

run host1 config accept
expect "config accept finds no drift to import" exited 0 'nothing to change'

edit host1 'cluster["networking"]["serviceSubnet"] = "10.97.0.0/16"'
shown=1 run host1 config apply -f /root/F --yes
expect "an immutable field is refused with its line and the reason" exited 3 'F:[0-9]+:.*serviceSubnet .*10.97.* every Service'

edit host1 'argument("apiServer", "no-such-flag", "1")'
shown=0 run host1 config diff -f /root/F
expect "config diff shows the change once" [ "$(grep -Ec '^ .*\+ .*--no-such-flag=1' "$log")" = 1 ]
expect "for all masters" grep -q 'kube-apiserver.yaml' <(grep -A1 '^on all masters:' "$log")
expect "and the restarts and the rollback" said '^host3: restarts kube-apiserver$' '^rollback: '
timed on host1 sh -c "triarch config apply -f - ${quickly[*]} -o json </root/F >/root/events"
on host1 cat /root/events >"$lab_out/$test_name.events"
expect "a file from standard input is rolled out, with events" events_are "$lab_out/$test_name.events" \
        'len(e["steps"][0]["list"]) == 5 and e["progress"][-1]["node"] == "host1" and e["failure"] and not e["result"][0]["ok"]'
expect "an unknown flag fails with the API server's message" exited 1 "on host1: .*unknown flag.* --no-such-flag"
expect "all files are rolled back" [ "$(files_of "${machines[@]}")" = "$files" ]
run host2 rollout retry
expect "nothing is left to retry" exited 1 'failed on host1 and was rolled back'
expect "status has the reason" grep -E 'failed on host1.*no-such-flag' <(on host3 triarch status)
shown=1 run host2 logs --since 5m --grep no-such-flag kube-apiserver
expect "another master shows the failed container's log" exited 0 'host1 kube-apiserver: .*unknown flag'
expect "and the rollback kept it" on host1 grep -rq no-such-flag /var/lib/triarch/failed-logs
expect "the old API server is live again" livez "${machine_address[host1]}"
expect "nothing restarted on the other masters" [ "$(processes_of host2 host3)" = "$processes" ]

if [ "$TEST_CASE" = crashes ]; then
        fail_a_probe
        crash_on_each
fi

on host2 mkdir -p /root/files
on host2 tee /root/files/audit.yaml >/dev/null <<<$'apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: None}]'
on host2 tee /root/files/tokens.csv >/dev/null <<<"$shared_token,lab,1,system:masters"
edit host2 'agent["files"] = {"directory": "/root/files"}
argument("apiServer", "audit-policy-file", "/etc/triarch/files/audit.yaml")
argument("apiServer", "audit-log-path", "-")
argument("apiServer", "token-auth-file", "/etc/triarch/files/tokens.csv")'
{
        wait_until 60 declared 'c["progress"]'
        on host3 triarch maintenance status >"$lab_out/$test_name.status"
        on host3 triarch rollout retry --no-wait >"$lab_out/$test_name.retry"
        on host3 triarch rollout status --watch -o json >"$lab_out/$test_name.watch"
} &
watching=$!
shown=30 run host2 config apply -f /root/F "${quickly[@]}"
expect "the steps are listed, and then reached" reached_all_steps
expect "no progress line looks like a failure" looks_calm
expect "rollout status follows the rollout to its end" wait "$watching"
expect "rollout retry lets a healthy rollout continue" grep -q 'continues in the background' "$lab_out/$test_name.retry"
expect "maintenance status shows the step" grep -E '^rollout: host.: step [0-9] of 5, about .* left: ' "$lab_out/$test_name.status"
expect "--watch prints events" events_are "$lab_out/$test_name.watch" 'e["progress"][-1]["secondsLeft"] > 0 and e["result"][0]["ok"]'
expect "flags and the files that they name are applied" exited 0 'tokens.csv: added'
expect "the token is not printed" [ "$(grep -c "$shared_token" "$log" || true)" = 0 ]
expect "and not in etcd as plain text" [ "$(etcd host1 get --prefix /triarch/ | grep -ac "$shared_token" || true)" = 0 ]
expect "each API server has the audit policy" has_flag kube-apiserver --audit-policy-file=/etc/triarch/files/audit.yaml
for name in "${machines[@]}"; do
        expect "$name accepts the token" accepts_shared_token "$name"
done
expect "kubeadm-config has the flags" api_has /api/v1/namespaces/kube-system/configmaps/kubeadm-config audit-policy-file
shown=0 run host1 config undo
expect "undo first says what it would roll back" grep -E '^rolling back generation [0-9]+ to .*apiServer.extraArgs' <(head -n 1 "$log")
expect "and lists its steps before it asks" exited 3 '^5 steps, about ' 'cannot ask for confirmation'
no_gap 1000
expect_pods_undisturbed
finish
