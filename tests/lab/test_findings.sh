#!/bin/bash
# After all earlier steps, the repeated checks find nothing. The case "changes" then makes two changes, and runs the printed remedies.
# Step of lab/setup
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
source "$lab_dir/findings.sh"
lab_enter "$@"

expect_no_findings
[ "$TEST_CASE" = changes ] || finish

on host2 systemctl -q disable kubelet
replace_runtime_config host2
expect "host2 has a finding" poll 30 has_finding host2 ContainerdConfig
asked=host1 expect "which host1 shows too" poll 60 has_finding host2 ContainerdConfig
expect "and no longer says that no action is needed" omits 'No action is needed' on host1 triarch status
expect_cured host2 ContainerdConfig
expect "containerd finds the CNI plugins again" on host2 grep 'bin_dir = "/usr/lib/cni"' /etc/containerd/config.toml
expect_cured host2 Service-kubelet
finish
