#!/bin/bash
# Archives are stored and transferred as blobs, with the real bundle service and containerd 1.6 and 2. lab/images has a whole cluster.
# Level: ci, untimed
. "$(dirname "$0")/fixture.sh"
needs python3 containerd systemd-socket-activate
newest=$("$here/../containerd" forky) || exit
isolate "$@"

master=/var/lib/master/var/lib/triarch worker=/var/lib/worker blobs=bundles/images/blobs

as() { ln -sfn "$1" /var/lib/triarch && out=$("$BUILD/tests/imageblobs" "${@:2}" 2>&1); } # STATE_DIRECTORY ARGUMENT...
is_intact() { find "$master/$blobs" -type f -printf '%f  %p\n' | sha256sum --check --quiet; }
has_layers() { [ "$(find "$1/$blobs" -size +1M "${@:3}" | wc -l)" = "$2" ]; } # STATE_DIRECTORY COUNT [TEST...]
is_unpacked() { ctr -n k8s.io images check "name==lab.invalid/ballast:$1" | grep -q ' complete .* true'; }
damage() { dd if=/dev/zero of="$1" bs=1k seek=3000 count=1 conv=notrunc status=none; }

start_containerd() { # PROGRAM SHARING_POLICY
	signal=TERM stop containerd
	rm -rf /var/lib/containerd "$worker/bundles"
	printf '%s\n' 'version = 2' '[plugins."io.containerd.metadata.v1.bolt"]' "content_sharing_policy = '$2'" >containerd.toml
	spawn containerd "$1" -c containerd.toml
	await_runtime /run/containerd/containerd.sock
}

loads_both_versions() { # PROGRAM SHARING_POLICY
	start_containerd "$@"
	as "$worker" load "${one[@]}"
	check "$1, $2: the first version is loaded" is_unpacked 1
	as "$worker" space 2.tar.gz
	expect "the second needs space only for its own layer" '^2$'
	rm -r "$worker/bundles"
	as "$worker" load "${two[@]}"
	check "so is the second" is_unpacked 2
	check "only its own layer was fetched" has_layers "$worker" 1
	[ "$2" = isolated ] || check "containerd shares that file" has_layers "$worker" 1 -links 2
}

overlay_etc
cd "$dir" && mount -t tmpfs lib /var/lib && mount -t tmpfs opt /opt && mkdir -p "$master" "$worker" || exit 1
"$triarch" init --root /var/lib/master --vip 192.0.2.10/24 --apiserver-advertise-address 192.0.2.11 --interface eth0 --node-name n1 \
	--ignore-preflight-errors all &>init.log || { cat init.log; exit 1; }
cp -a /var/lib/master/etc/{kubernetes,triarch} /etc/ && cp -a /var/lib/master/var/lib/kubelet /var/lib/
# shellcheck disable=SC2016
systemd-socket-activate --accept --inetd -l 127.0.0.1:7646 sh -c 'exec "$0" bundle serve --root /var/lib/master >&2' "$triarch" &>serve.log &
wait_for 60 grep -qs Listening serve.log
for tag in 1 2; do "$here/../lab/ballast.py" $tag.tar "lab.invalid/ballast:$tag" base:5 "top$tag:1"; done
cp 2.tar bad.tar && damage bad.tar

# --- the master's store
as "$master" add bad.tar
expect "a damaged layer is refused" 'bad.tar: blob .* does not match its digest'
head -c 3000000 1.tar >cut.tar
as "$master" add cut.tar
expect "so is a truncated archive" 'cut.tar: .*truncated'
as "$master" add 1.tar && read -ra one <<<"${out##*$'\n'}"
base=$(find "$master/$blobs" -size +4M)
touch -d @1 "$base"
as "$master" add bad.tar
expect "a damaged layer is refused although it is stored" 'does not match its digest'
as "$master" add 2.tar && read -ra two <<<"${out##*$'\n'}"
check "a shared layer is not written again" [ "$(stat -c %Y "$base")" = 1 ]
damage "$base"
gzip -1 2.tar
as "$master" add 2.tar.gz
expect "compression does not change the digests" "${two[*]}"
check "adding the archive again repairs the store" is_intact

# --- a node of this release
loads_both_versions "$newest/usr/bin/containerd" shared
loads_both_versions containerd isolated
loads_both_versions containerd shared
for program in "$newest/usr/bin/containerd" containerd; do
	start_containerd "$program" shared
	mkdir -p /var/lib/containerd/io.containerd.content.v1.content/blobs/sha256 # as after any earlier image
	cp -a "$master/bundles" "$worker/" && damage "$worker/$blobs/${base##*/}"
	as "$worker" load "${one[@]}"
	expect "a linked blob that was damaged on disk fails the load" 'does not match its diff ID'
	check "and the image gets no name" [ -z "$(ctr -n k8s.io images ls -q)" ]
done

# --- a list without the digest of the TOC
whole=$worker/bundles/images/${one[0]#*:}
check "the generated archive has the listed digest" as "$worker" whole "${one[@]}"
out=$("$triarch" config images load "$whole" 2>&1)
check "it can be loaded" is_unpacked 1
cp "$whole" whole.tar
damage "$base" # only a transfer that continues can succeed
for have in 4000000 -1100; do
	rm "$whole" && head -c $have whole.tar >"$whole.part"
	check "a transfer continues at byte $have" as "$worker" whole "${one[@]}"
done

as "$master" keep "${two[@]}"
check "pruning keeps the shared layer" has_layers "$master" 2
rm "$base"
as "$worker" whole "${two[@]}"
expect "a master that lacks a blob does not offer the archive" 'no master serves'

# --- archives as other tools write them
ATTESTATION=1 "$here/../lab/ballast.py" hub.tar index.docker.io/ballast:1 hub:1
invoke config images load hub.tar
expect "an attestation is skipped, and the name is the one that pods look up" 'loaded docker.io/library/ballast:1' 'status 0'
"$here/../lab/ballast.py" broken.tar lab.invalid/ballast:3 cut:1
invoke config images load broken.tar
expect "an image that does not unpack fails" 'failed to unpack lab.invalid/ballast:3' 'status 1'
check "and gets no name, so that no node reports it" prints '' ctr -n k8s.io images ls -q name==lab.invalid/ballast:3
