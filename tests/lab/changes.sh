# What the tests of `triarch config` and `triarch upgrade` share, sourced by them. See cluster.sh.
source "$(dirname "${BASH_SOURCE[0]}")/upkeep.sh"

quickly=(--yes --settle 1s)
# The machines are containers, and kubeadm's check for a Job needs an image registry.
kubeadm_overlooks=--ignore-preflight-errors=SystemVerification,CreateJob
pods=(etcd kube-apiserver kube-controller-manager kube-scheduler)

runtimes_start() { # MACHINE...
        local name

        for name; do
                on "$name" systemctl -q is-active lab-cri || runtime_start "$name"
                on "$name" touch /etc/triarch-lab/images
        done
}

# edit MACHINE PYTHON: /root/F there is what `config show` prints, after that statement on agent, cluster, init and docs.
edit() {
        on "$1" triarch config show | on "$1" python3 -c '
import sys, yaml
text = sys.stdin.read()
docs = list(yaml.safe_load_all(text))
agent, cluster, init = docs[:3]
def kubelet(**fields):
    if all(d["kind"] != "KubeletConfiguration" for d in docs):
        docs.append({"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration"})
    next(d for d in docs if d["kind"] == "KubeletConfiguration").update(fields)
def argument(part, name, value):
    cluster.setdefault(part, {}).setdefault("extraArgs", []).append({"name": name, "value": value})
exec(sys.argv[1])
open("/root/F", "w").write(text.split("\n")[0] + "\n" + yaml.safe_dump_all(docs, sort_keys=False))' "$2"
}

# run MACHINE WORD...: triarch there; `status` and `log` as by timed, whose last lines are shown.
run() {
        timed on "$1" timeout 800 triarch "${@:2}"
        say "  ${*:2} on $1: status $status after $seconds s"
        tail -n "${shown:-2}" "$log" | cut -c1-300 | sed 's/^/    /'
}

# Fails and ends the test, because nothing that follows could pass.
give_up() { # TEXT
        local name

        for name in "${machines[@]}" "$worker"; do
                on "$name" journalctl -q -n 25 -u triarch-upkeep -u triarch-watch -u triarch-workers -u triarch-node-sync \
                        -o short-precise | cut -c1-300 || true
        done
        fail "$1"
        finish
}

# package MACHINE VERSION: installs a kubelet as a package manager does, which restarts nothing.
package() {
        local minor=${2#v}

        if machine_is_node "$1"; then
                on "$1" ln -sf "/opt/kube/${minor%.*}/kubelet" /usr/bin/
                return
        fi
        mkdir -p "$lab_state/$1/root/etc/triarch-lab"
        echo "$2" >"$lab_state/$1/root/etc/triarch-lab/kubelet"
}

install_triarch() { # MACHINE PACKAGE COMMAND...
        cp "$2" "$lab_state/$1/root/root/triarch.deb"
        timed on "$1" env DEBIAN_FRONTEND=noninteractive "${@:3}" /root/triarch.deb
        [ "$status" = 0 ] || { cat "$log"; die "$1: the package does not install"; }
}

image() { # MACHINE POD
        on "$1" sed -n 's/^ *image: .*://p' "/etc/kubernetes/manifests/$2.yaml"
}

# old_cluster [LINE]: fresh machines, and Kubernetes $old with etcd 3.4 on host1.
old_cluster() {
        local name

        machines_fresh
        for name in "${machines[@]}"; do
                package "$name" "$old"
        done
        printf '%s\n' 'apiVersion: kubeadm.k8s.io/v1beta4' 'kind: ClusterConfiguration' "kubernetesVersion: $old" \
                'etcd: {local: {imageTag: 3.4.23-0}}' "${1:-}" >"$lab_state/host1/root/root/init.yaml"
        timed on host1 triarch init --config /root/init.yaml "${init_options[@]}"
        [ "$status" = 0 ] || { cat "$log"; die "init ended with $status"; }
}

in_step() { # MACHINE PART PHASE: by its journal
        on "$1" python3 -c '
import json, sys
j = json.load(open("/var/lib/triarch/upkeep/turn.json"))
sys.exit((j["change"].split()[-1], j["phase"]) != tuple(sys.argv[1:]))' "$2" "$3" 2>/dev/null
}

# The person: installs the package that a master asks for.
attend() {
        local line name

        while IFS= read -r line; do
                echo "$line"
                name=${line%%[: ]*}
                [[ ! $line =~ "waiting for kubelet package "(v[0-9.]+)" (installed" ]] || package "$name" "${BASH_REMATCH[1]}"
        done
}

follow() { # MACHINE WORD...
        on "$1" timeout 1800 triarch "${@:2}" 2>&1 | attend
}

said() { # REGEX...: each is in the log
        local one

        for one; do
                grep -Eq -- "$one" "$log" || return 1
        done
}

exited() { # STATUS [REGEX...]: of the last command that `timed` ran
        [ "$status" = "$1" ] && said "${@:2}"
}

# events_are FILE EXPRESSION: of Python, about e, which maps each type of event in the file to a list of them.
events_are() {
        python3 -c '
import collections, json, sys
e = collections.defaultdict(list)
for event in map(json.loads, open(sys.argv[1])):
    e[event["event"]].append(event)
sys.exit(not eval(sys.argv[2]))' "$1" "$2"
}

# The log lists its steps in advance, and then has progress lines in that order, at least for each step that restarts something.
reached_all_steps() {
        local steps

        steps=$(sed -n 's/^\([0-9]*\) steps, about .*:$/\1/p' "$log")
        [ -n "$steps" ] && [ "$(grep -Ec '^ +[0-9]+\. ' "$log")" = "$steps" ] &&
                grep -Eo ": step [0-9]+ of $steps, about [0-9]+ (s|min) left: " "$log" | cut -d' ' -f3 | sort -cn &&
                [ "$(grep -E ": step [0-9]+ of $steps, .*: (drain, then )?update (etcd|kube)" "$log" | cut -d' ' -f3 | uniq | wc -l)" = \
                        "$(grep -Ec '^ +[0-9]+\. .* update (etcd|kube)' "$log")" ]
}

looks_calm() {
        ! grep -E ': step [0-9]+ of .*(HTTP [45]|CrashLoopBackOff|back-off|fail|refused)' "$log"
}

kubelets_are() { # VERSION NODE...
        [ "$(k get nodes "${@:2}" -o custom-columns=:status.nodeInfo.kubeletVersion --no-headers | sort -u | grep -o '^v[0-9.]*')" = "$1" ]
}

# declared EXPRESSION: of Python, about c, which is "configuration" of `triarch status` on host3.
declared() {
        on "${asked:-host3}" triarch status -o json | python3 -c '
import json, sys
sys.exit(not eval(sys.argv[1], {"c": json.load(sys.stdin)["configuration"]}))' "$1"
}

# What a change may touch, by content; and which processes run.
files_of() { # MACHINE...
        local name

        for name; do
                on "$name" sh -c 'for file in /etc/kubernetes/manifests/* /etc/kubernetes/*.conf /etc/triarch/config.yaml \
                        /var/lib/kubelet/*.yaml /var/lib/kubelet/kubeadm-flags.env; do
                        # The first master gets this flag at its first reboot or repair.
                        echo "$(sed "/--initial-cluster=[^,]*\$/{n;/--initial-cluster-state=existing\$/d}" "$file" | sha256sum) $file"
                done'
        done
}

processes_of() { # MACHINE...
        local name

        for name; do
                on "$name" systemctl show -p InvocationID kubelet triarch-agent
                on "$name" pgrep -x 'etcd|kube-apiserver|kube-controller|kube-scheduler'
        done
}

# has_flag POD FLAG [MACHINE...]: the process has it, on each.
has_flag() {
        local pod=$1 flag=$2 name

        shift 2
        [ $# -gt 0 ] || set -- "${machines[@]}"
        for name; do
                [[ $(on "$name" pgrep -af "^([^ ]*/)?$pod ") == *"$flag"* ]] || return 1
        done
}

lacks_flag() {
        local name

        for name in "${machines[@]}"; do
                ! has_flag "$1" "$2" "$name" || return 1
        done
}

api() { # METHOD PATH [BODY]
        on "${asked:-host3}" /usr/lib/triarch-lab/api.py "$@"
}

api_has() { # PATH REGEX
        grep -Eq -- "$2" <<<"$(api GET "$1")"
}

# Since mark: the address was never away for longer than a planned move takes.
no_gap() {
        measure
        say "  longest gap $gap_ms ms, changes of owner $takeovers, two owners $overlap_ms ms"
        expect "never two owners" [ "${overlap_ms%.*}" -lt 1 ]
        gap_is_explained "${1:-300}" || fail "a planned move takes less than ${1:-300} ms"
}
