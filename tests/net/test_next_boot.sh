#!/bin/bash
# The checks of init that compare the running machine with its configuration, or with the cluster's networks. unit/used_machine has
# those that only read files.
# Level: ci, untimed
. "$(dirname "$0")/fixture.sh"
needs containerd
isolate "$@"

init() { invoke init "$@" --vip 192.0.2.100/24 --ignore-preflight-errors all; }
kubelet_flags() { # HOST_NAME [PROFILE]
	# shellcheck disable=SC2016 # for the inner shell
	run unshare --uts sh -c 'hostname "$1" && exec "$2" init phase kubelet-start --dry-run --vip 192.0.2.100/24 --profile "$3"' \
		sh "$1" "$triarch" "${2:-hardened}"
}

overlay_etc
must mount -t tmpfs -o size=10m,nr_inodes=100 lib /var/lib
rm -rf /etc/cloud /etc/hostname
add_interface eth0 192.0.2.11/24

printf '# a comment\nN1\n' >/etc/hostname
kubelet_flags n1 default
expect "a new node keeps its name" hostname-override=n1
kubelet_flags n1
expect "in the hardened profile, a host name that lasts needs no flag" KUBELET_KUBEADM_ARGS= '!hostname-override'
kubelet_flags n2
expect "any other is pinned" hostname-override=n2

mkdir /etc/cloud
printf 'manage_etc_hosts: true\ncloud_init_modules: [update_etc_hosts]\n' >/etc/cloud/cloud.cfg
kubelet_flags n1
expect "so is one that cloud-init may replace" hostname-override=n1
init phase host names --dry-run --control-plane-endpoint api.invalid
expect "cloud-init would remove the endpoint's name" 'warning: cloud-init rewrites /etc/hosts .* api.invalid'
sed -i s/update_etc_hosts// /etc/cloud/cloud.cfg
init phase host names --dry-run --control-plane-endpoint api.invalid
expect "the remedy ends the warning" api.invalid '!cloud-init'

must ip route add 10.0.0.0/8 via 192.0.2.1
init phase preflight
expect "etcd's data would not survive a boot" 'BootMounts.*/var/lib/etcd is on a tmpfs' '!DiskSpace' '!NetworkOverlap' '!noexec'
must fallocate -l 9M /var/lib/old
must ip route add 10.244.7.0/24 via 192.0.2.1
add_interface eth1 10.100.0.5/24
echo '/dev/sdz /var ext4 noexec 0 2' >/etc/fstab
init phase preflight
expect "a nearly full disk" 'DiskSpace.*less than 15% free space'
expect "a route and an interface inside the cluster's networks" 'route to 10.244.7.0/24 on eth0 overlaps the pod' '10.100.0.5/24 on eth1 overlaps the service'
expect "a mount option that returns" '/etc/fstab mounts /var with noexec'
rm /var/lib/old
touch /var/lib/file{1..97}
init phase preflight
expect "a disk without inodes" 'DiskSpace.*free inodes'

# ---- containerd

start_containerd() { # SNAPSHOTTER
	printf '%s\n' 'version = 2' "plugins.'io.containerd.internal.v1.opt'.path = '$dir/opt'" \
		"plugins.'io.containerd.grpc.v1.cri'.containerd.snapshotter = '$1'" >"$dir/containerd.toml"
	spawn "$1" containerd -c "$dir/containerd.toml" --root "$dir/root"
	must wait_for 120 grep -qs 'successfully booted' "$dir/$1.log"
}

start_containerd missing
invoke config images pull
expect "the reason why the CRI plugin has failed" 'CRI plugin failed to load: .*snapshotter "missing"' '!disabled_plugins'
stop missing
start_containerd native
await_runtime /run/containerd/containerd.sock
https_proxy=http://127.0.0.1:1 invoke config images pull 127.0.0.1:2/a:1
expect "a proxy that only the shell has" 'This shell has a proxy, but the container runtime'
