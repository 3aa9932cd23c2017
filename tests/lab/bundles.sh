# Bundles of the lab's programs and images, and machines that have none of them; sourced after cluster.sh.
# shellcheck shell=bash disable=SC2154,SC2034 # the variables of lib.sh and cluster.sh

# The next fresh machines have no Kubernetes program, container runtime, CNI plugin or image. Their Kubernetes version is the
# bundle's.
use_bare_machines() {
        stack=bare
        init_options=(--vip "$vip/$prefix" --pod-network-cidr 10.244.0.0/16 --config /root/lab/cluster.yaml)
}

# Runs the triarch under test outside any machine, as on a workstation. `workstation` selects another unpacked package.
workstation_triarch() {
        "${workstation:-$lab_state/layer.triarch}/usr/bin/triarch" "$@" || return
        note_completed "${workstation:-$lab_state/layer.triarch}" "$*"
}

# Prints an image for each program etcd-VERSION of KUBE_BIN_DIR.
intermediate_etcd_images() { # MINOR
        find "$(kube_dir "$1")/" -maxdepth 1 -name 'etcd-3.*' -printf '%f\n' | sed 's|^etcd-\(.*\)|registry.k8s.io/etcd:\1-0|'
}

# Creates $lab_state/bundles/MINOR.tar unless it exists: the real kubelet and kubectl, the lab's containerd, runc and CNI plugins,
# and the lab's images. If the version comes from a bundle, it is that bundle.
bundle_ensure() { # MINOR
        local dir=$lab_state/bundles/$1 node=$lab_state/layer.node options images name

        [ ! -e "$dir.tar" ] || return 0
        options=(--config "$lab_state/cluster.yaml" --kubernetes-version "$(kube_version_of "$1")")
        mkdir -p "$dir"
        ln -sf "$(kube_dir "$1")"/{kubelet,kubectl} "$node"/usr/bin/{containerd,containerd-shim-runc-v2,ctr} "$node/usr/sbin/runc" "$dir/"
        ln -sfn "$node/usr/lib/cni" "$dir/cni"
        for name in "$(kube_dir "$1")"/{containerd,containerd-shim-runc-v2,ctr,runc,cni}; do
                [ ! -e "$name" ] || ln -sfT "$name" "$dir/${name##*/}"
        done
        if kube_has_bundle "$1"; then
                ln -s "$(kube_dir "$1")/bundle/images.tar" "$dir/"
                ln -s "$(kube_dir "$1")/bundle/bundle.tar" "$dir.tar"
                return
        fi
        mapfile -t images < <(workstation_triarch config images list "${options[@]}")
        mapfile -t -O "${#images[@]}" images < <(intermediate_etcd_images "$1")
        "$lab_dir/images.py" --oci "$dir/images.tar" "$1" "${images[@]}" lab.invalid/workload:1
        workstation_triarch bundle create --from "$dir" --images "$dir/images.tar" "${options[@]}" "$dir.tar" >"$dir.log" 2>&1 ||
                die "bundle create failed: $(cat "$dir.log")"
}

# From now on, bundle_give signs the bundles, and the cluster that this machine creates accepts no others.
use_signed_bundles() { # MACHINE
        bundle_key=$lab_state/bundle.key
        openssl genpkey -algorithm ed25519 -out "$bundle_key"
        on "$1" sed -i "/^kind: AgentConfiguration/a bundleKeys: [$(openssl pkey -in "$bundle_key" -pubout | sed -n 2p)]" /root/lab/cluster.yaml
}

bundle_give() { # MACHINE MINOR PATH
        bundle_ensure "$2"
        if [ -n "${bundle_key:-}" ]; then
                workstation_triarch bundle sign "$lab_state/bundles/$2.tar" "$lab_state/$1/root$3" --key "$bundle_key" >/dev/null
        else
                cp "$lab_state/bundles/$2.tar" "$lab_state/$1/root$3"
        fi
}

# Prints the version of the kubelet or kubectl that triarch installed.
installed_version() { # MACHINE kubelet|kubectl
        case $2 in
        kubelet) on "$1" /usr/local/bin/kubelet --version ;;
        kubectl) on "$1" /usr/local/bin/kubectl version --client ;;
        esac | sed -n '1s/.* \(v1\.[0-9.]*\).*/\1/p'
}

# Prints the command of the README's quick start that begins with TEXT.
readme_command() { # TEXT
        sed -n '/^## Quick start/,/^## /s/^host1# //p' "$lab_source/README.md" | sed 's/ *#.*//' | grep -m 1 "^$1" ||
                die "the README's quick start has no command \"$1\""
}
