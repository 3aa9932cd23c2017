#!/bin/bash
# True power cuts of a single master during `images add`: while it stores a layer, when it has listed the image, while containerd unpacks
# it, and right after the command. Only an image that was not yet listed needs the command again.
# Level: long, timed
# shellcheck disable=SC2016 # code for shells in the machine
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/vm.sh
source "$lab_dir/vm.sh"
# shellcheck source=tests/lab/ballast.sh
source "$lab_dir/ballast.sh"
lab_enter "$@"

blobs=/var/lib/triarch/bundles/images/blobs
containerd=/var/lib/containerd/io.containerd

largest_blob() { tar -tvf "$lab_state/$1.tar" | sort -k3n | sed -n '$s|.*/||p'; } # TAG

blobs_are_intact() {
        on host1 sh -c 'find "$@" -type f ! -name "*.*" -printf "%f  %p\n" | sha256sum --check --quiet' - \
                "$blobs" "$containerd.content.v1.content/blobs"
}

# Compares the files that a container would see with those in the archive.
files_are_intact() { # TAG
        local wanted found

        wanted=$(tar -xOf "$lab_state/$1.tar" "blobs/sha256/$(largest_blob "$1")" | tar -xO | md5sum)
        found=$(on host1 sh -ec 'mkdir -p "/mnt/$0"; ctr -n k8s.io images mount "lab.invalid/ballast:$0" "/mnt/$0" >/dev/null
                cat $(ls -v "/mnt/$0/$0"-*) | md5sum; umount "/mnt/$0"' "$1")
        [ "$found" = "$wanted" ]
}

expect_image() { # TAG
        require host1 "the image \"$1\" is there" ballast_is_unpacked host1 "$1"
        expect "its files are intact" files_are_intact "$1"
        require host1 "the control plane is healthy" is_healthy host1
}

machines_wipe
files=("bundle.tar=$(vm_bundle "$kube_minor")")
for tag in stored listed unpacked; do
        "$lab_dir/ballast.py" "$lab_state/$tag.tar" "lab.invalid/ballast:$tag" base:5 "$tag:200"
        files+=("$tag.tar=$lab_state/$tag.tar")
done
vm_install host1 "${files[@]}"
vm_init

cut_when host1 "[ -s $blobs/$(largest_blob stored).part ]" images add stored.tar
require host1 "the control plane is healthy" is_healthy host1
cut_after host1 images add stored.tar
require host1 "containerd answers" on host1 ctr version
expect "an image that the command has reported survives" ballast_is_unpacked host1 stored
expect_image stored

cut_at_line host1 '^\[images\] added' images add listed.tar
expect_image listed

cut_when host1 "compgen -G '$containerd.snapshotter.v1.overlayfs/snapshots/*/fs/unpacked-9' >/dev/null" images add unpacked.tar
expect_image unpacked

expect "every blob matches its digest" blobs_are_intact
expect "no partial blob is left" [ -z "$(on host1 find "$blobs" -name '*.part')" ]
expect_working_master host1
finish
