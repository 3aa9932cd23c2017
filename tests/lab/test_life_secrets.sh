#!/bin/bash
# A client reads and writes Secrets through the VIP while encryption is enabled, and during a rotation with a join and
# with a power loss in each stage. Then a snapshot from before the rotation is restored, and encryption is disabled.
# Level: long, timed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
lab_enter "$@"

requests=$lab_out/$test_name.requests
losses=() # the times of the power losses

client_start() {
        cp "$lab_state/host1/root/etc/kubernetes/admin.conf" "$lab_state/admin.conf"
        nsenter --net=/run/netns/client -- "$lab_dir/secrets_client.py" "$lab_state/admin.conf" >"$requests" 2>&1 &
        client=$!
        trap 'kill "$client" 2>/dev/null || true; watch_end' EXIT
        wait_until 30 grep -q ' ok$' "$requests" || die "the client has no answer: $(tail -n 3 "$requests")"
}

outcomes() { # OUTCOME: the client's attempts since `mark`
        awk -v from="$mark_ns" -v outcome="$1" '$1 >= from && $2 == outcome' "$requests"
}

# A power loss fails the requests that are on their way, and those that arrive before etcd has a new leader.
without_power_losses() {
        awk -v losses="${losses[*]}" 'BEGIN { n = split(losses, at) }
                { for (i = 1; i <= n; i++) if ($1 >= at[i] && $1 < at[i] + 20e9) next; print }'
}

client_is_served() {
        [ "$(tail -n 1 "$requests" | cut -d' ' -f2)" = ok ] && kill -0 "$client"
}

expect_client() {
        local outcome

        say "  the client: $(for outcome in ok reconnect error wrong; do echo "$(outcomes $outcome | wc -l) $outcome"; done | xargs)"
        { outcomes wrong && outcomes error | without_power_losses; } >"$lab_out/$test_name.failed"
        head -n 5 "$lab_out/$test_name.failed"
        expect "$1" [ ! -s "$lab_out/$test_name.failed" ]
        expect "the client is served" wait_until 60 client_is_served
}

active_key() { # MASTER
        on "$1" sed -n 's/^ *active: //p' /etc/triarch/config.yaml
}

in_database() { # MASTER TEXT
        grep -qaF -- "$2" "$lab_state/$1/root/var/lib/etcd/member/snap/db"
}

expect_only_key() { # KEY OLD-TEXT MASTER...
        local name

        shown=5 run "$3" secrets-encrypt status
        expect "every Secret is under $1" exited 0 '^Encryption of Secrets: enabled' "^$1 +active +[1-9]"
        for name in "${@:3}"; do
                expect "$name accepts only that key" has_flag kube-apiserver "/ring/encryption-$1.yaml" "$name"
                ! in_database "$name" "$2" || fail "the database of $name contains $2"
                ! in_database "$name" "$(on "$name" cat "/etc/kubernetes/pki/ring/encryption-$1.key")" || fail "etcd on $name has the key"
                expect "its database has the new values" in_database "$name" "secretbox:v1:$1"
        done
}

report_rollout() {
        local name

        for name in "${machines[@]}"; do
                on "$name" journalctl -q -n 25 -u triarch-upkeep -u triarch-watch -o short-precise || true
        done
        fail "$1"
}

plain_secrets=yes cluster_ensure
k create secret generic client --from-literal value=plain-text >/dev/null
k create secret generic resting --from-literal value=plain-text >/dev/null
# They make the rewrite last long enough for a power loss.
k create namespace many >/dev/null
for number in {1..200}; do
        printf '{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "s%s"}, "stringData": {"value": "plain-text"}}\n' "$number"
done >"$lab_state/host1/root/root/many.json"
on host1 kubectl --kubeconfig /etc/kubernetes/admin.conf create -n many --validate=false -f /root/many.json >/dev/null
capture_start
probe_start 50
client_start
expect "the database has the plain text" wait_until 10 in_database host3 plain-text
mark
shown=100 run host2 secrets-encrypt enable "${quickly[@]}"
exited 0 'all Secrets are encrypted with the key' || report_rollout "enable succeeds"
first=$(active_key host1)
expect_only_key "$first" plain-text "${machines[@]}"
expect_client "no request failed"
no_gap 1000
expect "kubeadm-config has the flag" api_has /api/v1/namespaces/kube-system/configmaps/kubeadm-config "encryption-$first.yaml"
shown=0 run host1 config undo "${quickly[@]}"
expect "config undo leaves the keys alone" exited 0 'nothing to change'

# ---- a rotation ----

record() { # EXPRESSION: of Python, about the record r, as the master in `asked` has it
        etcd "$asked" get /triarch/declared/state --print-value-only | python3 -c '
import json, sys
sys.exit(not eval(sys.argv[1], {"r": json.load(sys.stdin)}))' "$1"
}

power_loss() { # STAGE MASTER CONDITION...
        wait_until 200 "${@:3}" || { report_rollout "the rollout reaches the $1 stage" && return; }
        losses+=("$(now_ns)")
        machine_kill "$2"
        say "  $2 lost power in the $1 stage, at $SECONDS s"
        machine_boot "$2"
}

has_manifest() { # MASTER IDS
        grep -Eq "/ring/encryption-$2.yaml" "$lab_state/$1/root/etc/kubernetes/manifests/kube-apiserver.yaml"
}

rollout_ends() {
        poll 400 record 'not r["route"] or r["stage"] == "halted"' || true
        record 'not r["route"] and r["result"] == "proven"' || report_rollout "the rollout completes without the operator"
}

run host1 snapshot save /root/before-rotation --force
k create secret generic after-snapshot --from-literal value=plain-text >/dev/null
mark
asked=host3
run host1 secrets-encrypt rotate --hold --no-wait "${quickly[@]}"
power_loss read host1 has_manifest host1 "$first-k.*"
rollout_ends
shown=6 run host1 secrets-encrypt status
expect "the held rotation has a next key" exited 0 incomplete ' next +0$'
second=$(awk '$2 == "next" { print $1 }' "$log")

shown=2 run host3 reset --force
expect "reset advises a rotation" exited 0 'run .triarch secrets-encrypt rotate'
cluster_join host3
cluster_settle
expect "a master that joins in between accepts both keys" has_flag kube-apiserver "encryption-$first-$second.yaml" host3

run host1 secrets-encrypt rotate --no-wait --yes --settle 2s
power_loss write host2 has_manifest host2 "$second-$first"
power_loss rewrite host1 record 'r["stage"] == "rewrite"'
asked=host1
power_loss close host3 has_manifest host3 "$second"
rollout_ends
cluster_settle
expect_only_key "$second" "secretbox:v1:$first" "${machines[@]}"
expect_client "every Secret stayed readable, and only the power losses failed requests"

# ---- a recovery of the data from before the rotation ----

kill "$client"
kubectl_on=host1
machine_wipe host2
machine_wipe host3
on host1 sh -c "rm /etc/kubernetes/pki/ring/*$first*" # so the key must come from the snapshot
shown=8 run host1 recover --from /root/before-rotation --lost host2,host3
expect "recover rewrites the Secrets" exited 0 "rewrote [0-9]+ Secrets with the key $second"
cluster_settle 120 host1
expect "kubeadm-config has the master's flag" api_has /api/v1/namespaces/kube-system/configmaps/kubeadm-config "encryption-$second-$first.yaml"
expect "the Secrets are those of the snapshot" [ "$(k get secrets -o name | xargs)" = "secret/client secret/resting" ]
expect "and can be read" [ "$(k get secret resting -o 'jsonpath={.data.value}' | base64 -d)" = plain-text ]
on host1 triarch maintenance resume
run host1 secrets-encrypt enable "${quickly[@]}"
expect_only_key "$second" "secretbox:v1:$first" host1
! in_database host1 plain-text || fail "the database has plain text"
run host1 secrets-encrypt disable "${quickly[@]}"
expect "disable stores them as plain text again" exited 0 'all Secrets are stored as plain text'
expect "and removes the flag" lacks_flag kube-apiserver --encryption-provider-config
expect "they are still readable" [ "$(k get secret resting -o 'jsonpath={.data.value}' | base64 -d)" = plain-text ]
finish
