# Small bundles for tests that need only their manifests and images. Works in the current directory.
# shellcheck shell=bash disable=SC2154 # the variables of fixture.sh

# Writes FILE with the manifests in site/, and leaves the output in `out`. Without an IMAGE, uses the previous ones.
bundle_of_site() { # FILE IMAGE...
	local name
	mkdir -p programs/cni
	for name in kubelet kubectl runc containerd containerd-shim-runc-v2 cni/loopback; do
		printf '#!/bin/sh\necho Kubernetes v1.33.4\n' >"programs/$name"
	done
	rm -f "$1"
	[ $# = 1 ] || "$here/../lab/images.py" --oci images.tar 1.33 "${@:2}"
	run "$triarch" bundle create "$1" --from programs --images images.tar --manifests site
}
