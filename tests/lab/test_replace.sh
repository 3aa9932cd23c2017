#!/bin/bash
# Two of three masters are destroyed and replaced while a client uses the VIP. Then a lost and two running masters are removed,
# and the last one is replaced. test_life_replace.sh replaces a running master of three.
# Level: long, timed
source "$(dirname "$0")/cluster.sh"
lab_enter "$@"
use_podrunner

requests=/apis/certificates.k8s.io/v1/certificatesigningrequests

api() { on "$at" /usr/lib/triarch-lab/api.py "$@"; }
absent() { [[ $(api GET "$1" 2>&1) == *"HTTP 404"* ]]; }
vip_key() { on "$at" sha256sum /etc/triarch/vip.key; }
write_gap() { "$lab_dir/gap.py" "$lab_state/writes" "$mark_ns" "$(now_ns)" | cut -d. -f1; }
retired() { on "$1" test ! -e /etc/kubernetes/manifests/etcd.yaml && ! on "$1" systemctl -q is-active kubelet; }

agreed() {
        members "$at"
        etcd "$at" get /triarch/enroll/ /triarch/s
        etcd "$at" get /triarch/vip/members
        etcd "$at" get /triarch/upkeep/turn
}

refused() { # TEXT PATTERN MACHINE WORD...
        local before

        before=$(agreed)
        timed on "$3" triarch "${@:4}"
        if [ "$status" != 0 ] && grep -Eq -- "$2" "$log" && [ "$(agreed)" = "$before" ]; then
                say "  ok: refused, and nothing changed: $1: $(tail -n 1 "$log")"
        else
                fail "$1: status $status: $(cat "$log")"
        fi
}

# By its kubelet, and of a kind that nobody approves.
request() { # MACHINE
        on "$1" /usr/lib/triarch-lab/api.py -k /etc/kubernetes/kubelet.conf POST $requests '{
                "apiVersion": "certificates.k8s.io/v1", "kind": "CertificateSigningRequest", "metadata": {"name": "'"$1"'"},
                "spec": {"signerName": "kubernetes.io/kubelet-serving", "usages": ["server auth"], "username": "system:node:'"$1"'", "request": "'"$(
                        openssl req -new -newkey ed25519 -nodes -keyout /dev/null -subj "/CN=system:node:$1" 2>/dev/null | base64 -w0)"'"}}' >/dev/null
}

# A request fails if the VIP moves, and a pod is refused until its service account exists.
create() { # PATH OBJECT
        local path=$1 object=$2

        wait_until 60 eval 'api POST "${path%/*}" "$object" || api GET "$path"' || die "failed to create $1: $(api POST "${1%/*}" "$2" 2>&1)"
}

another() { # MACHINE: as installed
        machine_wipe "$1"
        machine_boot "$1"
}

give_address() { # MACHINE
        holder_is "$1" || { on "$1" triarch vip move "$1"; false; }
}

destroy() { # MACHINE: while it has the address
        wait_until 60 give_address "$1" || fail "the address does not come to $1"
        mark
        machine_kill "$1"
        sleep 0.1 # what it confirmed last is no sign of the others
        wait_until 60 write_gap || fail "the other two do not go on"
        measure
        say "  $1 destroyed: longest gap $gap_ms ms, of writes $(write_gap) ms"
        # etcd's leader blocks once on its full socket to a dead member, and a removal waits for that. Measurements should exclude it.
        sleep "${REPLACE_AFTER_S:-0}"
}

offer() { # WORD...: sets words, through the address
        timed on "$at" triarch master replace "$@"
        [ "$status" = 0 ] || { cat "$log"; die "master replace ended with $status"; }
        read -r -a words <<<"$vip $(tail -n 1 "$log" | cut -d' ' -f4-) ${join_options[*]}"
        key=$(vip_key) offered=$seconds
}

replaces() { # NEW OLD MASTER...
        mark
        timed on "$1" triarch join "${words[@]}"
        [ "$status" = 0 ] || { cat "$log"; die "join on $1 ended with $status"; }
        grep -E '^(\[remove\]|Quorum)' "$log" | sed 's/^/    /'
        at=$1
        cluster_settle 120 "${@:3}"
        measure
        say "  $1 replaces $2: the line in $offered s, the join in $seconds s; longest gap $gap_ms ms, of writes $(write_gap) ms, two owners $overlap_ms ms"
        expect "never two owners" [ "${overlap_ms%.*}" -lt 1 ]
        expect "etcd has ${*:3}" [ "$(members "$1"), $(voters "$1")" = "${*:3}, ${*:3}" ]
        expect "the key is another" [ "$(vip_key)" != "$key" ]
        expect "nothing is unfinished" [ -z "$(etcd "$1" get --prefix /triarch/leaving/)" ]
        expect "$1 has a Node" api GET "/api/v1/nodes/$1"
}

# Takes the quorum of two masters away for longer than a request's timeout, as a leader does that blocks on a dead member.
stall_etcd() { # MACHINE: where the removal runs
        on host2 pkill -STOP -x etcd
        sleep 12
        expect "the removal waits for etcd" on "$1" pgrep -f '^triarch master remove'
        on host2 pkill -CONT -x etcd
}

cluster_ensure
capture_start
probe_start $((${REPLACE_AFTER_S:-0} ? 20 : 100))
nsenter --net=/run/netns/client -- python3 -B "$lab_dir/writer.py" "$lab_state/host1/root/etc/kubernetes/admin.conf" >"$lab_state/writes" &
trap "kill $!; watch_end" EXIT
cluster_ca=$lab_state/ca.crt at=host2 machines+=(host4) workers=()
another host4

refused "itself" 'triarch reset' host2 master remove host2
refused "a stranger" 'host1, host2, host3' host2 member remove host9
refused "a living one as destroyed" 'it responds' host2 master replace host1 --old-machine-destroyed

# ---- the first, by a machine with another name ----
request host1
request host2
traces=(/api/v1/nodes/host1 "$requests/host1" /apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/host1 /api/v1/namespaces/kube-system/pods/etcd-host1)
create "${traces[2]}" '{"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": "host1"}}'
create "${traces[3]}" '{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "etcd-host1", "annotations": {"kubernetes.io/config.mirror": "lab"}},
        "spec": {"nodeName": "host1", "containers": [{"name": "etcd", "image": "etcd"}]}}'
expect "Kubernetes has Node, request, Lease and pod of host1" wait_until 30 api GET "${traces[@]}"
destroy host1
endpoint=/registry/masterleases/${machine_address[host1]}
etcd host2 put "$endpoint" '{"apiVersion": "v1", "kind": "Endpoints"}' >/dev/null
timed on host2 triarch master list
sed 's/^/    /' "$log"
expect "the list counts the quorum" grep -q '2 of 3 up, 2 needed' "$log"
refused "a second master" 'would lose quorum.*host1 is down' host2 master remove host3
offer "${machine_address[host1]}"
refused "the old name" 'old-machine-destroyed' host4 join "${words[@]}" --node-name host1
refused "a machine that is unfit" 'ERROR CRI' host4 join "${words[@]:0:5}"
replaces host4 host1 host2 host3 host4
for path in "${traces[@]}"; do
        expect "deleted: $path" absent "$path"
done
expect "deleted: its endpoint" [ -z "$(etcd host2 get "$endpoint")" ]
expect "the request of another stays" api GET "$requests/host2"

mark
machine_boot host1
expect "host1 is switched on, and retires" wait_until 120 retired host1
expect "its Node does not stay" wait_until 60 absent /api/v1/nodes/host1
measure
expect "it is no member, and took no address" [ "$(members host2) $takeovers" = "host2 host3 host4 0" ]

# ---- the second, under its name and address, by a join that is killed ----
destroy host2
another host2
offer host2 --old-machine-destroyed
interrupt 'is no longer a member' triarch_kill host2 join "${words[@]}" || fail "the join: $reached"
timed on host3 triarch maintenance status
expect "the replacement has the turn" grep -q 'host2.*remove' "$log"
replaces host2 host2 host2 host3 host4
expect "the old machine's request is deleted" absent "$requests/host2"

# ---- a lost master, whose removal is killed, and finished on another master ----
machine_kill host4
key=$(vip_key)
wait_until 60 on host2 triarch master remove host4 --dry-run || fail "host4 cannot be removed"
expect "a dry run leaves it" [ "$(members host2)" = "host2 host3 host4" ]
interrupt 'removing host4; maintenance' triarch_kill host2 master remove host4 || fail "the removal: $reached"
expect "the list shows the unfinished removal" grep 'triarch master remove host4' <(on host3 triarch master list 2>&1)
interrupt 'is no longer a member' stall_etcd host3 master remove HOST4 || fail "the second removal: $reached"
expect "another master finishes it: $reached" [ "$reached" = "host4 was removed." ]
expect "host4 has left etcd" [ "$(members host2)" = "host2 host3" ]
expect "and the VIP's members" all_list host2 host3
expect "the VIP key is new" [ "$(vip_key)" != "$key" ]
another host4
cluster_join host4 host3
cluster_settle 120 host2 host3 host4

# ---- running masters that hold the VIP ----
for name in host4 host2; do
        wait_until 60 give_address $name || fail "the VIP does not move to $name"
        mark
        timed on host3 triarch master remove $name
        [ "$status" = 0 ] || fail "$(cat "$log")"
        expect "$name shuts itself down" wait_until 120 retired $name
        measure
        say "  $name removed in $seconds s: longest gap $gap_ms ms, of writes $(write_gap) ms"
done
on host1 triarch reset --force >/dev/null
at=host3
offer host3
replaces host1 host3 host1
expect "the new master was added first" grep -q 'Quorum now: 2 of 2' "$log"
finish
