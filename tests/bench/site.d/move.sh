# Three masters and a worker lose power under writes, and start in another subnet. `cluster readdress` runs on one machine after
# the other, and each further trial moves back. Target: the application answers at its new Service address within three times the
# time of creating the cluster. The times count from the power loss.
# shellcheck shell=bash disable=SC2154 # the variables of site.sh
# shellcheck source=tests/lab/move.sh
source "$lab_dir/move.sh"

run_case() {
        local trial begin moved_s answer_s

        site_create
        say "creating the cluster took $create_s s; target: $((3 * create_s)) s"
        for trial in $(seq "${trials:-2}"); do
                if ((trial % 2)); then
                        mapping_to "$far_network" 24
                else
                        mapping_to 172.18.0 22
                fi
                ledger_start
                begin=$SECONDS
                site_ship
                ledger_stop
                readdress "${site_machines[@]}"
                moved_s=$((SECONDS - begin))
                wait_until 600 site_answers || { cluster_report; workload_report; die "the application does not return"; }
                answer_s=$((SECONDS - begin))
                cluster_settle
                ledger_complete || fail "acknowledged writes are lost"
                expect_no_old_address
                say "trial $trial: the commands completed after $moved_s s, and the application answered after $answer_s s;" \
                        "$lost_writes of $(wc -l <"$ledger") writes lost"
        done
}
