#!/bin/bash
# Debian with the programs of Ubuntu Server; see distribution.sh. Docker already runs a container on each machine.
# systemd-timesyncd is installed until chrony replaces it, but does not start in a container.
# Level: long, timed
# Frugal
# Mirror: cloud-init netplan.io systemd-resolved systemd-timesyncd ufw needrestart docker.io chrony libnftables1 libc6 libssl3
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/distribution.sh
source "$lab_dir/distribution.sh"
lab_enter "$@"

configure_machine() { # MACHINE ROOT
        local seed=$2/var/lib/cloud/seed/nocloud

        mkdir -p "$seed" "$2/etc/docker"
        echo template >"$2/etc/hostname"
        printf 'datasource_list: [NoCloud]\nsystem_info: {network: {renderers: [netplan]}}\n' >"$2/etc/cloud/cloud.cfg.d/90-lab.cfg"
        printf 'instance-id: %s\nlocal-hostname: %s\n' "$1" "$1" >"$seed/meta-data"
        printf '#cloud-config\nmanage_etc_hosts: true\nusers: []\nssh_genkeytypes: []\napt: {preserve_sources_list: true}\n' >"$seed/user-data"
        cat >"$seed/network-config" <<END
version: 2
ethernets:
  host0:
    addresses: [${machine_address[$1]}/$prefix]
    nameservers: {addresses: [$server_address]}
    routes:
    - {to: 0.0.0.0/0, via: $server_address}
$(pod_routes "$1" | awk '{ print "    - {to: " $1 ", via: " $2 "}" }')
END
        ln -sf ../run/systemd/resolve/stub-resolv.conf "$2/etc/resolv.conf"
        ln -sf true "$2/usr/bin/udevadm" # netplan calls it, but a container has no udev
        echo '{"storage-driver": "vfs"}' >"$2/etc/docker/daemon.json" # the root is an overlay
}

# init says to run its ufw commands on each node before it joins.
follow_messages() { # MACHINE
        local name commands

        [ "$1" = host1 ] || return 0
        commands=$(advised_commands ufw)
        for name in "${nodes[@]}"; do operate "$name" "$commands"; done
}

start_docker_container() { # MACHINE
        cp "$lab_state/docker.tar" "$lab_state/$1/root/root/"
        operate "$1" 'ufw --force enable && docker load -i docker.tar && docker run -d --name old --restart always -p 8081:8080 lab.invalid/workload:1 serve'
}

docker_processes() {
        local name

        for name in "${nodes[@]}"; do on "$name" docker inspect -f '{{.State.Pid}} {{.State.StartedAt}}' old; done
}

expect_docker_untouched() {
        local name

        expect "Docker's containers have not restarted" [ "$(docker_processes)" = "$containers" ]
        for name in "${nodes[@]}"; do
                expect "the one on $name answers on its published port" on_client curl --noproxy '*' -fsS -m 10 "http://${machine_address[$name]}:8081/"
        done
}

use_packages cloud-init netplan.io systemd-resolved systemd-timesyncd chrony- ufw needrestart docker.io
boot_machines
expect "cloud-init has named the machine, and configured netplan" on host1 sh -c 'hostname | grep -x host1 && ls /etc/netplan/50-cloud-init.yaml'
expect "systemd-resolved is running" on host1 systemctl is-active systemd-resolved
"$lab_dir/images.py" "$lab_state/docker.tar" "$kube_minor" lab.invalid/workload:1
for name in "${nodes[@]}"; do start_docker_container "$name"; done
containers=$(docker_processes)

quick_start
expect_docker_untouched
reboot_each
containers=$(docker_processes)
at_once 10 'netplan apply'
at_once 5 'ufw reload'
upgrade_libraries
expect_working
expect_docker_untouched
finish
