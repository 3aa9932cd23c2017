#!/bin/bash
# The quick start on a machine with NetworkManager and firewalld. Both then reload, and the machine loses power.
# Level: long, timed
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/vm.sh
source "$lab_dir/vm.sh"
lab_enter "$@"

is_open() { # PORT
        on_client timeout 5 bash -c "</dev/tcp/${machine_address[host1]}/$1"
}

expect_reachable() {
        local port

        expect_working_master host1
        for port in 2379 2380 6443 7644 7646 10250; do expect "port $port is open" is_open $port; done
        on host1 systemd-run --quiet --socket-property ListenStream=7777 --unit closed true 2>/dev/null || on host1 systemctl -q is-active closed.socket
        expect "another listening port is closed" eval '! is_open 7777'
}

machines_wipe
bundle=$(vm_bundle "$kube_minor")
vm_install host1 "bundle.tar=$bundle"
type_in host1 'apt install network-manager firewalld'
type_in host1 "nmcli connection add con-name lan type ethernet ifname eth0 ip4 ${machine_address[host1]}/$prefix gw4 $server_address ipv4.dns $server_address"
on host1 sh -c 'rm /etc/systemd/network/10-eth0.network && systemctl -q disable systemd-networkd'
[ "$hypervisor" != uml ] || on host1 sh -c 'sed -i "s/^FirewallBackend=.*/FirewallBackend=iptables/" /etc/firewalld/firewalld.conf
        update-alternatives --quiet --set iptables /usr/sbin/iptables-legacy
        update-alternatives --quiet --set ip6tables /usr/sbin/ip6tables-legacy'
on host1 sync
power_cycle host1
type_in host1 'firewall-cmd --state && nmcli device'
expect "NetworkManager manages the interface" said '^eth0 +ethernet +connected +lan'

vm_init
expect_reachable
type_in host1 'firewall-cmd --reload'
expect_reachable
type_in host1 'systemctl restart NetworkManager && nmcli connection up lan'
expect_reachable
power_cycle host1
expect_reachable
finish
