#!/bin/bash
# An offline cluster of the latest release gets a package with newer tags of etcd, CoreDNS and pause, which changes nothing.
# An upgrade updates these images, a bare worker joins, and the upgrade is undone. Then a bundle for the running version brings
# the new tags with its runtime. The workers have this version's own tables, so they must take the tags from the masters.
# Level: long, untimed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/bundles.sh
source "$lab_dir/bundles.sh"
# shellcheck source=tests/lab/findings.sh
source "$lab_dir/findings.sh"
lab_enter "$@"

step() { # WORD...
        shown=40 run host1 "$@"
        exited 0 || give_up "$* succeeds"
}

# Prints the images of CoreDNS, pause and etcd that the workstation's release has for a version.
default_images() { # VERSION
        workstation_triarch config images list --kubernetes-version "$1" | grep -E '/(coredns|pause|etcd):' | sort | xargs
}

running_images() {
        local name

        {
                k -n kube-system get pods -o 'jsonpath={.items[*].spec.containers[0].image}' | xargs -n 1 | grep -E '/(coredns|etcd):'
                for name in "${nodes[@]}"; do
                        on "$name" grep -o 'registry.k8s.io/pause:[0-9.]*' /etc/containerd/config.toml
                done
        } | sort -u | xargs
}

runs() { # IMAGES
        [ "$(running_images)" = "$1" ] && k -n kube-system rollout status deployment coredns --timeout 5s && nodes_ready "${nodes[@]}"
}

expect_images() { # WHAT IMAGES
        expect "$1" poll 120 runs "$2"
        say "    $(running_images)"
        shown=8 run host1 config diff
        expect "config diff is empty" exited 0 'nothing to change'
        expect "and finds no drift" eval '! said "^(note|warning|error)"'
}

# Gives host1 a bundle whose runc is standard input.
give_with_runc() { # MINOR PATH
        local programs=$lab_state/bundles/$1

        bundle_ensure "$1" </dev/null
        rm "$programs/runc"
        cat >"$programs/runc"
        workstation_triarch bundle create --from "$programs" --images "$programs/images.tar" --config "$lab_state/cluster.yaml" \
                --kubernetes-version "$(kube_version_of "$1")" "$lab_state/host1/root$2" >/dev/null
}

old=$(kube_version_of "$kube_old_minor")
released=$("$lab_dir/released" latest)
nodes=(host1 "$worker")
use_bare_machines
machines_fresh "${nodes[@]}"
for name in "${nodes[@]}"; do
        install_triarch "$name" "$released" dpkg -i
done
workstation=$lab_state/released
dpkg-deb -x "$released" "$workstation"
rm -rf "$lab_state/bundles"
bundle_give host1 "$kube_old_minor" /root/first.tar
first_images=$(default_images "$old")
rm -r "$lab_state/bundles" "$workstation"

workstation=$lab_state/later
dpkg-deb -R "$TRIARCH_DEB" "$workstation"
"$lab_source/tests/later_tables" "$workstation/usr/bin/triarch"{,} "$old" "$kube_version"
dpkg-deb -Znone -b "$workstation" "$workstation.deb" >/dev/null
next_images=$(default_images "$kube_version") same_images=$(default_images "$old")
bundle_give host1 "$kube_minor" /root/next.tar
printf '#!/bin/sh\necho runc version 0.0.1\n' | give_with_runc "$kube_minor" /root/older.tar
echo another build | cat "$lab_state/layer.node/usr/sbin/runc" - | give_with_runc "$kube_old_minor" /root/same.tar
rm -r "$lab_state/bundles" "$workstation"

step init --bundle /root/first.tar "${init_options[@]}"
worker_join
worker_syncs_often
install_triarch host1 "$workstation.deb" dpkg -i
install_triarch "$worker" "$TRIARCH_DEB" dpkg -i
expect_images "the new package changes no image" "$first_images"

shown=8 run host1 upgrade apply --bundle /root/older.tar "${quickly[@]}"
expect "an older runc is refused" exited 2 '^error: .*runc [0-9.]+ -> 0.0.1 \(older\)'
step upgrade apply --bundle /root/next.tar "${quickly[@]}"
expect "the preview names the images" said '^images: etcd .* -> .*, coredns .* -> .*, pause .* -> '
machine_boot host5
worker=host5 worker_join
worker=host5 worker_syncs_often
nodes+=(host5)
expect_images "the upgraded cluster and a new worker have the bundle's images" "$next_images"
expect "the new worker can run CoreDNS" grep -xF "${next_images%% *}" <(on host5 ctr -n k8s.io images list -q)

step upgrade undo "${quickly[@]}"
expect_images "undo restores the release's images" "$first_images"

step config apply --bundle /root/same.tar "${quickly[@]}"
expect "the preview has the version of the release's runc" said 'replaces .*: runc [0-9.]+ -> [0-9.]+'
expect_images "a bundle with a new runtime brings its images" "$same_images"
step config undo "${quickly[@]}"
expect "undo names the runtime too" said 'replaces .*: runc [0-9.]+ -> [0-9.]+'
expect_images "and restores the images" "$first_images"

say "the release set no memory reserve, which matters once the master accepts applications"
expect_no_findings host1
k taint node host1 node-role.kubernetes.io/control-plane:NoSchedule-
expect_cured host1 MemoryReserve
expect "the workers have the reserve too" on "$worker" grep -q ^kubeReserved: /var/lib/kubelet/config.yaml
finish
