#!/bin/bash
# Debian with the programs and the hardening of RHEL; see distribution.sh. The nodes' interface is not in firewalld's default zone,
# and /etc/sysctl.conf turns forwarding off. tuned can change only the network's sysctls in a container.
# Level: long, timed
# Frugal
# Mirror: network-manager firewalld nftables tuned needrestart libc6 libssl3
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/distribution.sh
source "$lab_dir/distribution.sh"
lab_enter "$@"

operator_umask=077

configure_machine() { # MACHINE ROOT
        install -m 0600 /dev/stdin "$2/etc/NetworkManager/system-connections/lan.nmconnection" <<END
[connection]
id=lan
type=ethernet
interface-name=host0
zone=internal
[ipv6]
method=link-local
[ipv4]
method=manual
address1=${machine_address[$1]}/$prefix,$server_address
dns=$server_address
$(pod_routes "$1" | awk '{ print "route" NR "=" $1 "," $2 }')
END
        # Without udev, NetworkManager would also manage the pods' interfaces.
        printf '[keyfile]\nunmanaged-devices+=interface-name:veth*\n' >"$2/etc/NetworkManager/conf.d/lab.conf"
        printf '[Service]\nType=oneshot\nExecStart=mount -o remount,noexec /tmp\n[Install]\nWantedBy=multi-user.target\n' >"$2/etc/systemd/system/noexec.service"
        systemctl -q --root="$2" enable noexec.service
        systemctl -q --root="$2" mask systemd-networkd.{service,socket} systemd-networkd-wait-online.service
        echo virtual-guest >"$2/etc/tuned/active_profile"
        echo manual >"$2/etc/tuned/profile_mode"
        echo net.ipv4.ip_forward=0 >>"$2/etc/sysctl.conf"
}

follow_messages() { # MACHINE
        local line

        expect "the ports are opened in the zone of the interface" said 'zone internal .permanent.: allowed 10250/tcp'
        line=$(sed -n 's|.*warning: /etc/sysctl.conf:\([0-9]*\) .* remove the line|\1|p' "$log")
        operate "$1" "sed -i ${line:?triarch has not named the line}d /etc/sysctl.conf; $(advised_commands firewall-cmd)"
}

is_hardened() { # MACHINE
        # shellcheck disable=SC2016 # for the inner shell
        on "$1" sh -ec 'for unit in NetworkManager firewalld tuned; do systemctl is-active $unit; done
                nft list table inet firewalld | grep reject; findmnt -O noexec /tmp'
}

use_packages network-manager firewalld nftables tuned needrestart
boot_machines
expect "NetworkManager, firewalld with nftables and tuned are running, and /tmp is noexec" wait_until 60 is_hardened host1

quick_start
reboot_each
at_once 10 'nmcli connection up lan'
at_once 10 'firewall-cmd --reload'
at_once 5 'systemctl restart tuned'
upgrade_libraries
expect_working
expect "the machines are still hardened" is_hardened "$worker"
finish
