#!/bin/bash
# triarch restarts containerd with its settings, and restores the operator's file if containerd does not start with them.
# net/containerd has more versions and configurations.
# Level: long, timed
source "$(dirname "$0")/cluster.sh"
lab_enter "$@"
use_podrunner

config=/etc/containerd/config.toml

goes_by() { # LINE
        on host1 /root/cristatus /run/containerd/containerd.sock | grep -x "$1"
}

machines_fresh host1
on host1 bash -c 'DEBIAN_FRONTEND=noninteractive dpkg -i /var/cache/triarch-lab/{runc,containerd}_*.deb' >/dev/null
cp "$lab_programs/cristatus" "$lab_state/host1/root/root/"
on host1 sh -c "mkdir /etc/containerd/conf.d; sed -i '1a imports = [\"/etc/containerd/conf.d/*.toml\"]' $config"
cp "$lab_source/tests/net/containerd.d/gpu-drop-in/conf.d/99-nvidia.toml" "$lab_state/host1/root/etc/containerd/conf.d/"
phase=(triarch init phase runtime --vip "$vip/$prefix")
timed on host1 "${phase[@]}"
expect "init names the file that takes config.toml's place" grep -q 'warning: /etc/containerd/conf.d/99-nvidia.toml overrides all Kubernetes settings' "$log"
expect "containerd runs with the kubelet's cgroup driver" goes_by "driver systemd"
expect "also for the GPU's runtime" goes_by "runtime nvidia"

say "another file between two runs, with which containerd runs, but not once it is changed"
on host1 sh -c "mkdir -p /etc/systemd/system/containerd.service.d
        printf '[Unit]\nStartLimitIntervalSec=0\n[Service]\nExecStartPre=/bin/sh -c \"! grep SystemdCgroup $config\"\n' >/etc/systemd/system/containerd.service.d/picky.conf
        printf '# mine\nversion = 2\n[debug]\n  level = \"info\"\n' >$config; cp $config /root/mine; chmod 0640 $config
        systemctl daemon-reload; systemctl restart containerd"
for try in first second; do
        timed on host1 "${phase[@]}"
        say "  $(tail -n 1 "$log")"
        expect "the $try run fails, and says that the file was put back" grep -q 'was rolled back, and containerd is running with the previous configuration' "$log"
        expect "it is the operator's, to the byte" on host1 cmp /root/mine $config
        expect "with its mode" [ "$(on host1 stat -c %a $config)" = 640 ]
        expect "containerd runs" on host1 systemctl is-active containerd
done
on host1 sh -c 'rm -r /etc/systemd/system/containerd.service.d; systemctl daemon-reload'
timed on host1 "${phase[@]}"
expect "without the hindrance the next run sets it" [ "$status" = 0 ]
expect "and keeps what the operator has there" on host1 grep -qx '# mine' $config
expect "containerd runs with the kubelet's cgroup driver" goes_by "driver systemd"
finish
