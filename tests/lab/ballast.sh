# Images of random bytes (ballast.py) in the lab's machines.
# shellcheck shell=bash disable=SC2154 # the variables of lib.sh

# Writes /root/TAG.tar with the image lab.invalid/ballast:TAG.
ballast_give() { # MACHINE TAG SEED:MIB...
        "$lab_dir/ballast.py" "$lab_state/$1/root/root/$2.tar" "lab.invalid/ballast:$2" "${@:3}"
}

# Deletes all those images. containerd also names an image by its ID, which would keep the layers.
ballast_forget() { # MACHINE
        local names

        names=$(on "$1" ctr -n k8s.io images ls | awk '{ all[$3] = all[$3] " " $1 } /^lab.invalid.ballast/ { ours[$3] }
                END { for (digest in ours) print all[digest] }')
        # shellcheck disable=SC2086 # several names
        on "$1" ctr -n k8s.io images rm --sync $names >/dev/null
}

ballast_is_unpacked() { # MACHINE TAG...
        local tag

        for tag in "${@:2}"; do
                grep -q ' complete .* true' <(on "$1" ctr -n k8s.io images check "name==lab.invalid/ballast:$tag" 2>&1) || return 1
        done
}

received_bytes() { # MACHINE
        cat "/sys/class/net/vb-$1/statistics/tx_bytes"
}

watches_images() { # WORKER
        on "$1" test -e /run/triarch-node-images/none.lock
}
