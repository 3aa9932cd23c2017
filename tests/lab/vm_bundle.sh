# Bundles whose images contain their programs, as the published images do; sourced by vm.sh.
#
# Unless KUBE_BIN_DIR has flannel's programs, the flannel images hold the scripts in vm/.
# shellcheck shell=bash disable=SC2154 # the variables of lib.sh and vm.sh
# shellcheck source=tests/lab/bundles.sh
source "$lab_dir/bundles.sh"

# Prints the path of a bundle with the newest containerd that Debian has, or that of KUBE_BIN_DIR. The first call creates it.
vm_bundle() { # MINOR
        local dir=$lab_state/bundles/vm-$1 options images

        echo "$dir.tar"
        [ ! -e "$dir.tar" ] || return 0
        options=(--kubernetes-version "$(kube_version_of "$1")")
        mkdir -p "$dir"
        ln -sf "$("$lab_source/tests/containerd" sid)"/usr/bin/{containerd,containerd-shim-runc-v2,ctr} "$lab_state/layer.node/usr/sbin/runc" "$dir/"
        ln -sfn "$lab_state/layer.node/usr/lib/cni" "$dir/cni"
        ln -sf "$(kube_dir "$1")"/* "$dir/"
        mapfile -t images < <(workstation_triarch config images list "${options[@]}")
        "$lab_dir/vm_images.py" "$dir/images.tar" "$vm_tree/image" "$dir" "${images[@]}" lab.invalid/busybox:1
        workstation_triarch bundle create --from "$dir" --images "$dir/images.tar" "${options[@]}" "$dir.tar" >"$dir.log" 2>&1 ||
                die "bundle create failed: $(cat "$dir.log")"
        rm "$dir/images.tar"
}
