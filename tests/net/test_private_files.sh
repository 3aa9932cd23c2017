#!/bin/bash
# The unprivileged agent still checks the API server after a hardening script has made its files private to root.
# Level: ci, untimed
. "$(dirname "$0")/master.sh"
needs setpriv systemd-sysusers systemd-tmpfiles
isolate "$@"

create_master() {
	must systemd-sysusers "$here/../../packaging/triarch.sysusers"
	master_config n1 10.9.0.1 'address: 10.9.0.100/24, interface: eth0' 'kubernetesVersion: v1.33.4' >"$dir/config.yaml"
	echo 'health: {clock: {enabled: false}, kubelet: {enabled: false}, etcd: {enabled: false}}' >>"$dir/config.yaml"
	must init_tree
}
restart_server() {
	stop server
	cat "$pki"/apiserver.{crt,key} >"$dir/server.pem"
	spawn server python3 "$here/standin_https.py" 6443 "$dir"
	await_port :6443
}
restart_agent() { # as its unit does
	local caps=+net_admin,+net_raw,+sys_nice,+ipc_lock
	signal=TERM stop agent
	must systemd-tmpfiles --create --prefix=/etc/triarch "$(realpath "$here/../../packaging/triarch.tmpfiles")"
	spawn agent setpriv --reuid triarch --regid triarch --clear-groups --inh-caps $caps --ambient-caps $caps /run/program agent
}
health() { curl -s --unix-socket /run/triarch/agent.sock http://agent/v1/status | json 's["class"], s["reason"]'; }
expect_health() { check_within 60 "$1" says "$2" health; } # WHAT REGEX

install_master
must install "$triarch" /run/program
must install -d -o triarch /run/triarch /var/lib/triarch-agent
restart_server
restart_agent
expect_health "the master is healthy" '^healthy all'

must chmod -R go= /etc/kubernetes /etc/triarch
restart_agent
expect_health "also after chmod and a restart" '^healthy all'
touch "$dir/sick"
expect_health "a failing API server is noticed" 'apiServer: returned HTTP 500'
rm "$dir/sick"

section='a new CA'
must "$triarch" init phase certs all --root "$(mktemp -dp "$dir" new.XXX)" --config "$dir/config.yaml"
must cp "$dir"/new.*"$pki"/{ca,apiserver}.* "$pki"
restart_server
restart_agent
expect_health "the server's certificate is still verified" 'certificate is not valid'
rm /var/lib/triarch-agent/spare-*
restart_agent
check_within 60 "without any copy, status names the file" prints_line 'failed to read /etc/.*crt: Permission denied' "$triarch" status
expect "and does not call that healthy" '!No action is needed' '!Control plane is healthy'
start_watch
expect_health "the watcher supplies the current certificates" '^healthy all'
check "and no key" prints '' grep -rl 'PRIVATE KEY' /run/triarch-watch

section=findings
has_finding() { prints_line "AgentFiles.*$1" "$triarch" status; } # REGEX
must chmod 700 /etc/triarch
check_within 60 "a directory that the running agent needs" has_finding 'may not read /etc/triarch,'
must chmod 755 /etc/triarch
must install -m 600 /etc/triarch/vip.key /run/own.key
must sed -i 's,/etc/triarch/vip.key,/run/own.key,' /etc/triarch/config.yaml
check_within 60 "the operator's own key file" has_finding 'may not read /run/own.key'
must eval "$(sed -n '/warning.*AgentFiles/{n;s/^ *Run on n1: //p}' <<<"$out")"
check_within 60 "the remedy clears it" eval '! has_finding .'
