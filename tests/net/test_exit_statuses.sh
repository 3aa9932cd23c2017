#!/bin/bash
# Scripts use exit statuses to find out what a machine is. So on a machine without a cluster, and on a worker, each command of the
# previous release must keep its status, for root and for other users. The worker has its files, but no kubelet or API.
# Level: ci, untimed
. "$(dirname "$0")/fixture.sh"
needs dpkg-deb
released=$("$here/../lab/released" latest) || exit
isolate "$@"
cd "$dir" || exit 1

must dpkg-deb -x "$released" previous
must install -D "$triarch" current/usr/bin/triarch # where every user can run it
hostname w1
add_interface eth0 192.0.2.11/24
overlay_etc
for d in /var/{lib,log}; do must mount -t tmpfs none "$d"; done
mkdir tree
must "$triarch" init --root tree --vip 192.0.2.100/24 --apiserver-advertise-address 192.0.2.11 --ignore-preflight-errors all

# Without these, a command would only report a usage error, which is the same on every machine.
declare -A arguments=(
	["token delete"]=abcdef ["master remove"]=cp3 ["master replace"]=cp3 ["node remove"]=w2 ["node out-of-service"]=w2 ["node approve"]=w2
	["vip standby"]=on ["maintenance run"]="-- true" ["upgrade apply"]=v1.34.3 ["images add"]=a:1 ["images remove"]=a:1
	["config diff"]="-f /dev/null" ["config apply"]="-f /dev/null" ["certs renew"]=all
	["snapshot save"]=new ["recover"]="--lost cp3" ["cluster readdress"]=/dev/null
	# These would change the test's machine.
	["init"]="--root ." ["init phase"]="--root ." ["reset"]="--root ." ["join"]=--help
)

list_commands() { # [WORD...]: of a command, which is printed with all below it
	local word
	[ $# = 0 ] || echo "$*"
	previous/usr/bin/triarch help "$@" --all | if [ $# = 0 ]; then cat; else sed -n '/^Commands:$/,/^$/p'; fi |
		sed -En 's/^  ([a-z][a-z-]*)  .*/\1/p' | while read -r word; do list_commands "$@" "$word"; done
}

prepare_machine() { # plain|worker
	rm -rf /etc/{kubernetes,triarch} /var/lib/* empty
	mkdir -m 777 empty
	[ "$1" = worker ] || return 0
	install -D -m 644 -t /etc/kubernetes/pki tree/etc/kubernetes/pki/ca.crt
	cp -a tree/etc/kubernetes/kubelet.conf /etc/kubernetes
	cp -a tree/var/lib/kubelet /var/lib
}

statuses() { # previous|current MACHINE USER
	local command words
	while read -r command; do
		read -ra words <<<"$command ${arguments[$command]:-}"
		prepare_machine "$2"
		env -C empty setpriv --reuid "$3" --regid nogroup --clear-groups timeout 60 "$dir/$1/usr/bin/triarch" "${words[@]}" \
			</dev/null >>"$1.out" 2>&1
		echo "$command: $?"
	done <commands
}

list_commands >commands
check "the help lists the commands" test "$(wc -l <commands)" -gt 80
for machine in plain worker; do
	for user in root nobody; do
		section="$machine, $user"
		for version in previous current; do install -m 600 /dev/null $version.out; done # `snapshot new-key` refuses a readable file
		for version in previous current; do statuses $version $machine $user >$version.statuses; done
		check "each command keeps its exit status" diff previous.statuses current.statuses
		check "none hangs or crashes" omits ': 1[2-9].$' cat current.statuses
		check "most get beyond their arguments" test "$(grep -Ec 'not part of a cluster|is a worker' current.out)" -gt 40
	done
done
section=''
prepare_machine worker
check "the worker is complete enough for status" "$triarch" status
