#!/bin/bash
# From 1.34 to 1.35, where etcd keeps its minor version: a master alone, there and back; then two beside an administrator's etcd.
# Level: long, timed
# Also installs Kubernetes 1.34
source "$(dirname "$0")/changes.sh"
source "$lab_dir/external.sh"
lab_enter "$@"
use_podrunner

old=v1.34.3 next=v1.35.0 asked=host1
coredns=/api/v1/namespaces/kube-system/configmaps/coredns

first_master() { # OPTION...
        package host1 $old
        timed on host1 triarch init --kubernetes-version $old "${init_options[@]}" "$@"
        [ "$status" = 0 ] || { cat "$log"; die "init ended with $status"; }
        runtimes_start host1
}

goes() { # MACHINE WORD...
        timed follow "$@" "${quickly[@]}"
        say "  ${*:2}: status $status after $seconds s"
        tail -n 4 "$log" | cut -c1-200 | sed 's/^/    /'
}

all_have() { # VERSION MACHINE...
        local name

        for name in "${@:2}"; do
                on "$name" grep -q "kube-apiserver:$1" /etc/kubernetes/manifests/kube-apiserver.yaml &&
                        wait_until 30 api_has "/api/v1/nodes/$name" "\"kubeletVersion\": ?\"$1" &&
                        on "$name" test ! -e /var/log/triarch-lab-skew || return 1
        done
}

say "  a master alone"
machines_fresh
first_master
api PATCH $coredns '{"data": {"Corefile": ".:53 {\n    forward . 192.0.2.53\n}\n"}}' >/dev/null
wait_until 60 api GET /api/v1/namespaces/default/serviceaccounts/default
api POST /api/v1/namespaces/default/pods '{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "bare"},
        "spec": {"nodeName": "host1", "terminationGracePeriodSeconds": 0, "containers": [{"name": "web", "image": "web"}]}}' >/dev/null
files=$(files_of host1)
# Under cgroup v1 that folder is a tmpfs. The service that answers the plan sees one there.
on host1 sh -c 'nsenter -t "$(systemctl show --value -p MainPID triarch-watch)" -m mount -t tmpfs tmpfs /sys/fs/cgroup'
timed on host1 triarch upgrade plan $next
on host1 systemctl restart triarch-watch
expect "cgroup v1 stands against it" eval '[ $status = 2 ] && said "error: host1: the machine uses cgroup v1"'
timed on host1 triarch upgrade plan $next
expect "an own Corefile is told, and that the API will be away" said 'warning: .*Corefile was customized' 'warning: .*API'
goes host1 upgrade apply $next --no-wait
expect "a pod that nothing makes again is waited for" poll 120 declared '"default/bare" in c["why"]'
goes host1 upgrade apply $next --disable-eviction
expect "with --disable-eviction it goes" eval '[ $status = 0 ] && ! api GET /api/v1/namespaces/default/pods/bare 2>/dev/null && all_have $next host1'
expect "the Corefile stays" api_has $coredns 192.0.2.53
run host1 upgrade undo "${quickly[@]}" --no-wait
poll 60 declared '"waiting for kubelet package" in c["why"]' || fail "the undo does not ask for the old package"
goes host1 upgrade apply $next
expect "the newer version calls an undo off" eval '[ $status = 0 ] && said "^rolled back: " && all_have $next host1 &&
        api_has /apis/apps/v1/namespaces/kube-system/daemonsets/kube-proxy kube-proxy:$next'
run host1 upgrade undo "${quickly[@]}" --no-wait
goes host1 upgrade undo
expect "undo after its end, given twice: each file is as it was" eval '[ $status = 0 ] && all_have $old host1 && [ "$(files_of host1)" = "$files" ]'

say "  an external etcd"
machines_fresh
external_etcd
join_options=(--ignore-preflight-errors CRI,ExternalEtcdVersion)
first_master --config /root/cluster.yaml "${join_options[@]}"
package host2 $old
cluster_join host2
runtimes_start host2
edit host2 'argument("apiServer", "event-ttl", "2h")'
goes host2 config apply -f /root/F
expect "a flag goes to both" eval '[ $status = 0 ] && has_flag kube-apiserver --event-ttl=2h host1 host2'
run host1 upgrade plan $next
expect "Debian's etcd is too old for an upgrade" eval '[ $status = 2 ] && said "error: .*etcd .*3\.4\."'
finish
