#!/bin/bash
# The package on a machine with a cluster: reloaded, removed, installed again, purged. The cluster's keys outlive all of it, and
# after a reset nothing is left.
# Level: long, timed
# Frugal
source "$(dirname "$0")/cluster.sh"
lab_enter "$@"

package() { # WORD...: of dpkg
        timed on host1 env DEBIAN_FRONTEND=noninteractive dpkg "$@"
        [ "$status" = 0 ] || { cat "$log"; die "dpkg $*: status $status"; }
}

# What systemd has of triarch's: unit, whether it runs, whether it is enabled.
units() {
        on host1 sh -c 'systemctl list-units --all --plain --no-legend "triarch-*" | cut -d" " -f1
                systemctl list-unit-files --no-legend "triarch-*" | cut -d" " -f1
                find /etc/systemd -name "triarch-*" -printf "%f\n"' | sort -u |
                while read -r unit; do
                        echo "$unit $(on host1 systemctl show --value -p ActiveState -p UnitFileState "$unit" </dev/null | xargs)"
                done
}

# Without those that come and go by a timer.
lasting() {
        units | grep -v '^triarch-\(certs\|snapshot\|upkeep\)\.service '
}

# Files that are triarch's by their name or owner, apart from dpkg's own list.
traces() {
        on host1 find /etc /run /usr /var -ignore_readdir_race \( -name triarch-lab -o -path /run/credentials \) -prune -o \
                \( -name '*triarch*' -o -user triarch -o -group triarch \) -print | sort
}

machines_fresh host1
cp "$TRIARCH_DEB" "$lab_state/host1/root/root/triarch.deb"
keys=(/etc/triarch/config.yaml /etc/triarch/vip.key /etc/kubernetes/pki/ca.key)
timed on host1 triarch init "${init_options[@]}"
[ "$status" = 0 ] || { cat "$log"; die "init ended with $status"; }
state 120 whole host1
on host1 systemctl -q enable --now triarch-time.path # init does it where it has set chrony up
sums=$(on host1 sha256sum "${keys[@]}")
before=$(lasting)
say "$before"

timed on host1 systemctl reload triarch-agent
expect "a reload" [ "$status" = 0 ]
on host1 sh -c 'cp -p /etc/triarch/vip.key /root && echo nonsense >>/etc/triarch/vip.key'
timed on host1 systemctl reload triarch-agent
expect "a reload of a wrong key fails" [ "$status" != 0 ]
expect "and says so" on host1 sh -c 'journalctl -q -u triarch-agent | grep "triarch: .*vip.key:.*previous keys remain in use"'
expect "the agent goes on" holder_is host1
on host1 sh -c 'cat /root/vip.key >/etc/triarch/vip.key'
timed on host1 systemctl reload triarch-agent
expect "the right key again" [ "$status" = 0 ]

package --remove triarch
expect "removed: no unit is left, running or failed" [ -z "$(units)" ]
expect "the address is gone" holder_is ""
package --install /root/triarch.deb
expect "installed again: units as before" wait_until 30 eval '[ "$(lasting)" = "$before" ]'
expect "the address is back" wait_until 30 holder_is host1

package --purge triarch
expect "purged: no unit is left" [ -z "$(units)" ]
expect "what is kept is named" grep -q 'kept /etc/triarch /var/lib/triarch .*triarch reset' "$log"
expect "keys and configuration are as they were" [ "$(on host1 sha256sum "${keys[@]}")" = "$sums" ]
package --install /root/triarch.deb
timed on host1 triarch reset --force --discard-all
expect "installed again, it resets the machine" [ "$status" = 0 ]
package --purge triarch
found=$(traces)
say "$found"
expect "purged after a reset: nothing is left" [ -z "$found" ]
finish
