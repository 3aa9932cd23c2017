#!/bin/bash
# Three masters of the previous release get this version's package, one after the other. The VIP
# always has one holder, and is never down for longer than a planned move takes. Masters of both versions report their health to each
# other, and this version reads what the release has stored.
# Step of lab/lifecycle
source "$(dirname "$0")/changes.sh"
lab_enter "$@"
use_old_version

# Each hears of each of the others its class, not older than 3 s.
all_tell() {
        local name

        for name in "${machines[@]}"; do
                on "$name" triarch status -o json | python3 -c '
import json, sys
members = json.load(sys.stdin)["members"]
sys.exit(len(members) != 3 or any(m["class"] != "healthy" or not (m["self"] or m["ageMs"] <= 3000) for m in members))' ||
                        return 1
        done
}

keys_sealed() {
        etcd host1 get --print-value-only /triarch/vip/keys | grep -q '"sealed"'
}

released=$("$lab_dir/released" latest) || exit $?
machines_fresh
for name in "${machines[@]}"; do
        install_triarch "$name" "$released" dpkg -i
done
timed on host1 triarch init "${init_options[@]}"
[ "$status" = 0 ] || { cat "$log"; die "init of the release exited with $status"; }
cluster_join host2
cluster_join host3
cluster_settle
before=$(on host1 sha256sum /etc/triarch/vip.key /etc/triarch/members.json /etc/kubernetes/pki/ca.crt)
settings() { on host1 sh -c 'cat /etc/triarch/config.yaml /etc/kubernetes/manifests/*.yaml /var/lib/kubelet/config.yaml'; }
settings >"$lab_out/settings.before"
words=$(join_words host1 --worker)
capture_start
probe_start 40 # a hundred TLS handshakes a second take half a core

# The owner in the middle: its address goes to an older master, and is heard by a newer one.
owner=$(vip_holders)
order=$(printf '%s\n' "${machines[@]}" | grep -v "$owner" | sed "1a$owner")
for name in $order; do
        mark
        install_triarch "$name" "$TRIARCH_DEB" apt-get install -y # which takes nothing that is not newer
        expect "$name has this version" [ "$(on "$name" dpkg-query -W -f '${Version}' triarch)" = "$(dpkg-deb -f "$TRIARCH_DEB" Version)" ]
        cluster_settle
        measure
        say "  $name upgraded in $seconds s: longest gap $gap_ms ms (control $calm_ms), two owners $overlap_ms ms, now at $(vip_holders)"
        expect "never two owners" [ "${overlap_ms%.*}" -lt 1 ]
        [ "$gap_ms" != none ] && [ "${gap_ms%.*}" -lt 300 ] || [ "$(kept_waiting $((mark_ns / 1000000)) "$(stall_now)")" -gt $((${gap_ms%.*} - 300)) ] ||
                fail "a planned move takes less than 300 ms, plus the time that the API server had to wait for a processor"
        expect "all tell one another that they are healthy" wait_until 60 all_tell
done

expect "keys, members and CA are as the release has made them" \
        [ "$(on host1 sha256sum /etc/triarch/vip.key /etc/triarch/members.json /etc/kubernetes/pki/ca.crt)" = "$before" ]
expect "the cluster gets none of a new cluster's defaults" diff "$lab_out/settings.before" <(settings)
expect "the cluster keeps the release's etcd" grep "/etcd:$(image host1 etcd)\$" <(on host1 triarch config images list)
expect "the address's key is sealed in etcd now" wait_until 60 keys_sealed
timed on host2 triarch vip rotate-key
expect "and can be changed" [ "$status" = 0 ]
expect "the cluster's identity is recorded" wait_until 30 on host1 test -s /etc/triarch/cluster.uid
expect "the first master's etcd is guarded" wait_until 30 on host1 systemctl -q is-active triarch-etcd-guard
expect "upkeep has begun" on host1 systemctl -q is-active triarch-certs.timer triarch-snapshot.timer triarch-upkeep.timer
expect "the release's cluster gets CoreDNS on two nodes" poll 120 dns_is_spread
timed on host1 triarch certs renew apiserver # life_renewal renews all, which starts restarts
expect "what the release has signed can be renewed" [ "$status $(grep -c ^renewed "$log")" = "0 1" ]
cluster_settle
machine_boot host4
# shellcheck disable=SC2086 # words
timed on host4 triarch join $words "${join_options[@]}"
expect "a token of the release lets a machine in" [ "$status" = 0 ]
workload_start
finish
