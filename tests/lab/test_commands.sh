#!/bin/bash
# The short commands that no other scenario of the release gate completes.
# Level: long, untimed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/bundles.sh
source "$lab_dir/bundles.sh"
lab_enter "$@"

succeeds() { # REGEX MACHINE WORD...
        shown=0 run "${@:2}"
        expect "${*:3:2} succeeds" exited 0 "$1"
}

without_cluster() {
        succeeds '^triarch [0-9]' "$worker" version
        succeeds '^  secrets-encrypt ' "$worker" help --all
        succeeds '^complete -F _triarch triarch' "$worker" completion bash
        succeeds '^kind: AgentConfiguration' "$worker" config print-defaults

        on "$worker" tee /root/old.yaml >/dev/null <<<$'apiVersion: kubeadm.k8s.io/v1beta3\nkind: ClusterConfiguration\napiServer: {extraArgs: {v: "2"}}'
        succeeds '^  - name: v$' "$worker" config migrate --old-config /root/old.yaml

        bundle_give "$worker" "$kube_minor" /root/bundle.tar
        succeeds '^ID: ' "$worker" bundle check /root/bundle.tar --config /root/lab/cluster.yaml --kubernetes-version "$kube_version"

        on "$worker" install -D -m 0644 /dev/stdin /etc/kubernetes/pki/ca.crt <"$cluster_ca"
        succeeds 'created /etc/kubernetes/pki/apiserver.csr' "$worker" certs generate-csr --vip "$vip/$prefix"
        expect "the request has the VIP" grep -F "IP Address:$vip" <(on "$worker" openssl req -noout -text -in /etc/kubernetes/pki/apiserver.csr)
}

credentials() {
        local token

        token=$(on host1 triarch token create)
        succeeds "^token ${token%.*} deleted" host1 token delete "${token%.*}"
        expect "it is no longer listed" omits "${token%.*}" on host1 triarch token list

        on host1 triarch certs kubeconfig --ttl 1h | on "$worker" tee /root/kubeconfig >/dev/null
        expect "a new kubeconfig works on another machine" poll 30 on "$worker" kubectl --kubeconfig /root/kubeconfig get nodes
}

snapshots() {
        local seal

        on host1 triarch snapshot new-key | on host1 install -m 0600 /dev/stdin /root/key
        seal=$(on host1 sed -n 's/^# seal-/seal-/p' /root/key)
        succeeds . host1 snapshot save /root/sealed --seal-to "$seal"
        expect "snapshot unseal succeeds" on host1 triarch snapshot unseal /root/sealed /root/plain --key /root/key
        expect "and writes a complete snapshot" on host1 triarch snapshot check /root/plain

        on host1 systemctl start triarch-snapshot.service
        succeeds ' old, good$' host1 snapshot list
}

cluster_ensure
worker_boot
without_cluster
credentials
snapshots
expect "config images pull accepts the images that are present" on host1 triarch config images pull
succeeds '^it ran$' host2 maintenance run -- echo it ran # last, because it keeps the lock for two minutes
finish
