#!/bin/bash
# What a cluster from `init --profile hardened` does, with real kubelets: one master and a worker.
# shellcheck source=tests/lab/hardened.sh
source "$(dirname "$0")/hardened.sh"
lab_enter "$@"

use_profile hardened
small_cluster
expect_address_is_protected host1
expect_approval host1
expect_hardened host1
finish
