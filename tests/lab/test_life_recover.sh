#!/bin/bash
# Two of three masters are lost while pods run on a worker. `recover` continues from a snapshot on the third,
# which is in standby for a maintenance at that moment. It then gets a new key for the Secrets, rotates all CAs and the service account
# key, and a new master joins.
# Step of lab/lifecycle
# shellcheck source=tests/lab/hardened.sh
source "$(dirname "$0")/hardened.sh"
lab_enter "$@"
# shellcheck source=tests/lab/rotation.sh
source "$lab_dir/rotation.sh"

# A pod that has ended on a removed node can stay in the API until the garbage collector deletes it.
pods() {
        k get pods -o custom-columns=:metadata.name,:status.containerStatuses[0].containerID --no-headers -l app=web,!place \
                --field-selector status.phase=Running
}

in_standby() {
        local name

        for name in "${machines[@]}"; do
                if metrics "$name" | grep '^triarch_vip_standby.* 1$' >/dev/null; then
                        echo "$name"
                fi
        done
}

advises_recovery() {
        timed on "$survivor" triarch status
        said '^Control plane is unavailable .*: quorum is lost' 'on them first.*triarch recover --help'
}

# The API server takes the user's name from a header only if it trusts the client's certificate as a front proxy.
proxy_gets() { # MASTER DIRECTORY STATUS
        [ "$(status_of -H 'X-Remote-User: proxied' --cert "$2/front-proxy-client.crt" --key "$2/front-proxy-client.key" \
                "https://${machine_address[$1]}:6443/api")" = "$3" ]
}

# All commands of `certs rotate-ca`. test_life_rotate.sh has three masters, and faults.
rotate_all_keys() {
        local machines=("$survivor") patience_s=0

        worker_syncs_often
        old_pod_start
        steal_disk "$survivor"
        rotate "$survivor" "${quickly[@]}"
        exited 0 'the new keys issue' || give_up "the rotation reaches the issue stage"
        # After the quick restarts of secrets-encrypt, the controller manager's watches can back off until it marks all Nodes as not ready.
        ! said "$worker is not Ready, and is updated when it returns" || patience_s=300
        expect "the worker has the new CA" poll "$patience_s" workers_synced
        expect "kubectl logs works with the old kubeconfig" poll 60 old_kubeconfig_works
        expect "the API server still accepts the old front proxy certificate" poll 30 proxy_gets "$survivor" "$stolen/pki" 200
        shown=0 rotate "$survivor" status
        expect "status shows the old and the new CAs" exited 0 ^{cluster,etcd,front-proxy}' +issue +[0-9a-f]{16} +[0-9a-f]{16} '

        rotate "$survivor" finish --force "${quickly[@]}"
        exited 0 'only the current keys are accepted' || give_up "finish drops the old keys"
        expect_thief_refused
        expect "the API server rejects the old front proxy certificate" poll 30 proxy_gets "$survivor" "$stolen/pki" 401
        expect "and accepts the new one" poll 30 proxy_gets "$survivor" "$lab_state/$survivor/root$pki" 200

        rotate "$survivor" undo "${quickly[@]}"
        expect "undo does not accept a dropped CA again unless it is named" exited 2 'the last rotation is finished'
        rotate "$survivor" undo front-proxy "${quickly[@]}"
        expect "then it accepts the old CA again" exited 0 'the old keys are still accepted'
        expect "and the old certificate" poll 30 proxy_gets "$survivor" "$stolen/pki" 200
        expect "the pod that read ca.crt only at its start is served" poll 120 old_pod_is_served
        expect "the application has not restarted" [ "$(pods)" = "$before" ]
}

workload_ensure
# The reboot in test_life_maintenance.sh leaves a master in standby for two minutes.
survivor=$(in_standby)
[ -n "$survivor" ] || { survivor=host3 && run host3 maintenance begin; }
expect "$survivor is in standby" [ "$(in_standby)" = "$survivor" ]
read -r first second < <(printf '%s\n' "${machines[@]}" | grep -vx "$survivor" | xargs)
kubectl_on=$survivor cluster_ca=${cluster_ca/host1/$survivor}
before=$(pods)
k create configmap before-snapshot >/dev/null
run "$survivor" snapshot save /root/snapshot --force
expect "the snapshot is complete" on "$survivor" triarch snapshot check /root/snapshot
k create configmap after-snapshot >/dev/null

mark
machine_wipe "$first"
machine_wipe "$second"
expect "status says that the quorum is lost, and names recover" poll 30 advises_recovery
shown=12 run "$survivor" recover --from /root/snapshot --lost "$first,$second"
expect "recover succeeds" exited 0
cluster_settle 120 "$survivor"
expect "the cluster has the snapshot's objects, and no later ones" \
        [ "$(k get configmaps -o name | grep -- -snapshot)" = configmap/before-snapshot ]
on "$worker" systemctl restart kubelet # as the manual says
expect "the lost Nodes are deleted, and the worker is Ready" poll 90 nodes_ready "$survivor" "$worker"
expect "the application's containers kept running" [ "$(pods)" = "$before" ]
expect "CoreDNS runs on both remaining nodes" poll 120 dns_is_spread
expect "the clients in the pod are served" wait_until 120 clients_served
clients_report
experienced application
expect "no request to the application failed" [ "$failed" = 0 ]
expect "a new pod starts and resolves a name" new_pod_works

on "$survivor" triarch maintenance resume
# A single master is the cheapest cluster for the stages of secrets-encrypt and rotate-ca.
k create secret generic resting --from-literal value=plain-text >/dev/null
kubelet=$(on "$worker" systemctl show -p InvocationID kubelet)
verb=enable
! on "$survivor" grep -q '^keys:' /etc/triarch/config.yaml || verb=rotate
timed on "$survivor" timeout 400 triarch secrets-encrypt $verb "${quickly[@]}"
expect "the first change, secrets-encrypt $verb, does not wait for the lost masters: $seconds s" exited 0 'all Secrets are encrypted'
[ "$status" = 0 ] || tail -n 20 "$log"
key=$(sed -n 's/^all Secrets are encrypted with the key \([0-9a-z]*\).*/\1/p' "$log")
expect "it does not restart the worker" [ "$(on "$worker" systemctl show -p InvocationID kubelet)" = "$kubelet" ]
expect "the database has no plain text" [ "$(on "$survivor" grep -ac plain-text /var/lib/etcd/member/snap/db || true)" = 0 ]
shown=0 run "$survivor" secrets-encrypt status -v
expect "status shows the Secret under the new key" exited 0 '^Encryption of Secrets: enabled' "^$key +default/resting$"
rotate_all_keys

machine_boot "$first"
cluster_join "$first" "$survivor"
cluster_settle 120 "$first" "$survivor"
expect "a new master joins, and reaches the pods" poll 30 reaches_pods "$first"
expect "it accepts the same front proxy CAs" poll 30 proxy_gets "$first" "$stolen/pki" 200
expect_hardened "$first" "$survivor"
expect "its API server decrypts the Secret" \
        [ "$(k --server "https://${machine_address[$first]}:6443" get secret resting -o 'jsonpath={.data.value}' | base64 -d)" = plain-text ]
run "$survivor" maintenance defragment # last, because it keeps the lock for two minutes
expect "etcd is defragmented on request" exited 0 '^defragmented the local etcd member'
finish
