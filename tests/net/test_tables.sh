#!/bin/bash
# A later release with other image tags gets this release's machine and bundle. Bundles have the etcd that an upgrade uses.
# In the case "releases", it gets a stored configuration for each row in the tables of the releases that recorded no tags.
# Level: ci, untimed
# Case releases: long, untimed
. "$(dirname "$0")/fixture.sh"
. "$here/tables.sh"
needs python3
isolate "$@"
cd "$dir" || exit 1
version=v1.33.4 later=$dir/later
must "$here/../later_tables" "$triarch" "$later" $version

init() { # PROGRAM ROOT OPTION...
	mkdir -p "$2"
	run "$1" init --root "$2" --kubernetes-version $version --control-plane-endpoint 192.0.2.1:6443 --node-name n1 \
		--apiserver-advertise-address 192.0.2.1 --ignore-preflight-errors all "${@:3}"
}

# Prints "VERSION COREDNS PAUSE ETCD FLANNEL PLUGIN" for each row.
table_of() { # COMMIT
	local flannel
	flannel=$(git -C "$here" show "$1:templates/images.c" | sed -n 's/.*"flannel[a-z-]*", "\(.*\)".*/\1/p' | xargs)
	git -C "$here" show "$1:templates/versions.c" |
		sed -En 's/^ *\{ ([0-9]+), ([0-9]+), "([^"]*)", "([^"]*)", "([^"]*)".*/v1.\1.\2 \4 \5 \3 '"$flannel/p"
}

stored_tags() { # VERSION
	echo "{apiVersion: kubeadm.k8s.io/v1beta4, kind: ClusterConfiguration, kubernetesVersion: $1}" | install -D /dev/stdin old/etc/triarch/config.yaml
	"$later" config images list --root old | sed '/\/kube-/d; s/.*://' | xargs
}

if is_case releases; then
	releases=$("$here/../lab/released" --list) || exit
	for release in $releases; do
		! git -C "$here" cat-file -e "$release:templates/tags.h" 2>/dev/null || continue
		table_of "$release" >table
		while read -r row _; do echo "$row $(stored_tags "$row")"; done <table >found
		check "${release:0:8} has a table" grep -q '^v1.33.0 ' table
		check "its clusters keep their images" diff table found
	done
	is "a later minor version has the last row" "$(stored_tags v1.99.0)" "$(tail -n 1 table | cut -d' ' -f2-)"
	exit
fi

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
