#!/bin/bash
# A cluster that was created from an unsigned bundle gets bundleKeys. Joins and upgrades then need a signature, and the key is rotated.
# The bundles' programs are scripts, and the runtime is not containerd. test_bundle.sh installs real programs from a signed bundle.
# Level: long, timed
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/bundles.sh
source "$lab_dir/bundles.sh"
lab_enter "$@"
use_podrunner

old=v1.33.4 next=v1.33.5 work=$lab_state/bundle-keys
socket=(--cri-socket unix:///run/lab-cri.sock)
join_options+=("${socket[@]}")

# Writes VERSION.tar, and copies that the key a, the key b and both have signed: VERSION-a.tar, VERSION-b.tar, VERSION-ab.tar.
make_bundles() { # VERSION
        local dir=$work/$1 name images

        for name in kubelet kubectl containerd containerd-shim-runc-v2 runc cni/loopback; do
                printf '#!/bin/sh\necho Kubernetes %s\n' "$1" | install -D /dev/stdin "$dir/$name"
        done
        mapfile -t images < <(workstation_triarch config images list --config "$lab_dir/node/cluster.yaml" --kubernetes-version "$1")
        "$lab_dir/images.py" --oci "$dir/images.tar" 1.33 "${images[@]}"
        workstation_triarch bundle create --from "$dir" --images "$dir/images.tar" --config "$lab_dir/node/cluster.yaml" "$dir.tar"
        workstation_triarch bundle sign "$dir.tar" "$dir-a.tar" --key "$work/a.key"
        workstation_triarch bundle sign "$dir.tar" "$dir-b.tar" --key "$work/b.key"
        workstation_triarch bundle sign "$dir-a.tar" "$dir-ab.tar" --key "$work/b.key"
} >/dev/null

public() { openssl pkey -in "$work/$1.key" -pubout | sed -n 2p; }

apply() { # PYTHON
        edit host1 "$1"
        run host1 config apply -f /root/F "${quickly[@]}"
}

store() { # MACHINE BUNDLE
        run "$1" init phase install --bundle "/root/$2.tar"
        expect "$1 stores $2" exited 0
}

rm -rf "$work"
mkdir "$work"
for name in a b; do openssl genpkey -algorithm ed25519 -out "$work/$name.key"; done
make_bundles $old
make_bundles $next
machines_fresh
for name in "${machines[@]}"; do
        package "$name" $old
        on "$name" ln -s /run/containerd/containerd.sock /run/lab-cri.sock
        cp "$work"/*.tar "$lab_state/$name/root/root"
done
run host1 init --bundle /root/$old.tar "${init_options[@]}" "${socket[@]}"
exited 0 || give_up "init failed"
runtimes_start host1

processes=$(processes_of host1)
apply "agent['bundleKeys'] = ['$(public a)']"
expect "a key is added, with a warning about the stored bundle" exited 0 'warning: .*stored bundle .* is not signed'
expect "nothing restarts" [ "$(processes_of host1)" = "$processes" ]
cluster_join host2
expect "a joining master refuses the unsigned bundle" said 'is not signed.*own programs'
expect "and stores nothing" on host2 test ! -e /var/lib/triarch/bundles
runtimes_start host2
store host1 $old-a
read -ra words <<<"$(join_words host1 --worker)"
run host3 join "${words[@]}" "${join_options[@]}"
expect "a joining worker accepts the signed bundle" exited 0 "received Kubernetes $old"
run host3 init phase install --bundle /root/$old.tar
expect "and refuses an unsigned file" exited 1 'is not signed'
run host3 reset --force
store host3 $old # reset has removed the keys
run host1 node remove host3

store host1 $old-ab
apply "agent['bundleKeys'] = ['$(public b)']"
expect "the key is rotated" exited 0
expect "without a warning about a bundle" eval '! said "stored bundle"'
apply "del agent['bundleKeys']"
expect "a file without the field is accepted" exited 0
run host2 upgrade apply --bundle /root/$next.tar "${quickly[@]}"
expect "an upgrade still refuses an unsigned bundle" exited 1 'is not signed'
run host2 upgrade apply --bundle /root/$next-a.tar "${quickly[@]}"
expect "and one of the former key" exited 1 'not by a key in bundleKeys'
run host2 upgrade plan $next --download
expect "and a download" exited 3 'requires a signed bundle'
run host2 upgrade plan --bundle /root/$next-b.tar --pull
expect "it accepts one of the new key" exited 0

apply "agent['bundleKeys'] = ['$(public a)']"
run host2 upgrade apply $next "${quickly[@]}"
expect "a bundle that was stored under a former key is refused" exited 1 "stored bundle for $next is signed, but not"
for name in host1 host2; do package $name $next; done
shown=8 run host2 upgrade apply --bundle /root/$next-a.tar "${quickly[@]}"
expect "a trusted bundle upgrades the cluster" exited 0
expect "the other master has fetched it" on host1 grep -qF "$(public a)" /var/lib/triarch/bundles/$next.json
apply "agent['bundleKeys'] = []"
store host2 $next
finish
