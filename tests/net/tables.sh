# Small bundles with chosen images and runtime versions; sourced after fixture.sh. Works in the current directory.
# shellcheck shell=bash disable=SC2154 # the variables of fixture.sh

# Writes FILE with the images that PROGRAM lists, and $extra_image. The variables containerd and runc select the versions of those programs.
make_bundle() { # PROGRAM FILE KUBERNETES-VERSION [OPTION...]
	local name listed options=(--kubernetes-version "$3" "${@:4}")
	mkdir -p programs/cni
	for name in kubelet kubectl; do
		printf '#!/bin/sh\necho Kubernetes %s\n' "$3" >"programs/$name"
	done
	for name in containerd containerd-shim-runc-v2; do
		printf '#!/bin/sh\necho containerd github.com/containerd/containerd/v2 v%s\n' "${containerd:-7.0.10}" >"programs/$name"
	done
	printf '#!/bin/sh\necho runc version %s\n' "${runc:-7.1.10}" >programs/runc
	printf '#!/bin/sh\necho CNI loopback plugin v7.2.0 >&2\n' >programs/cni/loopback
	mapfile -t listed < <("$1" config images list --root "$dir/programs" "${options[@]}")
	must "$here/../lab/images.py" --oci images.tar 1.33 "${listed[@]}" ${extra_image:+"$extra_image"}
	rm -f "$2"
	must "$1" bundle create "$2" --from programs --images images.tar "${options[@]}"
}

default_tag() { # PROGRAM IMAGE KUBERNETES-VERSION
	"$1" config images list --root "$dir" --kubernetes-version "$3" | sed -n "s|.*/$2:||p"
}
