#!/bin/bash
# Bare machines without a route out, and a signed bundle on the first only: after init, two joins and a worker, the bundle's product answers.
# Its second version arrives and is undone. The first master then adds an image, is destroyed, and is replaced from another master.
# reset removes what was installed.
# The cluster has the hardened profile. In the case "upgrade", it has the default profile, is also upgraded from a second bundle, and the
# upgrade is undone.
# Step of lab/offline
# Case upgrade: long, untimed
# shellcheck disable=SC2016 # code for eval, and for shells in the machines
# shellcheck source=tests/lab/hardened.sh
source "$(dirname "$0")/hardened.sh"
# shellcheck source=tests/lab/bundles.sh
source "$lab_dir/bundles.sh"
# shellcheck source=tests/lab/product.sh
source "$lab_dir/product.sh"
lab_enter "$@"

must() { # MACHINE WORD...
        shown=0 run "$@"
        grep -E '^\[(bundle|install|reset)\]|WARNING|warning' "$log" | cut -c1-200 | sed 's/^/    /' || true
        [ "$status" != 0 ] || return 0
        tail -n 40 "$log"
        on "$1" journalctl -q --no-pager -n 30 -u containerd -u kubelet || true
        on "${source:-host1}" journalctl -q --no-pager -n 10 -u 'triarch-bundle*' || true
        die "$2 on $1 exited with $status"
}

programs_of() { # MACHINE
        on "$1" find /usr/local/bin /usr/local/sbin /opt /etc/systemd/system /etc/containerd \
                \( -path /opt/kube -o -path /opt/containerd \) -prune -o -print 2>/dev/null | sort || true
}

is_bare() { # MACHINE
        ! on "$1" sh -c 'for program in kubelet kubectl containerd runc ctr; do command -v $program && exit; done; ls /opt/cni'
}

runs_pod() { # NODE
        k run "on-$1" --image lab.invalid/workload:1 --overrides "{\"spec\": {\"nodeName\": \"$1\"}}" -- serve &&
                k wait --for condition=Ready "pod/on-$1" --timeout 120s
}

# The service waits for a TLS handshake, and so stays while the client is silent.
service_user_is() { # MASTER USER
        on "$1" bash -c 'exec 3<>/dev/tcp/127.0.0.1/7646
                for _ in {1..80}; do pgrep -u "$0" -f "triarch bundle [s]erve" && exit; sleep 0.1; done; false' "$2"
}

programs_are() { # VERSION
        local name

        for name in "${machines[@]}"; do
                [ "$(installed_version "$name" kubelet) $(installed_version "$name" kubectl)" = "$1 $1" ] || return 1
        done
        kubelets_are "$1" "${machines[@]}"
}

create_cluster() {
        local name words

        for name in "${machines[@]}" "$worker"; do
                expect "$name is bare" is_bare "$name"
        done
        product_give host1 1 /root/bundle.tar "$first"
        must host1 init --bundle /root/bundle.tar --schedule-on-masters --service-addresses "$product_address" "${init_options[@]}"
        expect "init finds nothing to warn about" eval '! said "WARNING (Service-kubelet|KubeletVersion|CNIPlugins)|does not run"'
        expect "init ends with the use of kubectl" said 'kubectl get nodes'
        for name in host2 host3; do
                read -ra words <<<"$(join_words host1)"
                must $name join "${words[@]}"
        done
        read -ra words <<<"$(join_words host2 --worker)"
        source=host2 must "$worker" join "${words[@]}"
        expect "the worker got the bundle from host2" said "received Kubernetes $old from ${machine_address[host2]}"
        expect_product 1
        expect "all nodes are Ready" poll 90 nodes_ready "${machines[@]}" "$worker"
        expect "no node has a taint" poll 30 eval '[ -z "$(k get nodes -o jsonpath={..taints})" ]'
        poll 60 k get serviceaccount default || true
        expect "a pod runs on the worker" runs_pod "$worker"
        expect "the worker has kube-proxy's image, pinned" \
                grep -q 'kube-proxy.*pinned=pinned' <(on "$worker" ctr -n k8s.io images list)
        expect "but not the API server's" eval '! grep -q kube-apiserver <(on "$worker" ctr -n k8s.io images list -q)'
        expect "and keeps no bundle" on "$worker" test ! -e /var/lib/triarch/bundles
        expect "the bundle service runs as nobody" service_user_is host2 nobody
}

deliver_and_undo() {
        worker_syncs_often
        product_give host2 2 /root/v2.tar "$first"
        shown=60 run host2 config apply --bundle /root/v2.tar "${quickly[@]}"
        exited 0 '4 of 4 nodes have all images' || give_up "one command delivers the second version"
        expect "the preview has the new image and the objects that leave" said '\+.*lab.invalid/v2/workload' '- ConfigMap shop/old'
        expect "but no value of the Secret" eval 'said "~ Secret shop/shop" && ! said swordfish'
        expect "nothing restarts" said 'host1: no restarts'
        expect_product 2
        expect "the object that left is pruned" eval '[ -z "$(k -n shop get configmap old --ignore-not-found)" ] && k -n shop get shelf first'
        expect "but not one that triarch did not create" k -n kube-public get configmap cluster-info
        shown=12 run host3 manifests status
        expect "the claim is kept" exited 0 'PersistentVolumeClaim +shop +data +kept' 'Deployment +shop +shop +applied'
        run host3 manifests apply --prune --yes
        expect "and is pruned on request" exited 0 'pruned PersistentVolumeClaim shop/data'
        expect "no file or log of triarch has the Secret" eval '! on host2 sh -c "grep -rq swordfish /etc/triarch /var/lib/triarch ||
                journalctl -q --grep swordfish"'
        shown=8 run host1 config undo "${quickly[@]}"
        expect "undo succeeds" eval 'exited 0 && k -n shop get configmap old'
        expect_product 1
}

add_image() {
        archive_give host1 "$extra" /root/extra.tar
        shown=4 run host1 images add /root/extra.tar
        expect "images add reaches all nodes" exited 0 '4 of 4 nodes have all images'
        expect "they have pinned the image" has_pinned "$extra" "${machines[@]}" "$worker"
}

remove_image() {
        expect "the new master gets the images of the lost one" poll 90 has_pinned "$extra" host1
        shown=12 run host1 images list
        expect "images list shows them" exited 0 "^$extra " '^host4 +ready'
        run host1 images remove "$extra"
        expect "images remove unpins" poll 60 eval '! has_pinned "$extra" host2 && has_pinned lab.invalid/v2/workload:1 host2'
}

replace_first_master() {
        local words

        cluster_settle
        cp "$cluster_ca" "$lab_state/ca.crt"
        cluster_ca=$lab_state/ca.crt
        machine_wipe host1
        machine_boot host1
        install_libnftables host1
        expect "the new host1 is bare" is_bare host1
        poll 60 on host3 triarch master remove host1 --dry-run || fail "host1 cannot be removed"
        must host3 master replace host1 --old-machine-destroyed
        read -ra words <<<"$(tail -n 1 "$log")"
        source=host3 must host1 "${words[@]:1}"
        expect "it got the bundle from another master" said "received Kubernetes $old from"
        cluster_settle
        expect "all nodes are Ready again" poll 60 nodes_ready "${machines[@]}" "$worker"
}

upgrade_and_undo() {
        local name

        shown=0 run host2 upgrade plan "$kube_version"
        expect "without a bundle, the upgrade is refused" exited 2 'Use --bundle FILE or --download'
        bundle_give host2 "$kube_minor" /root/next.tar
        shown=60 run host2 upgrade apply --bundle /root/next.tar "${quickly[@]}"
        expect "one command upgrades all masters" exited 0
        expect "they run the kubelet of $kube_version, and have its kubectl" programs_are "$kube_version"
        expect "the API server is $kube_version" grep -q "Server Version: $kube_version" <(k version 2>&1)
        for name in "${machines[@]}"; do
                expect "$name keeps both bundles" on "$name" ls /var/lib/triarch/bundles/{"$old","$kube_version"}.json
        done
        shown=60 run host1 upgrade undo "${quickly[@]}"
        expect "undo succeeds" exited 0
        expect "and restores the programs of $old" programs_are "$old"
        expect "all nodes are Ready" poll 60 nodes_ready "${machines[@]}"
}

reset_is_complete() { # MACHINE
        must "$1" reset --force
        programs_of "$1" >"$lab_out/after"
        expect "reset removes the programs and their units from $1" cmp "$lab_out/before" "$lab_out/after"
        diff "$lab_out/before" "$lab_out/after" || true
        expect "and leaves no container running" wait_until 10 omits 'containerd|kube|python3' on "$1" ps -eo comm
}

install_unusable_runc() { # MACHINE
        local dir=$lab_state/bundles/unusable

        cp -aT "$lab_state/bundles/$kube_minor" "$dir"
        LC_ALL=C sed -i 's/libc\.so\.6/libx.so.6/' "$dir/runc" # replaces the link
        workstation_triarch bundle create --from "$dir" --images "$dir/images.tar" --config "$lab_dir/node/cluster.yaml" \
                "$lab_state/$1/root/root/unusable.tar" >/dev/null
        must "$1" init phase install --bundle /root/unusable.tar
        expect "a runc that needs a missing library is reported at once" said "runc does not run on this machine"
        must "$1" reset --force
}

extra=lab.invalid/extra/workload:1
use_bare_machines
use_profile "$([ "$TEST_CASE" = upgrade ] && echo default || echo hardened)"
first=$([ "$TEST_CASE" = upgrade ] && echo "$kube_old_minor" || echo "$kube_minor")
old=$(kube_version_of "$first")
machines_fresh "${machines[@]}" "$worker"
programs_of "$worker" >"$lab_out/before"
use_signed_bundles host1
install_libnftables "${machines[@]}"
create_cluster
deliver_and_undo
add_image
replace_first_master
remove_image
[ "$profile" = default ] || expect_approval host2
expect_hardened "${machines[@]}"
poll 120 dns_is_spread || fail "CoreDNS runs only on $(dns_nodes)"
shown=30 run host2 check --timeout 2m
expect "check passes with the bundle's images and the $profile profile" exited 0 '^The check passed'
bundle_give "$worker" "$kube_minor" /root/next.tar
must "$worker" config images load /root/next.tar
expect "a worker loads the images of a bundle file" said "(loaded|kept) registry.k8s.io/kube-proxy:$kube_version"
bundle_key='' bundle_give "$worker" "$kube_minor" /root/next.tar
run "$worker" config images load /root/next.tar
expect "but not those of an unsigned one" exited 1 'is not signed'
on "$worker" rm -r "${sync_drop_in%/*}"
reset_is_complete "$worker"
install_unusable_runc "$worker"
if [ "$first" != "$kube_minor" ]; then
        k delete node "$worker" >/dev/null
        upgrade_and_undo
        reset_is_complete host3
fi
finish
