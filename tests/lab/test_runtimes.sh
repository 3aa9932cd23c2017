#!/bin/bash
# init and join on machines with the containerds of three Debians (12, 13 and the next), each configured as it comes, by a guide,
# or by a GPU's toolkit. Then files that the operator puts there between two runs.
# Level: long, timed
source "$(dirname "$0")/cluster.sh"
lab_inside || for suite in trixie forky; do # out here, where the mirror is
        "$lab_dir/../containerd" $suite >/dev/null
done
lab_enter "$@"
use_podrunner

config=/etc/containerd/config.toml
options=(--ignore-preflight-errors ImagePull)
init_options=(--vip "$vip/$prefix" --pod-network-cidr 10.244.0.0/16 --skip-phases wait-addons "${options[@]}")
join_options=("${options[@]}")

install_containerd() { # MACHINE [SUITE]
        local name=$1 packages

        if [ $# -gt 1 ]; then
                cp "$("$lab_dir/../containerd" "$2")/containerd.deb" "$lab_state/$name/root/root/"
                packages="/var/cache/triarch-lab/runc_*.deb /root/containerd.deb"
        else
                packages="/var/cache/triarch-lab/runc_*.deb /var/cache/triarch-lab/containerd_*.deb"
        fi
        on "$name" sh -c "DEBIAN_FRONTEND=noninteractive dpkg -i $packages" >"$lab_out/containerd.$name.log" 2>&1 ||
                die "$name: containerd is not installed: $(tail -n 20 "$lab_out/containerd.$name.log")"
        cp "$lab_programs/cristatus" "$lab_state/$name/root/root/"
}

goes_by() { # MACHINE LINE
        on "$1" /root/cristatus /run/containerd/containerd.sock | grep -qx "$2"
}

as_wanted() { # MACHINE VERSION
        say "  $1: $(on "$1" containerd --version)"
        expect "$1: it is containerd $2" on "$1" sh -c "containerd --version | grep -q ' $2'"
        expect "$1: it runs, with the kubelet's cgroup driver" goes_by "$1" "driver systemd"
        on "$1" containerd config dump >"$lab_out/containerd.$1.dump"
        expect "$1: with the sandbox image" grep -Eq "sandbox(_image)? = ['\"]registry.k8s.io/pause:3\.10\.[0-9]" "$lab_out/containerd.$1.dump"
}

machines_fresh
install_containerd host1
install_containerd host2 trixie
install_containerd host3 forky
on host1 sh -c "mkdir /etc/containerd/conf.d; sed -i '1a imports = [\"/etc/containerd/conf.d/*.toml\"]' $config"
cp "$lab_source/tests/net/containerd.d/gpu-drop-in/conf.d/99-nvidia.toml" "$lab_state/host1/root/etc/containerd/conf.d/"
on host2 sh -c "containerd config default | sed 's/systemd_cgroup = false/systemd_cgroup = true/' >$config"

timed on host1 triarch init "${init_options[@]}"
[ "$status" = 0 ] || { cat "$log"; fail "init"; finish; }
expect "init names the file that takes config.toml's place" grep -q 'warning: /etc/containerd/conf.d/99-nvidia.toml overrides all Kubernetes settings' "$log"
cluster_join host2
cluster_join host3
as_wanted host1 1.6
expect "host1: also for the GPU's runtime" goes_by host1 "runtime nvidia"
as_wanted host2 1.7
as_wanted host3 2
cluster_settle 120

say "another file between two runs, with which containerd runs, but not once it is changed"
phase=(triarch init phase runtime --config /etc/triarch/config.yaml)
on host2 sh -c "mkdir -p /etc/systemd/system/containerd.service.d
        printf '[Unit]\nStartLimitIntervalSec=0\n[Service]\nExecStartPre=/bin/sh -c \"! grep SystemdCgroup $config\"\n' >/etc/systemd/system/containerd.service.d/picky.conf
        printf '# mine\nversion = 2\n[debug]\n  level = \"info\"\n' >$config; cp $config /root/mine; chmod 0640 $config
        systemctl daemon-reload; systemctl restart containerd"
for try in first second; do
        timed on host2 "${phase[@]}"
        say "  $(tail -n 1 "$log")"
        expect "the $try run fails, and says that the file was put back" grep -q 'was rolled back, and containerd is running with the previous configuration' "$log"
        expect "it is the operator's, to the byte" on host2 cmp /root/mine $config
        expect "with its mode" [ "$(on host2 stat -c %a $config)" = 640 ]
        expect "containerd runs" on host2 systemctl is-active containerd
done
on host2 sh -c 'rm -r /etc/systemd/system/containerd.service.d; systemctl daemon-reload'
timed on host2 "${phase[@]}"
expect "without the hindrance the next run sets it" [ "$status" = 0 ]
expect "and keeps what the operator has there" on host2 grep -qx '# mine' $config
as_wanted host2 1.7

say "a key given twice"
on host3 sh -c "cp $config /root/good; printf 'version = 2\nroot = \"/a\"\nroot = \"/b\"\n' >$config; cp $config /root/twice"
timed on host3 "${phase[@]}"
say "  $(tail -n 1 "$log")"
expect "is named by file and line" grep -q "$config:3:.*root is defined twice, first on line 2" "$log"
expect "nothing is changed" on host3 cmp /root/twice $config
on host3 cp /root/good $config
finish
