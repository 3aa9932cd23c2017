# The checks of a hardened cluster with a worker; sourced in the place of changes.sh.
# shellcheck shell=bash disable=SC2154,SC2034 # the variables of lib.sh and cluster.sh
# shellcheck source=tests/lab/changes.sh
source "$(dirname "${BASH_SOURCE[0]}")/changes.sh"

plain_text=never-stored-or-logged

# One master and the worker.
small_cluster() { # [LINE_OF_THE_AGENT_CONFIGURATION]
        machines_fresh host1 "$worker"
        [ $# = 0 ] || on host1 sed -i "/^kind: AgentConfiguration/a $1" /root/lab/cluster.yaml
        machines=(host1)
        prepare_encryption host1
        timed on host1 triarch init "${init_options[@]}"
        [ "$status" = 0 ] || { cat "$log"; die "init exited with $status"; }
        worker_join
        poll 60 k get serviceaccount default
}

# As metrics-server does without --kubelet-insecure-tls.
kubelet_is_verified() { # MASTER NODE
        on "$1" python3 -c '
import socket, ssl, sys
context = ssl.create_default_context(cafile="/etc/kubernetes/pki/ca.crt")
names = context.wrap_socket(socket.create_connection((sys.argv[1], 10250), 3), server_hostname=sys.argv[1]).getpeercert()["subjectAltName"]
sys.exit(sorted(value for _, value in names) != sorted(sys.argv[1:]))' "${machine_address[$2]}" "$2"
}

is_encrypted() { # MASTER SECRET
        local value

        value=$(etcd "$1" get "/registry/secrets/default/$2" --print-value-only | tr -d '\0')
        [[ $value == k8s:enc:* && $value != *"$plain_text"* ]]
}

has_secret() { # NAME
        k create secret generic "$1" --from-literal "key=$plain_text" || k get secret "$1"
}

audit_log_has() { # REGEX
        local name

        for name in "${machines[@]}"; do
                ! on "$name" grep -Eq -- "$1" /var/log/kubernetes/audit/audit.log || return 0
        done
        return 1
}

audit_log_lacks() {
        ! audit_log_has "$1"
}

approver_report() { # MASTER...
        local name

        k get csr || true
        k -n kube-system get configmap triarch-node-addresses -o 'jsonpath={.data}' || true
        for name; do
                on "$name" journalctl -q --no-pager -n 20 -u triarch-approver || true
        done
}

# Sets the owner of the worker's address.
record_owner() { # JSON-VALUE
        k -n kube-system patch configmap triarch-node-addresses -p "{\"data\": {\"${machine_address[$worker]}\": $1}}" >/dev/null
}

approval_is_advised() {
        [[ $(k get events --field-selector reason=ServingCertificatePending) == *"triarch node approve $worker"* ]]
}

# The worker loses its certificate and its recorded address, like a node that kubeadm has joined.
expect_approval() { # MASTER
        local name

        poll 120 kubelet_is_verified "$1" "$worker" || fail "the worker gets no certificate"
        record_owner null
        for name in "${machines[@]}"; do
                on "$name" systemctl restart triarch-approver # so that none still has the old record
        done
        on "$worker" sh -c 'rm -f /var/lib/kubelet/pki/kubelet-server-* && systemctl restart kubelet'
        expect "the request of an unverified address waits, and an event says why" poll 120 approval_is_advised
        expect "the kubelet has no certificate" on "$worker" test ! -e /var/lib/kubelet/pki/kubelet-server-current.pem
        shown=5 run "$1" node approve "$worker" --yes
        expect "node approve approves the address" exited 0 "^$worker +${machine_address[$worker]} " '^Approved 1 address'
        expect "the kubelet then gets its certificate" poll 120 kubelet_is_verified "$1" "$worker"
}

has_logs() { # NODE
        k -n kube-system logs --tail 1 "$(k -n kube-system get pods -l k8s-app=kube-proxy --field-selector "spec.nodeName=$1" -o name)"
}

kubeadm_accepts() { # MASTER
        timed on "$1" "/opt/kube/$kube_minor/kubeadm" upgrade plan "$kube_version" "$kubeadm_overlooks"
        exited 0 "Cluster version: v?${kube_version#v}" || { cat "$log"; return 1; }
}

# The namespace kube-public has no Pod Security label.
rejects_privileged_pod() {
        timed k -n kube-public run privileged --image lab.invalid/workload:1 --privileged --dry-run=server -- serve
        exited 1 'violates PodSecurity "baseline'
}

# Does nothing unless the test's cluster has the hardened profile. The commands run on the first master.
expect_hardened() { # MASTER...
        local machines=("$@") before=$failures secret=checked-$RANDOM name

        [ "$profile" = hardened ] || return 0
        for name in "$@" "$worker"; do
                expect "the kubelet on $name has a certificate for its own name and address" poll 120 kubelet_is_verified "$1" "$name"
                expect "only root can read its settings" [ "$(on "$name" stat -c %a /var/lib/kubelet/config.yaml \
                        /etc/systemd/system/kubelet.service.d/10-kubeadm.conf | xargs)" = "600 600" ]
        done
        expect "the API servers verify kubelets" has_flag kube-apiserver --kubelet-certificate-authority=
        expect "kubectl logs works on a master" poll 60 has_logs "$1"
        expect "and on the worker" poll 60 has_logs "$worker"
        poll 30 has_secret "$secret" || fail "the Secret cannot be created"
        expect "a Secret is encrypted in etcd" poll 30 is_encrypted "$1" "$secret"
        expect "the audit log records the request" poll 30 audit_log_has '"verb":"create".*"resource":"secrets".*"name":"'"$secret"
        expect "but not the content" audit_log_lacks "$plain_text|$(printf %s "$plain_text" | base64)"
        expect "a privileged pod is rejected" poll 60 rejects_privileged_pod
        expect "kubeadm upgrade plan accepts the cluster" poll 60 kubeadm_accepts "$1"
        run "$1" config diff
        expect "config diff finds no drift" exited 0 'nothing to change'
        shown=0 run "$1" certs check-expiration
        expect "the kubelet's certificate is monitored" exited 0 '^kubelet-server .* 36[45]d'
        [ "$failures" = "$before" ] || { cat "$log"; approver_report "$@"; }
}
