#!/bin/bash
# etcd with a quota of 16 MiB is filled until it raises NOSPACE. While live data fills it, triarch says what to do. Once keys are deleted
# it heals with nobody's help, one member at a time. A defragmentation waits for a snapshot. Then also in the ordinary turn,
# with a dead master, by a higher quota, and beside CORRUPT.
# Level: long, timed
source "$(dirname "$0")/upkeep.sh"
lab_enter "$@"
use_podrunner

quota=$((16 << 20))

post() { # PATH: to the member of host1, from standard input
        local pki=/etc/kubernetes/pki/etcd

        on host1 python3 -c '
import ssl, sys, urllib.request as u
tls = ssl.create_default_context(cafile=sys.argv[1] + "/ca.crt")
tls.load_cert_chain(sys.argv[1] + "/healthcheck-client.crt", sys.argv[1] + "/healthcheck-client.key")
for line in sys.stdin.buffer:
    u.build_opener(u.ProxyHandler({}), u.HTTPSHandler(context=tls)).open(sys.argv[2], line).read()' $pki "https://$loopback:2379/v3/$1"
}

# Small keys, as Kubernetes has them: large ones leave so many free pages that a defragmentation always helps.
fill() { # FROM TO: 100 KiB each
        python3 -c '
import base64, json, sys
text = lambda b: base64.b64encode(b).decode()
for n in range(int(sys.argv[1]), int(sys.argv[2]) + 1):
    print(json.dumps({"success": [{"request_put": {"key": text(b"/fill/%d/%d" % (n, k)), "value": text(bytes(780))}} for k in range(100)]}))' \
                "$@" 2>/dev/null | post kv/txn 2>/dev/null
}

alarm() { etcd host1 alarm list | grep "$1"; }
fill_up() { ! fill 200 600 && wait_until 30 alarm NOSPACE; }
says() { on "$1" triarch status | grep -E "$2"; }
says_verbose() { on "$1" triarch status -v | grep -E "$2"; }
show() { on "$1" triarch status -v | sed -n '/^space/,+4s/^/    /p'; }
healed() { ! alarm NOSPACE && etcd host1 put /kept 1; }
is_small() { [ "$(metric "$1" triarch_etcd_size_bytes)" -lt $((quota / 4)) ]; }
leads() { [ "$(etcd "$1" endpoint status | awk -F ', ' '{ print $5 }')" = true ]; }

# By etcd's own logs, in the order of time: "host1( host1) host2( ...".
defragmented() {
        local name

        for name in "${machines[@]}"; do
                on "$name" journalctl -q -o short-unix -u pod-etcd | sed -nE \
                        -e "s/^([0-9.]+) .*starting (to )?defragment.*/\1 $name(/p" \
                        -e "s/^([0-9.]+) .*finished defragment(ing the|\").*/\1 $name)/p"
        done | sort -sn | cut -d ' ' -f 2 | xargs
}

defragmented_is() { [ "$(defragmented)" = "$1" ]; }
one_at_a_time() { defragmented | grep -E '^((host.)\( \2\) ?)+$'; }

# A defragmentation would wait for the snapshot's read transaction, and block every request to the member meanwhile.
defragment_during_snapshot() { # MASTER
        local output=$lab_out/$test_name.defragment before snapshot defragment

        before=$(defragmented)
        # Random data does not compress, so the snapshot cannot finish while its reader pauses.
        head -c 300000 /dev/urandom | base64 -w0 | etcd "$1" put /ballast >/dev/null
        on "$1" timeout 400 bash -c 'set -o pipefail; triarch snapshot save - |
                { dd bs=1 count=1 status=none; until [ -e /root/resume ]; do sleep 0.1; done; cat; } >/root/slow.snapshot' </dev/null &
        snapshot=$!
        expect "a slow snapshot begins on $1" wait_until 60 on "$1" test -s /root/slow.snapshot
        on "$1" timeout 400 triarch maintenance defragment >"$output" 2>&1 </dev/null &
        defragment=$!
        # The reason comes from etcd's metrics, or from the lock if the socket buffers hold the rest of the database.
        expect "maintenance defragment says that it waits for the snapshot" wait_until 180 \
                grep -E 'defragmentation is waiting .* sending a snapshot|snapshot .* the defragmentation waits' "$output"
        expect "the member serves a read" wait_until 30 etcd "$1" get /before
        expect "and a write" wait_until 30 etcd "$1" del /ballast
        expect "the defragmentation has not started" [ "$(defragmented)" = "$before" ]
        on "$1" touch /root/resume
        expect "the snapshot finishes" wait "$snapshot"
        expect "and is complete" on "$1" triarch snapshot check /root/slow.snapshot
        expect "then the command succeeds" wait "$defragment"
        sed 's/^/    /' "$output"
        expect "and has defragmented $1 once" wait_until 30 defragmented_is "$before $1( $1)"
}

machines_fresh
on host1 tee /root/small.yaml >/dev/null <<EOF
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
etcd: { local: { extraArgs: [{ name: quota-backend-bytes, value: "$quota" }] } }
EOF
timed on host1 triarch init --config /root/small.yaml "${init_options[@]}"
[ "$status" = 0 ] || { cat "$log"; die "init ended with $status"; }
cluster_join host2
cluster_join host3
cluster_settle 120
member=$(container host2 etcd)

expect "13 MiB are written" fill 1 136
expect "status warns before etcd is full" poll 60 says host3 '^warning .*close to the quota.*quota-backend-bytes'
for name in "${machines[@]}"; do
        expect "host3 shows the size of $name" poll 60 says host3 "$name .* in use, [89].% of the 16.0 MiB quota"
done
expect "the metrics have the quota" [ "$(metric host2 triarch_etcd_quota_bytes)" = $quota ]
show host3

etcd host1 put /before 1 >/dev/null
expect "etcd is filled until NOSPACE" fill_up
expect "live data fills it, and host1 says what to do" poll 180 says host1 '^alarm .*live data.*quota-backend-bytes'
expect "host3 points to host1" poll 60 told '"host1 is next to free space" in s["etcdFull"]["why"]'
expect "the alarm stays" alarm NOSPACE
expect "only host1 has tried, once" [ "$(defragmented)" = "host1( host1)" ]
expect "and not as the leader" eval 'leads host2 || leads host3'
expect "nor with the address" vip_has_left host1
show host1

began=$SECONDS
etcd host1 del --prefix /fill/ >/dev/null
expect "keys are deleted, and it heals by itself" poll 240 healed
say "  after $((SECONDS - began)) s: $(defragmented)"
expect "never two members at once" one_at_a_time
expect "other keys are there" [ "$(etcd host2 get --print-value-only /before)" = 1 ]
for name in "${machines[@]}"; do
        expect "$name is small" poll 60 is_small "$name"
        expect "and its upkeep is over" wait_until 60 has_ended "$name" triarch-upkeep
        on "$name" journalctl -q -u triarch-upkeep -t triarch | sed 's/^/    /'
done
expect "etcd was not restarted" [ "$(container host2 etcd)" = "$member" ]
expect "nobody stands by" wait_until 30 eval '! says_verbose host1 "^(vip|  host).*, in standby"'
show host1
cluster_settle 240
defragment_during_snapshot host3
[ "$failures" = 0 ] || finish

expect "host3 releases the maintenance lock" poll 300 told 'not s["turn"]'
# The next fill leaves no room for the ballast.
etcd host1 compact --physical "$(etcd host1 get /kept -w fields | awk '/"Revision"/ { print $3 }')" >/dev/null || true
cluster_settle 240
fill 1 136
etcd host1 del --prefix /fill/ >/dev/null
etcd host1 compact --physical "$(etcd host1 get /kept -w fields | awk '/"Revision"/ { print $3 }')" >/dev/null
expect "a file of free pages is told apart" wait_until 90 eval 'etcd host1 put /kept 1 && says host2 "^warning .*maintenance defragment"'
on host2 rm /var/lib/triarch/upkeep/defragment.json # as if a day had passed
on host2 systemctl start triarch-upkeep
expect "host2 is defragmented by itself" poll 90 is_small host2
expect "in its turn" told 's["turn"]["node"] == "host2" and s["turn"]["step"] == "defragment"'
expect "on standby" says_verbose host2 '^vip .*, in standby'

timed on host1 unshare -m sh -c 'mount -t tmpfs -o size=1m none /var/lib/etcd && timeout 400 triarch maintenance defragment'
sed 's/^/    /' "$log"
expect "a command on host1 waits for that turn" grep 'host2 holds the maintenance lock' "$log"
expect "and is refused on a full disk" grep 'Free some space.*has 1 MiB free' "$log"
expect "which changes nothing" eval '[ $status = 1 ] && ! is_small host1 && told "not s[\"turn\"] or s[\"turn\"][\"node\"] != \"host1\""'
timed on host1 timeout 400 triarch maintenance defragment
sed 's/^/    /' "$log"
expect "with room on the disk it is done" eval '[ $status = 0 ] && poll 60 is_small host1'
expect "never two members at once" one_at_a_time

machine_kill host3
wait_until 60 etcd host1 put /kept 1
expect "etcd fills up in the turn of host1, and host3 is dead" fill_up
etcd host1 del --prefix /fill/ >/dev/null
expect "it waits, and says what to do" poll 120 says host1 '^alarm .*host3 is not responding.*--force'
for name in host1 host2; do
        on "$name" timeout 240 triarch maintenance defragment --force 2>&1 | sed 's/^/    /' || fail "--force on $name"
done
expect "so it heals" poll 30 healed

machine_boot host3
expect "host3 comes back, and takes writes" wait_until 240 eval 'etcd host3 put /kept 1 && healed'
expect "live data fills etcd again" wait_until 400 eval 'fill 200 600; says host1 "^alarm .*live data"'
for name in "${machines[@]}"; do
        on "$name" sed -i "s/=$quota/=$((2 * quota))/" /etc/kubernetes/manifests/etcd.yaml
        expect "$name gets a higher quota" poll 120 says_verbose "$name" "$name .* of the 32.0 MiB quota"
done
expect "which ends the alarm" poll 120 healed

printf '{"action": "ACTIVATE", "memberID": "7", "alarm": "%s"}\n' CORRUPT NOSPACE | post maintenance/alarm
expect "beside CORRUPT it does nothing, and says so" poll 120 says host2 '^alarm .*also has a CORRUPT alarm'
expect "both alarms stay" eval 'alarm CORRUPT && alarm NOSPACE'
finish
