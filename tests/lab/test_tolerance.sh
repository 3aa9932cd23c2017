#!/bin/bash
# Compares the verdict of `triarch status` with reality. Each round breaks one backup (quiet_faults.sh), and checks the verdict of each
# master. If any master said "can tolerate", the VIP's holder loses power, and a client must write through the VIP again.
# The case "holder" breaks the holder instead (holder_faults.sh), and checks what a client gets.
# The case "variants" repeats some of those faults with load balancing, and with a witness in the hardened profile.
#   FAULTS="NAME..."  only these faults
#   CUT=always        also cut the power after a warning, to see in the table whether the warning was necessary
# Level: long, timed
# Case holder: long, timed
# Case variants: long, timed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
lab_enter "$@"

if [ -n "$TEST_CASE" ]; then
        # shellcheck source=tests/lab/holder_faults.sh
        source "$lab_dir/holder_faults.sh"
        "run_$TEST_CASE"
        printf '%s\n' "${table[@]}"
        finish
fi

holder=host1 broken=host2 other=host3
# shellcheck source=tests/lab/quiet_faults.sh
source "$lab_dir/quiet_faults.sh"

declare -A steady_s=([can]=15 [warns]=6) # longer than a false alarm takes to appear, or the warning about a restart to clear
outage_s=20 # how long the client tries if no master has promised anything
declare -A verdict line command expected
table=()

read_verdicts() {
        local name

        for name in "${machines[@]}"; do
                on "$name" triarch status >"$lab_out/verdict.$name" 2>/dev/null || true &
        done
        wait
        for name in "${machines[@]}"; do
                line[$name]=$(head -n 1 "$lab_out/verdict.$name")
                verdict[$name]=unknown
                [[ ! ${line[$name]} =~ (can|cannot|might\ not)\ (tolerate|hold)|(unavailable) ]] || verdict[$name]=${BASH_REMATCH[1]}${BASH_REMATCH[3]}
        done
}

is_promised() {
        [[ " ${verdict[*]} " == *" can "* ]]
}

all_say() { # can|warns
        read_verdicts
        if [ "$1" = can ]; then
                [ "${verdict[*]}" = "can can can" ]
        else
                ! is_promised || return 1
        fi
}

all_keep_saying() { # can|warns
        local end=$((SECONDS + ${steady_s[$1]}))

        while all_say "$1"; do
                [ "$SECONDS" -lt "$end" ] || return 0
                sleep 2
        done
        return 1
}

client() { # KUBECTL_ARGUMENT...
        kubeconfig=$lab_state/$other/root/etc/kubernetes/admin.conf k --request-timeout 3s "$@"
}

# A write counts only if it reaches the etcd member of the intact backup.
client_writes() {
        local name=write-$EPOCHSECONDS-$RANDOM

        client create configmap "$name" && [ -n "$(etcd "$other" get --keys-only "/registry/configmaps/default/$name")" ]
}

prefer_broken_backup() {
        on "$broken" python3 -c '
import yaml
path = "/etc/triarch/config.yaml"
documents = list(yaml.safe_load_all(open(path)))
documents[0]["vip"]["priority"] = 254
yaml.safe_dump_all(documents, open(path, "w"), sort_keys=False)'
        on "$broken" systemctl restart triarch-agent
}

# With etcd's leader on the holder, nothing depends on the path between the backups until the power cut.
holder_leads() {
        local id name

        id=$(etcd "$holder" member list | awk -F', ' -v name="$holder" '$3 == name { print $1 }')
        holder_is "$holder" || on "$holder" triarch vip move "$holder" || return 1
        for name in "${machines[@]}"; do
                ! etcd "$name" move-leader "$id" || return 0 # only the leader accepts it
        done
        return 1
}

prepare_round() {
        cluster_settle 300
        poll 120 all_say can || give_up "the healed cluster can tolerate a failure: ${line[*]}"
        poll 60 holder_leads || give_up "$holder gets the VIP and etcd's leadership"
}

# Sets `outcome`.
cut_power() {
        local began=$SECONDS limit=$outage_s

        ! is_promised || limit=60
        expect "$holder still has the VIP" poll 10 holder_leads
        machine_kill "$holder"
        if poll "$limit" client_writes; then
                outcome="write through $(vip_holders) after $((SECONDS - began)) s"
        else
                outcome="no write; VIP on $(vip_holders | grep . || echo no master)"
                ! is_promised || fail "a master promised to tolerate the failure, but the client cannot write"
        fi
}

add_row() { # FAULT VERDICT VERDICT VERDICT OUTCOME
        table+=("$(printf '%-19s %-12s %-12s %-12s %s' "$@")")
}

run_round() { # FAULT
        local name began outcome=-

        prepare_round
        say "$1"
        eval "${command[$1]}"
        began=$SECONDS
        expect "each master's verdict is: ${expected[$1]}" poll 45 all_keep_saying "${expected[$1]}"
        for name in "${machines[@]}"; do
                say "    $name, after $((SECONDS - began)) s: ${line[$name]}"
        done
        ! grep -e 'recover --lost' -e 'triarch reset' "$lab_out"/verdict.* || fail "no master advises discarding data"
        if is_promised || [ "${CUT:-}" = always ]; then
                cut_power
        fi
        add_row "$1" "${verdict[$holder]}" "${verdict[$broken]}" "${verdict[$other]}" "$outcome"
        say "  ${table[-1]}"
        heal
        machine_running "$holder" || machine_boot "$holder"
}

names=()
for row in "${faults[@]}"; do
        read -r name word rest <<<"$row"
        names+=("$name")
        expected[$name]=$word command[$name]=$rest
done
read -ra chosen <<<"${FAULTS:-${names[*]}}"
for name in "${chosen[@]}"; do
        [ -n "${command[$name]:-}" ] || die "there is no fault $name; there are ${names[*]}"
done

cluster_ensure
prefer_broken_backup
give_etcd_a_disk
on "$broken" systemctl -q mask --runtime triarch-repair # it would heal an empty disk before the power cut
add_row FAULT HOLDER BROKEN OTHER 'AFTER THE POWER CUT'
for name in "${chosen[@]}"; do
        run_round "$name"
done
prepare_round
printf '%s\n' "${table[@]}"
finish
