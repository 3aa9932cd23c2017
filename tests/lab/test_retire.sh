#!/bin/bash
# A master that was removed while it was off is switched on again: it retires, under systemd and in the units' sandboxes.
# So do masters that are removed while they run.
# Level: long, timed
source "$(dirname "$0")/upkeep.sh"
lab_enter "$@"
use_podrunner

removed() { # ID
        [ "$(members host2)" = "host2 host3" ] || etcd host2 member remove "$1"
}

has_retired() {
        on "${1:-host1}" systemctl -q is-active triarch-retire.service
}

nothing_runs() {
        on "${1:-host1}" sh -c '! systemctl -q is-active kubelet && ! systemctl -q is-enabled kubelet' &&
                omits ':(2380|6443|7644|1025[79]) ' on "${1:-host1}" ss -Hltn
}

no_node() {
        [[ $(on host2 /usr/lib/triarch-lab/api.py GET /api/v1/nodes/host1 2>&1 || true) = *NotFound* ]]
}

says_so() {
        [[ $(on host1 triarch "$@" 2>&1 || true) = *"is retired"*": it was removed"* ]]
}

cluster_ensure
id=$(on host1 cat /etc/triarch/master.id)
machine_kill host1
wait_until 60 etcd host2 put "/triarch/removed/$id" {} || fail "etcd takes no mark"
wait_until 120 removed "$id" || fail "etcd does not remove host1"
wait_until 120 all_list host2 host3 || fail "host1 stays in the list"

machine_boot host1
expect "host1 retires" wait_until 120 has_retired
on host1 journalctl -b -q -o short-monotonic -u triarch-retire -u triarch-reconcile
expect "nothing of the control plane runs" nothing_runs
expect "its manifests are kept" [ "$(on host1 ls /etc/kubernetes/retired | wc -l) $(on host1 ls /etc/kubernetes/manifests | wc -l)" = "4 0" ]
expect "and its data" on host1 test -d /var/lib/etcd/member
expect "it has no Node" no_node
expect "status says so" wait_until 30 says_so status

machine_kill host1
machine_boot host1
expect "it is retired after a reboot" wait_until 120 has_retired
expect "and nothing runs" nothing_runs
words=$(join_words host2)
# shellcheck disable=SC2086 # words
expect "join is refused" says_so join $words "${join_options[@]}"

timed on host1 triarch reset --force
expect "reset has nothing to warn of" [ "$status $(grep -c warning "$log" || true)" = "0 0" ]
# shellcheck disable=SC2086 # words
timed on host1 triarch join $words "${join_options[@]}"
[ "$status" = 0 ] || fail "join after reset: $(cat "$log")"
cluster_settle
expect "it is a master again, and could retire again" [ "$(on host1 systemctl is-active triarch-retire.{path,service} | xargs)" = "active inactive" ]

# host1's runtime does not answer, so its kubelet must end the pods. On host3 it is the other way round.
runtime_start host3
on host3 systemctl stop kubelet
for name in host1 host3; do
        timed on host2 triarch master remove $name
        [ "$status" = 0 ] || { fail "remove $name: $(cat "$log")"; finish; }
        expect "$name retires while it runs" wait_until 180 has_retired $name
        expect "and nothing runs" nothing_runs $name
done
timed on host1 triarch reset --force
expect "reset sends nobody to delete a Node of its name" [ "$status $(grep -c 'delete node' "$log" || true)" = "0 0" ]

# As if host3 had not heard of its removal, and the master that is left had its name.
on host3 sh -ec 'systemctl stop triarch-reconcile; rm /etc/triarch/retired.json /etc/triarch/members.json
        sed "s/--name=host3/--name=host2/" /etc/kubernetes/retired/etcd.yaml >/etc/kubernetes/manifests/etcd.yaml'
cluster_join host1 host2
timed on host3 triarch reset --force
expect "reset leaves a successor of its name alone: $(grep 'a different machine' "$log")" [ "$status $(voters host1)" = "0 host1 host2" ]
finish
