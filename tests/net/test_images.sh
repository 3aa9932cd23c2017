#!/bin/bash
# The images of a cluster by way of Debian's containerd: pulled through mirrors (one that is not there, one with another
# CA, one that wants credentials), saved to an archive, loaded where there is no registry. The registry is a stand-in of
# ours (registry.py) with small images under the real names. In a network namespace of its own.
# Level: long, untimed
. "$(dirname "$0")/containerd.sh"
needs openssl
isolate "$@"
must ip addr add 10.77.0.1/32 dev lo

images() { # NAME ARGUMENTS...: sets out and status
	local name=$1
	shift
	run timeout 60 "$triarch" config images "$@" --config "$dir/config.yaml" --cri-socket "unix://$dir/$name/c.sock"
}
mentions() { grep -Eq -- "$1" <<<"$out"; }
counts() { [ "$(grep -Ec -- "$2" <<<"$out")" = "$1" ]; } # N PATTERN

start_runtime() { start_containerd "$1" 'sandbox_image = "registry.k8s.io/pause:3.10.2"'; } # NAME
has_images() { [ "$(in_containerd "$1" images ls -q | grep -vc sha256:)" = "$2" ]; } # NAME N
complete() { # NAME: all blobs of all images are there
	out=$(in_containerd "$1" images check) && mentions ' complete ' && ! grep -Evq '^REF| complete ' <<<"$out"
}
unpacked() { [ "$(in_containerd "$1" images check | grep -v '^[^ ]*sha256:' | grep -c ' true *$')" = "$2" ]; } # NAME N
snapshots() { in_containerd "$1" snapshots ls | sort; }
start_registry() { # NAME PORT [OPTIONS]
	spawn "$1" python3 "$here/registry.py" serve "$dir/registry" "10.77.0.1:$2" --log "$dir/$1.requests" "${@:3}"
	await_port ":$2"
}
mirror() { # CA PLACE...: where registry.k8s.io and ghcr.io are looked for; triarch is told the same
	local ca=$1 registry place
	shift
	sed -i '/^registryMirrors:/,$d' "$dir/config.yaml"
	echo "registryMirrors:" >>"$dir/config.yaml"
	for registry in registry.k8s.io ghcr.io; do
		mkdir -p "$dir/certs.d/$registry"
		echo "server = \"https://$registry\"" >"$dir/certs.d/$registry/hosts.toml"
		echo "  $registry:" >>"$dir/config.yaml"
		for place; do
			printf '[host."%s"]\n  capabilities = ["pull", "resolve"]\n  ca = "%s"\n' "$place" "$ca" \
				>>"$dir/certs.d/$registry/hosts.toml"
			echo "  - $place" >>"$dir/config.yaml"
		done
	done
}
authority() { # NAME
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj "/CN=$1" \
		-keyout "$dir/$1.key" -out "$dir/$1.crt" 2>/dev/null
}

# --- a registry with an image under each name that a cluster needs
cat >"$dir/config.yaml" <<END
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
controlPlaneEndpoint: "api.example:6443"
kubernetesVersion: v1.36.2
networking: { podSubnet: 10.244.0.0/16 }
---
apiVersion: triarch.dev/v1alpha1
kind: AgentConfiguration
END
run "$triarch" config images list --config "$dir/config.yaml"
n=$(grep -c . <<<"$out")
required=$((n - 1)) # init leaves kube-network-policies to the kubelet
check "list: control plane, pause, etcd, flannel" eval \
	'exited 0 && [ "$n" -ge 9 ] && mentions "/kube-apiserver:v1.36.2$" && mentions "/pause:" && mentions "/flannel:"'
names=$(sed 's|^[^/]*/||' <<<"$out")
some=$(head -1 <<<"$out") pause=$(grep /pause: <<<"$out")
! has_failed || exit 1
# shellcheck disable=SC2086
LAYER_BYTES=300000 python3 "$here/registry.py" make "$dir/registry" 1 $names other/thing-plain:1 || exit 1
authority ca && authority stranger
openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=10.77.0.1 -keyout "$dir/server.key" \
	-out "$dir/server.csr" 2>/dev/null &&
	openssl x509 -req -in "$dir/server.csr" -CA "$dir/ca.crt" -CAkey "$dir/ca.key" -CAcreateserial -days 2 \
		-extfile <(echo subjectAltName=IP:10.77.0.1) -out "$dir/server.crt" 2>/dev/null || exit 1
tls=(--tls "$dir/server.crt" "$dir/server.key")
start_registry good 5001 "${tls[@]}"
start_registry closed 5002 "${tls[@]}" --user site:secret
start_runtime one

# --- what does not work says why, and where was looked
# A mirror that is not there is asked three times for each image: meanwhile the test goes on.
mirror "$dir/ca.crt" https://10.77.0.1:5009
mkdir "$dir/off" && mv "$dir/certs.d" "$dir/off/"
certs=$dir/off/certs.d start_runtime off
printf '%s\n' "apiVersion: kubeadm.k8s.io/v1beta4" "kind: InitConfiguration" "nodeRegistration: { imagePullSerial: false }" --- |
	cat - "$dir/config.yaml" >"$dir/off.yaml"
declare -A asking=()
unreachable() { # NAME ARGUMENTS...: as on another machine, for what keeps commands apart is below /run
	unshare --mount sh -c 'mount -t tmpfs run /run && exec "$@"' - timeout 60 "$triarch" "${@:2}" --config "$dir/off.yaml" \
		--cri-socket "unix://$dir/off/c.sock" >"$dir/off.$1" 2>&1 &
	asking[$1]=$!
}
unreachable pull config images pull
for p in preflight images; do unreachable $p init phase $p --apiserver-advertise-address 10.77.0.1; done
answered() { # NAME: sets out and status
	wait ${asking[$1]}
	status=$?
	out=$(cat "$dir/off.$1")
}

phase() { # PHASE: of init, with the same configuration
	run timeout 60 "$triarch" init phase "$1" --config "$dir/config.yaml" --apiserver-advertise-address 10.77.0.1 \
		--cri-socket "unix://$dir/one/c.sock"
}
printf '%s\n' --- "apiVersion: kubeadm.k8s.io/v1beta4" "kind: InitConfiguration" \
	"nodeRegistration: { imagePullPolicy: Never }" >"$dir/never.yaml"
{ echo ---; cat "$dir/config.yaml"; } >>"$dir/never.yaml"
run "$triarch" init phase images --config "$dir/never.yaml" --apiserver-advertise-address 10.77.0.1 \
	--cri-socket "unix://$dir/one/c.sock"
check "imagePullPolicy: Never" eval 'exited 2 && counts $required "ERROR ImagePull\]: .*imagePullPolicy is Never"'
if [[ $(containerd --version) =~ \ v?1\. ]]; then
	for pair in v1.36.2:WARNING v1.99.0:ERROR; do
		run "$triarch" init phase preflight --config "$dir/never.yaml" --apiserver-advertise-address 10.77.0.1 \
			--cri-socket "unix://$dir/one/c.sock" --kubernetes-version "${pair%:*}"
		check "containerd 1.x with $pair" mentions "${pair#*:} ContainerRuntimeVersion.*Install containerd 2"
	done
fi
mirror "$dir/stranger.crt" https://10.77.0.1:5001
images one pull "$pause"
check "wrong CA: says so, and what to do" eval 'exited 1 && mentions "x509: .*unknown authority" && mentions caFile'
mirror "$dir/ca.crt" https://10.77.0.1:5002
images one pull "$pause"
check "credentials missing: says so, and what to do" eval 'exited 1 && mentions "401|authorization" && mentions passwordFile'
mirror "$dir/ca.crt" https://10.77.0.1:5001
images one pull registry.k8s.io/pause:0.0
check "no such image" eval 'exited 1 && mentions "failed to pull registry.k8s.io/pause:0.0: " && mentions "images load"'
check "nothing is there after all that" has_images one 0

# --- what works
echo '{"auths": {"registry.k8s.io": {"auth": "'"$(printf site:secret | base64)"'"}}}' >"$dir/auth.json"
mirror "$dir/ca.crt" https://10.77.0.1:5002
images one pull "$pause" --auth-file "$dir/auth.json"
check "credentials of a file like the kubelet's" eval 'exited 0 && mentions "pulled $pause"'
echo '{"auths": {"registry.k8s.io": {"auth": "!"}}}' >"$dir/auth.json"
images one pull "$pause" --auth-file "$dir/auth.json"
check "a file that is no such file" eval 'exited 3 && mentions "auth.json: .*base64"'
mirror "$dir/ca.crt" https://10.77.0.1:5009 https://10.77.0.1:5001
images one pull
check "the second mirror, as the first is not there" eval \
	'exited 0 && counts 1 "kept $pause" && counts $((n - 1)) "pulled "'
check "asked of the mirror alone" grep -q "^200 GET /v2/kube-apiserver/manifests" "$dir/good.requests"
images one pull
check "again: all kept" eval 'exited 0 && counts $n "kept " && counts 0 "pulled "'
phase images
check "init phase images: content" exited 0

# --- a mirror without the optional image
start_runtime lacking
mirror "$dir/ca.crt" https://10.77.0.1:5001
must mv "$dir/registry/tags/networking" "$dir/networking"
images lacking pull
check "pull skips it" exited 0 'warning: skipped .*kube-network-policies'
images lacking save "$dir/required.tar"
check "so does save" exited 0 "wrote $required images"
images lacking pull registry.k8s.io/"$(grep kube-network-policies <<<"$names")"
check "unless the operator names it" exited 1 'failed to pull 1 of 1'
must mv "$dir/networking" "$dir/registry/tags"
stop lacking
mirror "$dir/ca.crt" https://10.77.0.1:5009 https://10.77.0.1:5001

# --- all of one image's requests before the next image's, or not
for serial in true false; do
	start_runtime serial-$serial
	: >"$dir/good.requests"
	mirror "$dir/ca.crt" https://10.77.0.1:5001
	printf '%s\n' "apiVersion: kubeadm.k8s.io/v1beta4" "kind: InitConfiguration" \
		"nodeRegistration: { imagePullSerial: $serial }" --- | cat - "$dir/config.yaml" >"$dir/serial.yaml"
	run timeout 60 "$triarch" init phase images --config "$dir/serial.yaml" --apiserver-advertise-address 10.77.0.1 \
		--cri-socket "unix://$dir/serial-$serial/c.sock"
	mixed=$(sed -En 's,.* GET /v2/(.+)/(manifests|blobs)/.*,\1,p' "$dir/good.requests" | uniq | sort | uniq -d | grep -c .)
	check "imagePullSerial: $serial" eval 'exited 0 && counts $required "pulled " &&
		[ "$((mixed > 0))" = $([ $serial = true ]; echo $?) ]'
	signal=TERM stop serial-$serial
done

answered pull
check "unreachable mirror: the image, the places, status 1" eval 'exited 1 && counts $n "failed to pull [^ ]+: " &&
	mentions "failed to pull $some: .*Tried https://10.77.0.1:5009 \(registryMirrors\), then registry.k8s.io"'
for p in preflight images; do
	answered $p
	check "unreachable mirror: init phase $p" eval 'exited 2 &&
		counts $required "ERROR ImagePull\]: failed to pull [^ ]+: .*Tried https://10.77.0.1:5009"'
done
signal=TERM stop off

# --- an archive
images one save "$dir/all.tar"
check "save" eval 'exited 0 && counts $((n + 1)) "^\[images\]" && mentions "^\[images\] wrote $n images \("'
images one save "$dir/all.tar"
check "an archive that exists is left alone" eval 'exited 3 && mentions "the file already exists"'
images one save "$dir/none.tar" registry.k8s.io/absent:1
check "save: an image that is not here" eval 'exited 1 && mentions "absent:1 is not present on this node" && ! ls "$dir"/none.tar*'
images one save "$dir/again.tar"
check "the same images make the same archive" cmp "$dir/all.tar" "$dir/again.tar"
mkdir -p "$dir/small" && mount -t tmpfs -o size=1m small "$dir/small"
images one save "$dir/small/all.tar"
check "save to a full disk: says so, leaves nothing" eval \
	'exited 1 && mentions "No space left on device" && [ -z "$(ls -A "$dir/small")" ]'
umount "$dir/small"
check "what docker load wants is in it" python3 -c '
import json, sys, tarfile
tar = tarfile.open(sys.argv[1])
files = set(tar.getnames())
for image in json.load(tar.extractfile("manifest.json")):
    assert {image["Config"], *image["Layers"]} <= files and len(image["RepoTags"]) == 1
assert json.load(tar.extractfile("oci-layout"))["imageLayoutVersion"] == "1.0.0"' "$dir/all.tar"

# --- into an empty containerd, with no registry
stop good closed
start_runtime two
size=$(stat -c %s "$dir/all.tar")
for at in 100 5000 $((size / 3)) $((size / 2)) $((size - 20000)); do
	head -c "$at" "$dir/all.tar" >"$dir/cut.tar"
	images two load "$dir/cut.tar"
	check "cut short at $at of $size: refused" eval 'exited 1 && mentions "cut.tar: .*(truncated|does not match its digest)"'
done
cp "$dir/all.tar" "$dir/altered.tar"
printf 'X' | dd of="$dir/altered.tar" bs=1 seek=$((size / 2)) conv=notrunc status=none
images two load "$dir/altered.tar"
check "a byte altered: refused" eval 'exited 1 && mentions "does not match its digest"'
check "nothing was loaded" eval 'has_images two 0 && [ -z "$(in_containerd two content ls -q)" ]'
images two load "$dir/all.tar" registry.k8s.io/absent:1
check "load: an image that is not in it" eval 'exited 1 && mentions "does not contain the image registry.k8s.io/absent:1"'
images two load "$dir/all.tar" "$pause"
check "load: one by its name" eval 'exited 0 && counts 1 "loaded " && has_images two 1'
images two load "$dir/all.tar"
check "load: the others" eval 'exited 0 && counts $((n - 1)) "loaded " && counts 1 "kept $pause" && has_images two $n'
digest_of() { in_containerd "$1" images ls "name==$2" | awk 'NR == 2 { print $3 }'; } # NAME IMAGE
images two pull "$some@$(digest_of one "$some")" "${some%:*}@$(digest_of two "$some")"
check "the runtime finds an image by the digests of its index and its manifest" eval 'exited 0 && counts 2 "kept "'
check "every blob of every image is there" complete two
check "all are unpacked, as a pull does it" eval 'unpacked two $n && [ "$(snapshots two)" = "$(snapshots one)" ]'
images two pull
check "the runtime has all, no registry needed" eval 'exited 0 && counts $n "kept "'
images two load "$dir/all.tar"
check "load again: all kept" eval 'exited 0 && counts $n "kept " && counts 0 "loaded "'
images two save "$dir/back.tar"
check "saved again: the same archive" cmp "$dir/all.tar" "$dir/back.tar"
gzip -k "$dir/all.tar"
images two load "$dir/all.tar.gz"
check "a compressed archive" eval 'exited 0 && counts $n "kept "'

# --- pins, which protect loaded images from the kubelet's garbage collection
pinned() { in_containerd two images ls -q 'labels."io.cri-containerd.pinned"==pinned'; }
check "loaded images are pinned" test "$(pinned | wc -l)" = "$n"
older=${some%:*}:v1.35.10 newer=${some%:*}:v1.37.0 application=example.org/application:1
in_containerd one images tag "$some" "$older" "$newer" "$application" >/dev/null
in_containerd one images export "$dir/versions.tar" "$older" "$newer" "$application" >/dev/null
images two load "$dir/versions.tar"
check "an archive of other versions is pinned, too" test "$(pinned | wc -l)" = $((n + 3))
images two load "$dir/all.tar"
check "the next load unpins only the older version" mentions "unpinned $older"
check "... and keeps the other pins" test "$(pinned | grep -cvF "$older")/$(pinned | wc -l)" = $((n + 2))/$((n + 2))
in_containerd two images rm "$older" "$newer" "$application" >/dev/null

# --- others' tools
start_runtime three
check "ctr images import reads it" in_containerd three images import "$dir/all.tar"
check "... whole" eval 'has_images three $n && complete three'
in_containerd two images export "$dir/ctr.tar" "$pause" "$some" >/dev/null
in_containerd three images rm "$pause" "$some" >/dev/null
images three load "$dir/ctr.tar"
check "an archive of ctr images export is read" eval 'exited 0 && counts 2 "loaded " && has_images three $n'

python3 - "$dir/false.tar" <<-'END'
	import hashlib, io, json, sys, tarfile
	archive = tarfile.open(sys.argv[1], "w")
	def put(name, data):
	    info = tarfile.TarInfo(name)
	    info.size = len(data)
	    archive.addfile(info, io.BytesIO(data))
	def blob(kind, data):
	    digest = hashlib.sha256(data).hexdigest()
	    put("blobs/sha256/" + digest, data)
	    return {"mediaType": "application/vnd.oci.image." + kind, "digest": "sha256:" + digest, "size": len(data)}
	config = blob("config.v1+json", json.dumps({"rootfs": {"type": "layers", "diff_ids": ["sha256:" + "0" * 64]}}).encode())
	image = blob("manifest.v1+json", json.dumps({"config": config, "layers": [blob("layer.v1.tar", bytes(1024))]}).encode())
	put("index.json", json.dumps({"manifests": [{**image, "annotations": {"io.containerd.image.name": "example.org/false:1"}}]}).encode())
	archive.close()
END
images two load "$dir/false.tar"
check "a layer under another's name is not unpacked" eval 'mentions "does not match its diff ID in the image configuration" && [ "$(snapshots two)" = "$(snapshots one)" ]'

# --- a disk that is full: known before, or in the middle
mkdir -p "$dir/four/root" && mount -t tmpfs -o size=2m four "$dir/four/root"
start_runtime four
images four load "$dir/all.tar"
check "not enough room: known before" eval 'exited 1 && mentions "not enough disk space to load .*No image was loaded. Free up space" &&
	has_images four 0'
used=$(df --output=iused "$dir/four/root" | tail -1)
mount -o remount,size=64m,nr_inodes=$((used + 24)) "$dir/four/root"
images four load "$dir/all.tar"
check "full in the middle: says so" eval 'exited 1 && mentions "disk is full|no space left"'
check "... what was written is given back" eval '[ -z "$(in_containerd four content ls -q)" ] && has_images four 0'
mount -o remount,size=64m,nr_inodes=100000 "$dir/four/root"
for after in 0.02 0.05 0.1; do
	{ timeout -s KILL $after "$triarch" config images load "$dir/all.tar" --cri-socket "unix://$dir/four/c.sock"; } \
		>/dev/null 2>&1
done
images four load "$dir/all.tar"
check "with room, and after three that were killed: complete" eval 'exited 0 && has_images four $n && complete four && unpacked four $n'

# --- not containerd
python3 -c '
import socket, sys
s = socket.socket(socket.AF_UNIX); s.bind(sys.argv[1]); s.listen()
while True:
    c = s.accept()[0]; c.recv(65536); c.sendall(b"HTTP/1.1 400 Bad Request\r\n\r\n"); c.shutdown(1); [0 for _ in iter(lambda: c.recv(65536), b"")]' "$dir/other.sock" &
wait_for 60 test -S "$dir/other.sock"
run "$triarch" config images pull --cri-socket "unix://$dir/other.sock"
check "something that is no runtime" eval 'exited 1 && mentions "not a gRPC server"'
signal=TERM stop two
images two pull
check "a runtime that is not running" eval 'exited 1 && mentions "cannot reach the container runtime.*Start it"'
