#!/bin/bash
# `config apply` switches a running master and its worker to the hardened profile, and `config undo` switches them back.
# test_bundle.sh has a cluster that is hardened from its start.
# Level: long, timed
# Frugal
# shellcheck source=tests/lab/hardened.sh
source "$(dirname "$0")/hardened.sh"
lab_enter "$@"

# A pod with a join token would connect from the address of its node in the same way.
rejoin_from_known_address() {
        local words

        on "$worker" triarch reset --force >/dev/null
        record_owner '"host1"'
        read -ra words <<<"$(join_words host1 --worker)"
        run "$worker" join "${words[@]}"
        expect "a worker cannot join from the address of a live node" said "address ${machine_address[$worker]} belongs to the node host1"
        record_owner '"deleted"'
        worker_join
        expect "the address of a deleted node is free" poll 120 kubelet_is_verified host1 "$worker"
}

use_profile default
plain_secrets=yes small_cluster 'kubeletServingCertificates: unmanaged'
worker_syncs_often
k create secret generic before-switch --from-literal "key=$plain_text" >/dev/null
k run privileged --image lab.invalid/workload:1 --privileged -- serve >/dev/null
edit host1 "agent['profile'] = 'hardened'; agent['kubeletServingCertificates'] = 'verified'"
shown=12 run host1 config apply -f /root/F "${quickly[@]}"
expect "the switch needs the worker's address" exited 2 "node approve $worker"
expect "the preview lists the privileged pod" said 'would reject pod default/privileged: privileged'
shown=5 run host1 node approve "$worker" --yes
expect "node approve succeeds" exited 0 "${machine_address[$worker]}"
shown=60 run host1 config apply -f /root/F "${quickly[@]}"
expect "the switch succeeds" exited 0
expect "the steps are listed, and then reached" reached_all_steps
expect "only one of them restarts etcd" [ "$(grep -Ec '^ +[0-9]+\. .* update etcd' "$log")" = 1 ]
exited 0 || { approver_report host1; finish; }
profile=hardened
expect_hardened host1
expect "an existing Secret is encrypted too" is_encrypted host1 before-switch
expect "the privileged pod keeps running" k exec privileged -- echo hello
rejoin_from_known_address

shown=30 run host1 config undo "${quickly[@]}"
expect "the switch back succeeds" exited 0
expect "the API server no longer verifies kubelets" lacks_flag kube-apiserver --kubelet-certificate-authority=
expect "kubectl logs still works" poll 60 has_logs "$worker"
expect "the approver has stopped" [ "$(on host1 systemctl is-active triarch-approver || true)" = inactive ]
expect "the kubelet's own certificate is monitored again" on host1 test ! -L /var/lib/kubelet/pki/kubelet-server-current.pem
expect "Secrets stay encrypted" is_encrypted host1 before-switch
finish
