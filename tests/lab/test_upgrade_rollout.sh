#!/bin/bash
# The previous release begins a configuration change. Each master gets this version's package in the middle of its step, and this version
# continues the step and finishes the rollout, while clients keep working. The cluster is hardened, was
# installed from a bundle, and has a pool of Service addresses and a worker.
# Level: long, timed
# Frugal
# shellcheck source=tests/lab/hardened.sh
source "$(dirname "$0")/hardened.sh"
# shellcheck source=tests/lab/bundles.sh
source "$lab_dir/bundles.sh"
lab_enter "$@"

service_ip=172.18.0.240 spare_ip=172.18.0.241
service_log=$lab_state/$test_name.service

machines_with_release() { # MACHINE...
        local name

        machines_fresh "$@"
        for name; do
                install_triarch "$name" "$released" dpkg -i
        done
}

create_masters() { # INIT-OPTION...
        shown=0 run host1 init "${init_options[@]}" "$@"
        exited 0 || { cat "$log"; die "init of the release exited with $status"; }
        cluster_join host2
        cluster_join host3
        cluster_settle
        capture_start
        probe_start 50
}

is_verifying() { # MASTER
        grep -qs '"proving"' "$lab_state/$1/root/var/lib/triarch/upkeep/turn.json" && in_step "$1" kube-apiserver proving
}

# The package does not restart a running step. The service is stopped here, as by a reboot, so that this version has to
# continue from the release's journal and plan.
upgrade_in_step() { # MASTER
        wait_until 300 is_verifying "$1" || give_up "$1 reaches its step"
        on "$1" systemctl -q mask --runtime --now triarch-upkeep.service
        install_triarch "$1" "$TRIARCH_DEB" apt-get install -y
        expect "$1 is upgraded in the middle of its step, at $SECONDS s" is_verifying "$1"
        on "$1" systemctl -q unmask --runtime triarch-upkeep.service
        on "$1" systemctl start triarch-upkeep.service
}

# host2 and host3 begin their steps with the release, from a record that this version wrote.
upgrade_during_rollout() {
        local name images

        images=$(on host1 triarch config images list)
        mark
        edit host1 'argument("apiServer", "event-ttl", "2h")'
        run host1 config apply -f /root/F --yes --no-wait --settle 10s
        exited 0 || give_up "the release begins the change"
        for name in "${machines[@]}"; do
                upgrade_in_step "$name"
        done
        poll 300 declared 'not c["wanted"]' || give_up "this version finishes the rollout"
        expect "every API server has the flag" has_flag kube-apiserver --event-ttl=2h
        expect "so has kubeadm-config" api_has /api/v1/namespaces/kube-system/configmaps/kubeadm-config event-ttl
        shown=12 run host2 config diff
        expect "this version finds no drift" exited 0 'nothing to change'
        expect "and keeps the release's images" [ "$(on host1 triarch config images list)" = "$images" ]
        run host2 config undo "${quickly[@]}"
        expect "this version rolls back the release's change" exited 0
        expect "no API server has the flag" lacks_flag kube-apiserver --event-ttl
        cluster_settle
        no_gap 1000
}

exposes() { # SERVICE ADDRESS
        k expose deployment web --type LoadBalancer --name "$1" --port 80 --target-port 8080 >/dev/null &&
                poll 120 on_client curl -sf --noproxy '*' --max-time 1 "http://$2/"
}

create_full_cluster() {
        local name workstation=$lab_state/released

        use_bare_machines
        use_profile hardened
        machines_with_release "${machines[@]}" "$worker"
        for name in "${machines[@]}"; do
                install_libnftables "$name"
        done
        dpkg-deb -x "$released" "$workstation"
        rm -rf "$lab_state/bundles" # the release creates this bundle
        bundle_give host1 "$kube_minor" /root/bundle.tar
        rm -r "$lab_state/bundles" "$workstation"
        on host1 sed -i "/^kind: AgentConfiguration/a serviceAddresses: [$service_ip-$spare_ip]" /root/lab/cluster.yaml
        create_masters --bundle /root/bundle.tar
        worker_join
        k apply -f /root/lab/application.yaml >/dev/null
        has_secret before-upgrade >/dev/null
        exposes before-upgrade "$service_ip" || { workload_report; die "the release's Service does not answer"; }
}

service_probe_start() {
        rm -f "$service_log"
        nsenter --net=/run/netns/client -- chrt --rr 1 python3 "$lab_dir/../net/service_client.py" probe "$service_ip" 80 "$service_log" 50 &
        probe_pid+=" $!"
        python3 "$lab_dir/../net/service_client.py" ask "$bridge" "$server_address" "$service_ip" & # every owner replies
        probe_pid+=" $!"
        wait_until 30 test -s "$service_log" || die "the client gets no answer from $service_ip"
}

full_cluster() {
        local words

        create_full_cluster
        read -ra words <<<"$(join_words host2 --worker)"
        service_probe_start
        upgrade_during_rollout
        say "  the Service's address:"
        vip=$service_ip probe_log=$service_log no_gap 1000
        watch_end

        install_triarch "$worker" "$TRIARCH_DEB" apt-get install -y
        run "$worker" node sync
        expect "the upgraded worker follows the cluster" exited 0
        expect "a new Service gets the free address" exposes after-upgrade "$spare_ip"
        expect "the release's Secret is still encrypted" is_encrypted host1 before-upgrade
        expect "and readable" [ "$(k get secret before-upgrade -o 'jsonpath={.data.key}' | base64 -d)" = "$plain_text" ]
        machine_boot host5
        run host5 join "${words[@]}"
        expect "a bare machine joins with the release's token and bundle" exited 0 "received Kubernetes $kube_version from"
        expect "and gets a serving certificate" poll 120 kubelet_is_verified host1 host5
        expect "all nodes are Ready" poll 90 nodes_ready "${machines[@]}" "$worker" host5
        expect_hardened "${machines[@]}"
}

released=$("$lab_dir/released" latest) || exit $?
full_cluster
finish
