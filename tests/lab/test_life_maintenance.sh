#!/bin/bash
# `maintenance run --drain -- systemctl reboot` on the master that has the VIP and all other roles, and runs CoreDNS and an application pod.
# Step of lab/lifecycle
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/leaders.sh
source "$lab_dir/leaders.sh"
lab_enter "$@"

# One more pod behind the application's Service, which prefers that master.
deploy_on() { # MASTER
        k get deployment web -o json | python3 -c '
import json, sys
spec = json.load(sys.stdin)["spec"]
spec["replicas"] = 1
spec["selector"]["matchLabels"]["place"] = spec["template"]["metadata"]["labels"]["place"] = "master"
spec["template"]["spec"].update(
    tolerations=[{"key": "node-role.kubernetes.io/control-plane"}],
    affinity={"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 100, "preference": {
        "matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [sys.argv[1]]}]}}]}})
json.dump({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "on-master"}, "spec": spec}, sys.stdout)' "$1" |
                k create -f - >/dev/null
        k rollout status deployment on-master --timeout 60s >/dev/null
}

runs_elsewhere() { # MASTER
        local nodes

        nodes=$(nodes_of default place=master)
        [ -n "$nodes" ] && [ "$nodes" != "$1" ]
}

workload_ensure
leaders_start
vip_to_dns_master
poll 60 move_leases "$active" || die "$active does not get the Leases"
deploy_on "$active"
expect "an application pod runs on $active" [ "$(nodes_of default place=master)" = "$active" ]
poll 60 move_etcd_leader "$active" || die "$active does not become etcd's leader"
: >"$lab_state/reboots"
capture_start
probe_start 100
mark
shown=8 run "$active" maintenance run --drain -- systemctl reboot
expect "the steps are listed, and the first three are shown" said '^4 steps, about 2 min' "^$active: step 1 of 4: acquire" \
        "^$active: step 2 of 4, about 2 min left: " "^$active: step 3 of 4: run"
expect "$active reboots" wait_until 120 grep -qx "$active" "$lab_state/reboots"
cluster_settle
expect "it has handed over its roles" has_handed_over last_shutdown_of "$active"
expect "other masters have taken the Leases" wait_until 30 has_leaders
expect "there were never two active schedulers or controller managers" leaders_end
expect "maintenance status shows the last step" poll 60 told "$active"'["progress"]["step"] == 4 and '"$active"'["progress"]["secondsLeft"] <= 120'
upkeep_show
expect "the application pod was moved" poll 30 runs_elsewhere "$active"
expect "CoreDNS runs on two nodes" poll 60 dns_is_spread
no_gap 1000
expect_pods_undisturbed
k delete deployment on-master --wait=false >/dev/null
finish
