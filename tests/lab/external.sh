# An administrator's etcd outside the machines, until the test ends. Sourced after cluster.sh.

# host1 gets its certificates, and /root/cluster.yaml that names it.
external_etcd() {
        admin=$(mktemp -d -p "$lab_state") url=https://$server_address:2379
        pki=$admin/pki/etcd
        "$lab_programs/etcdclient" certs "$admin" etcd1 "$server_address"
        env etcd --data-dir "$admin/data" --listen-client-urls "$url" --advertise-client-urls "$url" --cert-file "$pki/server.crt" \
                --key-file "$pki/server.key" --trusted-ca-file "$pki/ca.crt" --client-cert-auth >"$lab_out/$test_name.etcd" 2>&1 &
        trap "kill $!" EXIT
        wait_until 60 "$lab_programs/etcdclient" "$url" "$pki/ca.crt" "$pki"/healthcheck-client.{crt,key} list || die "etcd does not start"
        cp -r "$pki" "$lab_state/host1/root/etc/outside"
        cat >"$lab_state/host1/root/root/cluster.yaml" <<END
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
etcd:
  external:
    endpoints: ["$url"]
    caFile: /etc/outside/ca.crt
    certFile: /etc/outside/healthcheck-client.crt
    keyFile: /etc/outside/healthcheck-client.key
END
}
