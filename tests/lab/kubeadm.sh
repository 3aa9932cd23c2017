# A cluster that the real kubeadm creates, with keepalived for the VIP; sourced after workload.sh.
# shellcheck shell=bash disable=SC2154 # the variables of lib.sh and cluster.sh

# The machines are containers: their kernel is not theirs to check.
kubeadm_options=(--ignore-preflight-errors SystemVerification)

# As in kubeadm's guide to load balancing: an advertisement each second, a password, and a script that checks the API server.
keepalived_start() { # MACHINE
        on "$1" tee /etc/keepalived/check_apiserver >/dev/null <<'END'
#!/bin/bash
exec 3<>/dev/tcp/127.0.0.1/6443
END
        on "$1" tee /etc/keepalived/keepalived.conf >/dev/null <<END
global_defs {
        router_id $1
        script_user root
}
vrrp_script apiserver {
        script /etc/keepalived/check_apiserver
        interval 3
        weight -2
        fall 10
        rise 2
}
vrrp_instance VI_1 {
        state BACKUP
        interface host0
        virtual_router_id 51
        priority $([ "$1" = host1 ] && echo 101 || echo 100)
        advert_int 1
        authentication {
                auth_type PASS
                auth_pass hunter2-of-the-lab
        }
        virtual_ipaddress {
                $vip/$prefix
        }
        track_script {
                apiserver
        }
}
END
        on "$1" chmod +x /etc/keepalived/check_apiserver
        on "$1" systemctl enable --now --quiet keepalived.service
}

kubeadm_run() { # MACHINE WORD...
        enable_forwarding "$1"
        on "$1" systemctl enable --quiet kubelet.service
        timed on "$1" kubeadm "${@:2}" "${kubeadm_options[@]}"
        [ "$status" = 0 ] || { cat "$log"; die "kubeadm $2 on $1 exited with $status"; }
        say "  kubeadm $2 on $1: $seconds s"
}

dns_is_scheduled() {
        [ "$(k -n kube-system get pods -l k8s-app=kube-dns -o 'jsonpath={.items[*].spec.nodeName}')" = "host1 host1" ]
}

# kubeadm_cluster MASTER...: host1, these further masters, and the worker. The machines are running.
kubeadm_cluster() {
        local name key words

        key=$(on host1 kubeadm certs certificate-key)
        on host1 tee /root/kubeadm.yaml >/dev/null <<END
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
certificateKey: $key
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: $kube_version
controlPlaneEndpoint: $vip:6443
networking: {podSubnet: 10.244.0.0/16}
$(sed -n '/^---/,$p' "$lab_dir/node/cluster.yaml")
END
        keepalived_start host1
        wait_until 30 holder_is host1 || die "keepalived does not take the VIP"
        kubeadm_run host1 init --config /root/kubeadm.yaml --upload-certs
        poll 120 dns_is_scheduled || die "CoreDNS is not scheduled" # a slow scheduler would also see the nodes that join next
        read -ra words <<<"$(on host1 kubeadm token create --print-join-command)"
        for name; do
                kubeadm_run "$name" "${words[@]:1}" --control-plane --certificate-key "$key"
                keepalived_start "$name"
        done
        kubeadm_run "$worker" "${words[@]:1}"
}
