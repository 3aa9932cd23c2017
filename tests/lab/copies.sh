# Copies of a machine's disk, as a hypervisor makes them.
# shellcheck shell=bash source=tests/lab/changes.sh
source "$(dirname "${BASH_SOURCE[0]}")/changes.sh"

# The machine may be running, so files can vanish. The copy has no logs, and its runtime starts without containers.
disk_save() { # MACHINE DIRECTORY
        mkdir -p "$2"
        cp -a "$lab_state/$1/upper" "$2" 2>/dev/null || [ -e "$2/upper/etc/kubernetes/kubelet.conf" ]
        rm -rf "$2"/upper/var/log/{journal,pods}/*
}

# Boots a copy with the host name and the addresses of CLONE. It keeps the machine ID.
clone_boot() { # ORIGINAL CLONE
        local etc=$lab_state/$2/upper/etc

        machine_wipe "$2"
        disk_save "$1" "$lab_state/$2"
        echo "$2" >"$etc/hostname"
        sed -i "s|=${machine_address[$1]}/|=${machine_address[$2]}/|; s|=${machine_address6[$1]}/|=${machine_address6[$2]}/|" \
                "$etc/systemd/network/10-host0.network"
        machine_boot "$2"
}

# Changes if the Node is deleted, becomes not Ready, or gets the status of another kubelet.
node_fingerprint() { # NODE
        k get node "$1" -o 'jsonpath={.metadata.uid} {.status.nodeInfo.bootID} {.status.conditions[?(@.type=="Ready")].lastTransitionTime}'
}

kubelet_is_refused() { # CLONE
        on "$1" journalctl -q -b -u kubelet --grep "is a copy of the node" && ! on "$1" systemctl -q is-active kubelet
}
