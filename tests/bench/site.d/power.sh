# Three masters and a worker lose power under writes, 20 times, and start in a random order. Target: with no command, the
# application answers at its Service address within twice the time of creating the cluster. The times count from the first power-on.
#
# The machines are containers, which keep unsynced writes. The case "clock" has a true power cut.
# shellcheck shell=bash disable=SC2154 # the variables of site.sh

run_case() {
        local trial begin answer_s slowest_s=0 row='%-7s%-26s%15s%13s%8s%6s\n'

        site_create
        say "creating the cluster took $create_s s"
        # shellcheck disable=SC2059
        printf "$row" trial order application-s masters-s writes lost
        for trial in $(seq "${trials:-20}"); do
                ledger_start
                sleep "0.$((RANDOM % 10))"
                site_power_off
                ledger_stop
                begin=$SECONDS
                site_power_on
                wait_until 600 site_answers || { cluster_report; workload_report; die "the application does not return"; }
                answer_s=$((SECONDS - begin))
                slowest_s=$((answer_s > slowest_s ? answer_s : slowest_s))
                cluster_settle
                ledger_complete || fail "acknowledged writes are lost"
                # shellcheck disable=SC2059
                printf "$row" "$trial" "${boot_order[*]}" "$answer_s" $((SECONDS - begin)) "$(wc -l <"$ledger")" "$lost_writes"
        done
        say "slowest return: $slowest_s s; target: $((2 * create_s)) s"
}
