#!/bin/bash
# One command upgrades three masters and two workers by one minor version from a bundle, while clients in a pod keep working.
# host3 and host5 have a kubelet that triarch installed and replaces; the other nodes wait for their package.
# Step of lab/lifecycle
# shellcheck source=tests/lab/hardened.sh
source "$(dirname "$0")/hardened.sh"
# shellcheck source=tests/lab/bundles.sh
source "$lab_dir/bundles.sh"
# shellcheck source=tests/lab/workers.sh
source "$lab_dir/workers.sh"
lab_enter "$@"

proxy_image=registry.k8s.io/kube-proxy:$kube_version

install_from_bundle() {
        local words

        on host3 rm /usr/bin/kubelet
        bundle_give host3 "$kube_old_minor" /root/bundle.tar
        run host3 init phase install --bundle /root/bundle.tar
        expect "triarch installs the kubelet of host3" exited 0 'created /usr/local/bin/kubelet'
        wait "$booting"
        on "$second" rm /usr/bin/kubelet
        read -ra words <<<"$(join_words host3 --worker)"
        run "$second" join "${words[@]}"
        expect "and that of $second" exited 0 'created /usr/local/bin/kubelet'
        on "$second" ctr -n k8s.io images rm "$proxy_image" >/dev/null 2>&1
        expect "a worker that joins follows the cluster" poll 30 node_is "$second" "worker +Ready .* (idle|synced)$"
}

enable_by_command() {
        run "$worker" node disable
        expect "a worker without the timer is listed as manual" node_is "$worker" "worker +Ready +$old.* manual$"
        shown=0 run host1 upgrade plan "$kube_version" -v
        expect "and gets its commands, as before" exited 0 "$worker \($old.*kubeadm upgrade node"
        run "$worker" node enable
        expect "one command enables it" node_is "$worker" "worker +Ready .* (idle|synced)$"
}

etcd_started_once() {
        [ "$(k -n kube-system get pods -l component=etcd -o 'jsonpath={.items[*].status.containerStatuses[0].restartCount}')" = "0 0 0" ]
}

# The next steps expect packages, and no bundle.
return_to_packages() {
        local name

        run host1 images remove lab.invalid/workload:1 # its archive is in the bundle
        expect "the bundle's image leaves the list" exited 0
        package host3 "$kube_version"
        on host3 rm /usr/local/bin/kubelet /etc/systemd/system/kubelet.service.d/10-triarch-bundle.conf
        on host3 systemctl daemon-reload
        for name in "${machines[@]}"; do
                on "$name" mv /var/lib/triarch/bundles{,.old} # triarch fetches missing images again, even while rm runs
                on "$name" rm -rf /var/lib/triarch/{bundles.old,installed.json} /root/bundle.tar
                on "$name" systemctl -q disable --now triarch-bundle.socket
        done
        rm -r "$lab_state/bundles"
}

use_old_version
workload_ensure
old=$(kube_version_of "$kube_old_minor")
second_boot &
booting=$!
bundle_give host1 "$kube_minor" /root/bundle.tar &
copying=$!
k create configmap before >/dev/null
workload_protect
enable_by_command
shown=24 run host1 upgrade plan "$kube_version"
expect "nothing blocks the upgrade" exited 0 "^next: triarch upgrade apply $kube_version" "^host3 +$old "
expect "the verdict comes first" grep "can start: [0-9]* steps, about " <(head -n 1 "$log")
expect "the plan fits a screen of 80 by 24" [ "$(fold -w 80 "$log" | wc -l)" -le 24 ]
install_from_bundle
wait "$copying"
capture_start
probe_start 100
mark
timed follow host1 upgrade apply --bundle /root/bundle.tar "${quickly[@]}"
grep -Ev '^ +[-+ @]' "$log" | cut -c1-200 | sed 's/^/    /'
expect "the upgrade succeeds, after $seconds s" exited 0 '^workers: 2 of 2 updated$'
expect "the preview names the workers" said "^workers: $worker, $second will be drained and updated \(kubelet version"
expect "only the nodes with a package wait for it" \
        [ "$(grep 'waiting for kubelet package' "$log" | cut -d: -f1 | sort -u | xargs)" = "host1 host2 $worker" ]
expect "the command names the worker's package" said "^$worker: waiting .* then run: apt-get install 'kubelet=${kube_version#v}-\*'"
expect "the disruption budget holds up a drain" said '^workers: . of 2 updated; draining host.: cannot evict pod default/web-.*budget web'
for deployment in daemonset/kube-proxy deployment/coredns; do
        expect "the upgrade has waited for $deployment" grep 'successfully rolled out' <(k -n kube-system rollout status $deployment --watch=false)
done
expect "the steps are listed, and then reached" reached_all_steps
expect "no progress line looks like a failure" looks_calm
no_gap 1000
expect "all nodes have the new kubelet" kubelets_are "$kube_version" "${machines[@]}" "$worker" "$second"
expect "$second got kube-proxy's image from the bundle" grep -q "loaded $proxy_image" <(on "$second" journalctl -u triarch-node-sync)
expect "and keeps neither the bundle nor the old kubelet" on "$second" test ! -e /var/lib/triarch/bundles -a ! -e /usr/local/bin/.kubelet.previous
expect "the API server is $kube_version" grep -q "Server Version: $kube_version" <(k version 2>&1)
expect "the new etcd pods waited for the old ones to exit" poll 60 etcd_started_once
expect "the data is there" k get configmap before
expect "all nodes are Ready, and none is cordoned" poll 60 nodes_ready "${machines[@]}" "$worker" "$second"
shown=8 run host2 node list
generation=$((2 + $(intermediate_etcd_images "$kube_minor" | wc -l)))
expect "all have the generation" [ "$(grep -Ec " Ready +$kube_version.* $generation +synced$" "$log")" = 5 ]
[ "$failures" = 0 ] || workers_report
second_remove
expect_pods_undisturbed
expect "CoreDNS runs on two nodes" poll 60 dns_is_spread
timed on host1 kubeadm upgrade plan "$kube_version" "$kubeadm_overlooks"
expect "kubeadm upgrade plan agrees" exited 0 "Cluster version: v?${kube_version#v}"
expect_hardened "${machines[@]}"
workload_unprotect
return_to_packages
finish
