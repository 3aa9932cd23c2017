#!/bin/bash
# The configuration that triarch leaves, read by real containerds: Debian 12's, 13's and the next one's. Each directory of
# containerd.d is what somebody has before; "default" is what that containerd prints as its own. Afterwards CRI answers, and
# goes by the sandbox image, the cgroup driver and the directory of registries that were wanted. In namespaces of its own.
#
# usage: test_containerd.sh [SUITE [CASE...]]
# Level: ci, untimed
# Case full: long, untimed
. "$(dirname "$0")/fixture.sh"
needs containerd
declare -A programs=([bookworm]=/usr/bin/containerd)
for suite in trixie forky; do programs[$suite]=$("$here/../containerd" $suite)/usr/bin/containerd || exit 1; done
isolate "$@"
[ $# -gt 0 ] || { side_by_side "${!programs[@]}"; exit; }
cristatus=$BUILD/tests/cristatus
must mount -t tmpfs none /opt # where containerd makes directories

cat >"$dir/config.yaml" <<-END
	apiVersion: kubeadm.k8s.io/v1beta4
	kind: ClusterConfiguration
	kubernetesVersion: v1.34.1
	---
	apiVersion: triarch.dev/v1alpha1
	kind: AgentConfiguration
	nodeName: n1
	vip: { address: 192.0.2.100/24 }
	registryMirrors: { registry.k8s.io: [ "https://mirror.example.org:5000" ] }
END

phase() { # ROOT
	"$triarch" init phase runtime --root "$1" --config "$dir/config.yaml" --interface eth0 \
		--apiserver-advertise-address 192.0.2.11
}

# goes_by PROGRAM DIRECTORY: start it there, print what it goes by, and end it.
goes_by() {
	local program=$1 d=$2 daemon

	mount --bind "$d/etc/containerd" /etc/containerd || return
	"$program" --root "$d/root" --state "$d/state" --address "$d/c.sock" --log-level info >"$d/log" 2>&1 &
	daemon=$!
	wait_for 60 "$cristatus" "$d/c.sock" &>/dev/null
	"$cristatus" "$d/c.sock"
	# From 2.0 on, CRI does not tell these.
	"$program" config dump 2>/dev/null | sed -n "s/^ *\(config_path\|sandbox\) = ['\"]\(.\+\)['\"]$/\1 \2/p"
	kill $daemon
	wait $daemon 2>/dev/null
	umount /etc/containerd
}

judge() { # VERSION PROGRAM CASE
	local d=$dir/$1-$3 line wrong=

	mkdir -p "$d/etc/containerd"
	if [ "$3" = default ]; then
		"$2" config default >"$d/etc/containerd/config.toml"
	elif [ "$3" = none ]; then
		mkdir -p "$d/usr/bin" && ln -s "$2" "$d/usr/bin/containerd"
	else
		cp -r "$here/containerd.d/$3/." "$d/etc/containerd"
	fi
	phase "$d" >"$d/out" 2>&1 || wrong="the phase fails"
	[ "$3" != none ] || grep -qx "$("$2" config default | grep ^version)" "$d/etc/containerd/config.toml" ||
		wrong="the new file has another version than containerd's default"
	cp -r "$d/etc" "$d/first"
	phase "$d" >>"$d/out" 2>&1
	diff -r "$d/first" "$d/etc" >>"$d/out" || wrong="the second run changes something"
	goes_by "$2" "$d" >"$d/have" 2>&1
	for line in 'sandbox registry.k8s.io/pause:3.10.1' 'driver systemd' 'config_path /etc/containerd/certs.d'; do
		grep -qx "$line" "$d/have" || wrong+="${wrong:+, }no \"$line\""
	done
	[ -z "$wrong" ] && ok "containerd $1: $3" ||
		bad "containerd $1: $3" "$wrong $(cat "$d/out" "$d/have"; grep -E 'level=(error|fatal)|^containerd:' "$d/log")"
}

program=${programs[$1]}
# 1.7 reads as 1.6 does.
[ "$*" != trixie ] || is_case full || set -- "$1" default gpu-drop-in
[ $# -gt 1 ] || set -- "$1" default $(ls "$here/containerd.d")
version=$("$program" --version | grep -Eo ' [0-9]+\.[0-9]+\.[0-9]+' | head -n 1)
for name in "${@:2}"; do
	[[ $version = " 1."* && $name = format-3* ]] || judge "${version# }" "$program" "$name"
done
