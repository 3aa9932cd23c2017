#!/bin/bash
# Service addresses with 16 addresses in the pool, on the cluster of tests/net/pool.sh. keepalived then holds the same
# addresses, with one VRRP instance for each and the same kube-proxy rules. Prints "name median unit".
#
#   TRIALS   repetitions of each event (default: 5)
#   RETRIES  see `repeat` (default: 5)
. "$(dirname "$0")/../net/pool.sh"
needs nft iptables curl systemd-sysusers keepalived
isolate "$@"
address=10.77.0.200
cpu_seconds=20
declare -A keepalived=()

report() { printf '%-58s %8s %s\n' "$1" "$(median "${@:3}")" "$2 (largest: $(printf '%s\n' "${@:3}" | sort -n | tail -n 1))"; }
# A trial in which this machine stood still for 20 ms says nothing, and is repeated up to RETRIES times.
repeat() { # NAME UNIT FUNCTION: the function sets `result`, and may set `stood_still`
	local results=() trial stood_still
	for trial in $(seq "${TRIALS:-5}"); do
		for _ in $(seq 0 "${RETRIES:-5}"); do
			stood_still=0
			"$3"
			[ "$stood_still" -ge 20 ] || break
		done
		results+=("$result")
	done
	report "$1" "$2" "${results[@]}"
}

# ---- what is measured ----

# Sums the run time of all threads of some processes and of their children, in nanoseconds.
run_time() { # PID...
	local pid
	for pid in "$@" $(pgrep -P "$(IFS=,; echo "$*")"); do cat /proc/"$pid"/task/*/schedstat; done | awk '{ sum += $1 } END { printf "%.0f", sum }'
}
cpu() { # NAME FUNCTION: the function prints the processes of a master
	local i before=() results=()
	# shellcheck disable=SC2046
	for i in 1 2 3; do before[i]=$(run_time $("$2" "$i")); done
	sleep $cpu_seconds
	# shellcheck disable=SC2046
	for i in 1 2 3; do results+=("$(awk -v ns=$(($(run_time $("$2" "$i")) - before[i])) -v s=$cpu_seconds 'BEGIN { printf "%.2f", ns / s / 1e7 }')"); done
	report "$1" "% of a core" "${results[@]}"
}

measure_gap() { # FROM_NS SECONDS: the longest gap that begins in that time
	local until
	pause "$2"
	until=$(now_ns)
	result=$(python3 "$gap_program" "$dir/probe" "$1" "$until" | cut -d' ' -f1)
	stood_still=$(awk -v from=$(($1 / 1000000)) -v to=$((until / 1000000)) '$3 == "machine" && $2 > from && $1 < to { sum += $2 - $1 }
		END { printf "%.0f", sum }' "$stalls")
}

# The owner loses its link, its processes and its addresses at once.
power_loss() {
	local owner from
	must wait_for 20 one_owner $address
	owner=$(owner_of $address) from=$(now_ns)
	ip -n h0 link set "port$owner" down
	"$stop" "$owner" KILL
	ip -n "h$owner" addr flush dev eth0 to 10.77.0.192/26
	measure_gap "$from" 0.5
	ip -n h0 link set "port$owner" up
	rejoin "$owner"
}
planned_move() {
	local owner from
	must wait_for 20 one_owner $address
	owner=$(owner_of $address) from=$(now_ns)
	"$stop" "$owner" TERM &
	measure_gap "$from" 0.3
	wait $!
	rejoin "$owner"
}
two_owners() {
	local owner
	must wait_for 20 one_owner $address
	owner=$(owner_of $address)
	observe $address 1 2 3
	partition "$owner"
	sleep 2
	observed
	result=$two
	reconnect "$owner"
	sleep 1
}
rejoin() { # I
	"$start" "$1"
	sleep 2
}

# From the request that creates the Service to the first answer. curl starts faster than kubectl.
first_answer() {
	local name=new-$trial ip=10.77.0.$((200 + trial)) from
	slice_yaml "$name" 8080 10.244.2.2@2 | apply
	sleep 2 # kube-proxy writes its rules at most once a second
	rm -f "$dir/first"
	ip netns exec h4 chrt --rr 1 python3 "$client_program" probe "$ip" 80 "$dir/first" &
	must wait_for 10 test -e "$dir/first"
	from=$(now_ns)
	service_yaml "$name" "externalTrafficPolicy: $policy, loadBalancerIP: $ip" | must in_ns 4 curl -sf --cacert /etc/kubernetes/pki/ca.crt \
		-H "Authorization: Bearer $token" -H 'Content-Type: application/yaml' --data-binary @- https://api.test:6443/api/v1/namespaces/default/services
	must wait_for 30 test -s "$dir/first"
	result=$((($(head -n 1 "$dir/first") - from) / 1000000))
	kill $!
	wait $! 2>/dev/null
	must k delete service "$name"
}

# ---- keepalived ----

start_keepalived() { # I
	local n
	{
		printf 'global_defs {\nvrrp_version 3\nvrrp_rt_priority 20\nvrrp_rlimit_rttime 1000000\n}\n'
		for n in $(seq 0 15); do
			printf 'vrrp_instance i%s {\ninterface eth0\nvirtual_router_id %s\npriority %s\nadvert_int 0.1\nnopreempt\n' \
				"$n" $((200 + n)) $((250 - 20 * (($1 + 17 - n) % 3)))
			printf 'virtual_ipaddress {\n10.77.0.%s/32\n}\n}\n' $((200 + n))
		done
	} >"$dir/a$1/keepalived.conf"
	rm -f "$dir/a$1/"*.pid
	ip netns exec "h$1" keepalived -nlP -f "$dir/a$1/keepalived.conf" -p "$dir/a$1/main.pid" -r "$dir/a$1/vrrp.pid" >>"$dir/keepalived.log" 2>&1 &
	keepalived[$1]=$!
	disown
}
stop_keepalived() { # I SIGNAL
	local child
	child=$(pgrep -P "${keepalived[$1]}")
	kill "-$2" "${keepalived[$1]}" "$child"
	wait_for 10 gone "${keepalived[$1]}"
}

# ---- the run ----

triarch_processes() { echo "${agent[$1]} ${allocator[$1]}"; }
keepalived_processes() { echo "${keepalived[$1]}"; }
events() { # PROGRAM
	repeat "$1: gap after a power loss" ms power_loss
	repeat "$1: gap of a planned move" ms planned_move
	repeat "$1: two owners in a partition of 2 s" ms two_owners
}
all_local() { field_is 1 "{a['reason'] for a in $pool_field}" "{'local-pod'}"; }
fill_pool() { # POLICY
	local n
	for n in $(seq 0 15); do
		service_yaml "s$n" "externalTrafficPolicy: $1, loadBalancerIP: 10.77.0.$((200 + n))"
		slice_yaml "s$n" 8080 10.244.1.2@1 10.244.2.2@2 10.244.3.2@3
	done | apply
}

api_check=false # it is part of the VIP's cost, with or without a pool
start_cluster 10.77.0.200-10.77.0.215
must wait_for 120 all_preferred
must k create serviceaccount bench
must k create clusterrolebinding bench --clusterrole cluster-admin --serviceaccount default:bench
token=$(k create token bench)
for policy in Cluster Local; do repeat "triarch: first answer of a new Service, $policy" ms first_answer; done

fill_pool Cluster
sleep 3
cpu "triarch: CPU of a master, 16 Services, Cluster" triarch_processes
fill_pool Local
sleep 3
must wait_for 30 all_local
cpu "triarch: CPU of a master, 16 Services, Local" triarch_processes
probe_start $address 2
no_event() { measure_gap "$(now_ns)" 0.3; }
repeat "no event: longest gap" ms no_event
start=start_master stop=stop_master
events triarch

kill "$probe"
probe=
for i in 1 2 3; do stop_master $i; done
for i in 1 2 3; do start_keepalived $i; done
sleep 7 # until its gratuitous ARP has been repeated
cpu "keepalived: CPU of a master, 16 addresses" keepalived_processes
probe_start $address 2
start=start_keepalived stop=stop_keepalived
events keepalived
