#!/bin/bash
# What a cluster from `init --profile hardened` does, with real kubelets: one master and a worker.
# shellcheck source=tests/lab/hardened.sh
source "$(dirname "$0")/hardened.sh"
lab_enter "$@"

use_profile hardened
small_cluster
expect_approval host1
expect_hardened host1

# A pod with a join token would connect from the address of its node in the same way.
on "$worker" triarch reset --force >/dev/null
record_owner '"host1"'
read -ra words <<<"$(join_words host1 --worker)"
run "$worker" join "${words[@]}"
expect "a worker cannot join from the address of a live node" said "address ${machine_address[$worker]} belongs to the node host1"
record_owner '"deleted"'
worker_join
expect "the address of a deleted node is free" poll 120 kubelet_is_verified host1 "$worker"
finish
