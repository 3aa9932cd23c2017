#!/bin/bash
# Loaded and pulled images survive a power failure, and damaged images are repaired, with containerd 1.6 and 2.
# containerd's root is an ext4 file system in a file. A copy of that file lacks the page cache, like a disk after a power failure.
# Level: ci, untimed
set -u
if [ "$(id -u)" != 0 ] || ! command -v containerd >/dev/null; then
	echo "skipped: needs root and containerd"
	exit 77
fi
here=$(cd "$(dirname "$0")" && pwd)
if [ $# = 0 ]; then
	newest=$("$here/../containerd" forky) || exit
	run() { unshare --net --mount --propagation private "$0" "$@"; }
	run /usr/bin/containerd overlayfs && run "$newest/usr/bin/containerd" overlayfs && run /usr/bin/containerd native
	exit
fi

program=$1 snapshotter=$2 triarch=${TRIARCH:-build/release/triarch}
dir=$(mktemp -d /tmp/triarch-repair-XXXXXX)
layers=$dir/root/io.containerd.snapshotter.v1.$snapshotter/snapshots
blobs=$dir/root/io.containerd.content.v1.content/blobs/sha256
names=(127.0.0.1:5000/one:1 127.0.0.1:5000/two:1)
daemon='' registry=''
trap 'kill $daemon $registry; wait; umount "$dir/root"; rm -rf "$dir"' EXIT

fail() {
	echo "FAILED  $program, $snapshotter: $*"
	cat "$dir/out"
	exit 1
}
wait_for() {
	for _ in {1..1200}; do
		"$@" &>"$dir/out" && return
		sleep 0.05
	done
	fail "timeout: $*"
}
client() { ctr -a "$dir/c.sock" -n k8s.io "$@"; }
images() { "$triarch" config images "$@" --cri-socket "unix://$dir/c.sock" &>"$dir/out"; }
load() { images load "$dir/images.tar"; }
pull() { images pull "${names[@]}"; }
cri_answers() { "${BUILD:-build/release}/tests/cristatus" "$dir/c.sock"; }
boot() {
	mount -o loop "$dir/disk" "$dir/root" || exit
	"$program" -c "$dir/config.toml" &>"$dir/log" &
	daemon=$!
	wait_for cri_answers
}
cut_power() {
	kill -KILL "$daemon"
	wait "$daemon" 2>/dev/null
	cp "$dir/disk" "$dir/copy" && umount "$dir/root" && mv "$dir/copy" "$dir/disk" || exit
}
format() { rm -f "$dir/disk" && mke2fs -q -t ext4 "$dir/disk" 32M >/dev/null; }
contents() { find "$layers" -type f -exec sha256sum {} + | cut -c1-64 | sort; }
is_intact() {
	[ "$(contents)" = "$expected" ] && find "$blobs" -type f -printf '%f  %p\n' | sha256sum --check --quiet &&
		[ "$(client images check | grep -c '^127.*:1 .* complete ')" = 2 ]
}
repairs() { # COMMAND DAMAGE...
	"${@:2}"
	is_intact &>/dev/null && fail "${*:2} damaged nothing"
	if ! "$1" || ! grep -q '^\[images\] repaired ' "$dir/out" || ! is_intact; then
		fail "$1 after ${*:2}"
	fi
	echo "ok      $program, $snapshotter: $1 after ${*:2}"
}
keeps() { # COMMAND
	if ! is_intact || ! "$1" || grep -E 'repaired|warning' "$dir/out" || ! is_intact; then
		fail "the images are not intact after $1 and a power failure"
	fi
	echo "ok      $program, $snapshotter: $1 survives a power failure"
}
lose_directories() { rm -r "${layers:?}"/*; }
truncate_files() { find "$layers" -name "$1" -exec truncate -s "$2" {} +; }
zero_files() { truncate_files own 0 && truncate_files own 200000; }
empty_blobs() { truncate -s 0 "$blobs"/*; }
alter_blobs() { find "$blobs" -type f -exec dd if=/dev/zero of={} bs=8 count=1 conv=notrunc status=none \;; }
lose_everything() { lose_directories && rm "$blobs"/*; }

ip link set lo up && mount -t tmpfs none /run && mount -t tmpfs none /opt || exit
mkdir -p "$dir/root" "$dir/certs.d/127.0.0.1:5000"
echo 'server = "http://127.0.0.1:5000"' >"$dir/certs.d/127.0.0.1:5000/hosts.toml"
cat >"$dir/config.toml" <<-END
	version = 2
	root = "$dir/root"
	state = "$dir/state"
	[grpc]
	  address = "$dir/c.sock"
	[plugins."io.containerd.grpc.v1.cri".containerd]
	  snapshotter = "$snapshotter"
	[plugins."io.containerd.grpc.v1.cri".registry]
	  config_path = "$dir/certs.d"
END
python3 "$here/registry.py" make "$dir/registry" 1 one:1 two:1
python3 "$here/registry.py" serve "$dir/registry" 127.0.0.1:5000 &
registry=$!
wait_for bash -c ': </dev/tcp/127.0.0.1/5000'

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
	client images ls | awk -v name="${names[1]}" '{ all[$3] = all[$3] " " $1 } $1 == name { digest = $3 } END { print all[digest] }' |
		xargs ctr -a "$dir/c.sock" -n k8s.io images rm --sync >/dev/null
	repairs pull lose_directories
fi
lose_directories && find "$blobs" -size +100k -delete
if pull || ! grep -q 'is damaged, and the repair failed' "$dir/out"; then
	fail "pull does not report an image that it cannot repair"
fi

cut_power && format && boot
load || fail load
cut_power && boot
keeps load
if [ "$snapshotter" = overlayfs ]; then
	# A container's snapshot prevents the removal of the layers.
	client snapshots prepare container "$(client snapshots ls | awk '$3 == "Committed" { print $1; exit }')" >/dev/null || fail prepare
fi
repairs load lose_directories
repairs load truncate_files base 1000
repairs load zero_files
repairs load empty_blobs
repairs load alter_blobs
repairs load lose_everything
cut_power && boot
keeps load
