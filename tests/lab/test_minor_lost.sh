#!/bin/bash
# Masters come and go around a change: a join that a change overtakes, a cause that is mended on one master, and the last member with
# the old etcd is lost and removed.
# Level: long, timed
# Also installs Kubernetes 1.34
source "$(dirname "$0")/changes.sh"
source "$lab_dir/joins.sh"
lab_enter "$@"
use_podrunner

old=v1.33.4 next=v1.34.3 asked=host1

old_cluster
on host2 mkdir /root/patches
join_options+=(--patches /root/patches)
cluster_join host2
join_options=("${join_options[@]::${#join_options[@]}-2}")
runtimes_start host1 host2

say "  refuted on the second master, while a third is on its way in"
new_line
killed_at noted:images host3
on host2 install /dev/stdin /usr/lib/triarch-lab/bin/kube-scheduler <"$lab_dir/files/faulty-scheduler"
edit host1 "argument('scheduler', 'v', '3')"
run host1 config apply -f /root/F "${quickly[@]}"
expect "it halts" eval '[ $status = 1 ] && said "the change failed on host2"'
run host3 join
expect "that join does not go on with its old configuration" eval '[ $status = 1 ] && said "has changed since this machine enrolled"'
on host2 tee /root/patches/kube-scheduler.yaml <<<'spec: {containers: [{name: kube-scheduler, env: [{name: FIXED, value: "1"}]}]}' >/dev/null
run host1 config apply -f /root/F "${quickly[@]}" --again --overwrite
expect "--again reads the patch that mends it" eval '[ $status = 0 ] && on host2 grep -q FIXED /etc/kubernetes/manifests/kube-scheduler.yaml'
run host3 join
expect "nor does that join go on now" eval '[ $status = 1 ] && said "has changed since this machine enrolled"'
run host3 reset --force
cluster_join host3
cluster_settle
runtimes_start host3

say "  the last member with etcd 3.4 is removed"
run host1 upgrade apply $next --yes --settle 5s --no-wait
wait_until 120 in_step host1 etcd proving || fail "host1 does not get the bridge"
on host2 sh -c 'cp /etc/triarch/config.yaml /root/ && echo "# by hand" >>/etc/triarch/config.yaml' # so it stops after its etcd
poll 180 declared 'c["master"] == "host2" and "changed externally" in c["why"]' || fail "host2 does not get the bridge"
expect "there is a way back so far" declared 'not c["passed"]'
machine_kill host3
wait_until 60 on host1 triarch master remove host3 --dry-run || fail "host3 cannot be removed"
run host1 master remove host3
expect "that is the point of no return" poll 60 declared 'c["passed"]'
on host2 cp /root/config.yaml /etc/triarch/
run host1 upgrade undo
expect "undo leaves both with the bridge" [ "$status $(image host1 etcd) $(image host2 etcd) $(image host1 kube-apiserver)" = "0 3.5.32-0 3.5.32-0 $old" ]
expect "and they serve" livez
finish
