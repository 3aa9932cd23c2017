#!/bin/bash
# An administrator's etcd (a real one) under two masters' trees: its endpoints one after the other when one has gone or
# is silent, the masters' own list in it, preflight under kubeadm's names, and reset, which removes no member of it.
# Level: ci, untimed
. "$(dirname "$0")/fixture.sh"
needs etcd
isolate "$@"
add_interface uplink 10.78.0.{1,2}/24
call() { out=$("$client" reconcile "$dir/$1" "$2"); }

# The administrator's PKI: nothing of it is below /etc/kubernetes.
"$client" certs "$dir/admin" etcd1 127.0.0.1 || exit 1
etcd_pki=$dir/admin/pki/etcd
start_etcd other 127.0.0.1
# The first endpoint: what can be taken away, and silenced.
forward() {
	python3 - <<-'PYTHON' &
	import socket, threading
	def copy(a, b):
	    try:
	        while data := a.recv(65536):
	            b.sendall(data)
	    except OSError:
	        pass
	    b.close()
	listener = socket.create_server(("127.0.0.1", 2377))
	while True:
	    one, _ = listener.accept()
	    other = socket.create_connection(("127.0.0.1", 2379))
	    for pair in (one, other), (other, one):
	        threading.Thread(target=copy, args=pair, daemon=True).start()
	PYTHON
	forwarder=$!
	await_port :2377
}

tree() { # N
	mkdir -p "$dir/$1/etc/triarch" "$dir/$1/var/lib/triarch" "$dir/$1/etc/etcd" "$dir/$1/etc/kubernetes"
	cp "$etcd_pki/ca.crt" "$dir/$1/etc/etcd/ca.crt"
	cp "$etcd_pki/healthcheck-client.crt" "$dir/$1/etc/etcd/client.crt"
	cp "$etcd_pki/healthcheck-client.key" "$dir/$1/etc/etcd/client.key"
	master_config host$1 10.78.0.$1 'address: 10.78.0.100/24, interface: uplink' 'kubernetesVersion: v1.30.14' 'etcd:
  external:
    endpoints: [ "https://127.0.0.1:2377", "https://127.0.0.1:2379" ]
    caFile: /etc/etcd/ca.crt
    certFile: /etc/etcd/client.crt
    keyFile: /etc/etcd/client.key' >"$dir/$1/etc/triarch/config.yaml"
}
masters() { out=$(etcd_call get /triarch/masters | sed '1s/^[^ ]* [^ ]* //' | python3 -c 'import json,sys; print(*[m["name"]+" "+m["url"] for m in json.load(sys.stdin)], sep="; ")'); }

await_etcd
members=$(etcd_call list)

tree 1
tree 2
members_json 1 host 10.78.0. 1 >"$dir/1/etc/triarch/members.json"
call 1 once
expect "the first endpoint has gone: the second serves" '^0$'
masters
expect "the first master is enlisted" '^host1 https://10.78.0.1:2380$'
forward
kill -STOP $forwarder
call 2 enter
expect "the first is silent; who is no master has no vote yet" '^0 this machine is not a voting etcd member$'
kill -CONT $forwarder
call 2 once
masters
expect "the second master is enlisted" '^host1 https://10.78.0.1:2380; host2 https://10.78.0.2:2380$'
for _ in {1..5}; do
	call 2 enter
	[[ ${out##*$'\n'} == 0* ]] || break
	call 1 once
done
expect "the second master has a vote" '^1$'
kill $forwarder; wait $forwarder 2>/dev/null
call 1 once
expect "the first endpoint has gone again" '^0$'
out=$(python3 -c 'import json,sys; print(*[m["name"] for m in json.load(open(sys.argv[1]))["members"]])' "$dir/1/etc/triarch/members.json")
expect "both are in the list of the address's members" '^host1 host2$'

# An entry that etcd has lost comes back; one that the operator took out does not.
two=$(etcd_call get /triarch/masters | sed '1s/^[^ ]* [^ ]* //')
only_two() { etcd_call delete /triarch/masters && etcd_call put /triarch/masters 0 "$two"; } >/dev/null
tree 3
call 3 once
only_two
call 3 once
masters
expect "a master that etcd has lost enlists again" host3
etcd_call put "/triarch/removed/$(cat "$dir/3/etc/triarch/master.id")" 0 {} >/dev/null
only_two
call 3 once
expect "one that was removed retires" '^EOWNERDEAD: this machine is retired'
masters
expect "and stays out" 'host2 https://10.78.0.2:2380$'
cp -a "$dir/2" "$dir/copy"
cp "$dir/3/etc/triarch/master.id" "$dir/copy/etc/triarch"
out=$("$client" reset "$dir/copy" 2>&1)
expect "an old copy's reset spares the successor at its address" 'host2 .* is a different machine' '!removed'
call copy once
expect "and that copy retires" '^EOWNERDEAD: this machine is retired'

# Each listens for other routers for a while: all at once, with a lock of its own below /run.
preflight() { # NAME SED-COMMAND: the lines about etcd, with the first tree's files outside a root
	sed "s,/etc/etcd/,$dir/1/etc/etcd/,; ${2:-}" "$dir/1/etc/triarch/config.yaml" >"$dir/$1.yaml"
	unshare --mount sh -c 'mount -t tmpfs run /run && exec "$@"' - \
		"$triarch" init phase preflight --config "$dir/$1.yaml" 2>&1 | grep ExternalEtcd >"$dir/$1" &
	checks+=($!)
}
said() { out=$(cat "$dir/$1"); }
checks=()
cp "$dir/admin/pki/front-proxy-client.key" "$dir/1/etc/etcd/other.key"
preflight one_gone
preflight old s/v1.30.14/v1.36.2/
preflight other_key s/client.key/other.key/
preflight all_gone s/:2379/:2376/
wait ${checks[@]}
said one_gone
expect "preflight: one endpoint does not answer" '^.\[WARNING ExternalEtcdVersion\]: .*127.0.0.1:2377'
said old
expect "preflight: an etcd that is too old (Debian 12 has 3.4)" "$("${ETCD:-etcd}" --version | grep -q '3\.[0-4]\.' && echo 'ERROR ExternalEtcdVersion\]: etcd at https://127.0.0.1:2379 has version 3.4.*requires at least 3.5.24' || echo WARNING)"
said other_key
expect "preflight: another certificate's key" 'ERROR ExternalEtcdClientCertificates\]: failed to load .*/etc/etcd/other.key for the external etcd: .*mismatch'
said all_gone
expect "preflight: no endpoint answers" 'ERROR ExternalEtcdVersion\]: .*127.0.0.1:2377'

# Resets a copy of host2 that has an encryption key and the operator's CA, and lists it again. The copy has no VIP member list to change.
keys_after_reset() {
	local pki=$dir/copy/etc/kubernetes/pki
	rm -r "$dir/copy" && cp -a "$dir/2" "$dir/copy"
	sed -i -e '/^vip:/c keys: {encryption: {active: kaaaaaaaaaaaaaaaa}}' -e '/^kubernetesVersion:/a controlPlaneEndpoint: 10.78.0.100' \
		"$dir/copy/etc/triarch/config.yaml"
	install -D /dev/null "$pki/ring/encryption-kaaaaaaaaaaaaaaaa.key"
	cp "$etcd_pki"/ca.{crt,key} "$pki/"
	touch "$dir/copy/var/lib/triarch/generated-keys"
	RESET_FILES=1 must says '1 remaining' "$client" reset "$dir/copy"
	only_two
	find "$dir/copy" -path "$pki/*.key" -printf '%f\n' | sort | xargs
}
is "reset keeps both keys if the other master may be lost" "$(keys_after_reset)" "ca.key encryption-kaaaaaaaaaaaaaaaa.key"
spawn api openssl s_server -quiet -accept 10.78.0.1:6443 -cert "$etcd_pki/server.crt" -key "$etcd_pki/server.key"
await_port :6443
is "and deletes them if that master's API server responds" "$(keys_after_reset)" ""
stop api

(while :; do "$client" reconcile "$dir/1" once; sleep 0.1; done) >/dev/null & # host1 looks from time to time, as its service does
looking=$!
out=$("$client" reset "$dir/2" 2>&1)
expect "reset: out of both lists" '^\[reset\] removed this machine from the list of masters in the external etcd \(1 remaining\)$'
expect "reset: somebody is left" '^others are left$'
[[ $out != *warning* ]] || bad "reset of one of two" "$out"
kill $looking; wait $looking 2>/dev/null
masters
expect "reset: the other master is still there" '^host1 https://10.78.0.1:2380$'
upkeep=$(echo /triarch/upkeep/{turn,node/host2,leaves/host1} /triarch/enroll/{positions,tokens/abcdef} /triarch/leaving/00000000000000a2)
for key in $upkeep /triarch/upkeeper; do etcd_call put $key 0 x >/dev/null; done
out=$("$client" reset "$dir/1" 2>&1)
expect "reset of the last: what stays is said" 'kept the cluster.s objects in the external etcd.*etcdctl --endpoints https://127.0.0.1:2379 del /registry/ --prefix$'
expect "reset of the last: the credentials are said, too" '^\[reset\] kept the client files for the external etcd: /etc/etcd/ca.crt, /etc/etcd/client.crt, /etc/etcd/client.key'
out=$(etcd_call get /triarch/upkeeper)
expect "a key beside ours stays" ' x$'
for key in /triarch/masters /triarch/vip/members /triarch/vip/keys $upkeep; do
	out=$(etcd_call get $key)
	expect "nothing of ours stays: $key" '^0 0 none$'
done
out=$(etcd_call list)
[ "$out" = "$members" ] || bad "etcd's members changed" "$members -> $out"
expect "etcd's own member is untouched" '^[0-9]+ other https://127.0.0.1:2380 voter$'
