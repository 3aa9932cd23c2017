#!/bin/bash
# The portable release forms a cluster on Debian 11: two masters and a worker get the .deb, and one master gets the tarball.
# The test builds the release and starts a lab of its own, because its machines need another base tree (tree-debian11).
# Level: long, timed
# Frugal
# shellcheck disable=SC2016 # single quotes are expanded inside the lab or a machine
if [[ ${TRIARCH_LAB_RUN:-} != *.portable ]]; then
        # shellcheck source=tests/lab/lib.sh
        source "$(dirname "$0")/lib.sh"
        if lab_holder >/dev/null; then # the machines of the previous test would only take processor time
                in_lab bash -c 'source "$1"; rm -f "$lab_state/left"; for name in "${machines[@]}" "${workers[@]}"; do machine_wipe "$name"; done' \
                        - "$lab_dir/lib.sh"
        fi
        dist=${TRIARCH_DIST:-$lab_source/build/dist} # set it to test a release that already exists
        architecture=$(dpkg --print-architecture)
        [ -n "${TRIARCH_DIST:-}" ] || "$lab_source/packaging/release" "$architecture"
        TRIARCH_DEB=$(realpath "$dist"/triarch_*_"$architecture".deb)
        TRIARCH_TARBALL=$(realpath "$dist"/triarch-*-"$architecture".tar.gz)
        TRIARCH_LAB_TREE=$("$lab_dir/tree-debian11")
        programs=$("$lab_dir/programs" "$kube_packaged")
        KUBE_BIN_DIR=$lab_out/debian11-programs
        mkdir -p "$KUBE_BIN_DIR"
        ln -sf "$programs"/{kube*,coredns} "$TRIARCH_LAB_TREE"/usr/bin/{etcd,etcdctl} "$KUBE_BIN_DIR"
        export TRIARCH_DEB TRIARCH_TARBALL TRIARCH_LAB_TREE KUBE_BIN_DIR TRIARCH_LAB_RUN=$lab_run.portable TRIARCH_LAB_OUT=$lab_out/portable
        source "$lab_dir/lib.sh"
        trap 'lab_down; rm -rf "$lab_out/programs"' EXIT
        trap 'exit 143' TERM INT
        lab_up
        in_lab "$0" &
        wait $!
        exit
fi
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"

lacks_libraries() {
        omits 'libssl.so.3|libcurl|libmicrohttpd|libnghttp2' on host1 ldconfig -p
}

switch_to_tarball() { # MACHINE
        on "$1" dpkg --purge triarch
        tar -xzf "$TRIARCH_TARBALL" -C "$lab_state/$1/root/root"
        on "$1" sh -c '/root/triarch-*/install'
}

agent_program() { # MACHINE
        on "$1" readlink "/proc/$(on "$1" systemctl show --value -p MainPID triarch-agent)/exe"
}

# Prints the complaints of systemd about triarch's units, and the units that failed.
unit_problems() {
        local name

        for name in "${machines[@]}"; do
                on "$name" journalctl -q -o cat _PID=1 | grep -E 'triarch.*(Unknown|Failed to parse|Refusing|ignoring)' || true
                on "$name" systemctl list-units --failed --plain --no-legend 'triarch-*'
        done
}

run_on() { # TEXT MACHINE COMMAND...
        timed on "${@:2}"
        expect "$1 ($seconds s)" [ "$status" = 0 ]
        [ "$status" = 0 ] || cat "$log"
}

machines_fresh
say "  $(on host1 sh -c '. /etc/os-release; echo "$PRETTY_NAME"; getconf GNU_LIBC_VERSION; systemctl --version | head -n 1' | paste -sd,)"
expect "the machines run Debian 11" on host1 grep -qx 'VERSION_ID="11"' /etc/os-release
expect "they have no OpenSSL 3, libcurl, libmicrohttpd or nghttp2" lacks_libraries
switch_to_tarball host3

run_on "init on host1" host1 triarch init "${init_options[@]}"
[ "$status" = 0 ] || { cluster_report; on host1 journalctl -q -n 20 -u containerd -u lab-node; finish; }
cluster_join host2
cluster_join host3
cluster_settle
expect "three etcd members" [ "$(voters)" = "host1 host2 host3" ]
expect "host3 runs the tarball's program" [ "$(agent_program host3)" = /usr/local/bin/triarch ]
worker_boot
worker_join
workload_start
expect "all nodes are Ready, and a pod reaches DNS, the application and the API" poll 60 nodes_ready host1 host2 host3 host4
expect "the agent serves its metrics" metrics host2
say "  the agent's memory: $(on host2 sh -c 'grep VmRSS "/proc/$(systemctl show --value -p MainPID triarch-agent)/status"' | xargs)"

run_on "the snapshot service, which uses Debian 11's libarchive" host2 systemctl start triarch-snapshot.service
run_on "the certificate service" host3 systemctl start triarch-certs.service
run_on "the time service" host3 systemctl start triarch-time.service
problems=$(unit_problems)
expect "systemd accepts all units, and none has failed${problems:+: $problems}" [ -z "$problems" ]

active=$(vip_holders)
machine_kill "$active"
expect "the VIP moves when $active loses power" wait_until 60 vip_has_left "$active"
expect "the API answers at the VIP" poll 60 livez
finish
