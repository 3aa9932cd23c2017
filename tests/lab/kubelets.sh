# Machines with a real kubelet and containerd, instead of the pod runner. Sourced after cluster.sh.

# kubelets_prepare IMAGES MACHINE...: they get $lab_state/images.tar, which has the images of that list.
kubelets_prepare() {
        local name root

        for name in "${@:2}"; do
                root=$lab_state/$name/root
                install "$lab_dir/files/runc" "$root/usr/local/sbin/runc"
                install "$lab_dir/kubelets.d/prepare" "$root/root/prepare"
                on "$name" /root/prepare "$(grep /pause: <<<"$1")" <"$lab_state/images.tar" >"$lab_out/prepare.$name" 2>&1 ||
                        die "$name cannot be prepared; see $lab_out/prepare.$name"
        done
}

# kubelets_config VERSION IMAGES: prints the cluster's configuration.
kubelets_config() {
        sed "s/@VERSION@/$1/; s/@ETCD@/$(sed -n 's|.*/etcd:||p' <<<"$2")/; s/@VIP@/$vip/" "$lab_dir/kubelets.d/cluster.yaml"
}
