#!/bin/bash
# `triarch logs` and `triarch report --all` between three trees made by `init --root`. Each tree has a socket-activated log server
# on a loopback address of its own, and real journal files.
# Level: ci, untimed
. "$(dirname "$0")/fixture.sh"
journal_remote=/lib/systemd/systemd-journal-remote
needs openssl systemd-socket-activate $journal_remote
isolate "$@"
export TZ=UTC0
machine_id=0123456789abcdef0123456789abcdef
noon=$(date -d 'yesterday 12:00' +%s)

make_tree() { # NAME NUMBER [TREE-WITH-THE-CA]
	mkdir -p "$dir/$1/etc/kubernetes/pki" "$dir/$1/var/log/journal/$machine_id"
	echo $machine_id >"$dir/$1/etc/machine-id"
	[ -z "${3:-}" ] || cp -p "$dir/$3"/etc/kubernetes/pki/ca.{crt,key} "$dir/$1/etc/kubernetes/pki/"
	"$triarch" init --root "$dir/$1" --node-name "$1" --vip 10.9.0.9/24 --interface eth0 --apiserver-advertise-address "10.9.0.$2" \
		--ignore-preflight-errors all >"$dir/log" 2>&1 || bad "init $1" "$(tail -n 3 "$dir/log")"
	members_json 3 n 10.9.0. 3 >"$dir/$1/etc/triarch/members.json"
}

serve() { # TREE NUMBER
	spawn "$1" systemd-socket-activate --listen "10.9.0.$2:7647" --accept --inetd \
		sh -c 'exec "$@" >&2' - "$triarch" log-server --root "$dir/$1"
	await_port "10.9.0.$2:7647"
}

pod_line() { # TREE POD SECONDS-AFTER-NOON TEXT [TAG]
	local pod=$dir/$1/var/log/pods/kube-system_$2-$1_0abc/$2
	mkdir -p "$pod"
	printf '%s stderr %s %s\n' "$(TZ=CST-8 date -d "@$((noon + $3))" +%FT%T.5%:z)" "${5:-F}" "$4" >>"$pod/0.log"
}

entry() { # SECONDS-AFTER-NOON MESSAGE FIELD...
	printf '%s\n' "__REALTIME_TIMESTAMP=$((noon + $1))000000" "__MONOTONIC_TIMESTAMP=$((++entries))" "_BOOT_ID=$machine_id" \
		"MESSAGE=$2" "${@:3}" ''
}
entries=0

journal() { # TREE FILE, with the entries on standard input
	$journal_remote --output "$dir/$1/var/log/journal/$machine_id/$2" - 2>"$dir/log" || bad journal "$(cat "$dir/log")"
}

# Sets `out` to the lines without their date, `notes` to standard error, and `status`.
logs() { # TREE ARGUMENT...
	"$triarch" logs --root "$dir/$1" "${@:2}" >"$dir/out" 2>"$dir/notes"
	status=$? notes=$(cat "$dir/notes") out=$(sed 's/^[0-9-]*T//' "$dir/out")
}

printed() { # STATUS LINE...
	[ "$status $out" = "$1 $(printf '%s\n' "${@:2}")" ] || { out="status $status: $out $notes"; false; }
}

noted() { # WHAT STATUS PATTERN
	out="status $status: ${notes//$dir/}"
	check "$1" [ "$status $(grep -Ec -- "$3" <<<"$out")" = "$2 1" ]
}

for n in 1 2 3; do ip address add "10.9.0.$n/32" dev lo; done
make_tree n1 1
make_tree n2 2 n1
make_tree n3 3 n1
make_tree other 3
rm "$dir"/n3/etc/triarch/pki/enroll.* # as with an external CA
for n in 1 2 3; do
	pod_line n$n kube-apiserver $((10 - n)) "Error: unknown flag on n$n"
	pod_line n$n etcd 0 started
	serve n$n $n
done
{
	entry 5 'pod is crashing' _SYSTEMD_UNIT=kubelet.service
	entry 6 'not part of the control plane' _SYSTEMD_UNIT=ssh.service
	entry 10 'Main process exited' _SYSTEMD_UNIT=init.scope UNIT=triarch-agent.service _PID=1
	entry 11 'Out of memory' _TRANSPORT=kernel
	entry 70 'bundle sent' _SYSTEMD_UNIT=triarch-bundle@1-10.9.0.2.service '_SYSTEMD_SLICE=system-triarch\x2dbundle.slice'
	entry 3600 'before the step' _SYSTEMD_UNIT=chrony.service
} | journal n2 system@1.journal
entry 4 'clock was stepped' _SYSTEMD_UNIT=chrony.service | journal n2 system.journal # journald starts a new file at a step

# --- one sequence from all masters
for asker in n1 n2 n3; do
	logs $asker --since 'yesterday 12:00:01' --until 12:01
	check "$asker merges the journals and pod logs of all masters" printed 0 \
		'12:00:04.000Z n2 chrony: clock was stepped' \
		'12:00:05.000Z n2 kubelet: pod is crashing' \
		'12:00:07.500Z n3 kube-apiserver: Error: unknown flag on n3' \
		'12:00:08.500Z n2 kube-apiserver: Error: unknown flag on n2' \
		'12:00:09.500Z n1 kube-apiserver: Error: unknown flag on n1' \
		'12:00:10.000Z n2 triarch-agent: Main process exited' \
		'12:00:11.000Z n2 kernel: Out of memory'
done
noted "a log that begins late is named" 0 'n2: the log of kube-apiserver begins at .*T12:00:08.500Z'
noted "and so is a pod without a log" 0 'n1: kube-scheduler has no log'
logs n1 --since yesterday --node N2,10.9.0.3 --grep 'flag on' api
check "--node and --grep select" printed 0 '12:00:07.500Z n3 kube-apiserver: Error: unknown flag on n3' \
	'12:00:08.500Z n2 kube-apiserver: Error: unknown flag on n2'
logs n1 --since yesterday bundle
check "the instances of a template unit are found" printed 0 '12:01:10.000Z n2 triarch-bundle@: bundle sent'
TZ=XXX-5:30 logs n1 --since "$(date -d "@$noon" +%F) 18:30" --until 18:31 chrony
check "times are local" printed 0 '18:30:00.000+05:30 n2 chrony: before the step'
pod_line n2 etcd 20 $'"\e]0;title\a\xff'
logs n1 --since 'yesterday 12:00:15' -o json etcd
check "JSON has one object for each line, without escape sequences" printed 0 \
	"{\"time\":\"$(date -d "@$noon" +%F)T12:00:20.500000000Z\",\"node\":\"n2\",\"component\":\"etcd\",\"text\":\"\\\"\\\\x1b]0;title\\\\x07\\\\xff\"}"
logs n1 --since today
noted "an empty window is explained" 0 '^status 0: triarch: no lines since .*T00:00:00.000Z'
logs n1 --node n4
noted "an unknown master is refused" 3 'expected n1, n2, n3, or'
yes "$(date -d "@$((noon + 30))" +%FT%TZ) stdout F many lines" | head -n 50000 >"$dir"/n3/var/log/pods/kube-system_etcd-n3_0abc/etcd/1.log
logs n1 --since 'yesterday 12:00:30' etcd
check "a long response is complete" [ "$status $(wc -l <"$dir/out")" = "0 50000" ]
out=$("$triarch" logs --root "$dir/n1" --since yesterday etcd 2>"$dir/notes" | head -n 1; cat "$dir/notes")
check "a closed pipe ends the command silently" [ "${out#* }" = "n1 etcd: started" ]
echo 'not: [valid' >"$dir/n2/etc/triarch/config.yaml"
logs n1 --since yesterday --node n2 kubelet
check "an invalid configuration does not hide the logs" printed 0 '12:00:05.000Z n2 kubelet: pod is crashing'

# --- only masters may ask
answers() { # CERTIFICATE KEY: of the client, or nothing
	printf 'Q\0\0\0\2{}' | timeout 60 openssl s_client -quiet -connect 10.9.0.2:7647 ${1:+-cert "$1" -key "$2"} 2>/dev/null | grep -qa 'the request needs a newer release'
}
refuses() {
	! answers "$@"
}
issue() { # SUBJECT USAGE [DAYS [SANS]]: creates $dir/client.crt with the cluster's CA
	openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$dir/client.key" -subj "$1" 2>/dev/null |
		openssl x509 -req -CA "$pki/ca.crt" -CAkey "$pki/ca.key" -days "${3:-1}" -out "$dir/client.crt" \
			-extfile <(printf '%s\n' "extendedKeyUsage=$2" "subjectAltName=${4:-DNS:n1,IP:10.9.0.1}") 2>/dev/null || bad "certificate for $1"
}
pki=$dir/n1/etc/kubernetes/pki out=
check "a master's certificate is accepted" answers "$dir"/n1/etc/triarch/pki/enroll.{crt,key}
check "no certificate is refused" refuses
check "another cluster's master is refused" refuses "$dir"/other/etc/triarch/pki/enroll.{crt,key}
sed -n 's/.*client-\(certificate\|key\)-data: //p' "$dir/n1/etc/kubernetes/super-admin.conf" |
	while read -r data; do base64 -d <<<"$data"; done >"$dir/admin.pem"
check "an administrator's kubeconfig is refused" refuses "$dir"/admin.pem{,}
issue /O=system:nodes/CN=system:node:worker serverAuth,clientAuth
check "a kubelet's certificate is refused" refuses "$dir"/client.{crt,key}
issue /CN=triarch-enroll clientAuth
check "a client certificate with the right name, as from the CSR API, is refused" refuses "$dir"/client.{crt,key}
issue /CN=triarch-enroll serverAuth 1 DNS:removed,IP:10.9.0.1
check "a removed master is refused, although its address is in use again" refuses "$dir"/client.{crt,key}
issue /CN=kube-apiserver serverAuth 1 DNS:n1,IP:10.9.0.4
check "or its name" refuses "$dir"/client.{crt,key}
issue /CN=triarch-enroll serverAuth 0
for type in crt key; do cp -b "$dir/client.$type" "$dir/n1/etc/triarch/pki/enroll.$type"; done
logs n1 --since yesterday --node n2 kubelet
noted "a master's expired certificate is refused" 1 'n2 .*certificate has expired'
logs n3 --since yesterday --node n1 etcd
check "but that master's logs can be read" printed 0 '12:00:00.500Z n1 etcd: started'
for type in crt key; do cp -b "$dir/client.$type" "$dir/n2/etc/triarch/pki/enroll.$type"; done
check "it is accepted if the server's has expired too" answers "$dir"/client.{crt,key}
for file in "$dir"/n[12]/etc/triarch/pki/enroll.{crt,key}; do mv "$file~" "$file"; done
five_refusals() {
	[ "$(grep -c "^refused 10.9.0.., which did not present a master's certificate" "$dir/n2.log")" = 5 ]
}
check "the server logs each refusal" wait_for 30 five_refusals

# --- a report of all masters has no secrets
pod_line n3 kube-apiserver 40 'joining with tok3n1.planted0' P
pod_line n3 kube-apiserver 40 'secret00 now'
while read -r line; do pod_line n3 kube-apiserver 41 "$line"; done <"$pki/ca.key"
pod_line n3 kube-apiserver 42 '{"kind":"Event","verb":"get","responseObject":{"data":{"a":"planted-data"}}}'
pod_line n3 kube-apiserver 43 '"Response Body" body=<'
pod_line n3 kube-apiserver 43 $'\t{"data":{"a":"planted-data"}}'
pod_line n3 kube-apiserver 44 'password: planted-password'
pod_line n3 kube-apiserver 45 $'the \e[1mend'
pod_line n1 etcd 46 'passw' P
mv "$dir"/n1/var/log/pods/kube-system_etcd-n1_0abc/etcd/0.log{,.20261123-120046}
pod_line n1 etcd 46 'ord: planted-across-a-rotation'
mkdir -p "$dir/n2/var/lib/triarch/failed-logs"
echo '2026-11-23T10:00:00Z stderr F kept by a rollback' >"$dir/n2/var/lib/triarch/failed-logs/etcd-1795428000000000000.log"
report() { # NAME
	"$triarch" report --all --root "$dir/n1" --output "$dir/$1.tar.gz" >"$dir/out" 2>"$dir/notes"
	status=$? notes=$(cat "$dir/notes")
	mkdir "$dir/$1" && tar -xzf "$dir/$1.tar.gz" -C "$dir/$1" --strip-components 1
}
report all
out="$status $notes"
check "report --all succeeds" [ "$out" = "0 " ]
for n in 1 2 3; do
	check "it has the pod logs of n$n" grep -q "12:00:0$((10 - n)).500000000Z Error: unknown flag on n$n" "$dir/all/n$n/pods/kube-apiserver/0abc/0.log"
	check "and its manifests" grep -q "advertise-address=10.9.0.$n" "$dir/all/n$n/files/etc/kubernetes/manifests/kube-apiserver.yaml"
done
check "and a journal" grep -q 'pod is crashing' "$dir/all/n2/journal/kubelet.service.txt"
check "and the log that a rollback kept" grep -q 'kept by a rollback' "$dir"/all/n2/pods/etcd/rolled-back/*
out=$(cat "$dir/all/n3/pods/kube-apiserver/0abc/0.log")
check "lines keep their times after a removed key" grep -qF '12:00:45.500000000Z the \x1b[1mend' <<<"$out"
check "no secret is in it" [ -z "$(grep -rlF -e planted -e secret00 -e "$(sed -n 2p "$pki/ca.key")" "$dir/all")" ]

# --- missing masters
stop n3
logs n1 --since yesterday api
check "the other masters still answer" [ "$(wc -l <"$dir/out")" = 2 ]
noted "a master without the service is named" 1 'the logs of n3 are missing: .*Connection refused.*triarch-logs.socket is stopped'
report partial
noted "also by report --all" 1 'the report of n3 is missing'
check "which still writes the archive" grep -q 'n3 is missing' "$dir/partial/errors.txt"
serve other 3
logs n1 --since yesterday api
noted "a server of another cluster is not trusted" 1 'the logs of n3 are missing: .*certificate verify failed'
rm "$dir/n1/etc/triarch/members.json"
logs n1 --since yesterday api
noted "without a member list or etcd, masters may be missing" 0 'masters may be missing'
logs n1 --since yesterday --node 10.9.0.2 kubelet
check "and can be named by their address" printed 0 '12:00:05.000Z 10.9.0.2 kubelet: pod is crashing'
