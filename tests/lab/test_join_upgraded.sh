#!/bin/bash
# The latest release begins two joins, and this version completes them: one while the journal still has the payload, and one as a learner.
# Level: long, untimed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
lab_enter "$@"
use_podrunner

journal=/var/lib/triarch/join
release=$("$lab_dir/released" latest)

# The release refuses to replace FILE, so it stops at the step that writes it.
join_until() { # MACHINE FILE
        local words

        install_triarch "$1" "$release" dpkg -i
        on "$1" install -D -m 600 /etc/hostname "$2"
        read -ra words <<<"$(join_line)"
        shown=2 run "$1" "${words[@]:1}" --ignore-preflight-errors all
        exited 1 "$2" || give_up "$1: the release stops at $2"
        on "$1" rm "$2"
}

upgrade_and_resume() { # MACHINE
        install_triarch "$1" "$TRIARCH_DEB" dpkg -i
        shown=4 run "$1" join
        expect "$1: this version completes the join" exited 0 'resuming an earlier join' 'is now a master'
        expect "and deletes the payload" on "$1" test ! -e $journal/bundle.json
}

cluster_ensure host1

join_until host2 /etc/kubernetes/pki/sa.pub
expect "the journal has the payload" on host2 test -s $journal/bundle.json
upgrade_and_resume host2

join_until host3 /var/lib/kubelet/kubeadm-flags.env
expect "host3 is a learner" grep "${machine_address[host3]}.*true$" <(etcd host1 member list)
upgrade_and_resume host3

cluster_settle
expect "all three vote" [ "$(voters)" = "${machines[*]}" ]
finish
