#!/bin/bash
# Claim S5 with real agents, root services and etcds: two of three masters are given up, and come back together. Then a master
# is removed. This test stands in for systemd and the kubelet. OLD_TRIARCH: the program of the lost machines' agents.
# In the last part, one of three masters starts with an empty etcd.
# Level: ci, timed
set -u
. "$(dirname "$0")/hosts.sh"
needs ip etcd openssl python3
own_namespaces "$@"
trap remove_hosts EXIT
build_hosts 3 || exit 1
. "$(dirname "$0")/agents.sh"
client=$BUILD/tests/etcdclient
failed=0 out=
declare -A etcd=() service=()

must() { # WHAT COMMAND...: soon
	if wait_for 60 "${@:2}"; then ok "$1"; else bad "$1" "$out"; tail -n 12 "$dir"/a?/{log,service,etcd}; exit 1; fi
}
says() { out=$("${@:2}" 2>&1); [[ $out =~ $1 ]]; } # PATTERN COMMAND...
own() { echo "$dir/a$1/etc/triarch/$2"; }
call() { in_ns $1 "$client" reconcile "$dir/a$1" $2; }
reconcile() { in_ns $1 "$triarch" reconcile --root "$dir/a$1" "${@:2}"; }
kv() { in_ns $1 "$client" https://127.0.0.1:2379 "$dir/a$1"/pki/etcd/{ca.crt,healthcheck-client.{crt,key}} "${@:2}"; }
lost_are() { out=$(grep -o '[0-9]", "knows' "$(own $1 gone.json)" | cut -c1 | xargs); [ -e "$(own $1 gone.json)" ] && [ "$out" = "$2" ]; }
lists() { field_is $1 '" ".join(m["name"] for m in s["members"])' "$2"; }
retired() { [ -e "$(own $1 retired.json)" ]; }

install_host() { # I
	local root=$dir/a$1
	rm -rf "$root"
	mkdir -p "$root"/{etc/{triarch,kubernetes/manifests},pki/etcd}
	[ $1 = 1 ] || cp "$dir/a1/pki/etcd/"ca.* "$root/pki/etcd/"
	"$client" certs "$root" n$1 10.77.0.$1 || exit 1
	ln -s "$root/pki" "$root/etc/kubernetes/pki"
	for pod in etcd kube-apiserver mine; do echo $pod >"$root/etc/kubernetes/manifests/$pod.yaml"; done
	cp -p "$dir/vip.key" "$(own $1 vip.key)"
	cat >"$(own $1 config.yaml)" <<-END
		apiVersion: triarch.dev/v1alpha1
		kind: AgentConfiguration
		nodeName: n$1
		vip: { address: 10.77.0.100/24, interface: eth0, advertisementInterval: 300ms }
		socket: $root/agent.sock
		stateDir: $root/state
		---
		apiVersion: kubeadm.k8s.io/v1beta4
		kind: ClusterConfiguration
		---
		apiVersion: kubeadm.k8s.io/v1beta4
		kind: InitConfiguration
		localAPIEndpoint: { advertiseAddress: 10.77.0.$1 }
	END
}
start_etcd() { # I STATE MEMBER...
	local i list= pki=$dir/a$1/pki/etcd url=https://10.77.0.$1
	for i in "${@:3}"; do list+=${list:+,}n$i=https://10.77.0.$i:2380; done
	ip netns exec h$1 etcd --name n$1 --data-dir "$dir/a$1/data" --initial-cluster $list --initial-cluster-state $2 \
		--listen-client-urls $url:2379,https://127.0.0.1:2379 --advertise-client-urls $url:2379 \
		--listen-peer-urls $url:2380 --initial-advertise-peer-urls $url:2380 --strict-reconfig-check=false \
		--cert-file "$pki/server.crt" --key-file "$pki/server.key" --trusted-ca-file "$pki/ca.crt" --client-cert-auth \
		--peer-cert-file "$pki/peer.crt" --peer-key-file "$pki/peer.key" --peer-trusted-ca-file "$pki/ca.crt" \
		--heartbeat-interval 50 --election-timeout 500 >"$dir/a$1/etcd" 2>&1 &
	etcd[$1]=$!
	disown
}
start_agent() { # I [PROGRAM]: a cluster's agent has its files in /etc
	ip netns exec h$1 sh -c 'mount --bind "$0/etc" /etc && exec "$1" agent' "$dir/a$1" "${2:-$triarch}" 2>>"$dir/a$1/log" &
	agent[$1]=$!
	disown
}
start_service() { # I
	ip netns exec h$1 "$triarch" reconcile --follow --root "$dir/a$1" >>"$dir/a$1/service" 2>&1 &
	service[$1]=$!
	disown
}
end() { local pid; for pid; do kill -KILL $pid; wait_for 20 gone $pid; done; }

make_key "$dir/vip.key"
members=$(for i in $hosts; do printf '{"id": "%016d", "name": "n%d", "address": "10.77.0.%d", "witness": false},' $i $i $i; done)
install_master() { install_host $1; echo "{\"gen\": 3, \"members\": [${members%,}]}" >"$(own $1 members.json)"; }
for i in $hosts; do install_master $i; done
for i in $hosts; do start_etcd $i new $hosts; start_agent $i; done
must "three masters" says '^0$' call 1 once
must "one owner" one_owner
must "a master does not retire for the asking" says 'has not been removed from the cluster, by a recovery or otherwise' reconcile 2 --retire

stop_agent 2
stop_agent 3
end ${etcd[@]}
rm -r "$dir/a1/data"
must "n1 gives the others up" says '^0$' call 1 recover
must "its agent follows, and owns" eval 'lists 1 n1 && owner_is 1'

# n1's etcd is not there yet: the agents alone must see to the address.
boot_together() {
	local i
	for i in 2 3; do ! runs $i || stop_agent $i; rm -r "$dir/a$i/state"; : >"$dir/a$i/log"; done
	for i in 2 3; do start_agent $i "${OLD_TRIARCH:-}"; done
}
never_owned() { boot_together; wait_for 60 eval 'lists 2 n1 && lists 3 n1' && ! grep -e '-> active' "$dir"/a[23]/log; }
never_owned && ok "two lost machines boot together: neither ever owns" || bad "two lost machines boot together" "$(owners)"
ip -n h0 link set port1 nomaster
boot_together
must "cut off from n1, they have an owner of their own" says '^1 [23] $' owners
ip -n h0 link set port1 master br0
must "which ends when they hear n1" eval 'lists 2 n1 && lists 3 n1 && owner_is 1'

for i in 2 3; do start_etcd $i existing $hosts; done
must "their etcds are a quorum" says n3 kv 2 list
must "a list alone retires nobody" eval 'reconcile 2 >/dev/null && ! retired 2'
start_etcd 1 new 1
must "n1's etcd runs" says n1 kv 1 list
start_service 1
must "and gets the lost machines" says knows kv 1 get /triarch/vip/gone
must "the key stays for them" says 'EBUSY: .*master remove n2 --old-machine-destroyed' call 1 rotate

# n2 is wiped, and a new master joins at its address.
stop_agent 2
stop_agent 3
end ${etcd[2]}
install_host 2
must "a learner" says 'added ([0-9]+)' kv 1 add-learner https://10.77.0.2:2380
id=${BASH_REMATCH[1]}
start_etcd 2 existing 1 2
must "is promoted" eval 'kv 1 promote $id >/dev/null || says EALREADY kv 1 promote $id'
must "and fetches the list" says '0$' call 2 fetch
start_agent 2
start_service 2
must "it is listed, not retired" eval 'lists 2 "n1 n2" && ! retired 2'
must "both masters know that n3 alone is lost" eval 'lost_are 1 3 && lost_are 2 3'
stop_agent 1
rm -r "$dir/a3/state"
start_agent 3 "${OLD_TRIARCH:-}"
must "the new n2 tells n3, which knows the old one" lists 3 "n1 n2"
start_agent 1

start_service 3
must "n3 finds itself in the others' etcd" grep -qs 'retired: the cluster was recovered without it' "$dir/a3/service"
mv "$dir/a3/etc/kubernetes/manifests/"{etcd.yaml,.etcd.yaml.restarting} || exit 1 # as an interrupted rollout leaves it
must "it does not confirm while its etcd runs" says 'port 2380 is still in use' reconcile 3 --retire
must "its manifests are set aside" says '^manifests/mine.yaml:mine.retired/etcd.yaml:etcd.retired/kube-apiserver.yaml:kube-apiserver$' \
	env -C "$dir/a3/etc/kubernetes" sh -c 'grep . manifests/* retired/*'
must "the key is still the old one" cmp -s "$dir/vip.key" "$(own 1 vip.key)"
end ${etcd[3]}
must "then it confirms" says 'all control plane components on this machine are stopped' reconcile 3 --retire
must "nobody is lost any more" says '"oldKey": 0, "machines": \[\]' cat "$(own 2 gone.json)"
must "both masters have the next key" says '^send 2.send 2$' cut -d' ' -f1,2 "$(own 1 vip.key)" "$(own 2 vip.key)"
stop_agent 3
rm -r "$dir/a3/state"
start_agent 3
must "n3 stays retired, and says so" says 'retired: .*triarch reset' ctl 3 status
must "init is refused there" says 'is retired' in_ns 3 "$triarch" init --root "$dir/a3" --config "$(own 3 config.yaml)"
must "and a recovery" says 'EPERM: .*is retired' call 3 recover
end ${service[3]}
must "reset ends that" eval '"$triarch" reset --force --root "$dir/a3" >/dev/null 2>&1; ! retired 3'

# The steps of `master remove`.
mark=/triarch/removed/$(printf %016x $id)
must "n2 is marked" eval 'kv 1 put $mark 0 {} >/dev/null'
must "and taken out of the list" says '1$' call 2 leave
must "it does not return, nor retire while etcd counts it" eval 'reconcile 2 >/dev/null && lists 1 n1 && lists 2 n1 && ! retired 2'
must "etcd removes it" says ENOENT kv 1 remove $id
must "it learns that from n1" grep -qs 'retired: it was removed' "$dir/a2/service"
must "n1 goes on" eval 'owner_is 1 && ! retired 1'

# Two recoveries that know nothing of each other. n3's is the later one, as it is repeated.
end ${agent[@]} ${service[1]} ${service[2]} ${etcd[1]} ${etcd[2]} 2>/dev/null
for i in 2 3; do install_master $i; done
for i in 2 3 3; do call $i recover >/dev/null; done
for i in 2 3; do start_etcd $i new $i; start_agent $i; done
must "of two recovered machines the later one has the address" eval 'lists 2 n3 && owner_is 3'
must "and goes on" eval 'reconcile 3 >/dev/null 2>&1'
must "the other retires" says 'is retired' reconcile 2

# n1 loses its data, and its etcd creates a new cluster.
on() { in_ns $1 sh -c 'mount --bind "$0/etc" /etc && mount -t tmpfs run /run && exec "$@"' "$dir/a$1" "$triarch" "${@:2}"; } # I ARGUMENT...
prints() { if says "${@:2}"; then ok "$1"; else bad "$1" "$out"; fi; } # WHAT PATTERN COMMAND...: at the first attempt
end ${agent[2]} ${agent[3]} ${etcd[2]} ${etcd[3]}
for i in $hosts; do
	install_master $i
	cp "$dir/a$i/pki/"{etcd/,}ca.crt # recover looks for the cluster CA
	cat >"$dir/a$i/etc/kubernetes/manifests/etcd.yaml" <<-END
		{ apiVersion: v1, kind: Pod, spec: { containers: [{ command: [etcd, --name=n$i, --data-dir=$dir/a$i/data,
		  "--initial-advertise-peer-urls=https://10.77.0.$i:2380", --trusted-ca-file=/etc/kubernetes/pki/etcd/ca.crt],
		  volumeMounts: [{ name: data, mountPath: $dir }] }], volumes: [{ name: data, hostPath: { path: $dir } }] } }
	END
done
for i in $hosts; do start_etcd $i new $hosts; done
must "three masters again" says '^0$' call 1 once
end ${etcd[1]}
rm -r "$dir/a1/data"
start_etcd 1 new 1
start_agent 1
must "n1's empty etcd has a quorum" says n1 kv 1 list
must "and so have the others" says n3 kv 2 list
must "n1's agent runs" lists 1 "n1 n2 n3"
before=$(cat "$dir"/a1/etc/triarch/{members.json,master.id,vip.key})
for verb in once leave rotate; do
	prints "n1 refuses to reconcile: $verb" 'ENOLINK: etcd on n1 lists only 1 of the 3 masters' call 1 $verb
done
for key in members keys; do prints "the empty etcd gets no VIP $key" '^0 0' kv 1 get /triarch/vip/$key; done
prints "n1's files are unchanged" '^$' cmp <(echo "$before") <(cat "$dir"/a1/etc/triarch/{members.json,master.id,vip.key})
must "status suspects n1" says "n2, n3: unknown to this master's etcd.*Do not reset" on 1 status --socket "$dir/a1/agent.sock"
[[ $out != *'triarch reset'* ]] || bad "status advises a reset" "$out"
for words in list 'remove n2 --dry-run' 'replace n2'; do
	must "so does master $words" says 'empty or old data. Do not reset' on 1 master $words
done
# Without --lost, no recovery can begin.
must "recover finds the others' quorum" says 'is not lost: its etcd has a quorum without this master' on 1 recover
kv 1 put /registry/namespaces/default 0 new >/dev/null
prints "recover rejects the new database" 'unusable.*lists only 1 of the 3 masters' on 1 recover --check
must "also as a --disk" says 'contains no keys of this cluster' on 1 recover --check --disk "$dir/a1/data"
must "--from overrides that" says 'namespaces 1' on 1 recover --check --from "$dir/a1/data"
must "n2 does not retire" eval 'reconcile 2 >/dev/null && ! retired 2'
for i in {1..60}; do kv 1 put /filler/$i 0 x; done >/dev/null
must "n2 counts n1 as down, despite its higher Raft index" says 'n1: the member follows a different leader.*2 of 3 up' on 2 master list
install_host 4
prints "a join skips n1's etcd" 'n2=https://10.77.0.2:2380' in_ns 3 "$client" join "$dir/a4" 10.77.0.4 add https://10.77.0.{1,2,3}:2379
sed -i 's/advertiseAddress: 10.77.0.1/advertiseAddress: 10.77.0.9/' "$(own 1 config.yaml)"
prints "recover is refused after an address change" 'no longer has its node IP 10.77.0.9' on 1 recover
# The reset waits until n1 and n2 have confirmed the next member list.
for i in 1 2; do
	kv 2 delete /triarch/vip/seen/000000000000000$i
	kv 2 put /triarch/vip/seen/000000000000000$i 0 '{"generation": 4, "keys": 0}'
done >/dev/null
prints "reset does not believe n1 that n3 has left" 'removed etcd member n3' in_ns 3 "$client" reset "$dir/a3"
must "and n2 has really removed it" grep -q 'removed member' "$dir/a2/etcd"
exit $failed
