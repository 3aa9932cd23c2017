#!/bin/bash
# Two of three masters are lost. The third goes on alone from a snapshot, though `recover` is killed at each step. Then the two
# are switched on together, and a new master joins. Then recoveries from the living member, and on a bare machine.
# Level: long, timed
source "$(dirname "$0")/cluster.sh"
lab_enter "$@"
use_podrunner

# What recover says when it begins each step.
moments=('wrote the recovered etcd data' 'marking the lost masters' 'stopping the control plane' 'starting etcd' 'writing the member list'
        'starting the control plane' 'removing the lost masters' 'taking a new snapshot')
order=(--from /root/snapshot --lost host1,host2)

# etcd and the agent write their own files all the time.
files() {
        disk_list host3 | grep -v '^/var/lib/\(etcd/member/\|triarch-agent\|triarch/upkeep\)'
}

refused() { # PATTERN OPTION...
        local before

        before=$(files)
        timed on host3 triarch recover "${@:2}"
        expect "refused: $(cat "$log")" grep -q "^2 .*$1" <<<"$status $(cat "$log")"
        expect "... and nothing has changed" [ "$before" = "$(files)" ]
}

recovers() { # MACHINE OPTION...
        timed on "$1" triarch recover "${@:2}"
        sed 's/^/    /' "$log"
        [ "$status" = 0 ] || { fail "recover ended with $status"; finish; }
        say "  recover took $seconds s"
        cluster_settle 120 "$1"
}

# From within the machine: the signal comes at once.
killed_at() { # TEXT
        on host3 python3 - "$1" triarch recover "${order[@]}" <<'PYTHON'
import subprocess, sys
run = subprocess.Popen(sys.argv[2:], stdout=subprocess.PIPE, text=True)
reached = any(sys.argv[1] in line for line in run.stdout)
run.kill()
run.wait()
sys.exit(not reached)
PYTHON
}

keys() { # MACHINE
        etcd "$1" get /registry/ --prefix --keys-only | grep . | grep -v 'host[12]\|masterleases\|/events/' | sort
}

value() { # MACHINE KEY
        etcd "$1" get "$2" --print-value-only
}

retired() { # MACHINE
        on "$1" test -e /etc/triarch/retired.json && [ -z "$(on "$1" ss -Htln '( sport = 2379 or sport = 2380 or sport = 6443 )')" ]
}

cluster_ensure
cluster_ca=${cluster_ca/host1/host3}
token=$(on host3 triarch token create | cut -c1-6)
etcd host3 put /test/a before >/dev/null
keys host3 >"$lab_out/keys"
on host3 triarch snapshot save /root/snapshot --force
etcd host3 put /test/a after >/dev/null
on host3 sh -c 'mkdir -p /var/lib/triarch/tokens && touch /var/lib/triarch/tokens/old'
refused 'has a quorum' "${order[@]}"

seen=$(etcd host3 get none -w fields | sed -n 's/^"Revision" : //p')

machine_kill host1
on host2 systemctl kill --signal STOP pod-etcd
refused 'host2 is not lost: its etcd' "${order[@]}"
on host2 systemctl kill --signal CONT pod-etcd
on host2 systemctl stop kubelet pod-etcd pod-kube-apiserver
refused 'host2 is not lost: its agent' "${order[@]}"
refused 'host2 is not lost: its agent' --lost host1
machine_kill host2
refused 'list them all: --lost host1,host2' --lost host1

# A step may be over before the signal comes: the next run then does not tell of it.
for moment in "${moments[@]}"; do
        killed_at "$moment" || break
        say "  killed at \"$moment\""
done
if on host3 test -e /var/lib/triarch/recover/journal.json; then
        recovers host3 "${order[@]}"
fi
cluster_settle 120 host3
refused 'has a quorum' "${order[@]}"
expect "all $(wc -l <"$lab_out/keys") keys of the snapshot are there" [ -z "$(keys host3 | comm -13 - "$lab_out/keys")" ]
# As an informer does: it watches on from the revision that it has seen, and lists when that fails.
(etcd host3 watch /test/ --prefix --rev $((seen + 1)) || value host3 /test/a) >"$lab_out/watcher" 2>&1 </dev/null &
expect "a watcher with a newer revision lists anew" wait_until 60 grep -qx before "$lab_out/watcher"
expect "... after: $(head -n 1 "$lab_out/watcher")" grep -q 'has been compacted' "$lab_out/watcher"
expect "the token $token is gone" [ -z "$(on host3 triarch token list | grep "$token" || true)" ]
expect "... and those in files" on host3 test ! -e /var/lib/triarch/tokens/old
expect "upkeep is paused" grep -q paused <<<"$(on host3 triarch upkeep status)"
expect "the old data is there" on host3 sh -c 'test -s /var/lib/etcd/member.before-*/snap/db'
expect "the lost Nodes are gone" [ -z "$(etcd host3 get /registry/ --prefix --keys-only | grep '/host[12]$' || true)" ]
expect "kube-proxy restarts" grep -q triarch.dev/recovered \
        <<<"$(on host3 /usr/lib/triarch-lab/api.py GET /apis/apps/v1/namespaces/kube-system/daemonsets/kube-proxy)"

capture_start
probe_start 50
mark
machine_boot host1 host2
expect "host1 retires" wait_until 120 retired host1
expect "host2 retires" wait_until 120 retired host2
measure >"$lab_out/$test_name.owners"
say "  both lost machines on: longest gap $gap_ms ms, changes of owner $takeovers, two MACs $overlap_ms ms"
expect "one owner, all the time" [ "$(vip_holders) $takeovers" = "host3 0" ]
expect "one quorum" [ "$(voters host3)" = host3 ]

on host2 triarch reset --force >"$lab_out/$test_name.reset"
cluster_join host2 host3
cluster_settle 120 host2 host3
expect "a new master has joined in $seconds s, and has the data" [ "$(voters host2) $(value host2 /test/a)" = "host2 host3 before" ]

say "  the living member, which has started again without a quorum:"
etcd host3 put /test/a living >/dev/null
on host3 triarch snapshot save - >"$lab_out/snapshot"
machine_wipe host2
machine_kill host3
machine_boot host3
wait_until 60 on host3 systemctl -q is-active pod-etcd
recovers host3 --lost host2
expect "it has the last write" [ "$(value host3 /test/a)" = living ]

say "  the only master goes back:"
recovers host3 --from /root/snapshot --go-back
expect "it has the snapshot's" [ "$(value host3 /test/a)" = before ]

say "  all are lost:"
machines_fresh host1 host3
for name in host1 host3; do
        on $name tee /root/snapshot <"$lab_out/snapshot" >/dev/null
done
timed on host1 triarch recover --from /root/snapshot --lost host2
expect "refused on another machine: $(cat "$log")" [ "$status" = 2 ]
recovers host3 --from /root/snapshot --lost host2
cluster_join host1 host3
expect "a new master has the data" [ "$(value host1 /test/a)" = living ]
finish
