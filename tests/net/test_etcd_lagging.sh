#!/bin/bash
# A member of a real etcd that is cut off from the others, but not from who asks: it still has the members of before.
# Nobody is taken for gone, added or removed by its word: a join and a reset that ask it first go on to the next one.
# Real etcd of three members, each a host of its own; ETCD=PROGRAM takes another than the installed one.
# Level: ci, timed
set -u
. "$(dirname "$0")/hosts.sh"
needs etcd nft openssl
own_namespaces "$@"
build_hosts 4 || exit 1
trap remove_hosts EXIT
client=$BUILD/tests/etcdclient
etcd=${ETCD:-etcd}
failed=0 out=
ok() { printf 'ok      %-62s %s\n' "$1" "${2:-}"; }
expect() { # WHAT PATTERN; what is looked at is in out
	if grep -Eq -- "$2" <<<"$out"; then ok "$1" "${out//$'\n'/ | }"; else printf 'FAILED  %s: wanted %s, got: %s\n' "$1" "$2" "$out"; failed=1; fi
}
ask() { # I VERB...: host 4 asks host I
	local i=$1 pki=$dir/4/pki/etcd
	shift
	out=$(in_ns 4 "$client" "https://10.77.0.$i:2379" "$pki/ca.crt" "$pki/healthcheck-client.crt" "$pki/healthcheck-client.key" "$@")
}
tree() { # I
	mkdir -p "$dir/$1/pki/etcd" "$dir/$1/etc/kubernetes/manifests" "$dir/$1/etc/triarch" "$dir/$1/var/lib/triarch"
	[ "$1" = 1 ] || cp "$dir/1/pki/etcd/"ca.* "$dir/$1/pki/etcd/"
	"$client" certs "$dir/$1" "host$1" "10.77.0.$1" || exit 1
	ln -s ../../pki "$dir/$1/etc/kubernetes/pki"
}
all=host1=https://10.77.0.1:2380,host2=https://10.77.0.2:2380,host3=https://10.77.0.3:2380
start_etcd() { # I
	local pki=$dir/$1/pki/etcd
	in_ns "$1" "$etcd" --name "host$1" --data-dir "$dir/data$1" --initial-cluster $all \
		--listen-client-urls "https://10.77.0.$1:2379" --advertise-client-urls "https://10.77.0.$1:2379" \
		--listen-peer-urls "https://10.77.0.$1:2380" --initial-advertise-peer-urls "https://10.77.0.$1:2380" \
		--cert-file "$pki/server.crt" --key-file "$pki/server.key" --trusted-ca-file "$pki/ca.crt" --client-cert-auth \
		--peer-cert-file "$pki/peer.crt" --peer-key-file "$pki/peer.key" --peer-trusted-ca-file "$pki/ca.crt" \
		--peer-client-cert-auth --strict-reconfig-check=false >"$dir/etcd$1.log" 2>&1 &
}
cut_off() { # I: its peers; those who ask it are heard
	in_ns "$1" nft -f - <<-'END'
		table inet cut {
			chain in { type filter hook input priority 0; tcp dport 2380 drop; tcp sport 2380 drop; }
			chain out { type filter hook output priority 0; tcp dport 2380 drop; tcp sport 2380 drop; }
		}
	END
}

for i in 1 2 3 4; do tree $i; done
for i in 1 2 3; do start_etcd $i; done
listed() { ask "$1" list; }
wait_for 60 listed 1 || { tail -n 5 "$dir/etcd1.log"; exit 1; }
cut_off 1
both_listed() { listed 2 && listed 3; }
wait_for 60 both_listed || exit 1

# ---- a join, whose journal names the one that is cut off first ----
cat >"$dir/4/etc/triarch/config.yaml" <<-END
	apiVersion: triarch.dev/v1alpha1
	kind: AgentConfiguration
	nodeName: host4
	vip: { address: 10.77.0.100/24, interface: eth0 }
	---
	apiVersion: kubeadm.k8s.io/v1beta4
	kind: ClusterConfiguration
	etcd: { local: { imageTag: 3.3.10-0 } }
	---
	apiVersion: kubeadm.k8s.io/v1beta4
	kind: InitConfiguration
	localAPIEndpoint: { advertiseAddress: 10.77.0.4 }
END
join() { # STEP: the last line
	out=$(in_ns 4 "$client" join "$dir/4" 10.77.0.4 "$1" https://10.77.0.{1,2,3}:2379 2>&1 | tail -n 1)
}
join add
expect "join: an etcd older than all of the cluster's is not even added" \
	"^EPROTONOSUPPORT: the cluster runs etcd 3\.[0-9.]+, but this machine would run 3.3.10-0 \(registry.k8s.io/etcd\)"
ask 2 list
[[ $out != *10.77.0.4* ]] && ok "and left nothing" || { expect "host4 is a member" '^$'; }
sed -i '/^etcd:/d' "$dir/4/etc/triarch/config.yaml"

# The machine enrolled with plain VRRP, and `adopt --finish` has switched the cluster since.
sed -i.lease 's/interface: eth0/&, transport: ip, election: priority/' "$dir/4/etc/triarch/config.yaml"
ask 2 put /triarch/vip/members 0 '{}'
for step in etcd-add agent; do
	out=$(in_ns 4 "$client" join "$dir/4" 10.77.0.4 $step https://10.77.0.2:2379 2>&1)
	expect "join: $step refuses plain VRRP beside the lease" '^ESTALE: .*plain VRRP'
done
ask 2 list
[[ $out != *10.77.0.4* ]] && ok "and adds no member" || { expect "host4 is a member" '^$'; }
ask 2 delete /triarch/vip/members
mv "$dir/4/etc/triarch/config.yaml"{.lease,}

join add
expect "join: host4 is added by those who can" '^(.*,)?host4=https://10.77.0.4:2380'
ask 1 list-local
[[ $out != *10.77.0.4* ]] && ok "the one that is cut off knows nothing of it" || { expect "host1 is not cut off" '^$'; }
ask 1 list
expect "and does not answer for the cluster" '^EAGAIN: etcd '
ask 2 list
expect "another does" ' https://10.77.0.4:2380 learner$'
id=$(awk '/10.77.0.4/ { print $1 }' <<<"$out")

in_ns 4 "$etcd" --name host4 --data-dir "$dir/data4" --initial-cluster "$all,host4=https://10.77.0.4:2380" --initial-cluster-state existing \
	--listen-client-urls https://10.77.0.4:2379,https://127.0.0.1:2379 --advertise-client-urls https://10.77.0.4:2379 \
	--listen-peer-urls https://10.77.0.4:2380 --initial-advertise-peer-urls https://10.77.0.4:2380 \
	--cert-file "$dir/4/pki/etcd/server.crt" --key-file "$dir/4/pki/etcd/server.key" --trusted-ca-file "$dir/4/pki/etcd/ca.crt" \
	--client-cert-auth --peer-cert-file "$dir/4/pki/etcd/peer.crt" --peer-key-file "$dir/4/pki/etcd/peer.key" \
	--peer-trusted-ca-file "$dir/4/pki/etcd/ca.crt" --peer-client-cert-auth >"$dir/etcd4.log" 2>&1 &
join started
expect "join: that it has started is not asked of who does not know it" '^done$'
join promote
expect "join: it becomes a voter" '^done$'
ask 2 list
expect "as the others say, too" "^$id host4 https://10.77.0.4:2380 voter\$"

# ---- a reset, whose manifest, as kubeadm's upgrade leaves it, names only its own machine ----
cat >"$dir/4/etc/kubernetes/manifests/etcd.yaml" <<-END
	apiVersion: v1
	kind: Pod
	spec:
	  containers:
	  - command:
	    - etcd
	    - --name=host4
	    - --initial-advertise-peer-urls=https://10.77.0.4:2380
	    - --initial-cluster=host4=https://10.77.0.4:2380
	    - --trusted-ca-file=/etc/kubernetes/pki/etcd/ca.crt
END
python3 - >"$dir/4/etc/triarch/members.json" <<-'END'
	import json
	print(json.dumps({"gen": 4, "members": [{"id": f"{i:016x}", "name": f"host{i}", "address": f"10.77.0.{i}", "witness": False} for i in (1, 2, 3, 4)]}))
END
out=$(in_ns 4 "$client" reset "$dir/4" 2>&1)
expect "reset: out, though the first that is asked never knew it" '^\[reset\] removed etcd member host4 \(3 remaining\)$'
ask 2 list
[[ $out != *10.77.0.4* ]] && ok "as the others say, too" || { expect "host4 is still a member" '^$'; }

# ---- back again: its first answer for the cluster has what happened meanwhile ----
ask 2 add-learner https://10.77.0.5:2380
expect "one more is added" '^added '
in_ns 1 nft delete table inet cut
wait_for 60 listed 1
expect "host1 is back: what it lists is what there is" ' https://10.77.0.5:2380 learner$'
exit $failed
