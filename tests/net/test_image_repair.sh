#!/bin/bash
# Loaded and pulled images survive a power failure, and damaged images are repaired, with containerd 2. The cases use containerd 1.6.
# containerd's root is an ext4 file system in a file. A copy of that file lacks the page cache, like a disk after a power failure.
# Level: ci, untimed
# Case overlayfs: long, untimed
# Case native: long, untimed
. "$(dirname "$0")/containerd.sh"
snapshotter=overlayfs
[ -n "${TEST_CASE:-}" ] || containerd=$("$here/../containerd" forky)/usr/bin/containerd || exit
! is_case native || snapshotter=native
isolate "$@"

layers=$dir/node/root/io.containerd.snapshotter.v1.$snapshotter/snapshots
blobs=$dir/node/root/io.containerd.content.v1.content/blobs/sha256
names=(127.0.0.1:5000/one:1 127.0.0.1:5000/two:1)

fail() { fatal "$*" "$(<"$dir/out")"; }
images() { "$triarch" config images "$@" --cri-socket "unix://$dir/node/c.sock" &>"$dir/out"; }
load() { images load "$dir/images.tar"; }
pull() { images pull "${names[@]}"; }
boot() {
	mount -o loop "$dir/disk" "$dir/node/root" || exit
	start_containerd node "containerd.snapshotter = '$snapshotter'"
}
cut_power() {
	stop node
	cp "$dir/disk" "$dir/copy" && umount "$dir/node/root" && mv "$dir/copy" "$dir/disk" || exit
}
format() { rm -f "$dir/disk" && mke2fs -q -t ext4 "$dir/disk" 32M >/dev/null; }
contents() { find "$layers" -type f -exec sha256sum {} + | cut -c1-64 | sort; }
is_intact() {
	[ "$(contents)" = "$expected" ] && find "$blobs" -type f -printf '%f  %p\n' | sha256sum --check --quiet &&
		[ "$(in_containerd node images check | grep -c '^127.*:1 .* complete ')" = 2 ]
}
repairs() { # COMMAND DAMAGE...
	"${@:2}"
	is_intact &>/dev/null && fail "${*:2} damaged nothing"
	if ! "$1" || ! grep -q '^\[images\] repaired ' "$dir/out" || ! is_intact; then
		fail "$1 after ${*:2}"
	fi
	ok "$1 after ${*:2}"
}
keeps() { # COMMAND
	if ! is_intact || ! "$1" || grep -E 'repaired|warning' "$dir/out" || ! is_intact; then
		fail "the images are not intact after $1 and a power failure"
	fi
	ok "$1 survives a power failure"
}
lose_directories() { rm -r "${layers:?}"/*; }
truncate_files() { find "$layers" -name "$1" -exec truncate -s "$2" {} +; }
zero_files() { truncate_files own 0 && truncate_files own 200000; }
empty_blobs() { truncate -s 0 "$blobs"/*; }
alter_blobs() { find "$blobs" -type f -exec dd if=/dev/zero of={} bs=8 count=1 conv=notrunc status=none \;; }
lose_everything() { lose_directories && rm "$blobs"/*; }

mkdir -p "$dir/node/root" "$dir/certs.d/127.0.0.1:5000"
echo 'server = "http://127.0.0.1:5000"' >"$dir/certs.d/127.0.0.1:5000/hosts.toml"
python3 "$here/registry.py" make "$dir/registry" 1 one:1 two:1
python3 "$here/registry.py" serve "$dir/registry" 127.0.0.1:5000 &
await_port :5000

format && boot
pull || fail pull
expected=$(contents)
cut_power && boot
keeps pull
images save "$dir/images.tar" "${names[@]}" || fail save
repairs pull lose_directories
repairs pull truncate_files base 0
if [ "$snapshotter" = overlayfs ]; then
	# An interrupted pull leaves layers that belong to no image yet.
	in_containerd node images ls | awk -v name="${names[1]}" '{ all[$3] = all[$3] " " $1 } $1 == name { digest = $3 } END { print all[digest] }' |
		xargs ctr -a "$dir/node/c.sock" -n k8s.io images rm --sync >/dev/null
	repairs pull lose_directories
fi
lose_directories && find "$blobs" -size +100k -delete
if pull || ! grep -q 'is damaged, and the repair failed' "$dir/out"; then
	fail "pull does not report an image that it cannot repair"
fi

cut_power && format && boot
# A kubelet that was pulling one of the images would not run it without a registry.
must mount -t tmpfs none /var/lib
pulling=/var/lib/kubelet/image_manager/pulling
intent() { echo "$pulling/sha256-$(printf %s "$1" | sha256sum | cut -c1-64)"; } # IMAGE
mkdir -p $pulling && touch "$(intent "${names[0]}")" "$(intent private:1)"
load || fail load
check "a load ends the kubelet's pull of only those images" prints "$(intent private:1)" find $pulling -type f
cut_power && boot
keeps load
if [ "$snapshotter" = overlayfs ]; then
	# A container's snapshot prevents the removal of the layers.
	in_containerd node snapshots prepare container "$(in_containerd node snapshots ls | awk '$3 == "Committed" { print $1; exit }')" >/dev/null || fail prepare
fi
repairs load lose_directories
repairs load truncate_files base 1000
repairs load zero_files
repairs load empty_blobs
repairs load alter_blobs
repairs load lose_everything
cut_power && boot
keeps load
