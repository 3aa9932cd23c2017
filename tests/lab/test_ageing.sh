#!/bin/bash
# Administrators, updates and hypervisors change a master and a worker. `status` names each change that a node would not survive, the
# command that it prints cures it, and both nodes then survive a reboot.
# Level: long, untimed
# Frugal
# shellcheck source=tests/lab/changes.sh disable=SC2016 # for the machines' shells
source "$(dirname "$0")/changes.sh"
source "$lab_dir/findings.sh"
source "$lab_dir/lapses.sh"
lab_enter "$@"

aged=host2
pause=registry.k8s.io/pause:3.10

change() { # CHECK SCRIPT
        say "$aged# $2"
        on $aged sh -ec "$2" || fail "the change succeeds"
        expect_cured $aged "$1"
}

rename() { # NODE
        on "$1" sh -c 'echo "$1" >/etc/hostname && hostname "$1"' - "$1.example.org"
}

# Serves the machine's own copy of the sandbox image as registry.k8s.io.
serve_sandbox_image() {
        cp "$lab_dir/../net/registry.py" "$lab_state/$aged/root/root/"
        on $aged bash -ec 'mkdir -p /root/registry/tags/pause /etc/containerd/certs.d/registry.k8s.io
                ctr -n k8s.io images export - "$1" | tar -x -C /root/registry --transform s,sha256/,sha256:,
                ctr -n k8s.io images list "name==$1" | grep -o "sha256:[0-9a-f]*" | tr -d "\n" >"/root/registry/tags/pause/${1#*:}"
                echo "[host.\"http://127.0.0.1:5000\"]" >/etc/containerd/certs.d/registry.k8s.io/hosts.toml
                systemd-run -q python3 /root/registry.py serve /root/registry 127.0.0.1:5000' - $pause
}

reboot_nodes() { # NODE...
        local name

        for name; do
                machine_kill "$name"
        done
        machine_boot "$@"
}

cluster_ensure
worker_boot
worker_join
expect_no_findings
expect "no action is needed" poll 120 on host1 sh -c 'triarch status | grep "No action is needed"'

say "the worker changes, and is left to its own checks"
replace_runtime_config "$worker"
on "$worker" rm /etc/sysctl.d/99-triarch.conf
rename "$worker"

say "Docker's package replaces containerd's configuration"
replace_runtime_config $aged
expect "it is a warning" poll 60 on $aged sh -c 'triarch status | grep "^Control plane is healthy.*master. See the warnings below"'
expect "which changes no exit status" poll 30 on $aged triarch status --check
expect "another master has the metric" poll 60 eval "metric host3 'triarch_node_findings{node=\"$aged\",check=\"ContainerdConfig\"}' | grep -x 1"
expect "nothing is repaired" on $aged grep -q '"cri"' /etc/containerd/config.toml
expect_cured $aged ContainerdConfig

change ResolvConf 'rm -f /etc/resolv.triarch.conf; ln -sf /run/gone/resolv.conf /etc/resolv.conf'
change ReadOnly 'mount --bind -o ro /var/lib/etcd /var/lib/etcd'
change Sysctl 'echo net.ipv4.ip_forward=0 >/etc/sysctl.d/99-zz-hardening.conf'
change Sysctl 'echo 0 >/proc/sys/net/ipv4/ip_forward'
change KernelModule 'mkdir -p /etc/modprobe.d; echo "install overlay /bin/false" >/etc/modprobe.d/cis.conf'
change Service-kubelet 'systemctl -q disable kubelet'
change Service-containerd 'systemctl -q mask containerd'
change Service-triarch-agent 'systemctl -q disable triarch-agent'
change KubeletFiles ': >/var/lib/kubelet/config.yaml'
change FileRequired 'rm /etc/kubernetes/pki/apiserver-kubelet-client.key'
if grep -q ^/ /proc/swaps; then
        say "  skipped: swap in /etc/fstab, because the remedy would turn off the host's swap"
else
        change Swap 'sed -i s/--fail-swap-on=false// /etc/default/kubelet; echo "/swapfile none swap sw 0 0" >>/etc/fstab'
fi
serve_sandbox_image || fail "a registry starts"
change ImagePull "ctr -n k8s.io images remove $pause"
rename $aged
change Hostname "sed -i 's/--hostname-override=$aged //' /var/lib/kubelet/kubeadm-flags.env # as older releases wrote it"

for lapse in $(compgen -A function lapse_); do
        "$lapse" $aged
done

run_remedy "$worker" ContainerdConfig
run_remedy "$worker" Sysctl

say "$aged returns to its state before a rollout"
on $aged tar -cPf /root/before.tar /etc/kubernetes/manifests /etc/triarch/config.yaml
edit host1 'argument("scheduler", "v", "1")'
run host1 config apply -f /root/F "${quickly[@]}"
expect "the remedies have left no drift that blocks a rollout" exited 0
on $aged sh -ec 'systemctl stop kubelet; tar -xPf /root/before.tar; rm /var/lib/triarch/upkeep/plan.json'

say "both nodes reboot"
reboot_nodes $aged "$worker"
cluster_settle 180
expect_cured $aged Generation
expect "all masters run with the new flag" has_flag kube-scheduler --v=1
expect "all Nodes keep their names, and are ready" poll 120 nodes_ready "${machines[@]}" "$worker"
for name in $aged "$worker"; do
        expect "a new pod runs on $name" k run "on-$name" --image lab.invalid/workload:1 --restart Never --rm --attach --quiet \
                --pod-running-timeout 2m --overrides "{\"spec\": {\"nodeName\": \"$name\"}}" --command -- true
done
expect_no_findings
LAB_HAS_CLUSTER=1 "$lab_dir/steps" clone || fail "a clone does no harm"
on "$worker" ip address add "${machine_address[host3]}/32" dev lo
run host3 reset --yes
expect "reset refuses while another machine has the node IP" exited 2 'another machine also has the node IP'
finish
