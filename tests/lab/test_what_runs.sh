#!/bin/bash
# A rollout is verified by what the real kubelet runs: not with a second manifest, and not if the kubelet reads another directory.
# A kubelet that has not reached the API blocks neither a step nor its rollback.
# Level: long, untimed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
lab_enter "$@"

manifests=/etc/kubernetes/manifests
manifest=$manifests/kube-apiserver.yaml

apply() {
        edit host1 'argument("apiServer", "max-requests-inflight", "401")'
        shown=4 run host1 config apply -f /root/F "${quickly[@]}"
}

is_healthy() {
        on host1 triarch status --check >/dev/null && livez "${machine_address[host1]}"
}

restart_kubelet() { # FLAG
        sed "/^KUBELET_EXTRA_ARGS=/s|\$| $1|" "$lab_dir/node/kubelet.default" | on host1 tee /etc/default/kubelet >/dev/null
        on host1 systemctl restart kubelet
        expect "the master is healthy" poll 120 is_healthy
}

cluster_make host1
files=$(files_of host1)
on host1 cp -a $manifests /root/old

on host1 cp $manifest $manifest.bak
apply
expect "a rollout does not start beside a copy" said 'kube-apiserver.yaml.bak is a second manifest'
expect "and the command fails" [ "$status" != 0 ]
# The kubelet would stop the pod until its next scan.
on host1 sh -c "systemctl stop kubelet && rm $manifest.bak"

restart_kubelet --pod-manifest-path=/root/old
apply
expect "a new container with the old flags fails the step" exited 1 'does not match its manifest: .*--max-requests-inflight'
expect "and the file is rolled back" [ "$(files_of host1)" = "$files" ]
restart_kubelet ""

apply
expect "the change succeeds once the kubelet runs it" exited 0
expect "and the API server has the flag" has_flag kube-apiserver --max-requests-inflight=401 host1

# Only this process of the kubelet lacks the API. The next one lacks it because the new API server crashes.
files=$(files_of host1)
on host1 sh -c "sed 's|server: .*|server: https://127.0.0.1:1|' /etc/kubernetes/kubelet.conf >/root/unreachable.conf"
restart_kubelet --kubeconfig=/root/unreachable.conf
on host1 tee /etc/default/kubelet <"$lab_dir/node/kubelet.default" >/dev/null
edit host1 'argument("apiServer", "no-such-flag", "1"); argument("apiServer", "shutdown-delay-duration", "1s")'
shown=4 run host1 config apply -f /root/F "${quickly[@]}"
expect "a kubelet that has not reached the API starts the new pod" exited 1 'kube-apiserver exited with status.*no-such-flag'
expect "and the old one after the rollback" poll 60 is_healthy
expect "whose file is back" [ "$(files_of host1)" = "$files" ]
expect "the kubelet was restarted for both" [ "$(on host1 journalctl -u triarch-upkeep | grep -c 'restarting the kubelet')" -ge 2 ]

scheduler=$manifests/kube-scheduler.yaml
on host1 timeout 120 sh -c "until grep -qs -e --v=3 $scheduler; do sleep 0.1; done; cp /root/old/kube-scheduler.yaml $scheduler~" &
edit host1 'argument("scheduler", "v", "3")'
shown=4 run host1 config apply -f /root/F "${quickly[@]}"
expect "a copy that appears during the step fails it" exited 1 'kube-scheduler.yaml~ is a second manifest'
finish
