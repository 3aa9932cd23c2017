# A master with its own kernel loses power under writes, and starts with its clock five years behind and no time server. The
# target is that of the case "power". Containers have no clock of their own, and two cores can run only one such machine.
# shellcheck shell=bash disable=SC2154,SC2034 # the variables of site.sh and vm.sh
# shellcheck source=tests/lab/vm.sh
source "$lab_dir/vm.sh"
lab_inside || "$lab_source/tests/containerd" sid >/dev/null

certificates() {
        on host1 sh -c 'cat /etc/kubernetes/*.conf /etc/kubernetes/pki/*.crt /etc/kubernetes/pki/etcd/*.crt | sha256sum'
}

run_case() {
        local begin before

        machines_wipe
        vm_install host1 "bundle.tar=$(vm_bundle "$kube_minor")"
        begin=$SECONDS
        vm_init
        create_s=$((SECONDS - begin))
        before=$(certificates)
        on host1 sh -c 'sed -i /pool.ntp.org/d /etc/hosts && sync /etc /etc/hosts'
        for _ in $(seq "${trials:-1}"); do
                ledger_start
                machine_kill host1
                ledger_stop
                begin=$SECONDS
                kernel_arguments=$(clock_in_the_past) machine_boot host1
                on host1 journalctl -q -b -u triarch-clock -o cat
                expect "triarch has advanced the clock by years" clock_was_advanced host1
                require host1 "the application answers" pod_works host1
                say "return: $((SECONDS - begin)) s; target: $((2 * create_s)) s"
                expect "none of $(wc -l <"$ledger") acknowledged writes is lost" ledger_complete
                expect "chronyd has no time source" grep -q 'Not synchronised' <(on host1 chronyc tracking)
                expect "no certificate has changed" [ "$(certificates)" = "$before" ]
        done
        type_in host1 'triarch status'
}
