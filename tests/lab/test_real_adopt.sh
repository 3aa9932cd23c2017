#!/bin/bash
# kubeadm itself upgrades two masters, and `config accept` takes that in. See real.sh.
# Level: long, timed
# Frugal
source "$(dirname "$0")/real.sh"
lab_enter "$@"

kubeadm() { # MACHINE WORD...
        timed on "$1" kubeadm upgrade "${@:2}" "$kubeadm_overlooks"
        [ "$status" = 0 ] || { cat "$log"; die "kubeadm upgrade $2 ended with $status"; }
        say "  kubeadm upgrade $2 on $1: $seconds s"
}

containers() {
        for name in host1 host2; do
                on $name pgrep -x 'etcd|kube-apiserver|kube-controller|kube-scheduler'
        done
}

# A kubelet of another version may restart its containers, some of them after a back-off.
containers_stay() {
        local before

        before=$(containers) && [ "$(wc -l <<<"$before")" = 8 ] && sleep 20 && [ "$(containers)" = "$before" ]
}

real_cluster
kubeadm host1 apply "$next" --yes --force
kubeadm host2 node
for name in host1 host2; do
        package $name "$next"
        on $name systemctl restart kubelet
done
wait_until 120 kubelets_are "$next" host1 host2 || die "the new kubelets do not report"
wait_until 240 containers_stay || die "the new kubelets keep restarting the control plane"

edit host1 'argument("scheduler", "v", "3")'
shown=8 run host1 config apply -f /root/F "${quickly[@]}"
expect "a change is refused, and names the way" eval '[ $status != 0 ] && said "config accept"'
before=$(containers)
timed follow host1 config accept "${quickly[@]}"
cut -c1-200 "$log" | sed 's/^/    /'
expect "it is taken in" eval '[ $status = 0 ] && on host2 triarch config show | grep -q "kubernetesVersion: .\?$next"'
expect "nothing restarts on the masters that had it" [ "$(containers)" = "$before" ]
expect "the witness has etcd $next_etcd, too" wait_until 60 etcd_is "$next_etcd"
shown=12 run host2 config diff
expect "each file is the generation's" eval '[ $status = 0 ] && ! said "^(note|warning|error)"'
edit host2 'argument("scheduler", "v", "3")'
run host2 config apply -f /root/F "${quickly[@]}"
expect "changes work again" eval '[ $status = 0 ] && on host1 pgrep -f "^kube-scheduler .*--v=3" >/dev/null'
finish
