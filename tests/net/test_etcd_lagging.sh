#!/bin/bash
# A member of a real etcd that is cut off from the others, but not from who asks: it still has the members of before.
# Nobody is taken for gone, added or removed by its word: a join and a reset that ask it first go on to the next one.
# Real etcd of three members, each a host of its own; ETCD=PROGRAM takes another than the installed one.
# Level: long, timed
. "$(dirname "$0")/hosts.sh"
needs etcd nft openssl
isolate "$@"
build_hosts 4
etcd_pki=$dir/4/pki/etcd
ask() { on_host=4 etcd_address=10.77.0.$1 call_etcd "${@:2}"; } # I VERB...: host 4 asks host I
start_member() { # I STATE MEMBER...
	on_host=$1 etcd_pki=$dir/$1/pki/etcd start_etcd host$1 10.77.0.$1 --strict-reconfig-check=false \
		--initial-cluster-state $2 $(initial_cluster host https://10.77.0. "${@:3}")
}
cut_off() { # I: its peers; those who ask it are heard
	in_ns "$1" nft -f - <<-'END'
		table inet cut {
			chain in { type filter hook input priority 0; tcp dport 2380 drop; tcp sport 2380 drop; }
			chain out { type filter hook output priority 0; tcp dport 2380 drop; tcp sport 2380 drop; }
		}
	END
}

for i in 1 2 3 4; do etcd_tree "$dir/$i" host$i 10.77.0.$i; done
for i in 1 2 3; do start_member $i new 1 2 3; done
on_host=1 await_etcd
cut_off 1
for i in 2 3; do on_host=$i await_etcd; done

# ---- a join, whose journal names the one that is cut off first ----
master_config host4 10.77.0.4 'address: 10.77.0.100/24, interface: eth0' 'etcd: { local: { imageTag: 3.3.10-0 } }' >"$dir/4/etc/triarch/config.yaml"
join() { # STEP: the last line
	out=$(in_ns 4 "$client" join "$dir/4" 10.77.0.4 "$1" https://10.77.0.{1,2,3}:2379 2>&1 | tail -n 1)
}
join add
expect "join: an etcd older than all of the cluster's is not even added" \
	"^EPROTONOSUPPORT: the cluster runs etcd 3\.[0-9.]+, but this machine would run 3.3.10-0 \(registry.k8s.io/etcd\)"
ask 2 list
expect "and left nothing" '!10.77.0.4'
sed -i '/^etcd:/d' "$dir/4/etc/triarch/config.yaml"

# The machine enrolled with plain VRRP, and `adopt --finish` has switched the cluster since.
sed -i.lease 's/interface: eth0/&, transport: ip, election: priority/' "$dir/4/etc/triarch/config.yaml"
ask 2 put /triarch/vip/members 0 '{}'
for step in etcd-add agent; do
	out=$(in_ns 4 "$client" join "$dir/4" 10.77.0.4 $step https://10.77.0.2:2379 2>&1)
	expect "join: $step refuses plain VRRP beside the lease" '^ESTALE: .*plain VRRP'
done
ask 2 list
expect "and adds no member" '!10.77.0.4'
ask 2 delete /triarch/vip/members
mv "$dir/4/etc/triarch/config.yaml"{.lease,}

join add
expect "join: host4 is added by those who can" '^(.*,)?host4=https://10.77.0.4:2380'
ask 1 list-local
expect "the one that is cut off knows nothing of it" '!10.77.0.4'
ask 1 list
expect "and does not answer for the cluster" '^EAGAIN: etcd '
ask 2 list
expect "another does" ' https://10.77.0.4:2380 learner$'
id=$(awk '/10.77.0.4/ { print $1 }' <<<"$out")

start_member 4 existing 1 2 3 4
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
members_json 4 host 10.77.0. 4 >"$dir/4/etc/triarch/members.json"
out=$(in_ns 4 "$client" reset "$dir/4" 2>&1)
expect "reset: out, though the first that is asked never knew it" '^\[reset\] removed etcd member host4 \(3 remaining\)$'
ask 2 list
expect "as the others say, too" '!10.77.0.4'

# ---- back again: its first answer for the cluster has what happened meanwhile ----
ask 2 add-learner https://10.77.0.5:2380
expect "one more is added" '^added '
in_ns 1 nft delete table inet cut
wait_for 60 ask 1 list
expect "host1 is back: what it lists is what there is" ' https://10.77.0.5:2380 learner$'
