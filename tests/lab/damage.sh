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
