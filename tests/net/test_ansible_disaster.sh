#!/bin/bash
# The Ansible role after all masters were reinstalled: it creates no empty cluster while something may remain of the old one.
# The package's program only records its arguments. lab/ansible covers init and join.
# Level: ci, untimed
. "$(dirname "$0")/ansible.sh"
needs ansible-playbook
isolate "$@"
enter_project

on_m1() { # [OPTION...]: sets out
        play 1 "$@"
        out="status $status; packages: $(packages_of m1); ran: $(cat m1/ran 2>/dev/null); $out"
}
inventory() { printf '[masters]\n%s\n[witnesses]\n%s\n[workers]\n%s\n' "${1// /$'\n'}" "$2" "$3" >inventory; } # MASTERS WITNESS WORKER

# shellcheck disable=SC2016 # the program expands it
printf '#!/bin/sh\necho "$1" >>/ran\nexit 1\n' | install -D /dev/stdin package/usr/bin/triarch
package triarch 1 .
for name in m1 m2 witness old new; do machine $name; done
make_member old
make_member witness
for name in m2 new; do install -D /dev/null $name/var/lib/etcd/member/snap/db; done
lock_file new/var/lib/etcd/member/snap/db # as a running etcd does

inventory m1 '' old
on_m1
expect "a surviving worker stops the role" '^status 2; packages: ; ran: ;' "etcd's data: old\. " 'triarch recover' triarch_package_only '!reset'
inventory 'm1 m2' witness new
on_m1 --limit m1
expect "so do a witness and etcd's data" '^status 2; packages: ; ran: ;' "etcd's data: m2, witness\. " 'triarch recover' '!reset'
inventory m1 '' off
on_m1 --limit m1
expect "and a worker that is unreachable" '^status 2; packages: ; ran: ;' 'lost its masters: off\. '
inventory 'm1 off' '' old
on_m1 --limit m1 -e triarch_package_only=true
expect "the package alone is installed, even while another master is off" '^status 0; packages: triarch 1; ran: ;'
inventory m1 '' new
on_m1
expect "with new machines, the role runs init, also beside an external etcd" 'ran: init;'
