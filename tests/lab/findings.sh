# The findings of the repeated checks, and their remedies; sourced after changes.sh.
# shellcheck shell=bash disable=SC2154 # the variables of lib.sh and cluster.sh

# Prints a node's findings of one check with their remedies. A master is asked itself, unless `asked` names another.
finding_of() { # NODE CHECK
        local master=$1

        [[ " ${machines[*]} " == *" $1 "* ]] || master=host1
        on "${asked:-$master}" triarch status | sed -En "/^warning  [^[]*\\b$1\\b[^[]*\\[$2\\]: /{p;n;/^ +Run on /p}"
}

has_finding() { # NODE CHECK
        [ -n "$(finding_of "$@")" ]
}

# Waits for the finding, and runs the command that `status` prints. It has a terminal, on which any question is confirmed.
run_remedy() { # NODE CHECK
        local finding remedy

        expect "status has the finding $2 for $1" poll 120 has_finding "$1" "$2"
        finding=$(finding_of "$1" "$2")
        remedy=$(sed -n '2s/^ *Run on [^:]*: //p' <<<"$finding")
        say "$finding"
        # shellcheck disable=SC2016 # for the inner shell
        timed on "$1" sh -c 'echo y | timeout 400 script -qec "$1" /dev/null' - "${remedy:-false}"
        expect "its remedy succeeds ($seconds s)" exited 0
}

expect_cured() { # NODE CHECK
        run_remedy "$1" "$2"
        expect "and clears it" poll 120 omits . finding_of "$1" "$2"
}

expect_no_findings() { # [MASTER...]: by default, all whose watcher runs
        local name

        if [ $# = 0 ]; then
                for name in "${machines[@]}"; do
                        ! on "$name" systemctl -q is-active triarch-watch 2>/dev/null || set -- "$@" "$name"
                done
                expect "a master runs the checks" [ $# -gt 0 ]
        fi
        for name; do
                expect "$name knows of no finding" poll 120 has_no_findings "$name"
        done
}

has_no_findings() { # MASTER
        omits '^warning  [^[]*\[.*\]: ' on "$1" triarch status && on "$1" test -e /run/triarch-watch/findings.json
}

# ---- changes

replace_runtime_config() { # NODE: as Docker's package does
        on "$1" sh -c 'echo "disabled_plugins = [\"cri\"]" >/etc/containerd/config.toml'
}
