# The machines and the cluster of the chaos test. lab.py calls these functions and those of the lab's libraries.
# shellcheck shell=bash disable=SC2154 # the variables of lib.sh, cluster.sh and workload.sh
# shellcheck source=tests/lab/changes.sh
source "$(dirname "${BASH_SOURCE[0]}")/../changes.sh"
# shellcheck source=tests/lab/bundles.sh
source "$lab_dir/bundles.sh"
# shellcheck source=tests/lab/damage.sh
source "$lab_dir/damage.sh"
# shellcheck source=tests/lab/database.sh
source "$lab_dir/database.sh"

describe() {
        local name

        printf '%s\n' "state=$lab_state" "out=$lab_out" "build=$lab_build" "bridge=$bridge" "vip=$vip" "version=$kube_version"
        for name in "${machines[@]}" "$worker"; do
                echo "$name=${machine_address[$name]}"
        done
}

# Each machine writes to a file system of its own, so that one disk can be full.
machines_install() { # MACHINE...
        local name disk

        for name; do
                disk=$lab_state/disks/$name
                machine_wipe "$name"
                ! mountpoint -q "$disk" || umount --lazy "$disk"
                mkdir -p "$disk" "$lab_state/$name"
                mount -t tmpfs -o mode=0755,size=8G disk "$disk"
                mkdir "$disk"/{upper,work}
                ln -s "$disk"/{upper,work} "$lab_state/$name/"
        done
        machine_boot "$@"
        install_libnftables "$@"
}

# The cluster starts one minor version behind. triarch owns the kubelets of host3 and the worker, and packages own the others.
cluster_create() {
        local words bundling

        use_old_version
        machines_wipe
        { bundle_ensure "$kube_old_minor" && bundle_ensure "$kube_minor"; } &
        bundling=$!
        machines_install "${machines[@]}" "$worker"
        plain_secrets=yes prepare_encryption host1 # so that a run can both enable it and rotate the key
        on host1 triarch init "${init_options[@]}"
        cluster_join host2
        cluster_join host3
        wait "$bundling"
        on host3 rm /usr/bin/kubelet
        on "$worker" rm /usr/bin/kubelet
        bundle_give host3 "$kube_old_minor" /root/bundle.tar
        on host3 triarch init phase install --bundle /root/bundle.tar
        read -ra words <<<"$(join_line host3 --worker)"
        on "$worker" "${words[@]}"
        worker_syncs_often
        sed '/type: LoadBalancer/d' "$lab_dir/node/shop.yaml" | k apply -f - # an endpoint on each node
}

# Replaces the program, and restarts the services that run it.
program_install() { # FILE MACHINE...
        local name

        for name in "${@:2}"; do
                install "$1" "$lab_state/$name/root/usr/bin/triarch.new"
                mv "$lab_state/$name/root/usr/bin/triarch"{.new,}
                on "$name" systemctl try-restart triarch-{agent,watch,upkeep,workers,reconcile,node-sync}.service
        done
}

machines_kill() { # MACHINE...
        local name pid pids=()

        for name; do
                machine_kill "$name" &
                pids+=($!)
        done
        for pid in "${pids[@]}"; do
                wait "$pid"
        done
}
