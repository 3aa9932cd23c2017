#!/bin/bash
# Restarts that have to be: of an API server that has run for almost a year, on the master with the address, and of another master's
# scheduler, whose kubeconfig was renewed. They come by themselves and one after the other, and a client that opens new connections
# through the address all the time notices no more than a planned move.
# Level: long, timed
source "$(dirname "$0")/upkeep.sh"
lab_enter "$@"
use_podrunner

cluster_ensure
owner=$(vip_holders)
other=host1
[ "$owner" != host1 ] || other=host2
for name in "${machines[@]}"; do
        runtime_start "$name"
done
scheduler=$(container "$other" kube-scheduler)
server=$(container "$owner" kube-apiserver)
on "$owner" sh -c "echo $server >/etc/triarch-lab/old"
on "$other" touch /etc/kubernetes/scheduler.conf
capture_start
probe_start 20
sleep 1 # the control's second
mark
on "$owner" systemctl start triarch-upkeep
poll 120 restarted "$owner" kube-apiserver "$server" || fail "the API server of $owner is not restarted"
on "$other" systemctl start triarch-upkeep
wait_until 60 livez "${machine_address[$owner]}" || fail "the API server of $owner does not come back"
expect "meanwhile $other waits" [ "$(container "$other" kube-scheduler)" = "$scheduler" ]
upkeep_show
poll 400 restarted "$other" kube-scheduler "$scheduler" || fail "the scheduler of $other is not restarted"
expect "the turn was free before" told "any(d['change'].startswith('kube-apiserver') and d['outcome'] == 'well' for d in $owner['done'])"
measure
upkeep_show
say "  longest gap $gap_ms ms (with nothing happening $calm_ms ms), two owners $overlap_ms ms"
expect "never two owners" [ "${overlap_ms%.*}" -lt 1 ]
[ "$gap_ms" != none ] && [ "${gap_ms%.*}" -lt 300 ] || fail "a planned move takes less than 300 ms"
for name in "${machines[@]}"; do
        on "$name" systemctl stop lab-cri
        on "$name" rm -rf /run/containerd /etc/triarch-lab/old
done
cluster_settle
finish
