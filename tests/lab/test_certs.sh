#!/bin/bash
# Certificates that live for a minute: twice all of them are renewed while a client opens a
# new verified connection all the time, one master without power meanwhile. Leaves are renewed without a quorum, too. Then all
# machines are off until every certificate has ended: switched on again, the cluster serves without a person.
# Level: long, timed
source "$(dirname "$0")/upkeep.sh"
lab_enter "$@"
use_podrunner

life=${VALIDITY_S:-60} # use 600 to measure the gaps
names=(apiserver apiserver-kubelet-client apiserver-etcd-client front-proxy-client etcd-server etcd-peer etcd-healthcheck-client
        admin.conf controller-manager.conf scheduler.conf kubelet.conf enroll healthcheck-client)

# The timer looks once a day, which is too rare for these.
often() {
        on "$1" bash -c 'mkdir -p /etc/systemd/system/triarch-certs.timer.d
                printf "[Timer]\nOnCalendar=\nOnCalendar=*:*:0/3\nRandomizedDelaySec=0\nAccuracySec=100ms\n" \
                        >/etc/systemd/system/triarch-certs.timer.d/often.conf
                systemctl daemon-reload && systemctl restart triarch-certs.timer'
}

# When the certificates of a machine end, in seconds since 1970, whether it runs or not: NAME END, by its disk.
ends() {
        "$lab_dir/ends.py" "$lab_state/$1/root"
}

# renewed MACHINE BEFORE: each of them ends later than in that list.
renewed() {
        [ "$(join <(sort <<<"$2") <(ends "$1" | sort) | awk '$3 > $2' | wc -l)" -ge ${#names[@]} ]
}

all_renewed() { # SECONDS MACHINE...
        local seconds=$(($1 + 15)) name before # the kubelet's is due in its last seconds, when another run may be at work
        local -A was

        shift
        for name; do was[$name]=$(ends "$name"); done
        for name; do
                before=${was[$name]}
                poll "$seconds" renewed "$name" "$before" || {
                        fail "$name: not renewed: $(join <(sort <<<"$before") <(ends "$name" | sort) | awk '$3 <= $2 { print $1 }' | xargs)"
                        on "$name" journalctl --no-pager -n 20 -u triarch-certs
                }
        done
}

machines_fresh
printf 'apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\ncertificateValidityPeriod: %ss\n' "$life" \
        >"$lab_state/host1/root/root/short.yaml"
often host1
timed on host1 triarch init --config /root/short.yaml "${init_options[@]}"
[ "$status" = 0 ] || { cat "$log"; die "init ended with $status"; }
for name in host2 host3; do
        often "$name"
        cluster_join "$name"
done
cluster_settle

# A restart holds the maintenance lock for two minutes, so it needs a longer validity.
[ "$life" = 60 ] || for name in "${machines[@]}"; do runtime_start "$name"; done
capture_start
probe_start $((life == 60 ? 20 : 5))
mark
all_renewed "$life" "${machines[@]}"
say "  all certificates of three masters are renewed"
off=$(printf '%s\n' "${machines[@]}" | grep -v "$(vip_holders)" | head -n 1)
machine_kill "$off"
living=$(printf '%s\n' "${machines[@]}" | grep -v "$off")
all_renewed "$life" $living
measure
say "  and again, while $off has no power: longest gap $gap_ms ms (with nothing happening $calm_ms ms), changes of owner $takeovers"
[ "$gap_ms" != none ] && [ "${gap_ms%.*}" -lt 300 ] || fail "no new connection is refused for longer than a planned move takes"
kill "$probe_pid" && wait "$probe_pid"
say "  the client: $(cat "$lab_out/$test_name.probe.sum")"
on "${living%%$'\n'*}" triarch maintenance status | sed 's/^/    /' || true

second=$(tail -n 1 <<<"$living")
machine_kill "$second"
last=$(head -n 1 <<<"$living")
all_renewed "$life" "$last"
say "  $last alone, without a quorum: renewed"

machine_kill "$last"
end=$(for name in "${machines[@]}"; do ends "$name"; done | awk '$2 > end { end = $2 } END { print end }')
poll $((life + 60)) eval '[ $EPOCHSECONDS -gt $end ]'
from=$(now_ns)
machine_boot "${machines[@]}"
cluster_settle
say "  all off until every certificate had ended: whole again in $((($(now_ns) - from) / 1000000000)) s after the power came"

on host1 systemctl stop triarch-certs.timer triarch-certs.service
timed on host1 kubeadm certs check-expiration
expect "kubeadm reads what triarch has signed" [ "$status" = 0 ]
before=$(ends host1)
timed on host1 kubeadm certs renew all
expect "and renews it" [ "$status" = 0 ]
on host1 triarch certs check-expiration | sed 's/^/  /'
expect "triarch finds it renewed" [ "$(join <(sort <<<"$before") <(ends host1 | sort) | awk '$3 > $2' | wc -l)" = 10 ]
finish
