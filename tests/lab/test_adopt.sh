#!/bin/bash
# `adopt` is killed at five moments on the master that holds keepalived's VIP, and is repeated and undone. It then replaces a
# holder that does not use VRRP.
# The masters' files are those of `init` and `join`; test_life_adopt.sh adopts a cluster of the real kubeadm.
# Level: long, timed
source "$(dirname "$0")/cluster.sh"
lab_enter "$@"
use_podrunner

kubeadm=/root/kubeadm.yaml

# Nothing of triarch's is left but the program.
to_keepalived() {
        local name=$1 priority=$2

        on "$name" systemctl disable --now --quiet triarch-agent.service triarch-reconcile.service triarch-enroll.socket
        on "$name" systemctl stop triarch-logs.socket
        on "$name" python3 - <<P
import yaml
docs = [d for d in yaml.safe_load_all(open("/etc/triarch/config.yaml")) if d["kind"] != "AgentConfiguration"]
yaml.safe_dump_all(docs, open("$kubeadm", "w"))
P
        on "$name" sh -c 'rm -rf /etc/triarch /var/lib/triarch /var/lib/triarch-agent; mkdir -p /etc/keepalived'
        on "$name" sh -c 'cat >/etc/keepalived/keepalived.conf' <<K
global_defs {
        router_id $name
}
vrrp_instance VI_1 {
        state BACKUP
        interface host0
        virtual_router_id 51
        priority $priority
        advert_int 1
        virtual_ipaddress {
                $vip/$prefix
        }
}
K
        on "$name" systemctl enable --now --quiet keepalived.service
}

adopt() {
        timed on "$1" triarch adopt --kubeadm-config "$kubeadm" "${@:2}"
}

adopted() {
        [ "$(on "$1" systemctl is-active triarch-agent.service)" = active ] &&
                [ "$(on "$1" systemctl is-enabled triarch-agent.service)" = enabled ] &&
                [ "$(on "$1" systemctl is-enabled keepalived.service 2>&1)" = masked ] &&
                ! on "$1" pgrep -x keepalived
}

kill_adopt_at() { # PATTERN of the last line that it prints
        mark
        interrupt "$1" triarch_kill host1 adopt --kubeadm-config "$kubeadm" || fail "adopt ended before it printed $1"
        sleep 4
        measure
        say "  adopt of host1 killed after \"$reached\": longest time without an answer $gap_ms ms"
        expect "the address is at host1 alone" holder_is host1
}

machines_fresh
on host1 tee /root/as-kubeadm.yaml >/dev/null <<<"{apiVersion: triarch.dev/v1alpha1, kind: AgentConfiguration, kubeletServingCertificates: unmanaged,
  $plain_secrets_field}"
timed on host1 triarch init "${init_options[@]}" --config /root/as-kubeadm.yaml
[ "$status" = 0 ] || die "init exited with $status: $(cat "$log")"
cluster_join host2
cluster_join host3
cluster_settle 120
for i in 1 2 3; do
        to_keepalived "host$i" $((160 - 20 * i))
done
wait_until 60 holder_is host1 || fail "keepalived: the address is at \"$(vip_holders)\""
capture_start
probe_start 20
sleep 2

mark
for name in host3 host2 host1; do
        adopt $name
        [ "$status" = 0 ] || die "adopt on $name exited with $status: $(cat "$log")"
done
sleep 1 # adopt has watched for 3 s after keepalived's exit, and a backup would take over after 3.6 s
measure
expect "nobody resigned, nobody took over" [ "$priority0 $takeovers" = "0 0" ]
expect "no stray address of keepalived's is left" omits "$vip/$prefix" on host1 ip -o addr show
expect "the drop-in is gone" on host1 test ! -e /run/systemd/system/triarch-agent.service.d
adopt host1
expect "a second run changes nothing" grep -q 'already adopted' "$log"

# ---- back, and killed on the way ----
mark
timed on host1 triarch adopt --undo
sed 's/^/    /' "$log"
expect "undo on the active machine" [ "$status" = 0 ]
wait_until 60 holder_is host1 || fail "after undo the address is at \"$(vip_holders)\""
measure
say "  undo on host1 (active): longest time without an answer for the client $gap_ms ms"
expect "keepalived runs, the agent does not" on host1 sh -c 'systemctl -q is-active keepalived && ! systemctl -q is-active triarch-agent && ! systemctl -q is-enabled triarch-agent'
expect "no config.yaml, no journal" on host1 sh -c 'test ! -e /etc/triarch/config.yaml && test ! -e /var/lib/triarch/adopt.json'
for moment in 'created .*/enroll\.key' 'created /etc/triarch/config\.yaml' 'the agent is active'; do
        on host1 rm -r /etc/triarch/pki # undo keeps it, and adopt reports only the files that it creates
        kill_adopt_at "$moment"
        adopt host1
        expect "the next run completes" [ "$status" = 0 ]
        expect "host1 is adopted" adopted host1
        timed on host1 triarch adopt --undo
        expect "and undo succeeds" [ "$status" = 0 ]
        wait_until 60 holder_is host1 || fail "after undo the address is at \"$(vip_holders)\""
done
kill_adopt_at 'starting triarch-agent'
mark
on host1 sh -c "triarch adopt --kubeadm-config $kubeadm >/dev/null 2>&1 & p=\$!
        while kill -0 \$p 2>/dev/null && [ \"\$(systemctl is-enabled keepalived.service 2>/dev/null)\" != masked ]; do :; done
        kill -KILL \$p" || fail "adopt had ended before it could be killed"
sleep 5
measure
say "  adopt of host1 killed when keepalived was masked: longest time without an answer $gap_ms ms"
expect "its journal says so" on host1 grep -q '"step": 1' /var/lib/triarch/adopt.json
expect "the address is at host1 alone" holder_is host1
adopt host1
expect "the next run completes" [ "$status" = 0 ]
expect "host1: agent enabled and active, keepalived masked and gone" adopted host1
expect "and the address is there" holder_is host1

# ---- the manual's steps from kube-vip, whose holder has the VIP without VRRP ----
for name in host3 host2 host1; do
        on "$name" triarch adopt --undo >/dev/null
        on "$name" systemctl disable --now --quiet keepalived.service
done
on host1 ip address replace "$vip/32" dev host0
adopt host2
expect "adopt does not create a second holder" grep 'ERROR VIPAvailable' "$log"
on host1 ip address delete "$vip/32" dev host0
for name in "${machines[@]}"; do
        adopt "$name"
        expect "$name is adopted after the old holder has stopped" [ "$status" = 0 ]
        expect "the API answers at the VIP" wait_until 10 livez
        expect "which has one holder" one_holder
done

# ---- one of triarch's now ----
timed on host2 triarch certs renew
expect "kubeadm's certificates are renewed: $(grep -c ^renewed "$log")" [ "$status" = 0 ]
finish
