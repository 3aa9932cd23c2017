# What tests do with a cluster, sourced by them; they run inside the lab. See lib.sh.
source "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
source "$lab_dir/clocks.sh"
source "$lab_dir/watch.sh"

test_name=$(basename "$0" .sh)
init_options=(--vip "$vip/$prefix" --pod-network-cidr 10.244.0.0/16 --kubernetes-version "${kube_version:-}" --config /root/lab/cluster.yaml)
profile=default                         # see use_profile
join_options=()
loopback=127.0.0.1                      # where etcd listens; [::1] where the control plane is IPv6
cluster_ca=$lab_state/host1/root/etc/kubernetes/pki/ca.crt
TEST_CASE=${TEST_CASE:-}                # see tests/catalog
failures=0
set -E # what fails in a function is told, too
trap 'say "$test_name: line $LINENO: $BASH_COMMAND: status $?" >&2' ERR

# For a test that injects faults into the kubelet or the runtime, or repeats something many times: its machines get the pod
# runner (podrunner.py) in the place of both. etcd and the three servers are real there, too.
use_podrunner() {
        stack=podrunner
        init_options=(--vip "$vip/$prefix" --pod-network-cidr 10.244.0.0/16 --ignore-preflight-errors CRI)
        init_options+=(--skip-phases wait-addons) # the pod runner starts only static pods
        join_options=(--ignore-preflight-errors CRI)
}

# For a test of upgrades: its cluster starts with the minor version before the default one.
use_old_version() {
        local version

        version=$(kube_version_of "$kube_old_minor")
        kubelet_minor=$kube_old_minor
        init_options+=(--kubernetes-version "$version")
}

# The clusters that this test creates get that profile.
use_profile() { # PROFILE
        profile=$1
        init_options+=(--profile "$1")
}
[ -z "${LAB_PROFILE:-}" ] || use_profile "$LAB_PROFILE"

# --- saying ----------------------------------------------------------------------------------

# fail TEXT: the test goes on, and fails.
fail() {
        failures=$((failures + 1))
        say "  FAILED: $*"
}

# Reports whether COMMAND succeeds. A failure shows its arguments and its output.
expect() { # TEXT COMMAND...
        local expect_output=$lab_out/expect.$BASHPID

        if "${@:2}" >"$expect_output" 2>&1; then
                say "  ok: $1"
                return
        fi
        fail "$1"
        {
                say "command: ${*:2}"
                tail -n 20 "$expect_output"
                if [[ $2 == exited || $2 == said ]]; then # they check the last command of `timed`
                        say "got exit status $status and:"
                        tail -n 20 "$log"
                fi
        } | cut -c1-300 | sed 's/^/      /'
}

finish() {
        if [ "$failures" -gt 0 ]; then
                moves $((SECONDS * 1000)) 2>/dev/null | tail -n 8 | sed 's/^/    moved: /' || true
                say "$test_name: $failures failed"
                exit 1
        fi
        say "$test_name: passed"
        exit 0
}

# timed COMMAND...: sets `seconds` (two decimals) and `status`; the output goes to `log`.
timed() {
        local from to

        log=$lab_out/$test_name.$((++timed_runs)).log
        from=$(now_ns)
        status=0
        "$@" >"$log" 2>&1 </dev/null || status=$?
        to=$(now_ns)
        seconds=$(awk -v ns=$((to - from)) 'BEGIN { printf "%.2f", ns / 1e9 }')
}
timed_runs=0

# The command succeeds, and no line of its output matches. `! COMMAND | grep` would also be true if the command failed.
omits() { # REGEX COMMAND...
        local output

        output=$("${@:2}") && ! grep -E -- "$1" <<<"$output"
}

# interrupt PATTERN COMMAND MACHINE WORD...: when `triarch WORD...` there has printed such a line, COMMAND MACHINE WORD... ends it.
# Sets `reached`, its last line, and fails when there was no such line.
interrupt() {
        local pattern=$1 end=$2 name=$3 line done=no

        shift 3
        reached="before its first word"
        while IFS= read -r line; do
                reached=$line
                [ $done = no ] && [[ $line =~ $pattern ]] || continue
                done=yes
                "$end" "$name" "$@" </dev/null
        done < <(on "$name" stdbuf -oL triarch "$@" 2>&1 </dev/null || true) # or the ERR trap would print the last line
        [ $done = yes ]
}

triarch_kill() {
        on "$1" pkill -KILL -f "^triarch $2"
}

# --- the cluster -----------------------------------------------------------------------------

# join_line [MASTER] [OPTION...]: options are those of `token create`.
join_line() {
        local master=${1:-host1}

        on "$master" triarch token create "${@:2}" --print-join-command | grep -o 'triarch join .*'
}

# The words after "triarch join" of the line above.
join_words() {
        join_line "$@" | cut -d' ' -f3-
}

etcd() {
        local name=$1

        shift
        on "$name" ETCDCTL_API=3 etcdctl --endpoints "https://$loopback:2379" --cacert /etc/kubernetes/pki/etcd/ca.crt \
                --cert /etc/kubernetes/pki/etcd/healthcheck-client.crt \
                --key /etc/kubernetes/pki/etcd/healthcheck-client.key "$@"
}

# Started members that vote, as etcd says: names in order.
voters() {
        etcd "${1:-host1}" member list -w simple |
                awk -F', ' '$2 == "started" && $6 == "false" { print $3 }' | sort | xargs
}

members() {
        etcd "${1:-host1}" member list -w simple | awk -F', ' '{ print $3 }' | sort | xargs
}

# Machines that run and have the virtual address on their interface.
vip_holders() {
        local name found=()

        for name in "${machines[@]}"; do
                ! machine_has_vip "$name" || found+=("$name")
        done
        echo "${found[*]}"
}

one_holder() {
        [[ $(vip_holders) =~ ^host[0-9]$ ]]
}

holder_is() {
        [ "$(vip_holders)" = "$1" ]
}

# Reads the holders only once: the old holder alone, and then both, must not count as a move.
vip_has_left() { # MASTER
        [[ $(vip_holders) =~ ^host[0-9]$ && ${BASH_REMATCH[0]} != "$1" ]]
}

# GET /livez at an address from the client, verified against the cluster's CA.
livez() {
        on_client python3 - "${1:-$vip}" "$cluster_ca" <<'PYTHON'
import http.client, ssl, sys
c = http.client.HTTPSConnection(sys.argv[1], 6443, timeout=3, context=ssl.create_default_context(cafile=sys.argv[2]))
c.request("GET", "/livez")
sys.exit(c.getresponse().status != 200)
PYTHON
}

# state SECONDS WHAT [MACHINE...]: wait for it, see state.py; all machines where none is named.
state() {
        local seconds=$1 what=$2 name arguments=()

        shift 2
        [ $# -gt 0 ] || set -- "${machines[@]}"
        for name; do
                if [[ $vip == *:* ]]; then
                        arguments+=("$name=${machine_address6[$name]}")
                else
                        arguments+=("$name=${machine_address[$name]}")
                fi
        done
        on_client "$lab_dir/state.py" "$lab_state" "$seconds" "$what" "$vip" "${arguments[@]}"
}

# The address's members by a machine's agent: names in order.
listed() {
        on "$1" triarch status -o json | python3 -c '
import json, sys
r = json.load(sys.stdin)
print(*sorted(m["name"] for m in r["members"]))'
}

# all_list NAME...: they, and nobody else, are listed by each of them.
all_list() {
        local name

        for name; do
                [ "$(listed "$name")" = "$*" ] || return 1
        done
}

# moves MS: who has given up the address in that time, by the agents that answer: "host1 gave up 12 s ago, healthy: REASON".
moves() {
        local name

        for name in "${machines[@]}"; do
                on "$name" triarch status -o json | python3 -c '
import json, sys
from datetime import datetime
r, health = json.load(sys.stdin), "healthy"
at = lambda o: datetime.fromisoformat(o["time"][:-1]).timestamp()
for h in r["history"]:
    health = h["to"] if h["what"] == "class" else health
    if h["what"] == "state" and h["from"] == "active" and at(r) - at(h) < int(sys.argv[2]) / 1000:
        print(sys.argv[1], f"gave up {at(r) - at(h):.0f} s ago, {health}:", h["reason"])' "$name" "$1" || true
        done
}

# All series of a machine's agent.
metrics() {
        on "$1" python3 -c '
import sys, urllib.request
sys.stdout.write(urllib.request.urlopen("http://127.0.0.1:7645/metrics", timeout=5).read().decode())'
}

# metric MACHINE SERIES: the value of one, with its labels as they are written.
metric() {
        metrics "$1" | awk -v name="$2" 'index($0, name " ") == 1 { print $NF }'
}

# cluster_settle [SECONDS [MACHINE...]]
cluster_settle() {
        state "${1:-180}" whole "${@:2}" || {
                fail "the cluster is not whole"
                cluster_report
                finish
        }
}

# What one wants to know of a cluster that is not as it should be.
cluster_report() {
        local name

        for name in "${machines[@]}"; do
                machine_running "$name" || continue
                say "--- $name"
                on "$name" triarch status -v 2>&1 | head -n 50 || true
                on "$name" journalctl --no-pager -n 15 -u triarch-agent -u kubelet -u triarch-enroll -o short-monotonic || true
        done
}

# --- what a test begins with -----------------------------------------------------------------

# No machine, and what is around them as at first.
machines_wipe() {
        local name

        for name in "${machines[@]}" "${workers[@]}"; do
                machine_wipe "$name"
        done
        : >"$lab_state/offsets"
}

# Machines as installed (all masters where none is named).
machines_fresh() {
        machines_wipe
        [ $# -gt 0 ] || set -- "${machines[@]}"
        machine_boot "$@"
}

# A test that sets `plain_secrets` gets a cluster without encryption. Call this on the fresh machine, before init.
plain_secrets_field='keys: {encryption: {active: identity}}'
prepare_encryption() { # MACHINE
        [ -n "${plain_secrets:-}" ] || return 0
        if [[ " ${init_options[*]} " == *" /root/lab/cluster.yaml "* ]]; then
                on "$1" sed -i "/^kind: AgentConfiguration/a $plain_secrets_field" /root/lab/cluster.yaml
                return
        fi
        printf '%s\n' 'apiVersion: triarch.dev/v1alpha1' 'kind: AgentConfiguration' "$plain_secrets_field" >"$lab_state/$1/root/root/plain.yaml"
        init_options+=(--config /root/plain.yaml)
}

# cluster_make MACHINE...: init on the first, join on the others.
cluster_make() {
        local name

        machines_fresh
        prepare_encryption "$1"
        timed on "$1" triarch init "${init_options[@]}"
        [ "$status" = 0 ] || { cat "$log"; die "init on $1 ended with $status"; }
        shift
        for name; do
                cluster_join "$name"
        done
}

# cluster_join MACHINE [MASTER]: sets seconds.
cluster_join() {
        local words

        words=$(join_words "${2:-host1}")
        # shellcheck disable=SC2086 # words
        timed on "$1" triarch join $words "${join_options[@]}"
        [ "$status" = 0 ] || { cat "$log"; on "${2:-host1}" journalctl -q -n 5 -u triarch-enroll; die "join on $1 ended with $status"; }
}

# Creates a cluster of these masters (by default all), unless an earlier step of the scenario has. The other masters only boot.
cluster_ensure() { # [MACHINE...]
        [ $# -gt 0 ] || set -- "${machines[@]}"
        [ -n "${LAB_HAS_CLUSTER:-}" ] || cluster_make "$@"
        cluster_settle 120 "$@"
}

# What is on a machine's disk beyond what was installed: path, kind, mode, size and time of change of
# everything that init, join and reset may touch.
disk_list() {
        on "$1" find /etc /var/lib /opt /root /usr/local -ignore_readdir_race \
                -path /var/lib/chrony -prune -o -path /var/lib/systemd -prune -o -path /var/lib/private -prune -o \
                -path /var/lib/containerd -prune -o -path /var/lib/cni -prune -o -path /var/lib/kubelet/pods -prune -o \
                \( -type d -printf '%p d %m\n' -o -printf '%p %y %m %s %i %T@ %l\n' \) | sort
}
