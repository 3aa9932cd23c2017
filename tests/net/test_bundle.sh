#!/bin/bash
# `bundle create` and `init --download` against a local stand-in for the release sites, their mirrors and a proxy
# (release_site.py); then `bundle check` and `init --bundle` with bad input. The network namespace has only a loopback interface.
# Level: ci, untimed
# Case stall: long, untimed
. "$(dirname "$0")/fixture.sh"
needs openssl python3
isolate "$@"
arch=$(dpkg --print-architecture) version=v1.36.99 mirror=http://127.0.0.1:8080
cd "$dir" || exit 1

run_triarch() {
        : >requests
        run timeout 120 "$triarch" "$@"
}

create() { # FAULT FILE OPTION...
        echo "$1" >fault
        run_triarch bundle create "$2" --kubernetes-version $version --digests digests "${@:3}"
}

# Checks the error, and that the machine is unchanged.
init_refuses() { # WHAT FILE REGEX [ROOT]
        mkdir -p "${4:-bare}/var/lib/triarch"
        run_triarch init phase install --root "${4:-bare}" --bundle "$2"
        check "init refuses $1" exited 1 "$3"
        check "and writes no file" [ -z "$(find "${4:-bare}" -type f ! -name triarch.lock)" ]
}

program() { # FILE [VERSION-LINE]
        mkdir -p "$(dirname "$1")"
        { printf '#!/bin/sh\necho %s\nexit\n' "${2:-Kubernetes $version}"; head -c 100000 /dev/urandom; } >"$1"
        chmod +x "$1"
}

make_site() {
        local kube=www/dl.k8s.io/release/$version/bin/linux/$arch name images
        local containerd runc cni

        read -r containerd runc cni < <(sed -n 's/^#define BUNDLE_.*_VERSION *"\(.*\)"/\1/p' "$here/../../agent/machine/bundle/digests.h" | xargs)
        for name in kubelet kubectl; do
                program "$kube/$name"
                sha256sum <"$kube/$name" | head -c 64 >"$kube/$name.sha256"
        done
        for name in bin/{containerd,containerd-shim-runc-v2,ctr} cni/{loopback,bridge}; do
                program "own/$name"
        done
        echo text >own/cni/LICENSE
        mkdir -p www/github.com/{containerd/containerd/releases/download/v"$containerd",containernetworking/plugins/releases/download/v"$cni"}
        tar -C own -czf "$(echo www/github.com/containerd/*/*/*/*)/containerd-static-$containerd-linux-$arch.tar.gz" bin
        tar -C own/cni -czf "$(echo www/github.com/containernetworking/*/*/*/*)/cni-plugins-linux-$arch-v$cni.tgz" .
        program "www/github.com/opencontainers/runc/releases/download/v$runc/runc.$arch" "runc version $runc"
        find www/github.com -type f -exec sha256sum {} + >digests
        mapfile -t images < <("$triarch" config images list --kubernetes-version $version)
        LAYER_BYTES=2000 python3 "$here/registry.py" make registry 1 "${images[@]}"
        for name in "${images[@]}"; do
                echo "$(cat "registry/tags/${name%:*}/${name##*:}")  $name"
        done >image-digests
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout site.key -out site.crt -subj /CN=site \
                -addext 'subjectAltName=DNS:dl.k8s.io,DNS:github.com,DNS:registry.k8s.io,DNS:ghcr.io,DNS:*.m.daocloud.io' 2>/dev/null
}

make_site
: >fault
spawn site python3 "$here/release_site.py" "$dir" 8080
await_port :8080
export https_proxy=$mirror no_proxy=127.0.0.1 SSL_CERT_FILE=$dir/site.crt

# --- downloads
create '' origin.tar
check "a bundle is created through the proxy" exited 0 "wrote origin.tar .*Kubernetes $version .*8 programs and 10 images"
check "the registry's token was requested" grep '^ghcr.io /token' requests
check "no partial download is left" [ ! -e origin.tar.partial ]
id=$(grep -o 'ID is sha256:.*' <<<"$out" | cut -d' ' -f3)
run_triarch bundle check origin.tar
check "it is intact, and has the same ID" exited 0 "^ID: $id"
check "its kubelet is the site's" cmp <(tar -xOf origin.tar kubelet/kubelet) www/dl.k8s.io/*/*/*/*/*/kubelet
create '' origin.tar
check "an existing file is not overwritten" exited 3 'already exists'
optional=registry/tags/registry.k8s.io/networking/kube-network-policies
mv $optional away
create '' required.tar
check "a registry may lack the policy controller" exited 0 '8 programs and 9 images'
check "with a warning" exited 0 'will lack .*kube-network-policies'
mv away $optional
mkdir lacking
run_triarch init --root lacking --bundle required.tar --vip 192.0.2.100/24 --interface eth0 --node-name n1 --apiserver-advertise-address 192.0.2.11
check "init then does without it" exited 0 'does not enforce NetworkPolicies, because the bundle lacks the image'

create cut cut.tar --mirror $mirror/
check "a mirror that cuts a transfer gives the same bundle" cmp origin.tar cut.tar
check "the transfer was resumed" grep '/kubelet bytes=4000-' requests
check "only digests and manifests came from the original hosts" \
        [ -z "$(grep -Ev '^127|\.sha256 $|/manifests/[^:]* $|/token' requests)" ]
check "and no digest came from the mirror" [ -z "$(grep -E '^127.*(\.sha256|/manifests/[^:]*) $' requests)" ]

if is_case stall; then
	begun=$SECONDS
	create stalls stalls.tar --mirror $mirror
	check "a transfer that falls silent is resumed" cmp origin.tar stalls.tar
	check "without the wait for a caching mirror" [ $((SECONDS - begun)) -lt 200 ]
	exit
fi
create dies resumed.tar --mirror $mirror
check "an interrupted download is kept" exited 1 'Run the command again to resume'
cp -r resumed.tar.partial no-range.tar.partial
cp -r resumed.tar.partial spoiled.tar.partial
create '' resumed.tar --mirror $mirror
check "the next run continues it" [ "$status $(grep '/kubelet ' requests | cut -d' ' -f3)" = "0 bytes=4000-" ]
create no-range no-range.tar --mirror $mirror
check "a server without ranges works too" cmp origin.tar no-range.tar
head -c 4000 /dev/zero >"$(echo spoiled.tar.partial/*.part)"
create '' spoiled.tar --mirror $mirror
check "a spoiled partial download is started again" cmp origin.tar spoiled.tar

create '' cn.tar --mirror cn
check "the preset cn gives the same bundle" cmp origin.tar cn.tar
check "from its three hosts" [ "$(grep -o '^[a-z0-9]*.m.daocloud.io' requests | sort -u | wc -l)" = 3 ]
create no-origin bad.tar --mirror cn
check "a mirror alone is not trusted" exited 1 'digest of kubelet .* not trusted.*--digests'
cat digests image-digests <(sha256sum www/dl.k8s.io/*/*/*/*/*/kube{let,ctl}) | sed 's/$/\r/' >all-digests
create no-origin given.tar --mirror cn --digests all-digests
check "with the operator's digests, the original hosts are not needed" cmp origin.tar given.tar

create html bad.tar --mirror $mirror
check "an HTML page is refused" exited 1 'kubelet: the server sent an HTML page'
create other bad.tar --mirror $mirror
check "other bytes are refused" exited 1 'kubelet: the download does not match its digest'
check "and nothing is left" [ -z "$(ls -d bad.tar* 2>/dev/null)" ]
create other-layers bad.tar --mirror $mirror
check "other bytes in an image are refused" exited 1 '/blobs/.*does not match its digest'
echo >fault
run_triarch bundle create table.tar --kubernetes-version $version --mirror $mirror
check "the built-in digest refuses another containerd" exited 1 'containerd-static.*does not match its digest'
create '' missing.tar --mirror $mirror --kubernetes-version v1.34.9
check "an old version gets a warning before the download" exited 1 'warning: Kubernetes 1.34 reached its end of life'
check "a release that the mirror lacks is named" exited 1 'v1.34.9.*HTTP status 404'

# --- newer releases of the runtime
mkdir -p www/github.com/{containerd/containerd,containernetworking/plugins,opencontainers/runc}/releases/download/v10.0.10
program newer/bin/containerd && program newer/bin/containerd-shim-runc-v2 && program newer/cni/loopback
tar -C newer -czf "www/github.com/containerd/containerd/releases/download/v10.0.10/containerd-static-10.0.10-linux-$arch.tar.gz" bin
tar -C newer/cni -czf "www/github.com/containernetworking/plugins/releases/download/v10.0.10/cni-plugins-linux-$arch-v10.0.10.tgz" .
program "www/github.com/opencontainers/runc/releases/download/v10.0.10/runc.$arch"
sha256sum www/github.com/*/*/*/*/v10.0.10/* >newer-digests
printf '%064d  containerd-static-%s.tar.gz\n' 0 "10.0.9-linux-$arch" 0 11.0.0-linux-s390x 0 "11.0.0-rc.1-linux-$arch" >>newer-digests
create '' newer.tar --digests newer-digests
check "--digests selects the newest releases for this architecture" [ "$status $(grep -c 'downloaded .* v10.0.10,' <<<"$out")" = "0 3" ]
check "and the bundle has them" cmp <(tar -xOf newer.tar containerd/containerd) newer/bin/containerd
sed 's|www/.*/||' newer-digests >bare-digests
create '' bare-name.tar --digests bare-digests
check "runc needs its URL" exited 1 "replace runc.$arch in bare-digests with the file's URL"
{ cat digests && printf '%064d  %s\n' 0 "cni-plugins-linux-$arch-v1.0.0.tgz"; } >older-digests
create '' older.tar --digests older-digests
check "an older release is not selected" exited 0 'v1.0.0.tgz was not verified.*unless the default is newer'
rm -r www/github.com/*/*/*/*/v10.0.10 newer newer.tar older.tar

create handshake retried.tar
check "a failed TLS handshake is retried" cmp origin.tar retried.tar
SSL_CERT_FILE=nowhere create '' bad.tar --mirror cn
check "an unknown CA has its own remedy" exited 1 'set SSL_CERT_FILE'
check "and a CA file that does not exist is named" exited 1 'SSL_CERT_FILE is ignored'
create '' bad.tar --mirror https://other.example
check "a certificate for another name too" exited 1 'is for another host name'
create forbidden bad.tar --mirror cn
check "a registry that forbids access is like an unreachable one" exited 1 'not trusted.*status 403.*--digests'
create basic bad.tar
check "a registry that requires a login says so" exited 1 'status 401.*passwordFile'
cat >registries.yaml <<END
apiVersion: triarch.dev/v1alpha1
kind: AgentConfiguration
registries:
  registry.k8s.io: {caFile: $dir/site.crt, username: robot, passwordFile: $dir/password}
  ghcr.io: {caFile: $dir/site.crt}
  dl.k8s.io: {caFile: $dir/site.crt}
  github.com: {caFile: $dir/site.crt}
END
printf 'example\r\n' >password
for mode in basic token redirect; do
        SSL_CERT_FILE='' create $mode $mode.tar --config registries.yaml
        check "the CAs and credentials of registries are used: $mode" cmp origin.tar $mode.tar
done
echo wrong >password
create token bad.tar --config registries.yaml
check "a wrong password is named" exited 1 'status 401 to the user robot'
create public public.tar --config registries.yaml
check "but is only a warning for public images" exited 0 'warning: .*status 401 to the user robot.*without a login'
check "and is sent only once" [ "$(wc -l <rejected)" = 1 ]
echo "registryMirrors: {registry.k8s.io: ['$mirror/empty', '$mirror/registry.k8s.io/']}" >>registries.yaml
create forbidden fallback.tar --config registries.yaml
check "registryMirrors replace a registry that fails" cmp origin.tar fallback.tar
check "which is asked only once" [ "$(grep -c ^registry.k8s.io requests)" = 1 ]

# --- manifests
LAYER_BYTES=2000 python3 "$here/registry.py" make registry 2 ghcr.io/shop/{web,setup}:1
pinned=ghcr.io/shop/setup:1@$(cat registry/tags/ghcr.io/shop/setup/1)
mkdir shop && cat >shop/web.yaml <<END
apiVersion: v1
kind: Pod
metadata: {name: web}
spec:
  initContainers: [{name: setup, image: "$pinned"}]
  containers: [{name: web, image: "ghcr.io/shop/web:1"}]
END
create '' shop.tar --manifests shop
check "the images that manifests name are downloaded" exited 0 '8 programs and 12 images'
check "one that is named by digest keeps that name" grep -F "ghcr.io/shop/setup@${pinned#*@}" <(tar -xOf shop.tar images/images.tar | tar -xO index.json)
check "only root can read such a bundle" [ "$(stat -c %a shop.tar)" = 600 ]
run_triarch bundle check shop.tar
check "it is intact" [ "$status" = 0 ]
check "and its objects are listed" exited 0 '^Pod +- +web +shop/web.yaml:1'
sed -i s/web:1/web:2/ shop/web.yaml
create '' lacking.tar --manifests shop
check "an image that the registry lacks is named" exited 1 'shop/web/manifests/2: .*status 404'
sed -i 's,name: setup\,,& args: ["--image=ghcr.io/shop/web:1"]\,,' shop/web.yaml
create '' skipped.tar --manifests shop --skip-image '*/web:2' --skip-image typo
check "it can be skipped, and a likely image is named" exited 0 'web.yaml:1: Pod web probably needs the image ghcr.io/shop/web:1'
check "and so is a pattern without effect" exited 0 'skip-image typo skips no image'
create '' added.tar --manifests shop --skip-image '*/web:2' --image ghcr.io/shop/web:1 --namespace shop
check "--image adds it" exited 0 '8 programs and 12 images'
check "and ends that warning" [ "$(grep -c 'probably needs' <<<"$out")" = 0 ]
check "a namespace that is not created is named" exited 0 'use the namespace shop, but do not create it'
run_triarch bundle check added.tar -o json
check "--namespace is stored in the objects" exited 0 '"namespace": "shop"'
for option in --namespace=Shop '--image=a b' --image=shop.tar; do
        create '' invalid.tar --manifests shop "$option"
        check "$option is refused" exited 3 "${option%=*}"
done

echo >fault
mkdir downloaded
run_triarch init phase install --root downloaded --download --mirror $mirror --digests digests --kubernetes-version $version
check "init --download installs the kubelet" cmp downloaded/usr/local/bin/kubelet www/dl.k8s.io/*/*/*/*/*/kubelet
check "and keeps the same bundle" [ -e "downloaded/var/lib/triarch/bundles/${id#sha256:}" ]
printf '%064d  kubelet\n' 0 >wrong
run_triarch init phase install --root downloaded --download --digests wrong --kubernetes-version $version
check "--digests also applies to an earlier download" exited 1 'kubelet does not match this digest'
run_triarch bundle check origin.tar --digests wrong
check "and to check" exited 1 'kubelet does not match this digest'

# --- the kubelet's policy for loaded images
init_tree() { # ROOT OPTION...
        mkdir -p "$1"
        run_triarch init --vip 192.0.2.100/24 --interface eth0 --apiserver-advertise-address 192.0.2.11 --node-name n1 --kubernetes-version $version --root "$@"
}
init_tree offline --bundle origin.tar
check "with a bundle, the kubelet uses each image that is present" grep 'Policy: NeverVerify$' offline/var/lib/kubelet/config.yaml
init_tree offline
check "a repeated init keeps that policy" exited 0 'nothing was changed'
init_tree downloading --download --mirror $mirror --digests digests --profile hardened
check "--download keeps the kubelet's check of pull credentials" [ "$status $(grep -cE 'imagePullCred|EnsureSecret' downloading/var/lib/kubelet/config.yaml)" = "0 0" ]
init_tree online
check "without a bundle, the kubelet keeps its default" [ "$status $(grep -c NeverVerify online/var/lib/kubelet/config.yaml)" = "0 0" ]

# --- the operator's own files
tar -xOf origin.tar images/images.tar >images.tar
cp www/dl.k8s.io/*/*/*/*/*/kube{let,ctl} www/github.com/*/*/*/*/*/* own/
run_triarch bundle create own.tar --from own --images images.tar
check "--from takes the release files, and the kubelet's version" cmp origin.tar own.tar
check "without any request" [ ! -s requests ]
read -r digest name < <(grep /pause: image-digests)
run_triarch bundle create by-digest.tar --from own --images images.tar --image "$name@$digest,ghcr.io/shop/web@$digest"
check "an archive provides an image by its digest, but only in its repository" [ "$(grep -o 'not contain [^@]*' <<<"$out")" = 'not contain ghcr.io/shop/web' ]
run_triarch bundle create listed.tar --from own --images images.tar --digests all-digests
check "an index's digest cannot be verified in an archive" exited 0 'all-digests:[0-9]+: the digest of registry.k8s.io/pause.* multi-platform'
check "but those of the programs are" [ -z "$(grep warning <<<"$out" | grep -vE 'multi-platform|its end of life')" ]
for name in kubelet "runc.$arch" bridge own/containerd-*.tar.gz images.tar; do
        printf '%064d  %s\n' 0 "$name" >wrong
        run_triarch bundle create other.tar --from own --images images.tar --digests wrong
        check "--digests applies to the operator's $name" exited 1 "wrong:1:1: ${name#own/} does not match this digest"
done
printf '%064d  kubelte\n' 0 >wrong
create '' misspelled.tar --from own --digests wrong
check "a line that matches nothing is named" exited 0 'wrong:1: the digest of kubelte was not verified'
run_triarch bundle create other.tar --from own --images images.tar --kubernetes-version v1.35.1
check "a kubelet of another version is refused" exited 3 "the kubelet is $version, but"
chmod -x own/kubelet
run_triarch bundle create plain.tar --from own --images images.tar --mirror cn
check "a kubelet that is not executable gives its version too" cmp origin.tar plain.tar
check "a mirror without downloads is named" exited 0 '--mirror is ignored'
run_triarch config images list --auth-file nowhere
check "and so are credentials without a pull" exited 0 '--auth-file is ignored'
"$here/../lab/images.py" docker.tar 1.36 registry.k8s.io/kube-proxy:$version
run_triarch bundle create other.tar --from own --images docker.tar
check "Docker's old format is named" exited 1 'docker save. before Docker 25'
mkdir s390x && printf '#!/bin/sh\necho s390x\n' >s390x/dpkg && chmod +x s390x/dpkg
PATH=$dir/s390x:$PATH "$here/../lab/images.py" --oci s390x.tar 1.36 registry.k8s.io/kube-proxy:$version
run_triarch bundle create other.tar --from own --images s390x.tar
check "images of another architecture are refused" exited 1 'the images are for the s390x architecture'
install_with_default() { # ROOT SETTING: installs a bundle whose containerd has this built-in CNI setting
        cp -r own "$1" && rm "$1"/containerd-*.tar.gz && mv "$1"/bin/* "$1"
        printf '#!/bin/sh\ncat <<END\nversion = 3\n[plugins."io.containerd.cri.v1.runtime".cni]\n%s\nEND\n' "$2" >"$1/containerd"
        run_triarch bundle create "$1.tar" --from "$1" --images images.tar
        run_triarch init phase install --root "$1" --bundle "$1.tar"
}
install_with_default one 'bin_dir = "/usr/lib/cni"'
check "the plugins go where the bundle's containerd looks" exited 0 'CNI plugins in /usr/lib/cni'
install_with_default both 'bin_dirs = ["/usr/lib/cni", "/opt/cni/bin"]'
run_triarch init phase install --root both --bundle both.tar
check "and into only one of its directories" [ "$status $(find both/{opt,usr} -name bridge)" = "0 both/opt/cni/bin/bridge" ]
echo '<html>' >own/kubectl
run_triarch bundle create other.tar --from own --images images.tar
check "a file that is not a program is refused" exited 3 'kubectl is not a program'

# --- bad bundles
repack() { # FILE COMMAND [TAR OPTION...]: COMMAND changes the unpacked bundle
        rm -rf unpacked && mkdir unpacked && tar -C unpacked -xf "${packed:-origin.tar}" &&
                (cd unpacked && eval "$2") && tar -C unpacked -cPf "$1" "${@:3}" .
}
repack again.tar.gz true -z
run_triarch bundle check again.tar.gz -o json
check "a repacked and compressed bundle is accepted" exited 0 "\"id\": \"$id\""
repack mac.tar 'touch .DS_Store runc/._runc' --transform 's,^\.,离线包,' --format=pax
python3 -c 'import lzma, sys; sys.stdout.buffer.write(lzma.compress(sys.stdin.buffer.read(), preset=0))' <mac.tar >mac.tar.xz
run_triarch bundle check mac.tar.xz
check "also in a directory, with macOS metadata and xz" exited 0 "^ID: $id"
python3 -m zipfile -c bundle.zip origin.tar
init_refuses "a zip archive" bundle.zip 'is a zip archive. Unpack'
tar -cf nested.tar origin.tar
init_refuses "an archive around a bundle" nested.tar 'contains origin.tar. Unpack'
repack older.tar "sed -i '/kubernetesVersion/s/$version/v1.35.1/' bundle.json"
init_refuses "a kubelet that is newer than the bundle claims" older.tar "its kubelet is $version"
program packaged/usr/bin/kubelet
run_triarch init phase install --root packaged --bundle older.tar
check "but only warns if the machine has its own kubelet" exited 0 "warning: .*its kubelet is $version"
repack patch.tar "sed -i '/kubernetesVersion/s/$version/v1.36.1/' bundle.json"
run_triarch bundle check patch.tar
check "another patch release is a warning" exited 0 "warning: .*its kubelet is $version"
repack renamed.tar 'sed -i s,/pause:,/other:, bundle.json'
init_refuses "a list of other images than the archive has" renamed.tar 'lists the image registry.k8s.io/other'
run_triarch init phase install --root packaged --bundle renamed.tar --cri-socket unix:///run/crio/crio.sock
check "but only warns if the runtime does not load them" exited 0 'warning: .*lists the image'
for command in 'bundle check' 'init phase install --root downloaded --bundle'; do
        # shellcheck disable=SC2086 # several words
        run_triarch $command origin.tar --image-repository r.example/k8s
        check "${command%% -*} names the bundle's repository" exited 0 'warning: .*imageRepository.* to registry.k8s.io$'
done
{ head -2 registries.yaml && echo 'flannel: {imageRepository: r.example}'; } >flannel.yaml
run_triarch bundle check origin.tar --config flannel.yaml
check "and that of its flannel" exited 0 'set flannel.imageRepository to ghcr.io/flannel-io$'
head -c 500000 origin.tar >short.tar
run_triarch bundle check short.tar
check "check finds a truncated bundle" exited 1 'truncated'
init_refuses "a truncated bundle" short.tar truncated
repack altered.tar 'printf X | dd of=runc/runc bs=1 seek=9 conv=notrunc status=none'
run_triarch bundle check altered.tar
check "check finds an altered bundle" exited 1 'does not match its digest.*runc/runc'
init_refuses "an altered bundle" altered.tar 'does not match its digest.*runc/runc'
repack foreign.tar "sed -i s/\\\"$arch\\\"/\\\"s390x\\\"/ bundle.json"
init_refuses "another architecture" foreign.tar 'for the s390x architecture'
repack escape.tar 'echo x >escaped' --transform 's,^./escaped,../../../../escaped,'
init_refuses "a member outside its folder" escape.tar 'unexpected member: \.\./'
repack escape.tar "sed -i 's,\"bridge\",\"../escaped\",' bundle.json"
init_refuses "such a name in the manifest" escape.tar 'file name: \.\./escaped'
repack link.tar 'ln -sf /etc/passwd runc/runc'
init_refuses "a symbolic link" link.tar 'unexpected member: runc/runc'
init_refuses "an image archive" images.tar 'not a bundle'
mkdir small && mount -t tmpfs -o size=1200k small small
init_refuses "a disk with room for the bundle, but not for its programs" origin.tar 'not enough disk space' small
head -c 900k /dev/zero >small/filler
create '' small/full.tar
check "create reports a full disk" exited 1 'No space left on device. Free up space'
check "and leaves no bundle" [ ! -e small/full.tar ]

# --- signatures
trust() { # FILE KEYS
        { head -2 registries.yaml && echo "bundleKeys: [$2]"; } >"$1"
}
for name in old new; do
        openssl genpkey -algorithm ed25519 -out $name.key && openssl pkey -in $name.key -pubout -out $name.pub
        trust $name.yaml "$(sed -n 2p $name.pub)"
done
run_triarch bundle sign origin.tar old.tar --key old.key
check "sign prints the public key as openssl does" grep -F "public key $(sed -n 2p old.pub)" <<<"$out"
check "and leaves no temporary store" [ ! -e old.tar.partial ]
tar -xOf old.tar bundle.json | python3 -c '
import base64, json, sys
manifest = json.load(sys.stdin)
open("signature", "wb").write(base64.b64decode(*manifest.pop("signatures").values()))
open("message", "w").write("triarch bundle 1\n" + json.dumps(manifest, sort_keys=True, separators=(",", ":")))'
check "openssl verifies the signature" openssl pkeyutl -verify -pubin -inkey old.pub -rawin -in message -sigfile signature
run_triarch bundle sign origin.tar new.tar --key new.key
run_triarch bundle sign old.tar both-keys.tar --key - < <(printf '\xef\xbb\xbf' && sed 's/$/\r/' new.key)
for name in old new; do
        run_triarch bundle check both-keys.tar --config $name.yaml
        check "a bundle with two signatures verifies with the $name key" exited 0 '^Signature: verified with MCow'
done
run_triarch bundle check old.tar
check "without keys, check claims nothing" exited 0 '^Signature: not verified'
run_triarch bundle check old.tar --config new.yaml
check "check refuses another key's bundle" exited 1 'not by a key in bundleKeys'
trust typo.yaml old.pub
run_triarch bundle check old.tar --config typo.yaml
check "an invalid public key is an error" exited 3 'typo.yaml:3:.*Ed25519 public key'
sed s/bundleKeys/bundelKeys/ old.yaml >misspelled.yaml
for name in nowhere.yaml shop misspelled.yaml; do
        run_triarch bundle check origin.tar --config $name
        check "check fails if it cannot use the keys in $name" exited 3 "^triarch: $name"
done
openssl pkey -in old.key -aes256 -passout pass:example -out encrypted.key
for name in 'old.pub: .*not an Ed25519 private' 'site.key: .*not an Ed25519 private' 'encrypted.key: .*is encrypted' 'nowhere: failed to read'; do
        run_triarch bundle sign origin.tar unsigned.tar --key "${name%%:*}"
        check "sign refuses the key ${name%%:*}" exited 3 "$name"
done
run_triarch bundle sign altered.tar unsigned.tar --key old.key
check "a corrupt bundle is not signed" exited 1 'does not match its digest'
check "and nothing is left" [ -z "$(ls -d unsigned.tar* 2>/dev/null)" ]
run_triarch bundle sign origin.tar old.tar --key new.key
check "sign overwrites nothing" exited 3 'already exists'

packed=old.tar repack edited.tar "sed -i '1a \"future\": 1,' bundle.json"
packed=old.tar repack swapped.tar 'cp cni/bridge runc/runc'
for name in old new; do
        run_triarch bundle sign edited.tar unsigned.tar --key $name.key
        check "an altered bundle is not signed with the $name key" exited 1 'altered after it was signed'
done
run_triarch bundle check edited.tar
check "check warns of it even without keys" exited 0 'warning: .*altered after it was signed'
repack hidden.tar 'sed -i /kube-apiserver:/d bundle.json'
run_triarch bundle check hidden.tar
check "and of an image that its list omits" exited 0 'contains the image .*kube-apiserver.*does not list it'
mkdir signed
init=(init --root signed --vip 192.0.2.10/24 --apiserver-advertise-address 192.0.2.11 --interface eth0 --node-name host1)
for name in 'origin.tar: .*is not signed' 'new.tar: .*not by a key' 'edited.tar: .*altered after it was signed' 'swapped.tar: .*its digest'; do
        run_triarch "${init[@]}" --config old.yaml --bundle "${name%%:*}"
        check "init with bundleKeys refuses ${name%%:*}" exited 1 "$name"
done
run_triarch "${init[@]}" --config old.yaml --download --mirror $mirror
check "and a download" exited 3 'bundleKeys requires a signed bundle'
check "and writes no file" [ -z "$(find signed -type f ! -name triarch.lock)" ]
run_triarch "${init[@]}" --config old.yaml --bundle old.tar
check "init installs the signed bundle" cmp signed/usr/local/bin/kubelet own/kubelet
run_triarch "${init[@]}" --bundle old.tar
check "a second init without the file keeps the keys" exited 0 'nothing was changed'
run_triarch "${init[@]}" phase install --config new.yaml --bundle new.tar
check "the cluster's keys apply in spite of --config" exited 1 'not by a key'
run_triarch init phase install --root signed --bundle both-keys.tar
check "a master takes a bundle that was signed again" grep -F "$(sed -n 2p new.pub)" signed/var/lib/triarch/bundles/$version.json
run_triarch init phase install --root bare --bundle old.tar
check "a machine without keys accepts a signed bundle" exited 0 'created .*kubelet'
