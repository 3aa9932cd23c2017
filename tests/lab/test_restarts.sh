#!/bin/bash
# An API server that has run for almost a year restarts automatically, and a client of the VIP notices only a planned move.
# Only the pod runner can report such an age.
# Level: long, timed
source "$(dirname "$0")/upkeep.sh"
lab_enter "$@"
use_podrunner

cluster_ensure
owner=$(vip_holders)
runtime_start "$owner"
server=$(container "$owner" kube-apiserver)
on "$owner" sh -c "echo $server >/etc/triarch-lab/old"
capture_start
probe_start 20
sleep 1 # the control's second
mark
on "$owner" systemctl start triarch-upkeep
poll 120 restarted "$owner" kube-apiserver "$server" || fail "the API server of $owner is not restarted"
wait_until 60 livez "${machine_address[$owner]}" || fail "the API server of $owner does not come back"
expect "$owner holds the maintenance lock" told "s['turn']['node'] == '$owner'"
upkeep_show
measure
expect "never two owners" [ "${overlap_ms%.*}" -lt 1 ]
expect "a planned move takes less than 300 ms: $gap_ms ms" [ "${gap_ms%.*}" -lt 300 ]
finish
