#!/bin/bash
# containerd 2 pulls through registryMirrors although its config_path lists several directories.
#
# usage: test_mirror_list.sh [CONTAINERD]
# Level: ci, untimed
. "$(dirname "$0")/fixture.sh"
needs python3
program=${1:-$("$here/../containerd" forky)/usr/bin/containerd} || exit
isolate "$@"
must mount -t tmpfs none /opt

pulls() { # VERSION PLUGIN LIST
	local root
	root=$(mktemp -d -p "$dir")
	mkdir -p "$root/etc/containerd"
	printf 'version = %s\n[plugins."io.containerd.%s".registry]\nconfig_path = "%s"\n' "$@" >"$root/etc/containerd/config.toml"
	must "$triarch" init phase runtime --root "$root" --config "$dir/config.yaml" --interface eth0 --apiserver-advertise-address 192.0.2.11
	must mount --bind "$root/etc/containerd" /etc/containerd
	spawn containerd "$program" --root "$root/root" --state "$root/state" --address "$root/c.sock"
	await_runtime "$root/c.sock"
	check "$*" "$triarch" config images pull 127.0.0.1:5001/one:1 --cri-socket "unix://$root/c.sock"
	stop containerd
	must umount /etc/containerd
}

cat >"$dir/config.yaml" <<-END
	apiVersion: triarch.dev/v1alpha1
	kind: AgentConfiguration
	nodeName: n1
	vip: { address: 192.0.2.100/24 }
	registryMirrors: { "127.0.0.1:5001": [ "http://127.0.0.1:5000" ] }
END
python3 "$here/registry.py" make "$dir/registry" 1 one:1
python3 "$here/registry.py" serve "$dir/registry" 127.0.0.1:5000 &
await_port :5000

pulls 3 cri.v1.images /etc/containerd/certs.d:/etc/docker/certs.d
pulls 3 cri.v1.images /etc/containerd/first:/etc/containerd/second
pulls 2 grpc.v1.cri /etc/containerd/first:/etc/containerd/second
