#!/bin/bash
# A clone of a master cannot act as the original, and the reset that it advises cleans only the clone. It uses host5.
# Step of lab/setup
# shellcheck source=tests/lab/copies.sh
source "$(dirname "$0")/copies.sh"
lab_enter "$@"

membership() { etcd host1 member list && on host1 cat /etc/triarch/members.json && node_fingerprint host3; }

cluster_ensure
before=$(membership)
clone_boot host3 host5
expect "the clone's kubelet does not start" wait_until 30 kubelet_is_refused host5
for command in status 'init phase mark-control-plane' 'maintenance begin' 'master repair --force' 'master remove host1' 'vip rotate-key' \
        'snapshot save --daily' 'recover --lost host1,host2' 'token create' "join $(join_words host1)"; do
        read -ra words <<<"$command"
        timed on host5 timeout 60 triarch "${words[@]}"
        expect "${words[*]:0:2} is refused" said '^triarch: this machine (is a copy of the node host3|no longer has its node IP)'
done
read -ra words <<<"$(grep -o '`triarch [a-z -]*' "$log" | cut -d' ' -f2-)"
shown=20 run host5 "${words[@]}" --yes
expect "the advice of join resets the clone" exited 0 'has been reset' 'The cluster was not changed'
expect "it advises no removal" omits 'delete node|master remove' cat "$log"
expect "the clone's keys and data are deleted" on host5 test ! -e /etc/kubernetes/pki/ca.key -a ! -e /var/lib/etcd/member
expect "the original keeps its etcd member, its VIP membership and its Node" [ "$(membership)" = "$before" ]
machine_wipe host5
cluster_settle
finish
