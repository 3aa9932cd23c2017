#!/bin/bash
# Two machines want etcd's one place for a learner: at the same moment, behind one that is stuck, behind one that is being promoted.
# Step of lab/join_faults
source "$(dirname "$0")/joins.sh"
lab_enter "$@"
use_podrunner

# Two joins, at the step that adds the learner, go on at the same moment.
together() { # MACHINE MASTER MACHINE MASTER
        local before first

        before=$(steps | grep -B1 -x etcd-add | head -n 1)
        new_line "$2"
        killed_at "noted:$before" "$1"
        new_line "$4"
        killed_at "noted:$before" "$3"
        on "$1" triarch join >"$lab_out/other.log" 2>&1 &
        first=$!
        ends 0 'is now a master' "$3" triarch join
        wait $first || fail "$(cat "$lab_out/other.log")"
        ! grep 'removed learner' "$log" "$lab_out/other.log" || fail "one removed the other"
}

cluster_ensure host1
together host2 host1 host3 host1
cluster_settle
say "  ok: two at the same moment: voters $(voters)"

leave host3
machine_boot host4
together host3 host1 host4 host2
expect "let in by different masters, both vote" test "$(voters)" = "host1 host2 host3 host4"
expect "and share the address" wait_until 60 all_list host1 host2 host3 host4
leave host4 host3 host2
machine_wipe host4

new_line
killed_at noted:etcd-started host2
hasty_line host3 4m
ends 0 'removed learner .*155' host3 triarch join "${line[@]}"
say "  ok: $(grep 'removed learner' "$log")"
line=() # it needs no token
killed_at added host2
ends 0 'is now a master' host2 triarch join
cluster_settle
say "  ok: the removed one is repeated: voters $(voters)"
leave host3 host2

new_line
rm -f "$lab_out/other.log"
on host2 sh -c '"$@"; exit' - "$joinkill" promoting join "${line[@]}" >"$lab_out/other.log" 2>&1 &
first=$!
wait_until 120 grep -q '^stopped as' "$lab_out/other.log"
id=$(etcd host1 member list | grep host2 | cut -d, -f1)
wake() {
        on host2 kill -CONT "$(sed -n 's/^stopped as //p' "$lab_out/other.log")"
}
hasty_line host3 4m
interrupt 'has requested promotion' wake host3 join "${line[@]}" || { fail "no removal was announced: $reached"; finish; }
wait $first || fail "$(cat "$lab_out/other.log")"
cluster_settle
expect "a learner that is promoted while its removal is announced stays" grep -q "^$id, started" <(etcd host1 member list)
leave host3 host2
new_joiners
finish
