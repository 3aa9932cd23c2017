#!/bin/bash
# All certificates of all masters are renewed while clients keep working. Then the commands that only read or export.
# Step of lab/lifecycle
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
lab_enter "$@"

serves_its_file() { # MASTER
        [ "$(on_client openssl s_client -connect "${machine_address[$1]}:6443" </dev/null | openssl x509)" = \
                "$(on "$1" openssl x509 -in /etc/kubernetes/pki/apiserver.crt)" ]
}

workload_ensure
capture_start
probe_start 100
mark
for name in "${machines[@]}"; do
        before=$(on "$name" cat /etc/kubernetes/pki/apiserver.crt)
        shown=0 run "$name" certs renew
        least=14
        ! on "$name" test -L /var/lib/kubelet/pki/kubelet-server-current.pem || least=13 # the kubelet renews that one
        expect "$name: $least certificates or more are renewed" [ "$((status == 0 && $(grep -c ^renewed "$log") >= least))" = 1 ]
        expect "$name: the API server's is new" [ "$(on "$name" cat /etc/kubernetes/pki/apiserver.crt)" != "$before" ]
        expect "$name: the API server serves it" wait_until 90 serves_its_file "$name"
done
cluster_settle
no_gap 1000
expect_pods_undisturbed
expect "kubectl logs and exec work with the new certificates" poll 30 reaches_pods host2
expect "kubeadm accepts them" on host1 kubeadm certs check-expiration

pause=$(on host1 triarch config images list | grep /pause:)
while IFS='|' read -r command pattern; do
        read -ra words <<<"$command"
        timed on host1 triarch "${words[@]}"
        expect "triarch $command" exited 0 "$pattern"
done <<END
certs check-expiration|apiserver-kubelet-client
master list|3 of 3
vip status|$vip
maintenance status|host3
config validate /etc/triarch/config.yaml|
config images list|kube-apiserver:$kube_version
config images save /root/pause.tar $pause|
config images load /root/pause.tar $pause|
token create --ttl 5m|^[a-z0-9]{6}\.
token list|[a-z0-9]{6}
report --output /root/renewal.tar.gz|renewal.tar.gz
END
expect "all nodes are Ready, and the cordon of an earlier maintenance is lifted" poll 240 nodes_ready "${machines[@]}" "$worker"
finish
