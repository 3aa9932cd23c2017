#!/bin/bash
# What people say to the turn: `maintenance pause` and `resume`, `maintenance begin`, `status` and `end`. Whole turns take minutes:
# test_refused.sh and test_maintenance.sh have those.
# Step of lab/offline
source "$(dirname "$0")/upkeep.sh"
lab_enter "$@"

cluster_ensure
scheduler=$(container host2 kube-scheduler)
expect "paused on host1" on host1 triarch maintenance pause
expect "host2 renews all the same" on host2 triarch certs renew scheduler.conf
expect "but its restart waits, and host3 tells why" wait_until 60 told 's["paused"] and "paused" in host2["why"]'

on host3 systemctl stop triarch-agent
wait_until 60 eval 'metrics host1 | grep "^triarch_member_session.*host3.* 0$"' || fail "host3 is still heard"
on host1 timeout 240 triarch maintenance begin &
begin=$!
expect "no maintenance while the address needs host1" wait_until 60 told '"VIP would lose its majority without this master, because host3" in host1["why"]'
on host3 systemctl start triarch-agent
expect "then a command goes before the pause" wait $begin
expect "host1 has the turn" grep '^lock: host1 .*, for maintenance' <(on host3 triarch maintenance status)
expect "and another master has the address" wait_until 10 eval '[[ $(vip_holders) =~ ^host[23]$ ]]'
expect "resumed on host2" on host2 triarch maintenance resume
expect "now it waits for host1" wait_until 90 told 'not s["paused"] and "host1" in host2["why"]'
upkeep_show
expect "its scheduler is untouched" [ "$(container host2 kube-scheduler)" = "$scheduler" ]

on host1 systemctl stop kubelet
expect "host1 ends its maintenance, without a kubelet" on host1 triarch maintenance end
expect "and keeps the turn until it is proven" wait_until 60 told 's["turn"]["node"] == "host1" and "(kubelet: " in host1["why"]'
machine_kill host1
expect "dead, it still has the turn" wait_until 60 told 's["turn"]["node"] == "host1"'
expect "until a person takes it away" wait_until 60 on host3 triarch maintenance end --node host1
on host2 systemctl restart triarch-upkeep # as the timer would start it
expect "then the scheduler of host2 is restarted" wait_until 120 restarted host2 kube-scheduler "$scheduler"
finish
