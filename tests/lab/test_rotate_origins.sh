#!/bin/bash
# Clusters of other origins rotate all keys: one that kubeadm made and triarch adopted, one with the CAs of the oldest release,
# one with a witness, and a hardened one. They also cover `kubeadm certs renew` in the middle, --same-key, a snapshot from
# before the rotation, and undo.
# Each run has one of the four, selected by TEST_SEED.
# Level: long, timed
# Frugal
# shellcheck source=tests/lab/hardened.sh
source "$(dirname "$0")/hardened.sh"
lab_enter "$@"
# shellcheck source=tests/lab/kubeadm.sh
source "$lab_dir/kubeadm.sh"
# shellcheck source=tests/lab/rotation.sh
source "$lab_dir/rotation.sh"

begin_rotation() {
        worker_syncs_often
        poll 60 k get serviceaccount default
        old_pod_start
        steal_disk host1
        run host1 snapshot save /root/before-rotation
        shown=4 rotate host1 "${quickly[@]}"
        exited 0 'the new keys issue' || give_up "the rotation reaches the issue stage"
        issue_log=$log
        expect "kubectl logs works with the old kubeconfig" poll 60 old_kubeconfig_works
}

expect_finished() {
        expect_thief_refused
        expect "the pod that read ca.crt only at its start is served" poll 120 old_pod_is_served
        expect "both nodes are Ready" poll 90 nodes_ready host1 "$worker"
}

finish_rotation() {
        shown=4 rotate host1 finish --force "${quickly[@]}"
        exited 0 'only the current keys are accepted' || give_up "finish succeeds"
        expect_finished
        run host1 config diff
        expect "config diff finds no drift" exited 0 'nothing to change'
}

ca_field() { # MACHINE OPTION
        openssl x509 -noout "$2" -in "$lab_state/$1/root$pki/ca.crt"
}

part_adopted() {
        local key ends

        machines_fresh host1 "$worker"
        kubeadm_cluster
        run host1 adopt
        exited 0 || give_up "host1 is adopted"
        run "$worker" node enable
        begin_rotation
        on host1 kubeadm certs renew all >/dev/null || fail "kubeadm renews the certificates"
        expect "triarch adds the cross certificate that kubeadm has removed" wait_until 60 has_cross host1
        expect "etcd accepts its clients again within seconds" wait_until 15 etcd host1 --command-timeout 1s --dial-timeout 1s member list
        expect "the old kubeconfig works again" poll 90 old_kubeconfig_works
        finish_rotation
        expect "kubeadm upgrade plan accepts the cluster" poll 60 kubeadm_accepts host1

        key=$(ca_field host1 -pubkey) ends=$(ca_field host1 -enddate)
        shown=100 rotate host1 --same-key "${quickly[@]}"
        exited 0 || give_up "--same-key succeeds"
        expect "the CA has the same key" [ "$(ca_field host1 -pubkey)" = "$key" ]
        expect "and expires later" [ "$(ca_field host1 -enddate)" != "$ends" ]
        expect "the worker has it too" [ "$(ca_field "$worker" -enddate)" = "$(ca_field host1 -enddate)" ]
        shown=20 rotate host1 status
        expect "status lists the pods with the previous certificate" exited 0 '^cluster +extended ' '^    default/old-client$'
        expect_finished
}

publishes_only_own_ca() {
        local own

        own=$(on host1 cat "$pki/ca.crt")
        [ "$(k -n kube-system get configmap extension-apiserver-authentication -o 'jsonpath={.data.client-ca-file}')" = "$own" ] &&
                [ "$(k get configmap kube-root-ca.crt -o 'jsonpath={.data.ca\.crt}')" = "$own" ] &&
                [[ $(k -n kube-public get configmap cluster-info -o 'jsonpath={.data.kubeconfig}') == *"$(base64 -w0 <<<"$own")"* ]]
}

cluster_of() { # SNAPSHOT
        on host1 triarch snapshot check "$1" -o json | grep -o '"cluster": *"[0-9a-f]*"' || echo "none in $1"
}

part_released() {
        local root=$lab_state/host1/root

        machines_fresh host1 "$worker"
        # The sample's other files have the addresses of another network. net/rotate_ca uses all of them.
        tar --zstd -xf "$lab_dir/../samples/eda9edc7/files.tar.zst" -C "$root" --strip-components 2 \
                "./default$pki"/{{ca,front-proxy-ca,etcd/ca}.{crt,key},sa.{key,pub}}
        run host1 init "${init_options[@]}"
        exited 0 || give_up "init accepts the CAs of the oldest release"
        on host1 rm -f /var/lib/triarch/generated-keys # which that release did not write
        cluster_settle
        worker_join
        begin_rotation
        expect "the rollout's snapshot has the cluster's original ID" \
                [ "$(cluster_of "$(sed -n 's/.*with the new keys is \(.*\) on host1$/\1/p' "$issue_log")")" = "$(cluster_of /root/before-rotation)" ]
        finish_rotation

        shown=12 run host1 recover --from /root/before-rotation --go-back
        exited 0 || give_up "recover accepts a snapshot from before the rotation"
        cluster_settle
        on "$worker" systemctl restart kubelet # as the manual says
        on host1 triarch upkeep resume
        expect "the keys stay rotated" poll 60 at_stage finished
        expect "no object has the old CA" poll 90 publishes_only_own_ca
        expect "the worker has the current CA" poll 120 workers_synced
        expect_finished
        expect "a new worker joins" worker_rejoins
}

worker_rejoins() {
        k delete node "$worker" && worker_boot && (worker_join) && poll 90 nodes_ready host1 "$worker"
}

part_witness() {
        local words

        small_cluster
        machine_boot host2 host3
        cluster_join host2
        read -ra words <<<"$(join_words)"
        run host3 join --witness "${words[@]}"
        exited 0 'is now a witness' || give_up "host3 joins as a witness"
        cluster_settle 180 host1 host2 host3
        begin_rotation
        expect "the witness has the new etcd CA" cmp "$lab_state"/host{1,3}/root"$pki"/etcd/ca.key
        rotate host1 finish --force "${quickly[@]}"
        exited 0 'only the current keys are accepted' || give_up "finish succeeds"
        cluster_settle 180 host1 host2 host3
        expect "the stolen disk gets nothing from the witness" [ "$(thief_gets host3)" = "000 000 000 000 401" ]
        machine_kill host2
        expect "the witness keeps the quorum" poll 60 k --request-timeout 2s create configmap witnessed
        expect_thief_refused
}

part_hardened() {
        local key

        use_profile hardened
        small_cluster
        poll 120 kubelet_is_verified host1 "$worker" || fail "the worker gets a serving certificate"
        key=$(on host1 cat "$pki/ca.key")
        begin_rotation
        rotate host1 undo "${quickly[@]}"
        expect "undo lets the old keys issue again" exited 0 'the old keys issue again'
        expect "and restores ca.key" [ "$(on host1 cat "$pki/ca.key")" = "$key" ]
        expect "kubectl logs works with the old kubeconfig" poll 60 old_kubeconfig_works
        rotate host1 "${quickly[@]}"
        expect "the rotation continues" exited 0 'the new keys issue'
        finish_rotation
        expect_hardened host1
}

origins=(adopted released witness hardened)
origin=${origins[${TEST_SEED:-1} % ${#origins[@]}]}
say "TEST_SEED=${TEST_SEED:-1}: $origin"
machines=(host1)
"part_$origin"
finish
