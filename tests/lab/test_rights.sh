#!/bin/bash
# What the running services may do: the agent has four capabilities and reads no key but its own two, the services of root have none.
# Step of lab/setup
source "$(dirname "$0")/cluster.sh"
lab_enter "$@"

status_field() { # MACHINE UNIT FIELD
        on "$1" sh -c 'awk -v f="$2:" "\$1 == f { print \$2 }" "/proc/$(systemctl show -p MainPID --value "$1")/status"' \
                sh "$2" "$3"
}

# As the agent's user and groups, without its sandbox: what the modes alone let it read.
agent_reads() { # MACHINE
        on "$1" setpriv --reuid triarch --regid triarch --init-groups sh -c \
                'find /etc/kubernetes /etc/triarch /var/lib/triarch /var/lib/etcd /var/lib/kubelet -type f -readable \
                        \( -name "*.key" -o -name "*.conf" -o -name "*.json" -o -path "*/etcd/member/*" \) \
                        ! -path /etc/triarch/members.json 2>/dev/null; true'
}

# NET_ADMIN, NET_RAW, IPC_LOCK, SYS_NICE
four=0000000000807000

cluster_ensure
for name in "${machines[@]}"; do
        for set in CapEff CapPrm CapBnd CapAmb; do
                expect "$name: $set of the agent" [ "$(status_field "$name" triarch-agent "$set")" = $four ]
        done
        expect "$name: the agent gains nothing by exec" [ "$(status_field "$name" triarch-agent NoNewPrivs)" = 1 ]
        reads=$(agent_reads "$name")
        say "  $name: secrets that the agent can read: ${reads:-none}"
        expect "$name: the address's key, its own, and no other" \
                [ "$(sort <<<"$reads" | tr '\n' ' ')" = "/etc/triarch/pki/healthcheck-client.key /etc/triarch/vip.key " ]

        # a caller that says nothing is enough to start it
        on "$name" bash -c 'exec 3<>/dev/tcp/127.0.0.1/7644'
        wait_until 60 on "$name" systemctl --quiet is-active triarch-enroll.service ||
                fail "$name: enrolment does not start"
        expect "$name: enrolment has no capability" \
                [ "$(status_field "$name" triarch-enroll CapEff)$(status_field "$name" triarch-enroll CapBnd)" = \
                00000000000000000000000000000000 ]
        expect "$name: the service that keeps the list has no capability" \
                [ "$(status_field "$name" triarch-reconcile CapEff)$(status_field "$name" triarch-reconcile CapBnd)" = \
                00000000000000000000000000000000 ]
        expect "$name: it filters system calls" [ "$(status_field "$name" triarch-reconcile Seccomp)" = 2 ]
        expect "$name: enrolment filters system calls" [ "$(status_field "$name" triarch-enroll Seccomp)" = 2 ]
done

# The daily snapshot writes below /var/lib, and its copy to wherever the configuration says.
name=${machines[0]}
expect "$name: its timer runs" on "$name" systemctl --quiet is-active triarch-snapshot.timer
on "$name" sh -c 'mkdir -p /srv/copies; chown nobody /srv/copies; chmod 0700 /srv/copies; cp -p /etc/triarch/config.yaml /root/before.yaml
        triarch snapshot new-key >/root/snapshot.key 2>/dev/null
        sed -i "/^kind: AgentConfiguration/a snapshotCopies:\n  directory: /srv/copies\n  sealTo: $(sed -n "s/^# seal-/seal-/p" \
                /root/snapshot.key)" /etc/triarch/config.yaml'
timed on "$name" systemctl start triarch-snapshot.service
[ "$status" = 0 ] || on "$name" journalctl -q -n 8 -o cat -u triarch-snapshot.service
expect "$name: the snapshot's service makes one, in its sandbox" [ "$status" = 0 ]
expect "$name: it is whole" on "$name" sh -c 'triarch snapshot check "$(ls /var/lib/triarch/snapshots/*.zst | tail -n 1)"'
expect "$name: so is its copy" on "$name" sh -c 'triarch snapshot check /srv/copies/*.sealed --key /root/snapshot.key'
on "$name" sh -c 'mv /root/before.yaml /etc/triarch/config.yaml; rm -r /srv/copies /var/lib/triarch/snapshots /root/snapshot.key
        systemctl start triarch-snapshot.service'

# Who may look, and read no key.
name=${machines[0]}
looks() { # GROUP: status as a user whose only other group that is
        on "$name" setpriv --reuid nobody --regid nogroup --groups "$1" triarch status
}
can_read() { # GROUP FILE
        on "$name" setpriv --reuid nobody --regid nogroup --groups "$1" cat "$2"
}
expect "the group triarch-status sees the status" looks triarch-status
timed looks users
say "  $name: another user: status $status: $(tail -n 1 "$log")"
expect "another user does not, and is told of the group" grep -q "group triarch-status" "$log"
for file in /etc/triarch/vip.key /etc/triarch/vip.box.key /etc/triarch/config.yaml; do
        expect "there is $file" on "$name" test -e "$file"
        ! can_read triarch-status "$file" >/dev/null 2>&1 || fail "the group can read $file"
done

# Without a chronyd the agent asks the kernel, which its sandbox must allow.
on "$name" systemctl stop chrony
told_by_kernel() { # good or not synchronised, as the test's machine is; "unknown" is what a refused call leaves
        on "$name" triarch status -o json | python3 -c '
import json, sys
clock = json.load(sys.stdin)["clock"]
print(clock["verdict"] + ": " + clock["reason"])
sys.exit("chronyd is unreachable" not in clock["reason"] or clock["verdict"] == "unknown")'
}
expect "without chronyd the kernel is asked" wait_until 30 told_by_kernel
say "  $name: $(told_by_kernel)"
on "$name" systemctl start chrony
wait_clocks "$name"

# The service that tells chrony of the other masters may write there and have it restarted.
on "$name" cp -p /etc/triarch/config.yaml /root/config.yaml
on "$name" sed -i -e '/^timeSync:/,/^[a-su-z]/{/^  servers:/d}' -e "/^timeSync:/a\\  servers: [ $server_address ]" /etc/triarch/config.yaml
on "$name" triarch init phase host time --config /etc/triarch/config.yaml >/dev/null
on "$name" rm /etc/chrony/conf.d/triarch.conf
timed on "$name" systemctl start triarch-time.service
[ "$status" = 0 ] || on "$name" journalctl -q -n 8 -o cat -u triarch-time.service
expect "the service for chrony ends well" [ "$status" = 0 ]
expect "chrony knows the other masters" on "$name" grep -q "^server ${machine_address[host2]} " /etc/chrony/conf.d/triarch.conf
on "$name" mv /root/config.yaml /etc/triarch/config.yaml
on "$name" rm -f /etc/chrony/conf.d/triarch.conf
on "$name" systemctl restart chrony
wait_clocks "$name"

# A network file for every Ethernet interface but the pods': the virtual MAC's gets no address of the machine's, another macvlan does.
on "$name" tee /etc/systemd/network/20-all.network >/dev/null <<<$'[Match]\nType=ether\nName=!veth*\n\n[Network]\nAddress=10.99.0.1/24'
on "$name" networkctl reload
for macvlan in vmac4-51-2 other; do
        on "$name" ip link add $macvlan link host0 type macvlan
        on "$name" ip link set $macvlan up
done
configured() { [[ $(on "$name" ip -o addr show dev "$1") = *10.99.0.1* ]]; }
expect "systemd-networkd configures another macvlan" wait_until 20 configured other
expect "and leaves that of a virtual MAC alone" on "$name" networkctl status vmac4-51-2
! configured vmac4-51-2 || fail "it has the machine's address"
for macvlan in vmac4-51-2 other; do on "$name" ip link del $macvlan; done
on "$name" rm /etc/systemd/network/20-all.network
on "$name" networkctl reload

# A service that cannot start must not be started without end for the caller that waits.
name=${machines[0]}
on "$name" systemctl stop triarch-enroll.service
on "$name" mv /etc/triarch/pki/enroll.crt /etc/triarch/pki/enroll.crt.away
since=$(on "$name" date '+%F %T')
on "$name" bash -c 'exec 3<>/dev/tcp/127.0.0.1/7644; sleep 6'
starts=$(on "$name" journalctl -q --since "$since" -u triarch-enroll.service -o cat --grep 'Starting triarch|Started triarch' |
        grep -c Starting) || true
say "  $name: a caller of a service without certificate had it started $starts times in 6 s"
expect "no loop of starts" [ "$starts" -le 3 ]
on "$name" mv /etc/triarch/pki/enroll.crt.away /etc/triarch/pki/enroll.crt
expect "the socket still listens" on "$name" systemctl --quiet is-active triarch-enroll.socket
finish
