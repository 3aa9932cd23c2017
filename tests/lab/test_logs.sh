#!/bin/bash
# A bad flag stops all API servers, and one `triarch logs` shows the cause from every master. The cluster stays broken.
# Step of lab/lifecycle
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
lab_enter "$@"

names=()
for name in "${machines[@]}"; do
        ! machine_running "$name" || names+=("$name")
done
first=${names[0]} last=${names[-1]}
cause='kube-apiserver: .*unknown flag: --no-such-option'

has_crashed() { # MASTER
        on "$1" grep -rq 'unknown flag: --no-such-option' /var/log/pods
}

has_refused() { # MACHINE
        timed on "$first" triarch logs --node "$first" triarch-logs
        exited 0 "refused ${machine_address[$1]}"
}

is_down() { # MASTER
        ! livez "${machine_address[$1]}"
}

# Prints how many bytes the first master's log server sends to a client with this certificate.
received() { # MACHINE CERTIFICATE KEY
        on "$1" python3 - "${machine_address[$first]}" "$2" "$3" <<'PYTHON'
import socket, ssl, struct, sys
context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
context.load_cert_chain(sys.argv[2], sys.argv[3])
request = b'{"type":"logs","sinceNs":0,"untilNs":1,"components":["etcd"],"grep":"","scan":false}'
connection = context.wrap_socket(socket.create_connection((sys.argv[1], 7647), 60))
try:
    connection.sendall(b"Q" + struct.pack("!I", len(request)) + request)
    print(len(connection.recv(1)))
except (ssl.SSLError, ConnectionError):
    print(0)
PYTHON
}

in_report() { # FILE PATTERN
        on "$first" sh -c "grep -Eq -- '$2' /root/report/*/$1"
}

for name in "${names[@]}"; do
        on "$name" sh -c 'sed "s/^\( *\)- kube-apiserver$/&\n\1- --no-such-option/" /etc/kubernetes/manifests/kube-apiserver.yaml >/root/broken.yaml &&
                mv /root/broken.yaml /etc/kubernetes/manifests/kube-apiserver.yaml'
done

# ---- while the kubelets replace the pods ----
pem=/var/lib/kubelet/pki/kubelet-client-current.pem
expect "a master's certificate is accepted" [ "$(received "$last" /etc/triarch/pki/enroll.{crt,key})" = 1 ]
on "$first" pkill -STOP systemd-journal # as on a busy machine, where the server exits before journald reads its line
expect "a worker's certificate is refused" [ "$(received "$worker" $pem $pem)" = 0 ]
wait_until 30 on "$first" sh -c '! pgrep -f "triarch [l]og-server"'
on "$first" pkill -CONT systemd-journal
shown=1 run "$worker" logs --since 1d --node "${machine_address[$first]}"
expect "the command on a worker says that only masters may ask" exited 1 'only root on a master'
shown=1 run "$worker" logs --since 1d kubelet
expect "and shows the worker's own logs" exited 0 " $worker kubelet: "
expect "the master has logged the refusal" poll 30 has_refused "$worker"

on "$last" systemctl stop triarch-logs.socket
shown=1 run "$first" logs triarch-agent
expect "a master without the service is named" exited 1 "the logs of $last are missing: .*triarch-logs.socket is stopped"
on "$last" systemctl try-restart triarch-agent.service # as a package upgrade does
expect "restarting the agent starts the service" wait_until 30 on "$last" systemctl --quiet is-active triarch-logs.socket

# ---- without an API server ----
for name in "${names[@]}"; do
        wait_until 180 has_crashed "$name" || fail "the API server of $name did not crash"
        expect "the API server of $name is down" is_down "$name"
done
shown=12 run "$last" logs --grep flag kube-apiserver
shown=12 run "$last" logs --since 30m
for name in "${names[@]}"; do
        expect "one command shows the cause on $name, with its kubelet and etcd" exited 0 " $name $cause" " $name kubelet: " " $name etcd: "
done
expect "the lines are in time order" env LC_ALL=C sort --check --stable --key 1,1 <(grep -v '^triarch: ' "$log")

run "$first" report --all --journal-lines 300 --output /root/report.tar.gz
expect "report --all succeeds" exited 0
on "$first" sh -c 'mkdir /root/report && tar -xzf /root/report.tar.gz -C /root/report' || true
for name in "${names[@]}"; do
        expect "it has the crashed API server's log of $name" in_report "$name/pods/kube-apiserver/*/*" 'unknown flag: --no-such-option'
        expect "and etcd's log" in_report "$name/pods/etcd/*/*" '"level":'
        expect "and the agent's status" in_report "$name/status.json" '"class"'
        expect "and the etcd members" in_report "$name/etcd-members.txt" " $first voter"
        expect "and the kubelet's journal" in_report "$name/journal/kubelet.service.txt" kube-apiserver
        expect "and the network interfaces" in_report "$name/network.txt" "${machine_address[$name]}"
done
if [ "$failures" -gt 0 ]; then
        on "$first" sh -c 'cat /root/report/*/errors.txt /root/report/*/*/errors.txt' || true
        on "$last" journalctl -q -n 30 -u 'triarch-logs*' || true
fi
finish
