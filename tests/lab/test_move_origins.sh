#!/bin/bash
# `cluster readdress` moves a hardened single master with a worker, or a cluster that was adopted from kubeadm and keepalived.
# Level: long, timed
# Case adopted: long, timed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
lab_enter "$@"
# shellcheck source=tests/lab/site.sh
source "$lab_dir/site.sh"
# shellcheck source=tests/lab/move.sh
source "$lab_dir/move.sh"
# shellcheck source=tests/lab/kubeadm.sh
source "$lab_dir/kubeadm.sh"

create_hardened() {
        use_profile hardened
        site_machines=(host1 "$worker")
        machines_fresh "${site_machines[@]}"
        run host1 init "${init_options[@]}"
        exited 0 || die "init fails"
        worker_join
}

create_adopted() {
        local name

        site_machines=(host1 host2 "$worker")
        machines_fresh "${site_machines[@]}"
        kubeadm_cluster host2
        for name in host2 host1; do
                run "$name" adopt
                exited 0 || die "adopt fails"
                on "$name" rm /etc/keepalived/keepalived.conf # the operator's file keeps its addresses
        done
}

move_and_check() {
        workload_start
        k create secret generic resting --from-literal value=kept >/dev/null
        before=$(identities)
        mapping_to "$far_network" 24
        site_ship
        readdress "${site_machines[@]}"
        expect "the API answers at the new VIP" wait_until 60 livez
        expect "the identities survive" [ "$(identities)" = "$before" ]
        expect "the Secret is readable" [ "$(k get secret resting -o 'jsonpath={.data.value}' | base64 -d)" = kept ]
        expect "all nodes are Ready" poll 60 nodes_ready "${site_machines[@]}"
        expect "kubectl logs and exec reach the worker" poll 120 reaches_pods host1
        expect "the clients in the pod are served" wait_until 120 clients_served
        expect_no_old_address
        shown=12 run host1 config diff
        expect "config diff finds no drift" exited 0
        shown=20 run host1 check --timeout 2m
        expect "check passes" exited 0
}

site_pool=()
"create_${TEST_CASE:-hardened}"
move_and_check
finish
