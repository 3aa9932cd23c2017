# The machines' clocks, sourced by cluster.sh: all follow the lab's time server, which tells each what a test wants.

clock_follows() {
        on "$1" chronyc -c tracking | awk -F, '{ follows = $1 != "00000000" && $14 == "Normal" } END { exit !follows }'
}

# chronyd's correction in ms, without its sign.
correction_ms() {
        on "$1" chronyc -c tracking | awk -F, '{ v = $5 * 1000; printf "%d", v < 0 ? -v : v }'
}

# clock_beyond MACHINE MS
clock_beyond() {
        [ "$(correction_ms "$1")" -gt "$2" ]
}

# After a jump of the server's time, the correction overshoots until the root dispersion is small again.
clock_right() {
        clock_follows "$1" && [ "$(correction_ms "$1")" -lt 10 ] &&
                on "$1" chronyc -c tracking | awk -F, '{ exit !($12 < 0.01) }'
}

# wait_clocks [MACHINE...]: waits until clocks that a test has disturbed are right again.
wait_clocks() {
        local name

        [ $# -gt 0 ] || set -- "${machines[@]}"
        for name; do
                wait_until 180 clock_right "$name" || die "chronyd of $name does not follow the lab's server"
        done
}

# bend "MACHINE..." OFFSET_S [DRIFT_S_PER_S]; `bend "MACHINE..."` alone puts them right. Those that are bent together
# are named together: every line's drift counts from the last change of the file.
bend() {
        local file=$lab_state/offsets names=$1 name

        shift
        cp "$file" "$file.new"
        for name in $names; do
                sed -i "/^${machine_address[$name]} /d" "$file.new"
                [ $# = 0 ] || echo "${machine_address[$name]} $*" >>"$file.new"
        done
        mv "$file.new" "$file"
}
