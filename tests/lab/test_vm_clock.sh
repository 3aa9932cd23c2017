#!/bin/bash
# A machine with its own kernel and Debian's unchanged chrony is the third master, or a worker, and its clock is set. Each time,
# the test runs the command that `triarch status` has printed, once. Pods that started with the wrong time must survive a crash
# and a reboot.
# Level: long, timed
# Case worker: long, timed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/vm.sh
source "$lab_dir/vm.sh"
lab_enter "$@"

stamp=/var/lib/triarch-clock/stamp

join_from_host1() { # MACHINE [OPTION OF token create]
        type_in "$1" "triarch join $(join_words host1 "${@:2}") ${few_cpus[*]}"
}

status_has() { # MACHINE REGEX
        on "$1" triarch status >"$lab_out/status.$1" 2>&1 || true
        grep -E -- "$2" "$lab_out/status.$1"
}

# Waits for a status, and prints it.
expect_status() { # MACHINE SECONDS REGEX
        local begin=$SECONDS

        until status_has "$1" "$3" >/dev/null || [ $((SECONDS - begin)) -ge "$2" ]; do sleep 1; done
        expect "status on $1 names the clock (after $((SECONDS - begin)) s)" grep -E -- "$3" "$lab_out/status.$1"
        expect "and has no remedy for its effects" omits 'certs renew|repair|triarch logs|overdue|out-of-service|journalctl|[{]"' cat "$lab_out/status.$1"
        sed 's/^/      | /' "$lab_out/status.$1"
}

# The machine reads its clock between two readings of the host's.
clock_agrees() { # MACHINE MS
        local before theirs

        before=$(date +%s%3N)
        theirs=$(on "$1" date +%s%3N)
        [ "$theirs" -ge $((before - $2)) ] && [ "$theirs" -le $(($(date +%s%3N) + $2)) ]
}

finds_no_wrong_clock() {
        on host1 triarch status -o json | python3 -c '
import json, sys
s = json.load(sys.stdin)
sys.exit(bool(s["clockFindings"] or [f for f in s["nodeFindings"] if f["check"] == "Clock"]))'
}

printed_remedy() { # MACHINE
        grep -o -m 1 'step=[^`]*' "$lab_out/status.$1"
}

chronyd_run() { on "$1" sh -c '! systemctl -q is-active chrony || systemctl show --value -p InvocationID chrony'; } # MACHINE

# User-mode Linux has no hardware clock that can be set.
fake_hardware_clock() { # MACHINE
        on "$1" sh -c 'rm -f /run/hwclock; [ -e /dev/rtc0 ] || touch /dev/rtc0
                echo "#!/bin/sh\necho \$* >/run/hwclock" | install /dev/stdin /usr/sbin/hwclock'
}

apply_remedy() { # MACHINE MACHINE-THAT-PRINTED-IT
        local remedy before begin=$SECONDS

        remedy=$(printed_remedy "$2") || remedy=false
        fake_hardware_clock "$1"
        before=$(chronyd_run "$1")
        timed on "$1" bash -c "$remedy"
        expect "$1# $remedy" exited 0
        expect "the clock is right at once" clock_agrees "$1" 100
        expect "the hardware clock is written" on "$1" grep -x -- -w /run/hwclock
        if [ -n "$before" ]; then
                expect "chronyd has restarted" [ "$(chronyd_run "$1")" != "$before" ]
        else
                expect "chronyd, which did not run, is not started" [ -z "$(chronyd_run "$1")" ]
        fi
        wait_until 60 finds_no_wrong_clock || fail "host1 still finds a wrong clock"
        say "  corrected after $((SECONDS - begin)) s"
        clock_agrees "$1" 1000 || on "$1" date -s "@$(date +%s.%N)" # so that the next part can pass
}

expect_harmless_remedy() { # MACHINE
        local started

        started=$(on "$1" systemctl show -p InvocationID chrony)
        timed on "$1" bash -c "$(printed_remedy "$1")"
        expect "a second run of the remedy stops" exited 1 'no step to apply'
        expect "and leaves the clock alone" clock_agrees "$1" 100
        expect "and chronyd" [ "$(on "$1" systemctl show -p InvocationID chrony)" = "$started" ]
}

saves_right_time() { # MACHINE
        on "$1" systemctl start triarch-clock.service &&
                [ $(($(on "$1" stat -c %Y "$stamp") - $(date +%s))) -le 2 ]
}

vip_is_elsewhere() { machine_has_vip host1 || machine_has_vip host2; }
host3_takes_vip() { { ! vip_is_elsewhere || on host1 triarch vip move host3; } && is_healthy host1 && ! vip_is_elsewhere; }

expect_masters_name() { # REGEX
        local name

        for name in host1 host2 host3; do
                expect_status "$name" 20 "^Control plane is [^:]*: the clock of host3 is $1 the other masters' clocks"
        done
}

jump() { # AMOUNT REGEX
        local from ms

        say "--- the clock of the VIP's holder is set by $1"
        require host3 "the cluster is healthy, and host3 holds the VIP" host3_takes_vip
        sleep 10 # the pause after a move
        from=$(date +%s%3N)
        on host3 date -s "$1" >/dev/null
        wait_until 60 vip_is_elsewhere || true
        ms=$(($(date +%s%3N) - from))
        expect "the VIP leaves within 5 s: $ms ms" [ "$ms" -le 5000 ]
        expect_masters_name "$2"
}

dates_of_certificates() {
        on host3 sh -c 'cat /etc/kubernetes/pki/*.crt /etc/kubernetes/admin.conf | sha256sum; ls /var/lib/triarch/snapshots 2>&1' || true
}

expect_refusals() {
        local command

        for command in 'certs renew all' 'certs kubeconfig' 'certs rotate-ca --same-key --yes' 'token create' 'snapshot save --daily' \
                'maintenance begin' 'master remove host1 --dry-run' 'node remove host4'; do
                timed on host3 sh -c "triarch $command"
                expect "$command refuses" exited 1 'because the clock of host3 is 2 years ahead.*--ignore-clock'
        done
        timed on host3 triarch certs kubeconfig --ignore-clock
        expect "--ignore-clock overrides that" exited 0
        expect "the time for the next boot is the majority's" saves_right_time host3
}

has_no_source() { on "$1" chronyc -c tracking | grep 'Not synchronised'; }

remove_time_server() {
        local name

        ip rule add from "$server_address" ipproto udp sport 123 blackhole
        for name in "$@"; do
                on "$name" systemctl restart chrony
                expect "chronyd of $name has no source" wait_until 10 has_no_source "$name"
        done
}

restore_time_server() {
        local name

        ip rule delete from "$server_address" ipproto udp sport 123 blackhole
        for name in "$@"; do on "$name" systemctl restart chrony; done
        for name in "$@"; do expect "chronyd of $name follows the server" wait_until 60 clock_follows "$name"; done
}

# While a stale sandbox exists, the kubelet stops each new container within seconds.
programs_run() { # MACHINE SECONDS PROGRAM...
        local program

        for program in "${@:3}"; do on "$1" pgrep -x --older "$2" "$program" || return; done
}

has_removed() { on "$1" journalctl -q -b -u triarch-watch -u triarch-node-images | grep "removed the dead $2"; } # MACHINE REGEX

boot_ahead() { # MACHINE PROGRAM...
        say "--- a boot with a hardware clock that is eight hours ahead"
        on "$1" sync
        kernel_arguments="systemd.clock_usec=$(date -d '8 hours' +%s)000000" power_cycle "$1"
        require "$1" "the pods start with the wrong time" programs_run "$1" 5 "${@:2}"
}

# A reboot of User-mode Linux would keep the kernel's arguments.
expect_pods_after_boot() { # MACHINE PROGRAM...
        say "--- the next boot, with the right time"
        on "$1" sync
        power_cycle "$1"
        require "$1" "the pods keep running" programs_run "$1" 20 "${@:2}"
        expect "the clock is right" clock_agrees "$1" 5000
        expect "triarch has removed a sandbox" has_removed "$1" sandbox
        has_removed "$1" '' || true
}

test_step_back() {
        local programs=(etcd kube-apiserver kube-scheduler kube-proxy)

        boot_ahead host3 "${programs[@]}"
        require host3 "its agent reports" status_has host1 'the clock of host3'
        expect_masters_name '8 hours ahead of'
        expect "the time for the next boot is the majority's" saves_right_time host3
        apply_remedy host3 host3

        say "--- a container crashes"
        # shellcheck disable=SC2016 # for the machine's shell
        on host3 sh -c 'kill -KILL $(pidof kube-scheduler)'
        require host3 "triarch removes it" has_removed host3 'container .*kube-scheduler'

        expect_pods_after_boot host3 "${programs[@]}"
        require host3 "the Node is ready" k wait --timeout 0 --for condition=Ready node/host3
        require host3 "no pod is named" omits StaleContainer on host3 triarch status
}

test_master() {
        local before

        join_from_host1 host2
        vm_install host3
        join_from_host1 host3
        require host3 "the cluster is healthy" is_healthy host1

        say "--- the site has no time server"
        remove_time_server host1 host2 host3
        test_step_back
        jump '-10 minutes' '10 minutes behind'
        apply_remedy host3 host3
        say "--- the time server is back"
        restore_time_server host1 host2 host3

        jump '+10 minutes' '10 minutes ahead of'
        apply_remedy host3 host3
        expect_harmless_remedy host3

        jump '-1 hour' '1 hour behind'
        apply_remedy host3 host1

        before=$(dates_of_certificates)
        jump '+2 years' '2 years ahead of'
        expect_refusals
        expect "the timers have changed no certificate and no snapshot" [ "$(dates_of_certificates)" = "$before" ]
        apply_remedy host3 host3

        say "--- chronyd is stopped"
        require host3 "the cluster is healthy" is_healthy host1
        on host3 sh -c 'systemctl stop chrony && date -s "+10 minutes"' >/dev/null
        expect_masters_name '10 minutes ahead of'
        apply_remedy host3 host2
        on host3 systemctl start chrony
        require host3 "the cluster is healthy" is_healthy host3
}

worker_jump() { # AMOUNT REGEX MACHINE-WHOSE-REMEDY-RUNS
        say "--- the clock of the worker is set by $1"
        on "$worker" date -s "$1" >/dev/null
        expect_status "$worker" 10 "^$worker is a worker. Its clock is $2 the API server's clock"
        expect "the time for the next boot is the API server's" saves_right_time "$worker"
        [ "$3" = "$worker" ] || expect_status host1 90 "$worker \[Clock\]: its clock is $2 the clock of host1"
        apply_remedy "$worker" "$3"
        require "$worker" "the worker is ready" status_has "$worker" 'It is Ready'
}

test_worker() {
        vm_install "$worker"
        join_from_host1 "$worker" --worker

        worker_jump '+10 minutes' '10 minutes ahead of' host1
        worker_jump '-1 hour' '1 hour behind' host1
        say "--- the site has no time server"
        remove_time_server "$worker"
        worker_jump '+2 years' '2 years ahead of' "$worker"

        boot_ahead "$worker" kube-proxy
        expect_status "$worker" 10 "Its clock is 8 hours ahead of"
        apply_remedy "$worker" "$worker"
        expect_pods_after_boot "$worker" kube-proxy
}

stack=bare
containers=(host1 host2)
[ "$TEST_CASE" != worker ] || containers=(host1)
machines_fresh "${containers[@]}"
cp "$(vm_bundle "$kube_minor")" "$lab_state/host1/root/root/bundle.tar"
for name in "${containers[@]}"; do
        on "$name" sh -c 'rm /etc/cni/net.d/10-lab.conflist && sed -i "/^cni: none/d" /root/lab/cluster.yaml'
done
type_in host1 "triarch ${readme_init[*]} --config /root/lab/cluster.yaml"
use_kubeconfig_of host1
"test_${TEST_CASE:-master}"
finish
