#!/bin/bash
# The address's members in a cluster: they change their key, lose the one that has the address and get it back, and one for good, which is replaced.
# Level: long, timed
# Frugal
source "$(dirname "$0")/cluster.sh"
lab_enter "$@"

voters_are() { # MACHINE NAMES
        [ "$(voters "$1")" = "$2" ]
}

key_ids() {
        on "$1" awk '{ printf "%s %s;", $1, $2 }' /etc/triarch/vip.key
}

one_key() {
        [ "$(for name in "${machines[@]}"; do on "$name" sha256sum /etc/triarch/vip.key; done | sort -u | wc -l)" = 1 ]
}

events() {
        on "$1" triarch status -o json | python3 -c 'import json, sys; print(len(json.load(sys.stdin)["history"]))'
}

cluster_ensure
capture_start
probe_start
if ! holder_is host1; then
        timed on host1 triarch vip move host1
        wait_until 10 holder_is host1 || fail "the address does not come to host1: $(cat "$log")"
fi

before=$(events host3)
timed on host3 triarch reconcile
expect "a look that finds nothing new is no event" [ "$status $(events host3)" = "0 $before" ]

before=$(key_ids host3)
mark
timed on host2 triarch vip rotate-key
measure
say "  rotate-key on host2: $seconds s, status $status, longest gap $gap_ms ms; keys on host3: $before before, now $(key_ids host3)"
expect "it says each step" grep -q "dropped the old VIP key" "$log"
expect "one new key on all three" one_key
expect "it is the next" [ "$(key_ids host3)" = "send $((${before//[^0-9]/} + 1));" ]
expect "the address stayed" holder_is host1

mark
timed on host1 triarch reset --force
[ "$status" = 0 ] || fail "reset: $(cat "$log")"
wait_until 60 one_holder || fail "nobody has the address"
measure
say "  reset of host1, which had the address: $seconds s, now at $(vip_holders), longest gap $gap_ms ms, two MACs $overlap_ms ms"
expect "the other two list each other" wait_until 120 all_list host2 host3
expect "two voters" wait_until 30 voters_are host2 "host2 host3"

# It comes back through another master, as a new member with the present key.
words=$(join_words host2)
# shellcheck disable=SC2086 # words
timed on host1 triarch join $words "${join_options[@]}"
say "  join of host1 through host2: $seconds s, status $status"
[ "$status" = 0 ] || { cat "$log"; fail "join"; finish; }
cluster_settle
expect "one key on all three" one_key

# A machine that is lost for good. Its removal is killed, and finished on another master.
machine_kill host3
before=$(key_ids host1)
wait_until 60 on host1 triarch master remove host3 --dry-run || fail "host3 cannot be removed"
expect "a dry run leaves it" [ "$(members)" = "host1 host2 host3" ]
interrupt 'removing host3; maintenance' triarch_kill host1 master remove host3 || fail "the removal: $reached"
timed on host2 triarch master list
expect "the list tells what is unfinished" grep -q 'triarch master remove host3' "$log"
timed on host2 triarch master remove HOST3
sed 's/^/    /' "$log"
expect "host3 is out of etcd" [ "$status $(members)" = "0 host1 host2" ]
expect "and out of the list" all_list host1 host2
expect "the key is another" [ "$(key_ids host1)" != "$before" ]

# Its name is free for another machine.
machine_wipe host3
machine_boot host3
cluster_join host3
say "  join of another host3: $seconds s"
cluster_settle
finish
