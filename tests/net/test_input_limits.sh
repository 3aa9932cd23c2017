#!/bin/bash
# Input that would cost too much is refused with its file, line and limit, under a cap on memory and CPU time. Large real input still works.
# Level: ci, untimed
. "$(dirname "$0")/fixture.sh"
needs ip python3
isolate "$@"
cd "$dir" || exit 1
ip link add eth0 type veth peer name other && ip link set eth0 up && ip address add 192.0.2.11/24 dev eth0 || exit 1

write() { python3 "$here/costly_inputs.py" "$2" "$3" >"$1"; } # FILE SHAPE COUNT
# A sanitizer reserves terabytes of address space, and is slower.
capped() ( # ARGUMENT...: runs triarch with at most $mib and $seconds
	if grep -qa '__[at]san_init' "$triarch"; then
		export ASAN_OPTIONS=${ASAN_OPTIONS:-}:hard_rss_limit_mb=$((${mib:-256} * 4))
		ulimit -t $((${seconds:-5} * 5))
	else
		ulimit -v $((${mib:-256} * 1024)) -t "${seconds:-5}"
	fi
	exec "$triarch" "$@"
)
validate() { run capped config validate "$1"; }
refuses() { validate "$2"; check "$1" exited 3 "$3"; } # WHAT FILE REGEX

configurations() {
	local shape
	section=configuration
	for shape in keys:30000 kubelet-keys:30000 arguments:13000 variables:13000 volumes:9000 names:40000; do
		write config.yaml "${shape%:*}" "${shape#*:}"
		refuses "$shape" config.yaml 'config.yaml:[0-9]+:[0-9]+: the document has [0-9]+ values, but the limit is 8192\. Shorten'
	done
	write config.yaml keys 40000
	refuses "too many values" config.yaml 'config.yaml:[0-9]+:[0-9]+: .*the limit is 65536 keys and values\. Remove'
	for shape in arguments:2600 variables:2600 volumes:1000 names:8000 kubelet-keys:8000; do
		write config.yaml "${shape%:*}" "${shape#*:}"
		validate config.yaml
		check "$shape is accepted" exited 0
	done
}

stored() {
	section="stored configuration"
	overlay_etc
	mkdir -p /etc/triarch
	write /etc/triarch/config.yaml kubelet-arguments 4000
	validate /etc/triarch/config.yaml
	check "it opens beyond that limit" exited 0
	rm /etc/triarch/config.yaml
}

with() { # KIND-AND-FIELDS
	write config.yaml keys 0
	printf '%s\n' --- "{$1}" >>config.yaml
}
manifest() { write manifest.yaml "$1" "$2"; refuses "$1" config.yaml "manifest.yaml:[0-9]+:[0-9]+: $3"; } # SHAPE COUNT REGEX
manifests() {
	section=manifest
	with "apiVersion: triarch.dev/v1alpha1, kind: AgentConfiguration, manifests: [$dir/manifest.yaml]"
	manifest maps 15000000 'this list is too large: the limit is 250000 entries\. Remove'
	manifest rows 15000000 'the input is too large: the limit is 4000000 values\. Remove'
	manifest json-rows 15000000 'the input is too large: the limit is 4000000 values\. Remove'
	manifest aliases 30 'this alias expands to too much: the limit is 4000000 values\. Use fewer'
	manifest long-aliases 30 'this alias expands to too much: the limit is 64 MiB\. Use fewer'
	manifest anchors 200000 'there are too many anchors: the limit is 100000'
	manifest brackets 1000000 'the document is nested too deeply: the limit is 200 levels'
	write manifest.yaml definitions 20
	mib=1024 seconds=30 validate config.yaml
	check "$(du -m manifest.yaml | cut -f 1) MB of definitions are accepted" exited 0
}

patch() { # TYPE SHAPE COUNT REGEX
	rm -f patches/*
	write "patches/etcd+$1.yaml" "$2" "$3"
	refuses "$2" config.yaml "etcd\+$1.yaml:[0-9]+: .*$4"
}
patches() {
	local number
	section="patch"
	mkdir patches
	with "apiVersion: kubeadm.k8s.io/v1beta4, kind: InitConfiguration, patches: {directory: $dir/patches}"
	patch strategic labels 30000 'the limit is 8192 values\. Remove'
	patch merge aliases 30 'this alias expands to too much'
	patch merge long-aliases 4 'this alias expands to too much: the limit is 4 MiB'
	patch merge anchors 90000 'there are too many anchors: the limit is 1000'
	patch merge brackets 1000000 'nested too deeply: the limit is 64 levels'
	patch json copies 12 'the result is too large: the limit is'
	write labels.yaml labels 5000
	rm patches/*
	for number in {10..59}; do sed "s/ l\([0-9]\)/ l$number-\1/" labels.yaml >"patches/etcd$number.yaml"; done
	refuses "many files" config.yaml 'etcd11.yaml:1: .*the result is too large: the limit is 8192 values'
}

configurations
stored
manifests
patches
