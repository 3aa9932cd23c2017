#!/bin/bash
# containerd 2 pulls through registryMirrors although its config_path lists several directories.
#
# usage: test_mirror_list.sh [CONTAINERD]
# Level: ci, untimed
set -eu
[ "$(id -u)" = 0 ] || { echo "skipped: needs root"; exit 77; }
here=$(cd "$(dirname "$0")" && pwd)
program=${1:-$("$here/../containerd" forky)/usr/bin/containerd}
[ -n "${IN_NAMESPACE:-}" ] || IN_NAMESPACE=1 exec unshare --net --mount --propagation private "$0" "$program"

triarch=${TRIARCH:-build/release/triarch}
dir=$(mktemp -d /tmp/triarch-mirrors-XXXXXX)
daemon='' registry=''
trap 'kill $daemon $registry; wait; rm -rf "$dir"' EXIT
ip link set lo up
mount -t tmpfs none /run
mount -t tmpfs none /opt

wait_for() {
	for _ in {1..1200}; do
		"$@" &>/dev/null && return
		sleep 0.05
	done
	"$@"
}
pulls() { # VERSION PLUGIN LIST
	local root
	root=$(mktemp -d -p "$dir")
	mkdir -p "$root/etc/containerd"
	printf 'version = %s\n[plugins."io.containerd.%s".registry]\nconfig_path = "%s"\n' "$@" >"$root/etc/containerd/config.toml"
	"$triarch" init phase runtime --root "$root" --config "$dir/config.yaml" --interface eth0 --apiserver-advertise-address 192.0.2.11
	mount --bind "$root/etc/containerd" /etc/containerd
	"$program" --root "$root/root" --state "$root/state" --address "$root/c.sock" &>"$root/log" &
	daemon=$!
	wait_for "${BUILD:-build/release}/tests/cristatus" "$root/c.sock"
	"$triarch" config images pull 127.0.0.1:5001/one:1 --cri-socket "unix://$root/c.sock"
	kill "$daemon"
	wait "$daemon"
	daemon=
	umount /etc/containerd
	echo "ok      $*"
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
registry=$!
wait_for bash -c ': </dev/tcp/127.0.0.1/5000'

pulls 3 cri.v1.images /etc/containerd/certs.d:/etc/docker/certs.d
pulls 3 cri.v1.images /etc/containerd/first:/etc/containerd/second
pulls 2 grpc.v1.cri /etc/containerd/first:/etc/containerd/second
