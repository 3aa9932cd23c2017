#!/bin/bash
# True power cuts of a single master, in the middle of and right after init, an image load, a renewal, a snapshot and a rollout.
# An interrupted command is run again. What a command has reported as done must be there without that.
# Level: long, timed
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/vm.sh
source "$lab_dir/vm.sh"
lab_enter "$@"

certificate=/etc/kubernetes/pki/apiserver.crt

served_certificate() {
        on_client openssl s_client -connect "$vip:6443" </dev/null 2>/dev/null | openssl x509
}

scheduler_has() { # LOG LEVEL
        has_flag kube-scheduler "--v=$1" host1 && grep -q "value: .\?$1" <(on host1 triarch config show) && is_healthy host1
}

write_change() { # LOG LEVEL
        on host1 triarch config show | python3 -c '
import sys, yaml
documents = list(yaml.safe_load_all(sys.stdin))
documents[1]["scheduler"] = {"extraArgs": [{"name": "v", "value": sys.argv[1]}]}
yaml.safe_dump_all(documents, sys.stdout)' "$1" | on host1 dd of=change.yaml conv=fsync status=none
}

cut_init() {
        local pattern

        for pattern in '^\[install\] created' '^\[images\] loaded' '^\[certs\]' '^\[upload-config\]'; do
                cut_at_line host1 "$pattern" "${readme_init[@]}"
        done
        cut_after host1 "${readme_init[@]}"
        use_kubeconfig_of host1
        require host1 "the API server answers" k get --raw /readyz
        start_pod host1
        expect_working_master host1
}

cut_image_load() {
        cut_when host1 '[ /var/lib/containerd/io.containerd.snapshotter.v1.overlayfs/snapshots -nt /run/start ]' config images load kubectl.tar
        cut_after host1 config images load kubectl.tar
        expect "the image runs" on host1 ctr -n k8s.io run --rm lab.invalid/kubectl:1 kubectl kubectl version --client
        expect_working_master host1
}

cut_renewal() {
        local before

        cut_when host1 "[ $certificate -nt /run/start ]" certs renew all
        expect_working_master host1
        before=$(served_certificate)
        cut_after host1 certs renew all
        expect_working_master host1
        expect "the API server serves the renewed certificate" [ "$(served_certificate)" != "$before" ]
        type_in host1 'triarch certs check-expiration'
}

cut_snapshot() {
        on host1 sh -c 'mkdir backup && sync'
        cut_when host1 '[ backup -nt /run/start ]' snapshot save backup/first
        expect "the snapshot is absent or complete" on host1 sh -c '[ ! -e backup/first ] || triarch snapshot check backup/first'
        expect_working_master host1
        cut_after host1 snapshot save backup/second
        type_in host1 'triarch snapshot check backup/second'
        expect_working_master host1
}

cut_rollout() {
        write_change 2
        cut_when host1 '[ ! -e /etc/kubernetes/manifests/kube-scheduler.yaml ]' config apply -f change.yaml "${quickly[@]}"
        require host1 "the rollout completes by itself" scheduler_has 2
        write_change 3
        cut_after host1 config apply -f change.yaml "${quickly[@]}"
        require host1 "the change is still there" scheduler_has 3
        expect_working_master host1
}

machines_wipe
bundle=$(vm_bundle "$kube_minor")
"$lab_dir/vm_images.py" "$lab_state/kubectl.tar" "$vm_tree/image" "$(kube_dir "$kube_minor")" lab.invalid/kubectl:1
vm_install host1 "bundle.tar=$bundle" "kubectl.tar=$lab_state/kubectl.tar"
cut_init
k create configmap before >/dev/null
cut_image_load
cut_renewal
cut_snapshot
cut_rollout
expect "the cluster's data is still there" k get configmap before
finish
