# The real etcd of fixture.sh; ETCD names another program than the installed one. Set these for the test or for one call:
# shellcheck disable=SC2034,SC2154 # fixture.sh and the tests share variables
etcd_pki=''            # a directory like /etc/kubernetes/pki/etcd, for mutual TLS
etcd_address=127.0.0.1 # of the member that clients ask
etcd_port=2379         # for clients; peers use the next one

client=$BUILD/tests/etcdclient

# Creates the directories and the certificates of a master. All such trees have the same etcd CA.
etcd_tree() { # ROOT NAME NODE_IP
	mkdir -p "$1"/{etc/{triarch,kubernetes/manifests},var/lib/triarch,pki/etcd} /run/etcd-ca
	cp -r /run/etcd-ca/. "$1/pki/etcd"
	must "$client" certs "$@"
	cp "$1"/pki/etcd/ca.* /run/etcd-ca
	ln -s "$1/pki" "$1/etc/kubernetes/pki"
}

initial_cluster() { # NAME_PREFIX URL_PREFIX NUMBER...: prints the option
	local i list=
	for i in "${@:3}"; do list+=,$1$i=$2$i:2380; done
	echo "--initial-cluster=${list#,}"
}

# Spawns a member under its NAME. The data is in memory, because a busy disk causes elections. An OPTION replaces a default.
start_etcd() { # NAME ADDRESS [OPTION...]
	local url=http${etcd_pki:+s}://$2 tls=()
	[ -z "$etcd_pki" ] || tls=(--{,peer-}client-cert-auth --{,peer-}trusted-ca-file="$etcd_pki/ca.crt"
		--cert-file "$etcd_pki/server.crt" --key-file "$etcd_pki/server.key" --peer-cert-file "$etcd_pki/peer.crt" --peer-key-file "$etcd_pki/peer.key")
	spawn "$1" "${ETCD:-etcd}" --name "$1" --data-dir "/run/etcd/$1" --advertise-client-urls "$url:$etcd_port" \
		--listen-client-urls "$url:$etcd_port${on_host:+,${url/$2/127.0.0.1}:$etcd_port}" \
		--{listen,initial-advertise}-peer-urls="$url:$((etcd_port + 1))" "${tls[@]}" "${@:3}"
}

# Waits until the member is ready: it answers a read that needs a quorum.
await_etcd() { # [OPTION...]: of `etcdctl get`
	await_port "$etcd_address:$etcd_port"
	must wait_for 120 etcd_ctl get /triarch/none "$@"
}

etcd_ctl() { # ARGUMENT...
	local tls=()
	[ -z "$etcd_pki" ] || tls=(--cacert "$etcd_pki/ca.crt" --cert "$etcd_pki/healthcheck-client.crt" --key "$etcd_pki/healthcheck-client.key")
	at_host etcdctl --endpoints "http${etcd_pki:+s}://$etcd_address:$etcd_port" --{dial,command}-timeout=60s "${tls[@]}" "$@"
}

# These use triarch's own client. See etcdclient.c for the verbs.
etcd_call() { at_host "$client" "https://$etcd_address:$etcd_port" "$etcd_pki"/{ca.crt,healthcheck-client.{crt,key}} "$@"; }
call_etcd() { out=$(etcd_call "$@"); }
