#!/bin/bash
# `images add` with two masters and a worker that has its real timer: from each master, and then with a second version and damaged blobs.
# Level: long, timed
# Frugal
# shellcheck disable=SC2016 # code for shells in the machines
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/ballast.sh
source "$lab_dir/ballast.sh"
lab_enter "$@"

store=/var/lib/triarch/bundles/images

add() { # TEXT MASTER TAG SEED:MIB...
        ballast_give "${@:2}"
        shown=4 run "$2" images add "/root/$3.tar"
        expect "$1" exited 0 '3 of 3 nodes'
}

# Does not wait for the timer, whose own run may have the lock.
worker_gets() { # TAG...
        on "$worker" triarch node sync >>"$lab_out/images.sync.log" 2>&1 || true
        ballast_is_unpacked "$worker" "$@"
}

restores_without() { # MASTER TAG...
        local result=0

        on "$1" ip rule add ipproto tcp sport 7646 blackhole
        ballast_forget "$worker"
        poll 60 worker_gets "${@:2}" || result=1
        on "$1" ip rule del ipproto tcp sport 7646 blackhole
        return "$result"
}

master_gets() { # MASTER TAG...
        on "$1" triarch upkeep content >>"$lab_out/images.sync.log" 2>&1 || true
        ballast_is_unpacked "$@"
}

stored_mib() { on "$1" du -sm "$store" | cut -f1; } # MASTER

from_each_master() {
        add "all nodes get the archive of the second master" host2 first first:5
        expect "the worker gets it from the other master" restores_without host2 first
        ballast_forget host1
        expect "a master loads its stored archives" master_gets host1 first
}

second_version() {
        local bytes mib

        add "the first version reaches all nodes" host1 app base:38 one:2
        bytes=$(received_bytes "$worker") mib=$(stored_mib host2)
        on host2 touch /run/first
        add "so does a second one with the same tag" host1 app base:38 two:2
        expect "the worker has received at most a tenth" [ $(($(received_bytes "$worker") - bytes)) -le $((4 << 20)) ]
        expect "the other master has not fetched the shared layer again" [ -z "$(on host2 find "$store" -size +30M -newer /run/first)" ]
        expect "and has deleted the replaced one" [ "$(stored_mib host2)" -le $((mib + 1)) ]
        expect "the watch was ahead of the timer" grep -q 'loaded .*ballast' <(on "$worker" journalctl -u triarch-node-images)
        expect "the worker keeps no copy" on "$worker" test ! -e "$store"

        on host2 find "$store" -size +30M -exec dd if=/dev/zero of={} bs=1k seek=99 count=1 conv=notrunc status=none \;
        ballast_forget host2
        expect "a master with a damaged blob loads the image" master_gets host2 app
        expect "and has replaced the blob" on host2 sh -c 'find "$0" -type f -printf "%f  %p\n" | sha256sum --check --quiet' "$store/blobs"
}

machines_fresh host1 host2 "$worker"
machines=(host1 host2)
run host1 init "${init_options[@]}"
exited 0 || give_up "init succeeds"
worker_join
cluster_join host2 host1
poll 120 nodes_ready host1 host2 "$worker" || give_up "the nodes are ready"
poll 240 watches_images "$worker" || give_up "the worker watches the list"
for part in from_each_master second_version; do
        say "$part, at $SECONDS s:"
        $part
done
run "$worker" node disable
expect "node disable stops the watch" on "$worker" sh -c '! systemctl -q is-active triarch-node-images'
finish
