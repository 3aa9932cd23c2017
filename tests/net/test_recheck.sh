#!/bin/bash
# The checks that a node repeats: each change of the machine gives a finding, which reaches status, the metrics, the status page and
# the Node. etcd, the API server, the agent and the watcher are real. lab/ageing runs the remedies that need systemd.
# CI makes some changes, and the case "full" all of them.
# Level: ci, untimed
# Case full: long, untimed
# shellcheck disable=SC2016 # in patterns and commands
. "$(dirname "$0")/master.sh"
needs iptables /usr/lib/systemd/systemd-sysctl
isolate "$@"
units=/etc/systemd/system
PATH=${triarch%/*}:$PATH # for the remedies
flags=/var/lib/kubelet/kubeadm-flags.env

create_master() {
	master_config n1 10.9.0.1 'address: 10.9.0.100/24, interface: eth0' 'kubernetesVersion: v1.33.4' >"$dir/config.yaml"
	printf '%s\n' 'stateDir: /run/triarch' 'health: {clock: {enabled: false}, kubelet: {enabled: false}}' >>"$dir/config.yaml"
	must init_tree --skip-phases addon/coredns
	sed -i 's/10.9.0.100/10.9.0.1/' "$tree$KUBECONFIG" # the VIP comes only with the agent
	must mount -m -t tmpfs -o size=2g,mode=700 disk "$tree/var/lib/etcd"
}

# Hides the test machine's own settings, and ignores what the test cannot provide.
prepare_machine() {
	local d
	for d in /etc/{containerd,sysctl.d,modules-load.d,modprobe.d,cni/net.d,ufw} /{etc,usr/lib}/systemd/system /var/lib/triarch; do
		mkdir -p "$d" "$tree$d"
		must mount --bind "$tree$d" "$d"
	done
	mkdir -p $units/multi-user.target.wants
	rm -f /etc/{resolv.conf,hostname}
	echo 'nameserver 10.9.0.53' >/etc/resolv.conf
	echo n1 >/etc/hostname
	truncate -s 0 /etc/{fstab,sysctl.conf,modules} "$dir/swaps"
	must mount --bind "$dir/swaps" /proc/swaps
	must mount -t tmpfs none /proc/sys/fs/inotify # the real limit belongs to the whole machine
	must sysctl net.ipv4.ip_forward=1
	printf '%s\n' BootMounts AgentUser CNIPlugins SystemVerification Service-kubelet KernelModule >/etc/triarch/ignored-checks
}

warnings() { "$triarch" status | grep -E '^(warning  .*\]: |  +Run on )'; true; }
page() { curl -s "http://127.0.0.1:7645/$1"; }
published() { kubectl get nodes -l triarch.dev/findings -o 'jsonpath={.items[*].metadata.annotations}'; }
lacks() { omits "$1" warnings; } # REGEX
unit() { printf '[Service]\nExecStart=%s\n' "${2:-/bin/true}" >"$units/$1.service"; } # NAME [COMMAND]
enable() { unit "$@" && ln -s "../$1.service" $units/multi-user.target.wants/; }      # the same

# Prints the distinct lines of the node's files.
settings() { grep -ra . /etc/{kubernetes,containerd,sysctl.d,modprobe.d,modules-load.d,hosts} /var/lib/kubelet $units | sort -u; }
is_harmless() { # COMMAND
	local before
	before=$(settings)
	run sh -c "$1" && run diff <(echo "$before") <(settings)
}

# Makes a change, and expects a finding. Without UNDO, the printed command must clear it, and then do nothing on the sound node.
change() { # REGEX CHANGE [UNDO]
	local remedy
	must lacks "$1"
	must eval "$2"
	check_within 30 "${2:0:60}" prints_line "$1" warnings
	remedy=$(grep -E -A1 "$1" <<<"$out" | sed -n 's/^ *Run on n1: //p')
	must eval "${3:-$remedy}"
	wait_for 30 lacks "$1" || bad "the finding remains after ${3:-$remedy}" "$out"
	[ -n "${3:-}" ] || check "harmless: ${remedy:0:50}" is_harmless "$remedy"
}
edit() { # REGEX FILE COMMAND: the command gets the file as its last argument
	cp -p "$2" "$dir/original"
	change "$1" "$3 $2" "cp -p $dir/original $2"
}

start_master
must umount "$tree/var/lib/etcd" # the disk stays at /var/lib/etcd
prepare_machine
create '{apiVersion: v1, kind: Node, metadata: {name: n1}}' '{apiVersion: v1, kind: Node, metadata: {name: w1}}'
spawn agent "$triarch" agent
start_watch
eventually "the master is healthy" prints_line '^n1 .* healthy ' "$triarch" status
must wait_for 60 test -e /run/triarch-watch/findings.json
check "and has no finding" prints '' warnings

section=reports
echo '/dev/sdz none swap sw 0 0' >/etc/fstab
eventually "a finding" prints_line Swap warnings
invoke status
expect "names the node, the consequence and the command" '^warning  n1 \[Swap\]: /etc/fstab:1 .* the kubelet then fails' \
	'Run on n1: triarch init phase host swap$'
check "in JSON" prints 'n1 Swap' json_of '*[s["nodeFindings"][0][k] for k in ("node", "check")]' "$triarch" status
eventually "in the metrics" prints_line '^triarch_node_findings.node="n1",check="Swap". 1$' page metrics
eventually "on the Node" prints_line fstab published
must kubectl annotate node w1 "triarch.dev/findings=$(sed 's/]$/, {"node": "n1", "check": "X\\"", "message": "<b>\\u001b"}]/' /run/triarch-watch/findings.json)"
must kubectl label node w1 triarch.dev/findings=true
eventually "equal findings of two nodes are shown once" prints_line '^warning  n1, w1 \[Swap' warnings
expect "a worker speaks only for itself" '^warning  w1 \[X\]: <b> $'
eventually "on the status page, as text" prints_line '<b>w1</b> \[X\]: &(lt|#60);b' page ''
must kubectl delete node w1
sed -i s/sw\ /noauto\ / /etc/fstab
eventually "swap that a boot does not enable is no finding" lacks 'n1.*Swap'
eventually "and the Node is clean again" prints '' published

# etcd's WAL takes 123 MiB, so this leaves less than half of the disk, but more than the 128 MiB that degrade the master.
must mount -o remount,size=360m /var/lib/etcd
must fallocate -l 80M /var/lib/etcd/ballast
eventually "etcd's disk fills up" prints_line '^warning  n1 \[EtcdDiskSpace\]: .*/var/lib/etcd has less than 180 MiB free' warnings
check "which is only a warning" prints_line '^n1 .* healthy ' "$triarch" status
eventually "with a metric" prints_line '^triarch_etcd_disk_free_bytes 1[0-9]{8}$' page metrics
must mount -o remount,size=2g /var/lib/etcd
rm /var/lib/etcd/ballast
eventually "a larger disk clears it" lacks EtcdDiskSpace

# These workers never renew their stamps. The watcher needs two listings to notice that.
silent_worker() { # NAME READY
	create "{apiVersion: v1, kind: Node, metadata: {name: $1}, status: {conditions: [{type: Ready, status: '$2'}]}}"
	must kubectl annotate node "$1" 'triarch.dev/findings=[{"node": "'"$1"'", "worker": true, "checked": 86400, "uptime": 1, "validSeconds": 1}]'
}
silent_worker w3 Unknown
silent_worker w2 True

section="restored disk"
cp -p /etc/triarch/config.yaml "$dir/first.yaml"
is_current() { timeout 20 "$triarch" upkeep run; "$triarch" rollout status | grep "generation $1 is current"; } # GENERATION
"$triarch" config show | sed 's/^nodeFailover: enabled/nodeFailover: report/' >"$dir/new.yaml"
ask_master config apply -f "$dir/new.yaml" --yes --no-wait --settle 1s
eventually "a rollout" is_current 2
cp "$dir/first.yaml" /etc/triarch/config.yaml
ask_master config diff
expect "an edit can be accepted" 'config accept' '!older than'
cp -p "$dir/first.yaml" /etc/triarch/config.yaml
rm /var/lib/triarch/upkeep/plan.json
eventually "status names the old configuration" prints_line 'Generation.*older than generation 2.*nodeFailover' warnings
ask_master config diff
expect "config diff does not advise to accept it" 'config apply --overwrite' '!config accept'
ask_master config accept --yes --overwrite
expect "config accept refuses" 'older than generation 2' '^status 1'
ask_master config apply --overwrite --yes --no-wait --settle 1s
eventually "the remedy" is_current 3
check "restores the value" omits 'nodeFailover: enabled' cat /etc/triarch/config.yaml
eventually "and clears the finding" lacks Generation

section=remedies
kubelet=/var/lib/kubelet/config.yaml
cp -p $kubelet "$dir/sound.yaml"
printf '%s\n' 'net.ipv4.ip_forward = 0' 'net.ipv4.ip_forward = 1 # for the pods' | tee /etc/sysctl.conf >/etc/sysctl.d/k8s.conf
printf '%s\n' 'maxPods: 200' 'cpuManagerPolicy: static' 'maxPods: 250' >>$kubelet
echo '{"policyName": "static"}' >/var/lib/kubelet/cpu_manager_state
change 'Sysctl.*zz' "printf net.ipv4.ip_forward=0 >\"/etc/sysctl.d/zz it's.conf\""
check "a comment and a repeated key are no finding" lacks n1
echo '  podsPerCore: 9' >>$kubelet
eventually "a wrongly indented line" prints_line 'KubeletFiles.*line' warnings
expect "gets no command, and no default is assumed" '!Run on n1' '!KubeletState'
cp -p "$dir/sound.yaml" $kubelet
rm /var/lib/kubelet/cpu_manager_state /etc/sysctl.conf /etc/sysctl.d/{k8s,zz*}.conf
edit 'FileRequired.*etcd.yaml is not valid' /etc/kubernetes/manifests/etcd.yaml 'sed -i "s/^ \(.*--data-dir\)/\1/"'
change 'Sysctl.*has lost' 'rm /etc/sysctl.d/99-triarch.conf'
# No file of an adopted node may set these at boot. systemd reads /etc/sysctl.conf only through a link.
mv /var/lib/triarch/host /etc/sysctl.d/99-triarch.conf "$dir"
echo 'net.ipv4.ip_forward = 1' >/etc/sysctl.conf
echo 'net.ipv4.conf.eth*.forwarding = 0' >/etc/sysctl.d/zzz.conf
for key in ip_forward conf/eth0/forwarding; do
	change "Sysctl.*$key is 0" "echo 0 >/proc/sys/net/ipv4/$key"
	echo 0 >"/proc/sys/net/ipv4/$key"
	must /usr/lib/systemd/systemd-sysctl --prefix "/net/ipv4/$key"
	check "the remedy lasts after a boot" prints 1 cat "/proc/sys/net/ipv4/$key"
done
rm /etc/sysctl.conf /etc/sysctl.d/zz{z,-forwarding}.conf
mv "$dir/99-triarch.conf" /etc/sysctl.d
mv "$dir/host" /var/lib/triarch
change 'Sysctl.*inotify' 'echo 20 >/proc/sys/fs/inotify/max_user_instances'
change 'FileRequired.*kubelet-client.key' ': >/etc/kubernetes/pki/apiserver-kubelet-client.key'
for shim in /{usr/,usr/local/,opt/}{s,}bin/containerd-shim-runc-v2; do
	[ ! -e "$shim" ] || must mount --bind /dev/null "$shim"
done
change 'Service-containerd.*containerd-shim-runc-v2' 'enable containerd' "rm $units/{,*/}containerd.service"
: >/etc/fstab
echo '10.9.0.1 n1' >>/etc/hosts
for phase in 'host swap' 'host names' 'host dns' 'host firewall'; do
	check "harmless: $phase" is_harmless "triarch init phase $phase"
done

section="not checked"
check "a sound node has a stamp" prints_line validSeconds kubectl get node n1 -o yaml
eventually "a worker that does not renew it" prints_line 'w2 .*not checked since 1970-01-02T00:00:00Z' warnings
expect "unless it is down" 'Run on w2: systemctl restart triarch-node-sync.timer$' '!w3'
must kubectl delete node w2 w3
stop watch
sed -i 's/"validSeconds":180/"validSeconds":1/' /run/triarch-watch/findings.json
eventually "checks that hang" prints_line 'n1 .Service-triarch-watch.*not checked since 2' warnings
is_case full || exit 0
rm /run/triarch-watch/findings.json
eventually "a restart is no finding" lacks 'not checked'
eventually "a stopped watcher" prints_line 'Run on n1: systemctl restart triarch-watch.service$' warnings
eventually "in the metrics" prints_line 'check="Service-triarch-watch". 1$' page metrics
start_watch
eventually "until it runs again" lacks 'not checked'

section=changes
edit 'ContainerdConfig.*disables CRI' /etc/containerd/config.toml "echo 'disabled_plugins = [\"cri\"]' >"
edit 'ContainerdConfig.*cgroup driver' /etc/containerd/config.toml 'sed -i /SystemdCgroup/s/true/false/'
edit 'ContainerdConfig.*sandbox image' /etc/containerd/config.toml 'sed -i s/pause:/other:/'
edit 'ContainerdConfig.*may fail.*toml:' /etc/containerd/config.toml 'echo [broken >>'
edit 'ResolvConf.*loop' /etc/resolv.conf 'echo nameserver 127.0.0.1 >'
change 'ResolvConf.*broken link' 'ln -sfb /nowhere /etc/resolv.conf' 'mv /etc/resolv.conf~ /etc/resolv.conf'
edit 'NetworkOverlap.*DNS server' /etc/resolv.conf 'echo nameserver 10.96.7.7 >'
change 'Sysctl.*ip_forward is 0' 'sysctl net.ipv4.ip_forward=0'
change 'Sysctl.*eth0/forwarding is 0' 'sysctl net.ipv4.conf.eth0.forwarding=0'
change 'ManifestCopy.*etcd.yaml~' 'cp /etc/kubernetes/manifests/etcd.yaml{,~}' 'rm /etc/kubernetes/manifests/etcd.yaml~'
mkdir_tmpfs /var/lib/triarch/snapshots
daily() { sleep 1; "$triarch" snapshot save --daily; } # the name has the second
change 'Snapshot.*two days' 'touch -d "-3 days" /etc/triarch/members.json' daily
change 'Snapshot.*not saved' 'mount -o remount,ro /var/lib/triarch/snapshots; ! daily' 'mount -o remount,rw /var/lib/triarch/snapshots; daily'
cp -p /etc/triarch/config.yaml "$dir/without-copies.yaml"
key=$("$triarch" snapshot new-key | grep -Eom 1 "seal-[0-9a-f]{8,}")
mkdir /run/share
sed -i "/^kind: AgentConfiguration/a snapshotCopies: {directory: /run/share, sealTo: $key}" /etc/triarch/config.yaml
change 'SnapshotCopy.*no copy in /run/share' 'rmdir /run/share; ! daily' 'mkdir /run/share; daily'
cp -p "$dir/without-copies.yaml" /etc/triarch/config.yaml
start_proxy() {
	stop proxy
	spawn proxy kube-proxy --kubeconfig "$KUBECONFIG" --hostname-override n1 --oom-score-adj 0 --conntrack-max-per-core 0 \
		--conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0
	wait_for 120 timeout 0.5 bash -c ': </dev/tcp/10.96.0.1/443'
}
must ip route add default dev eth0
# kube-proxy writes all rules again when its Node's labels change. Another finding keeps the label in place.
echo '/dev/sdz none swap sw 0 0' >/etc/fstab
must wait_for 60 prints_line Swap warnings
must wait_for 60 prints_line fstab published
must start_proxy
change 'ServiceRules.*10.96.0.1' 'iptables -t nat -F' start_proxy
stop proxy
: >/etc/fstab
edit 'Swap.*in use' "$dir/swaps" 'echo /swap file 1 0 -2 >'
change 'Swap.*own.service' 'enable own "/sbin/swapon -a"' 'unit own "/sbin/swapon --show"'
mkdir -p /etc/kubelet.d && { grep -E '^(apiVersion|kind):' $kubelet; echo 'cpuManagerPolicy: static'; } >/etc/kubelet.d/cpu.conf
change 'KubeletState' 'echo "{\"policyName\": \"static\"}" >/var/lib/kubelet/cpu_manager_state' \
	'echo KUBELET_EXTRA_ARGS=--config-dir=/etc/kubelet.d >/etc/default/kubelet'
rm /var/lib/kubelet/cpu_manager_state /etc/default/kubelet
change 'OtherKubernetes' 'enable k3s' "rm $units/k3s.service"
change 'Firewall.*firewalld' 'enable firewalld' "rm $units/firewalld.service"
change 'Firewall.*ufw' 'enable ufw; echo ENABLED=yes >/etc/ufw/ufw.conf' 'echo "-A x --dports 6443,10250 -j ACCEPT" >/etc/ufw/user.rules'
change 'Firewall.*ufw' 'echo "-A x -i lo -j ACCEPT" >/etc/ufw/user.rules' 'echo "-A x -i eth1 -j ACCEPT" >/etc/ufw/user.rules'
change 'triarch-agent.service is disabled' 'unit triarch-agent' 'enable triarch-agent'
change 'containerd.service is masked' "ln -s /dev/null $units/containerd.service" "rm $units/containerd.service"
change 'Service-chrony' 'unit chrony' 'enable chrony'
touch /etc/cni/net.d/05-other.conflist # without flannel's file, it is the only network
change 'CNIConfig' 'touch /etc/cni/net.d/10-flannel.conflist' 'rm /etc/cni/net.d/05-other.conflist'
change 'KubeletFlags' 'echo KUBELET_EXTRA_ARGS=--network-plugin=cni >/etc/default/kubelet' 'rm /etc/default/kubelet'
change 'KubeletState' 'echo {} >/var/lib/kubelet/cpu_manager_state' 'rm /var/lib/kubelet/cpu_manager_state'
edit 'KubeletFiles.*config.yaml' /var/lib/kubelet/config.yaml 'echo "a: [" >>'
edit 'FileRequired.*sa.pub' /etc/kubernetes/pki/sa.pub rm
edit 'init phase certs etcd-peer$' /etc/kubernetes/pki/etcd/peer.key rm
touch /etc/triarch/pki/enroll.csr # from the time of an external CA
edit 'init phase certs triarch$' /etc/triarch/pki/enroll.crt rm
rm /etc/triarch/pki/enroll.csr
edit 'FileRequired.*vip.key' /etc/triarch/vip.key rm
change 'ReadOnly.*/var/lib/kubelet' 'mount -o remount,bind,ro /var/lib/kubelet' 'mount -o remount,bind,rw /var/lib/kubelet'
echo n1.example.org >/etc/hostname
edit 'Hostname.*n1.example.org' $flags 'sed -i s/--hostname-override=n1//'
edit 'KernelModule.*overlay' /etc/triarch/ignored-checks 'echo blacklist overlay >/etc/modprobe.d/cis.conf; sed -i /KernelModule/d'
sed -i /KernelModule/d /etc/triarch/ignored-checks
change 'KernelModule.*nf_conntrack' 'echo install nf-conntrack /bin/false >/etc/modprobe.d/cis.conf'
echo KernelModule >>/etc/triarch/ignored-checks
edit 'Configuration.*config.yaml:' /etc/triarch/config.yaml "sed -i '/^kind: AgentConfiguration/a unknown: 1'"
start_watch # it may have seen that file

section=reserve
cp -p /var/lib/kubelet/config.yaml "$dir/kubelet.yaml"
sed -i '/Reserved:$/,+1d' /var/lib/kubelet/config.yaml
eventually "a master without a taint needs one" prints_line 'Run on n1: triarch config apply --reserve-memory$' warnings
echo KUBELET_EXTRA_ARGS=--system-reserved=cpu=1,memory=1Gi >/etc/default/kubelet
eventually "a flag counts" lacks MemoryReserve
rm /etc/default/kubelet
cp -p "$dir/kubelet.yaml" /var/lib/kubelet/config.yaml

section=quiet
cp -p /etc/triarch/config.yaml "$dir/first.yaml"
echo '/dev/sdz none swap sw 0 0' >/etc/fstab
for script in '/^ *ignorePreflightErrors/,+1s/all/swap/' 's,addon/coredns,host/swap,'; do
	must wait_for 60 prints_line 'n1.*Swap' warnings
	sed -i "$script" /etc/triarch/config.yaml
	check_within 30 "$script" lacks 'n1.*Swap'
	cp -p "$dir/first.yaml" /etc/triarch/config.yaml
done
