#!/bin/bash
# A worker: a fourth machine joins as one, through a token that is for workers alone; reset takes it back.
# Step of lab/setup
source "$(dirname "$0")/cluster.sh"
lab_enter "$@"

worker=${workers[0]}

# Path, kind, mode and size from a list of disk_list, without the state that the kubelet keeps for itself, and the two files
# that flannel's pod installs, if it runs.
of_triarch() { # FILE
        awk -v flannel="$(lab_has_flannel && echo 1)" 'flannel && $1 ~ "^(/opt/cni(/bin(/flannel)?)?|/etc/cni/net.d/10-flannel.conflist)$" { next }
                $1 !~ "^/var/lib/kubelet" || $1 ~ /config\.yaml|kubeadm-flags|kubelet-client/ { print $1, $2, $3, $4 }' "$1"
}

# own_get PATH: with the credentials of the worker's kubelet.
own_get() {
        on "$worker" /usr/lib/triarch-lab/api.py -k /etc/kubernetes/kubelet.conf GET "$1"
}

# The words after "triarch join" for a worker, without --worker.
worker_words() {
        join_line host1 --worker "$@" | sed 's/^triarch join --worker //'
}

join_worker() {
        # shellcheck disable=SC2068 # words
        timed on "$worker" triarch join --worker $@ "${join_options[@]}"
}

check_commands() { # MACHINE KIND: see wrong_place.py
        on "$1" python3 - "$2" <"$lab_dir/wrong_place.py"
}

worker_status_says() { # REGEX
        timed on "$worker" triarch status
        [ "$status" = 0 ] && grep -E "$1" "$log"
}

admin() { on host1 kubectl --kubeconfig /etc/kubernetes/admin.conf --request-timeout 10s "$@"; }

# The API server connects as it does for `kubectl logs`.
reaches_kubelet() { # NODE
        admin get --raw "/api/v1/nodes/$1/proxy/healthz"
}

# The certificate has the right names, so the kubelet keeps it.
serve_foreign_certificate() {
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 365 -keyout - -subj "/O=system:nodes/CN=system:node:$worker" \
                -addext "subjectAltName=DNS:$worker,IP:${machine_address[$worker]}" 2>/dev/null |
                on "$worker" sh -c 'cat >/var/lib/kubelet/pki/kubelet-server-current.pem && systemctl restart kubelet'
}

kubelet_is_foreign() {
        [[ $(reaches_kubelet "$worker" 2>&1 || true) == *"certificate signed by unknown authority"* ]]
}

etcd_files_have() { # TEXT
        on host1 grep -rqaF "$1" /var/lib/etcd/member
}

cluster_ensure
# The ConfigMap is written later, and shows that the search would find the Secret.
admin create secret generic at-rest --from-literal key=text-of-a-secret >/dev/null
admin create configmap at-rest --from-literal key=text-of-a-configmap >/dev/null
expect "a ConfigMap is readable in etcd's files" wait_until 20 etcd_files_have text-of-a-configmap
! etcd_files_have text-of-a-secret || fail "a Secret is readable in etcd's files"
admin delete secret,configmap at-rest >/dev/null
machine_wipe "$worker"
machine_boot "$worker"
expect "without a cluster, every command says what it needs" check_commands "$worker" none
expect "and on a master without root" check_commands host2 master
disk_list "$worker" >"$lab_out/worker.before"

words=$(join_words)
# shellcheck disable=SC2086 # words
join_worker $words
expect "a master's token makes no worker" [ "$status" = 1 ]
expect "and says so" grep -q "is for masters" "$log"
words=$(worker_words)
# shellcheck disable=SC2086 # words
timed on "$worker" triarch join $words "${join_options[@]}"
expect "a worker's token makes no master" [ "$status" != 0 ]
# shellcheck disable=SC2086 # words
join_worker $words --node-name host2
expect "the name of a master is refused" [ "$status" = 1 ]
disk_list "$worker" >"$lab_out/worker.refused"
expect "what was refused left nothing" cmp "$lab_out/worker.before" "$lab_out/worker.refused"

# shellcheck disable=SC2086 # words
join_worker $words
say "  join --worker on $worker: $seconds s, status $status"
[ "$status" = 0 ] || { cat "$log"; fail "join --worker"; cluster_report; on "$worker" journalctl --no-pager -n 30 -u kubelet; finish; }
for name in "$worker" "${machines[@]}"; do
        expect "the API server accepts the certificate of the kubelet on $name" wait_until 20 reaches_kubelet "$name"
done
conf=/etc/kubernetes/kubelet.conf
expect "its kubelet talks to the virtual address" on "$worker" grep -q "server: \"https://$vip:6443\"" $conf
expect "with the certificate that the kubelet renews" on "$worker" \
        grep -q 'client-certificate: "/var/lib/kubelet/pki/kubelet-client-current.pem"' $conf
expect "which is its own node's" on "$worker" sh -c 'openssl x509 -noout -subject -in /var/lib/kubelet/pki/kubelet-client-current.pem |
        grep -q "O = system:nodes, CN = system:node:'"$worker"'"'
expect "no key is there but its own" [ "$(on "$worker" sh -c 'grep -rl "PRIVATE KEY" /etc/kubernetes /etc/triarch /var/lib/triarch /var/lib/kubelet 2>/dev/null | grep -vc kubelet/pki/')" = 0 ]
expect "a master's kubelet talks to its own API server" on host2 grep -q "server: \"https://${machine_address[host2]}:6443\"" $conf
expect "the API server has the node" wait_until 60 own_get "/api/v1/nodes/$worker"
for path in /api/v1/secrets /api/v1/nodes/host1; do
        expect "its credentials do not reach $path" [ "$(own_get "$path" 2>&1 | grep -c 'HTTP 403')" = 1 ]
done

timed on "$worker" triarch join --worker
expect "a second join changes nothing" grep -q "nothing was changed" "$log"
# shellcheck disable=SC2046 # words
join_worker $(worker_words) --node-name other
expect "nor does one under another name" [ "$status" = 3 ]

expect "the worker runs kube-proxy" wait_until 60 on "$worker" pgrep -x kube-proxy
expect "and watches for lost nodes" wait_until 90 on "$worker" systemctl -q is-active triarch-node-images
expect "on a worker, every command says what it needs" check_commands "$worker" worker
expect "its status says that it is synced" wait_until 120 worker_status_says "^$worker is a worker. It is Ready, and synced"
expect "also with --check, and without a warning" wait_until 120 omits '^warning|not checked' on "$worker" triarch status --check
on "$worker" systemctl -q disable kubelet
expect "it shows the worker's own findings" worker_status_says "^warning +$worker .Service-kubelet"
on "$worker" systemctl -q enable kubelet
serve_foreign_certificate
expect "a kubelet with a foreign certificate is refused" wait_until 60 kubelet_is_foreign
timed on "$worker" triarch reset --force
expect "reset stops that watch" on "$worker" sh -c '! systemctl -q is-active triarch-node-images'
expect "reset stops its containers" [ -z "$(on "$worker" ctr -n k8s.io tasks list -q 2>&1)" ]
say "  reset: status $status: $(tail -n 1 "$log")"
expect "reset takes it back" [ "$status" = 0 ]
expect "and names the node to delete" grep -q "kubectl delete node $worker" "$log"
expect "and that the name is free" grep -q "marked Node $worker as not Ready; its name can be used" "$log"
disk_list "$worker" >"$lab_out/worker.after"
expect "nothing of triarch's is left on its disk" cmp <(of_triarch "$lab_out/worker.before") <(of_triarch "$lab_out/worker.after")
# shellcheck disable=SC2046 # words
join_worker $(worker_words)
say "  join under the same name, at once: $seconds s, status $status"
expect "it joins again under its name at once" [ "$status" = 0 ]
timed on "$worker" triarch reset --force
machine_wipe "$worker"
finish
