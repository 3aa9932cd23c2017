#!/bin/bash
# No copy of a master's disk can remove that master from a real etcd. Host 3 has the copies of n2.
# Level: ci, untimed
# shellcheck source=tests/net/agents.sh
. "$(dirname "$0")/agents.sh"
needs ip etcd openssl python3 setpriv
isolate "$@"
build_hosts 3
copy=$dir/copy

members() { on_host=1 etcd_pki=$dir/a1/pki/etcd etcd_call list; }
reconcile() { in_ns "$1" "$triarch" reconcile --root "$2"; } # HOST ROOT
copy_disk() { rm -rf "$copy" && cp -a "$dir/a2" "$copy"; }

expect_spared() { # WHAT HOST REGEX...
	run in_ns "$2" "$client" reset "$copy"
	expect "$1" 'The cluster was not changed' '!removed' "${@:3}"
	check "n2 is still a member" says n2 members
}

repair_setting() { sed -n "s/^$1=//p" "$here/../../packaging/systemd/triarch-repair.service.in"; } # NAME

# Runs the copy's automatic repair with the capabilities of its service.
repair_copy() {
	local capabilities d
	capabilities=$(repair_setting CapabilityBoundingSet | sed 's/ *CAP_/,+/g')
	overlay_etc
	for d in /etc/{kubernetes,triarch} /var/lib; do mkdir_tmpfs "$d"; done
	must cp -a "$copy/etc/triarch" /etc
	in_ns 3 setpriv --inh-caps -all --bounding-set "-all${capabilities,,}" "$triarch" master repair --automatic
}

reset_copy() { # CAPABILITY: after repair_copy has installed the copy's files. There is no terminal to confirm
	in_ns 3 setpriv --inh-caps -all --bounding-set "$1" "$triarch" reset </dev/null
}

for i in 1 2; do
	etcd_tree "$dir/a$i" n$i 10.77.0.$i
	master_config n$i 10.77.0.$i 'address: 10.77.0.100/24, interface: eth0' >"$dir/a$i/etc/triarch/config.yaml"
	on_host=$i etcd_pki=$dir/a$i/pki/etcd start_etcd n$i 10.77.0.$i --strict-reconfig-check=false "$(initial_cluster n https://10.77.0. 1 2)"
done
mkdir -p "$dir/a2/etc/triarch/pki"
touch "$dir/a2/etc/triarch/pki/enroll.key" # shows that triarch has set up the machine
cat >"$dir/a2/etc/kubernetes/manifests/etcd.yaml" <<END
spec:
  containers:
  - command:
    - etcd
    - --name=n2
    - --initial-advertise-peer-urls=https://10.77.0.2:2380
    - $(initial_cluster n https://10.77.0. 1 2)
    - --trusted-ca-file=/etc/kubernetes/pki/etcd/ca.crt
END
eventually "n2 stores its member's ID" reconcile 2 "$dir/a2"

copy_disk
expect_spared "a clone with another address" 3 'no longer has its node IP 10.77.0.2' 'Only if .* triarch master remove n2'
sed -i 's/10.77.0.2/10.77.0.3/; s/n2/n3/' "$copy/etc/triarch/config.yaml"
expect_spared "with an adapted configuration" 3 'node IP 10.77.0.2'
echo '{' >"$copy/etc/triarch/config.yaml"
printf 'spec:\n  containers:\n  - command: [kube-apiserver, "--etcd-servers=https://127.0.0.1:2379"]\n' >"$copy/etc/kubernetes/manifests/kube-apiserver.yaml"
expect_spared "with a damaged configuration" 3 'node IP 10.77.0.2'

copy_disk
must ip -n h3 address add 10.77.0.2/32 dev eth0
expect_spared "a clone with the same address" 3 'another machine also has the node IP'
check "its repair service detects that too" says 'another machine also has the node IP' repair_copy
check "and may open the socket for ARP" says AF_PACKET repair_setting RestrictAddressFamilies
check "so may the service that retires a master" grep -q '^RestrictAddressFamilies=.*AF_PACKET' "$here/../../packaging/systemd/triarch-retire.service.in"
check "without CAP_NET_RAW, reset warns before it asks" says 'warning: failed to check whether a clone.*not permitted' reset_copy -net_raw
check "with it, reset refuses" says 'another machine also has the node IP' reset_copy +net_raw
must ip -n h3 address del 10.77.0.2/32 dev eth0

echo 00000000000000aa >"$copy/etc/triarch/master.id"
expect_spared "a predecessor with the same name and address" 2 'n2 at .* is a different machine'

# The kernel now answers ARP for a small subnet.
must ip -n h3 route add local 10.77.0.0/28 dev lo
must ip -n h3 route add throw 10.77.0.7 table local # a proxy does not answer for the broadcast address of a /29
check "the real master leaves, also beside an ARP proxy" says 'removed etcd member n2' in_ns 2 "$client" reset "$dir/a2"
