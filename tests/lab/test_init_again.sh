#!/bin/bash
# A second init changes nothing; with a generated file deleted it makes just that file again. So does a join.
# Level: long, timed
source "$(dirname "$0")/cluster.sh"
lab_enter "$@"
use_podrunner

# Keys that cannot be made again: what they signed or encrypted would be worth nothing. Refused, with nothing changed.
lost_for_good='/pki/(ca|sa|ring/encryption-[^/]*)\.key$'
# The service that reads etcd makes them: a key to which the address's keys are sealed, and the id of this member.
box_key=/etc/triarch/vip.box.key master_id=/etc/triarch/master.id
# A CA without its key may be an external one: a warning names it, all that it signed is left as it is.
external='/(etcd/ca|front-proxy-ca)\.key$'

init_again() {
        timed on host1 triarch init "${init_options[@]}"
}

# The paths in which two lists differ, except for etcd's data, and the events and spare copies that the running agent writes.
# The names of the kubelet's certificates have a time in them.
changed_paths() {
        { diff "$1" "$2" || true; } | awk '/^[<>]/ && $2 !~ "^/var/lib/(etcd|triarch-agent/(events.json|spare-))" { print $2 }' |
                sed 's/kubelet-client-.*\.pem$/kubelet-client-/' | sort -u | xargs
}

# delete_and_init PATH...: sets changed.
delete_and_init() {
        on host1 tar -cPf "$keep" "${parts[@]}"
        # Before they are gone: triarch-reconcile.service, too, makes the list of members and the key again.
        disk_list host1 | awk -v paths=" $* " '!index(paths, " " $1 " ")' >"$lab_out/before"
        on host1 rm "$@"
        init_again
        disk_list host1 >"$lab_out/after"
        changed=$(changed_paths "$lab_out/before" "$lab_out/after")
}

# A certificate is worth nothing without its key: a key that is made again has a new one beside it.
expected_change() {
        case $1 in
        */kubelet-client-*.pem) echo "${1%/*}/kubelet-client-" ;;
        */vip.key) echo "$1" ;; # the cluster's, from etcd
        *.key) echo "${1%.key}.crt"; echo "$1" ;;
        *) echo "$1" ;;
        esac
}

made_again() { # PATH
        delete_and_init "$1"
        if [ "$status" = 0 ] && [ "$changed" = "$(expected_change "$1" | xargs)" ]; then
                remade=$((remade + 1))
        else
                fail "$* deleted: status $status, changed: $changed; $(tail -n 1 "$log")"
                on host1 tar -xPf "$keep"
        fi
}

cluster_ensure
disk_list host1 >"$lab_out/before"
init_again
say "  second init: $seconds s, status $status: $(tail -n 1 "$log")"
[ "$status" = 0 ] || fail "the second init: $(cat "$log")"
disk_list host1 >"$lab_out/after"
changed=$(changed_paths "$lab_out/before" "$lab_out/after")
expect "nothing changed (mode, size, inode, time of every file): ${changed:-no path differs}" [ -z "$changed" ]
expect "it says so" grep -q "nothing was changed" "$log"

keep=/root/kept.tar
parts=(/etc/kubernetes /etc/triarch /var/lib/kubelet /etc/systemd/system/kubelet.service.d)
mapfile -t paths < <(on host1 find "${parts[@]}" -type f -print -o -name kubelet-client-current.pem -print | sort)
others=()
for path in "${paths[@]}"; do
        if [[ $path =~ $lost_for_good ]]; then
                delete_and_init "$path"
                expect "$path cannot be made again and is refused by name: $(grep -m 1 '^triarch: ' "$log")" \
                        [ "$status" != 0 -a -z "$changed" ]
                grep -q "$path" "$log" || fail "the message does not name $path"
                on host1 tar -xPf "$keep"
        elif [[ $path =~ $external ]]; then
                delete_and_init "$path"
                expect "$path cannot be made again and is warned of by name: $(grep -m 1 -F "$path" "$log")" \
                        [ "$status" = 0 -a -z "$changed" ]
                grep -q "^triarch: warning: $path" "$log" || fail "no warning names $path"
                on host1 tar -xPf "$keep"
        elif [[ $path != "$box_key" && $path != "$master_id" && $path != /etc/triarch/cluster.uid ]]; then
                others+=("$path")
        fi
done

remade=0
for path in "${others[@]}"; do
        # The kubelet's certificate of an earlier round is not there any more.
        ! on host1 test -e "$path" || made_again "$path"
done
on host1 rm -f "$keep"
say "  files deleted and made again alone: $remade"
expect "some were" [ "$remade" -gt 30 ]

# The lists of public halves: of all masters, and of those to whom the address's keys are sealed.
sealed_to_all() {
        local halves

        halves=$(etcd host1 get --prefix --print-value-only /triarch/vip/box/ | sort)
        [ "$(wc -l <<<"$halves")" = 3 ] && [ "$halves" != "$1" ] &&
                [ "$(etcd host1 get --print-value-only /triarch/vip/keys | sed -n 's/.*"to": "\([0-9a-f]*\)".*/\1/p' | sort)" = "$halves" ]
}
expect "the address's keys are sealed to three masters" wait_until 60 sealed_to_all ""
before=$(etcd host1 get --prefix --print-value-only /triarch/vip/box/ | sort)
id=$(on host1 cat $master_id)
on host1 rm $box_key $master_id
for name in host1 host2; do on "$name" systemctl restart triarch-reconcile; done # which look every 30 s
expect "without $box_key they are sealed to another one" wait_until 60 sealed_to_all "$before"
expect "$master_id is there again" wait_until 60 on host1 grep -qx "$id" $master_id

# A master that has joined makes its own again in the same way.
gone=(/etc/triarch/pki/healthcheck-client.crt /etc/kubernetes/pki/apiserver-etcd-client.crt)
on host2 rm "${gone[@]}"
timed on host2 triarch join
say "  join again, without two certificates: $seconds s, status $status: $(tail -n 1 "$log")"
expect "both are there again" on host2 ls "${gone[@]}"
timed on host2 triarch join
expect "then nothing is changed" grep -q "nothing was changed" "$log"
cluster_settle
finish
