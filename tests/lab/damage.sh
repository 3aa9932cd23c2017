# shellcheck shell=bash
# Damage to etcd's files, for the tests of `master repair`. Source it after cluster.sh.

# Damages the data of the running etcd, and kills it as a power cut would.
damage() { # MACHINE wal|tail|database
        on "$1" pkill -STOP -x etcd
        on "$1" python3 - "$2" <<'PYTHON'
import glob, os, sys
wal = max(glob.glob("/var/lib/etcd/member/wal/*.wal") + glob.glob("/var/lib/etcd/wal/*.wal"))
with open("/var/lib/etcd/member/snap/db" if sys.argv[1] == "database" else wal, "r+b") as file:
    data = file.read().rstrip(b"\0")
    used = len(data)
    if sys.argv[1] == "database":  # only the two meta pages have reached the disk
        file.seek(2 * os.sysconf("SC_PAGESIZE"))
        file.write(bytes(used - file.tell()))
    elif sys.argv[1] == "wal":  # a record has other content. With a damaged length instead, etcd might just truncate the log
        file.seek(data.rindex(b"/registry/", 0, used // 2))
        file.write(b"damaged")
    else:  # acknowledged entries are missing
        file.truncate(used // 2)
PYTHON
        on "$1" pkill -KILL -x etcd
}

status_says() { # MACHINE REGEX
        grep -E -- "$2" <<<"$(on "$1" triarch status)"
}

member_id() { # MACHINE ASKED
        etcd "$2" member list -w simple | awk -F', ' -v name="$1" '$3 == name { print $1 }'
}

kept_copies() { # MACHINE
        on "$1" find /var/lib/etcd/ -path '*/member.before-*/snap/db' | wc -l
}

lock_is_free() { # MACHINE
        grep -Eq '"turn": *null' <<<"$(on "$1" triarch maintenance status -o json)"
}

# Cuts the power, and boots the machine without etcd's data, as after its disk was replaced.
empty_disk() { # MACHINE
        machine_kill "$1"
        # shellcheck disable=SC2154 # set by lib.sh
        rm -rf "$lab_state/$1/root/var/lib/etcd/member"
        machine_boot "$1"
}

is_guarded() { # MACHINE
        on "$1" grep -qx -- ' *- --initial-cluster-state=existing' /etc/kubernetes/manifests/etcd.yaml
}

# etcd has tried to start, and has not created a cluster.
refuses_to_bootstrap() { # MACHINE
        on "$1" sh -c 'grep -rq "cannot fetch cluster info from peer urls" /var/log/pods && [ ! -e /var/lib/etcd/member/wal ]'
}

identity_is() { # MACHINE RESULT
        [ "$(metric "$1" "triarch_cluster_identity{result=\"$2\"}")" = 1 ]
}

# Also prints the verdict, and the matching lines.
expect_status() { # MACHINE REGEX
        expect "status on $1 says: $2" poll 90 status_says "$1" "$2"
        status_says "$1" . | sed -nE "1,2{s/^/    /p;d}; \\%$2%s/^/    /p"
}

takeovers() { # MACHINE
        metrics "$1" | grep '^triarch_vip_became_active_total'
}

# The VIP's holder hands the VIP over when its agent restarts, and MACHINE must not get it.
expect_no_takeover() { # MACHINE
        local holder before

        before=$(takeovers "$1")
        wait_until 30 one_holder
        holder=$(vip_holders)
        on "$holder" systemctl restart triarch-agent
        expect "after the agent of $holder restarts, a client writes through the VIP" poll 30 k create configmap "written-$SRANDOM"
        expect "$1 has not taken the VIP" [ "$(takeovers "$1") $(machine_has_vip "$1" || echo none)" = "$before none" ]
}
