#!/bin/bash
# One master and a worker from a bundle: manifests from the configuration, also bad ones; images for a node that is off or has no room; and
# a bundle with another container runtime, which fails, succeeds and is undone. lab/bundle has the ordinary delivery.
# Level: long, timed
# Frugal
# shellcheck disable=SC2016 # code for eval, and for shells in the machines
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/bundles.sh
source "$lab_dir/bundles.sh"
# shellcheck source=tests/lab/product.sh
source "$lab_dir/product.sh"
lab_enter "$@"

site=$lab_state/host1/root/root/site
programs=(/usr/local/bin/containerd /usr/local/bin/runc /opt/cni/bin/loopback)

configure() { # MANIFESTS: the value of the field
        printf 'apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\nserviceAddresses: [%s]\nmanifests: %s\n' "$product_address" "$1" \
                >"$lab_state/host1/root/root/F"
}

is_gone() { [[ $(k get "$@" 2>&1 || true) == *NotFound* ]]; } # KUBECTL_ARGUMENT...

part_manifests() {
        mkdir -p "$site"
        configure '[/root/site]'
        printf '%s\n' '# site' 'kind: ConfigMap' 'apiVersion: v1' 'metadata: {name: a}' 'dta: {}' >"$site/a.yaml"
        shown=4 run host1 config apply -f /root/F "${quickly[@]}"
        expect "an unknown field blocks the change, with file and line" exited 2 '/root/site/a.yaml:2: .*dta'
        printf '%s\n' '{kind: Secret, apiVersion: v1, metadata: {name: s}, stringData: {pin: [314159]}}' >"$site/a.yaml"
        run host1 config diff -f /root/F
        expect "a rejected Secret is not quoted" eval 'exited 2 "a.yaml:1: Secret s" && ! said 314159'

        printf '%s\n---\n' '{kind: ConfigMap, apiVersion: v1, metadata: {name: a}, data: {a: b}}' \
                '{kind: ClusterRole, apiVersion: rbac.authorization.k8s.io/v1, metadata: {name: "site role", namespace: one}}' \
                '{kind: ConfigMap, apiVersion: v1, metadata: {name: copied}}' '{kind: ConfigMap, apiVersion: v1, metadata: {name: b, namespace: later}}' \
                >"$site/a.yaml"
        shown=6 run host1 config apply -f /root/F "${quickly[@]}"
        expect "an object without its namespace fails the command" exited 1 'a.yaml:7: ConfigMap later/b' 'verified on all masters'
        expect "the others are applied" k get configmap a
        shown=0 run host1 status
        expect "status names it" said 'manifests is failing.*a.yaml:7'
        edit host1 'agent["serviceFailback"] = True'
        run host1 config apply -f /root/F "${quickly[@]}"
        expect "it does not hold up another change" exited 0
        k create namespace later >/dev/null
        expect "the service applies it when it can" poll 100 k -n later get configmap b

        k delete configmap a >/dev/null
        run host1 manifests apply
        expect "manifests apply restores a deleted object" exited 0 'created ConfigMap a'
        k get configmap copied -o yaml >"$lab_state/host1/root/root/copy.yaml"
        k replace --force -f /root/copy.yaml >/dev/null
        printf '%s\n' '{kind: ClusterRole, apiVersion: rbac.authorization.k8s.io/v1, metadata: {name: "site role", namespace: two}}' >"$site/a.yaml"
        configure '[/root/site]'
        shown=6 run host1 config apply -f /root/F "${quickly[@]}"
        expect "objects that left are pruned" eval 'exited 0 && is_gone configmap a && is_gone -n later configmap b'
        expect "but not the operator's copy of one" k get configmap copied
        expect "nor an object that is only spelled differently" k get clusterrole 'site role'
        configure '[]'
        run host1 config apply -f /root/F "${quickly[@]}"
        expect "an empty list prunes the site's objects" eval 'exited 0 && is_gone clusterrole "site role"'
        expect "and keeps the bundle's" product_answers 1
}

part_images() {
        local image=lab.invalid/late/workload:1 store=/var/lib/triarch/bundles

        archive_give host1 "$image" /root/late.tar
        head -c 5000 "$lab_state/host1/root/root/late.tar" >"$lab_state/host1/root/root/cut.tar"
        run host1 images add /root/cut.tar
        expect "a truncated archive is refused" eval '[ "$status" != 0 ] && omits late on host1 triarch images list'
        on "$worker" sh -c "until mkdir -p $store && mount -t tmpfs -o size=1m full $store; do :; done
                mkdir $store/ballast && head -c 900000 /dev/zero >$store/ballast/file"
        shown=4 run host1 images add /root/late.tar
        expect "a node without room refuses the copy" exited 1 'host4 .failed.: .*not enough disk space' '1 of 2 nodes'
        machine_kill "$worker"
        poll 90 node_is_lost "$worker" || fail "the worker is not ready"
        shown=4 run host1 images add /root/late.tar
        expect "a node that is off does not fail the command" exited 0 'host4 .offline.'
        machine_boot "$worker"
        expect "it gets the image when it is back" poll 90 has_pinned "$image" "$worker"
        on "$worker" ctr -n k8s.io images rm "$image" >/dev/null
        expect "and again after a deletion" poll 60 has_pinned "$image" "$worker"
        expect "it keeps no archive" poll 30 on "$worker" test ! -e "$store/images"
        expect_product 1
}

digests() { on host1 sha256sum "${programs[@]}" && on "$worker" sha256sum "${programs[@]}"; }
processes() { on host1 pgrep -x 'etcd|kube-apiserver' && on "$worker" pgrep -f 'workload.py serve'; }

# Copies the lab's programs. Bytes after the end of a program change only its digest.
changed_programs() { # DIRECTORY
        local file

        rm -rf "$1"
        cp -rLT "$lab_state/bundles/$kube_minor" "$1"
        for file in containerd runc cni/loopback; do
                echo changed >>"$1/$file"
        done
}

part_runtime() {
        local dir=$lab_state/bundles/changed before running

        before=$(digests) running=$(processes)
        changed_programs "$dir"
        LC_ALL=C sed -i 's/libc\.so\.6/libx.so.6/' "$dir/runc"
        product_give host1 1 /root/bad.tar "$kube_minor" "$dir"
        shown=4 run host1 config apply --bundle /root/bad.tar "${quickly[@]}"
        expect "a runc that cannot start a pod fails the rollout" exited 1 'cannot start a pod'
        expect "the programs are restored, and the worker is untouched" [ "$(digests)" = "$before" ]
        expect "joining nodes get the first bundle" on host1 cmp /var/lib/triarch/bundles/{"$kube_version.json","${first_id#*:}"}

        changed_programs "$dir"
        product_give host1 1 /root/good.tar "$kube_minor" "$dir"
        shown=40 run host1 config apply --bundle /root/good.tar "${quickly[@]}"
        exited 0 'replaces .*containerd .*, runc .*, CNI plugins' || give_up "the new runtime is rolled out"
        expect "both nodes have the bundle's programs" [ "$(digests | cut -c1-64)" = "$(cd "$dir" && sha256sum {,}{containerd,runc,cni/loopback} | cut -c1-64)" ]
        expect "and run its containerd" on "$worker" sh -c 'cmp "/proc/$(pgrep -x containerd)/exe" /usr/local/bin/containerd'
        expect "no pod has restarted" [ "$(processes)" = "$running" ]
        expect "a new pod starts" k run after --image lab.invalid/workload:1 --restart Never --rm --attach --quiet --command -- true

        shown=8 run host1 config undo "${quickly[@]}"
        expect "undo restores the first programs on both nodes" eval 'exited 0 && [ "$(digests)" = "$before" ]'
        expect "still no pod has restarted" [ "$(processes)" = "$running" ]
}

use_bare_machines
machines_fresh host1 "$worker"
machines=(host1)
install_libnftables host1
product_give host1 1 /root/bundle.tar
first_id=$(workstation_triarch bundle check --config "$lab_dir/node/cluster.yaml" "$lab_state/host1/root/root/bundle.tar" | sed -n 's/^ID: //p')
shown=0 run host1 init --bundle /root/bundle.tar --service-addresses "$product_address" "${init_options[@]}"
exited 0 || { cat "$log"; die "init exited with $status"; }
worker_join
worker_syncs_often
expect_product 1
run host1 init --bundle /root/bundle.tar --service-addresses "$product_address" "${init_options[@]}" --skip-token-print
expect "a repeated init changes nothing" exited 0 'nothing was changed'
[ $# -gt 0 ] || set -- manifests runtime images
for part; do
        say "$part, at $SECONDS s:"
        "part_$part"
done
finish
