#!/bin/bash
# A later release with other image tags gets this release's machine and bundle. Bundles have the etcd that an upgrade uses.
# It also gets a stored configuration for each row in the tables of the releases that recorded no tags.
# Level: ci, untimed
. "$(dirname "$0")/fixture.sh"
. "$here/tables.sh"
. "$here/samples.sh"
needs python3 zstd
isolate "$@"
cd "$dir" || exit 1
version=v1.33.4 later=$dir/later
must "$here/../later_tables" "$triarch" "$later" $version

init() { # PROGRAM ROOT OPTION...
	mkdir -p "$2"
	run "$1" init --root "$2" --kubernetes-version $version --control-plane-endpoint 192.0.2.1:6443 --node-name n1 \
		--apiserver-advertise-address 192.0.2.1 --ignore-preflight-errors all "${@:3}"
}

stored_images() { # VERSION
	echo "{apiVersion: kubeadm.k8s.io/v1beta4, kind: ClusterConfiguration, kubernetesVersion: $1}" | install -D /dev/stdin old/etc/triarch/config.yaml
	"$later" config images list --root old | xargs
}
without_kubernetes() { xargs -n 1 | grep -v -e /kube- -e '^v1'; }

for release in $(sample_names); do
	unpack_sample "$release" "$release"
	! grep -q ' pause=' "$release/default/etc/triarch/config.yaml" || continue
	cat "$release/images" >>unrecorded
	while read -r row _; do echo "$row $(stored_images "$row")"; done <"$release/images" >found
	check "$release has a table" grep -q '^v1.33.0 ' "$release/images"
	check "its clusters keep their images" diff "$release/images" found
done
check "a later minor version has the last row" diff <(stored_images v1.99.0 | without_kubernetes) <(sort -V unrecorded | tail -n 1 | without_kubernetes)

images=$("$triarch" config images list --kubernetes-version $version)
is "the later release differs in five images" "$("$later" config images list --kubernetes-version $version | grep -cvxF "$images")" 5
must init "$triarch" first
files=$(find first/etc first/var/lib/kubelet -type f -exec sha256sum {} +)
check "it lists the machine's images" prints "$images" "$later" config images list --root first
check "also with the running version" prints "$images" "$later" config images list --root first --kubernetes-version $version
check "and its own for another version" prints "$("$later" config images list --kubernetes-version v1.33.5)" \
	"$later" config images list --root first --kubernetes-version v1.33.5
check "it repeats init" init "$later" first
check "which changes no file" sha256sum --quiet -c <<<"$files"

sed s/$version/v1.34.3/ first/etc/triarch/config.yaml >edited.yaml
check "a copy with a replaced version gets that version's tags" prints "$("$later" config images list --kubernetes-version v1.34.3)" \
	"$later" config images list --config edited.yaml

make_bundle "$triarch" first.tar $version
must init "$later" second --bundle first.tar
expect "it finds all images in this release's bundle" '!does not contain'
check "because the cluster gets the bundle's tags" prints "$images" "$later" config images list --root second
check "bundle check agrees" omits warning "$later" bundle check first.tar

sed -i 's/ pause=/ pause=:/' first/etc/triarch/config.yaml
invoke config images list --root first
expect "a damaged record is reported with its line" 'config.yaml:[0-9]+:1: .*pause=:.*config show' 'status 3'

# The archive has none of these images, so the warnings name them all.
etcd_tags() { # FROM ETCD-TAG TO
	echo "{apiVersion: kubeadm.k8s.io/v1beta4, kind: ClusterConfiguration, kubernetesVersion: $1, etcd: {local: {imageTag: '$2'}}}" >cluster.yaml
	printf '#!/bin/sh\necho Kubernetes %s\n' "$3" | tee programs/kubectl >programs/kubelet
	rm -f next.tar
	"$triarch" bundle create next.tar --from programs --images images.tar --config cluster.yaml --kubernetes-version "$3" >created 2>&1
	sed -n 's|.*does not contain .*/etcd:\([^,]*\),.*|\1|p' created | xargs
}

section=etcd
must "$here/../lab/images.py" --oci images.tar 1.33 lab.invalid/workload:1
next=$(default_tag "$triarch" etcd v1.34.3) patch=$(default_tag "$triarch" etcd v1.33.13)
is "the next minor version joins a patched etcd" "$(etcd_tags v1.33.4 3.5.99-0 v1.34.3)" "3.5.99-0 $next"
check "also in the list for an archive" prints_line "/etcd:$next" "$triarch" config images list --config cluster.yaml --kubernetes-version v1.34.3
is "also if the file has the new version" "$(etcd_tags v1.34.3 3.5.99-0 v1.34.3)" "3.5.99-0 $next"
is "an older patch needs the intermediate version" "$(etcd_tags v1.33.4 3.5.22-0 v1.34.3)" "3.5.22-0 $next 3.5.[0-9]+-0"
is "a patch release overtakes the tag" "$(etcd_tags v1.33.4 3.5.22-0 v1.33.13)" "3.5.22-0 $patch"
is "a newer tag stays" "$(etcd_tags v1.33.4 3.5.99-0 v1.33.13)" 3.5.99-0
is "so does a newer default" "$(etcd_tags v1.32.13 '' v1.33.4)" "[^ ]+ $(default_tag "$triarch" etcd v1.32.13)"
is "a new cluster keeps an older tag" "$(etcd_tags v1.33.13 3.5.22-0 v1.33.13)" 3.5.22-0
check "with a warning" grep "warning: an upgrade .* with $patch" created
