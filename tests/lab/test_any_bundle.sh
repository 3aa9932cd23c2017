#!/bin/bash
# The demo runs from LAB_BUNDLE: a bundle with containerd 2, whose images contain their programs and get none from the lab.
# In the case "setup", machines with the bundle's programs and images preinstalled run the first steps of lab/setup.
# Level: long, timed
# Case setup: long, untimed
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/vm_bundle.sh
source "$lab_dir/vm_bundle.sh"

bundle=$lab_out/any_bundle.tar

# Prints the root directory of a process.
root_of() { # MACHINE NAME
        echo "/proc/$(on "$1" pgrep -ox "$2")/root"
}

runs_from_image() { # MACHINE NAME
        on "$1" test -f "$(root_of "$1" "$2")/usr/local/bin/$2" -a ! -e "$(root_of "$1" "$2")/opt/kube"
}

runs_containerd_of_bundle() { # MACHINE
        tar -xOf "$bundle" containerd/containerd | on "$1" cmp - "/proc/$(on "$1" pgrep -ox containerd)/exe"
}

check_master() { # MACHINE
        local name

        for name in etcd kube-apiserver kube-proxy; do
                expect "$name is the program in its image" runs_from_image "$1" "$name"
        done
        expect "containerd is the bundle's" runs_containerd_of_bundle "$1"
        expect "flannel's image has configured the pod network" [ "$(on "$1" ls /etc/cni/net.d)" = 10-flannel.conflist ]
}

if ! lab_inside; then
        vm_tree=$("$lab_dir/tree-vm")
        "$lab_source/tests/containerd" sid >/dev/null
        trap 'rm -rf "$bundle" "$kube_collected"' EXIT
        vm_tree=$vm_tree in_lab "$0" create
        # The lab reads a bundle only when it starts.
        [ "$TEST_CASE" != setup ] || export LAB_FRUGAL=1
        LAB_BUNDLE=$bundle lab_up
        in_lab "$0"
        exit
fi

if [ "$*" = create ]; then
        created=$(vm_bundle "$kube_minor")
        mv "$created" "$bundle"
        exit
fi

if [ "$TEST_CASE" = setup ]; then
        "$lab_dir/steps" init_join addons worker
else
        "$lab_dir/demo"
fi
check_master "$(vip_holders)"
finish
