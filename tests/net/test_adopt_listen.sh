#!/bin/bash
# adopt compares keepalived.conf with what the real keepalived sends, on this machine and on another one.
# Level: long, untimed
. "$(dirname "$0")/master.sh"
needs keepalived
isolate "$@"

write_conf() { # FILE INTERFACE PASSWORD IPV6_VRID
	printf '%s\n' 'vrrp_instance four {' "interface $2" 'virtual_router_id 51' 'advert_int 1' 'authentication {' 'auth_type PASS' "auth_pass $3" '}' \
		'virtual_ipaddress {' 10.9.0.100/24 '}' '}' \
		'vrrp_instance six {' "interface $2" "virtual_router_id $4" 'version 3' 'advert_int 0.5' 'virtual_ipaddress {' fd00::100/64 '}' '}' >"$1"
}

has_both_vips() { [ "$(ip -o address show dev "$1" | grep -Ec '10.9.0.100|fd00::100')" = 2 ]; } # INTERFACE

start_keepalived() { # INTERFACE
	write_conf "$dir/running.conf" "$1" hunter2 52
	spawn keepalived keepalived -nlP -f "$dir/running.conf" -p "$dir/k.pid" -r "$dir/kv.pid"
	must wait_for 60 has_both_vips "$1"
}

adopt_with() { # PASSWORD IPV6_VRID
	write_conf "$dir/adopted.conf" eth0 "$@"
	invoke adopt --dry-run --kubeadm-config "$dir/config.yaml" --keepalived-conf "$dir/adopted.conf" --ignore-preflight-errors TimeSync
}

install_master
rm -r /etc/triarch/*
sed -i s/10.9.0.1:6443/10.9.0.100:6443/ "$dir/config.yaml"
must ip address add fd00::1/64 dev eth0 nodad
must ip address add 10.9.0.2/24 dev eth0-peer

start_keepalived eth0-peer
adopt_with hunter3 52
expect "a backup finds another password, and accepts the IPv6 router" '^status 2' '!hunter' '!VRID 52' \
	'ERROR Keepalived-Advertisement.*adopted.conf:1: .* of 10.9.0.2 for VRID 51 .authentication'
signal=TERM stop keepalived

start_keepalived eth0
adopt_with hunter2 53
expect "the holder accepts its own keepalived, and silence is no error" '!Keepalived-Advertisement' '!VRID 51' 'no router advertises VRID 53'
expect "nor is a VIP on this machine" '!VIPAvailable'
signal=TERM stop keepalived

must ip netns add other
must ip link set eth0-peer netns other up
must ip -n other address add 10.9.0.100/24 dev eth0-peer
adopt_with hunter2 52
expect "a host that holds the VIP without VRRP, as kube-vip does, is an error" '^status 2' 'ERROR VIPAvailable.* 10.9.0.100, .*two holders' \
	'!VIPAvailable.*fd00::100'
