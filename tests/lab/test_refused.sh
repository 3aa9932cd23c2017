#!/bin/bash
# An API server does not take its new certificate, and the renewal is killed while it waits for that. The next run takes it back
# and tells; another master, whose own is due, waits. Once the first one is mended both go on.
# If it stays broken, the server is restarted under the maintenance lock in the last two weeks, and serves the new certificate.
# Level: long, timed
source "$(dirname "$0")/upkeep.sh"
lab_enter "$@"
use_podrunner

pki=/etc/kubernetes/pki wrapper=/usr/lib/triarch-lab/bin/kube-apiserver

in_file() { # MACHINE
        on "$1" openssl x509 -in $pki/apiserver.crt
}

serves_file() { # MACHINE
        [ "$(on_client openssl s_client -connect "${machine_address[$1]}:6443" </dev/null | openssl x509)" = "$(in_file "$1")" ]
}

# The same certificate, as if it were of a year and had so many days left.
age() { # MACHINE DAYS
        on "$1" bash -ec 'cd "$(mktemp -d)"; : >index
                printf "%s\n" "[ca]" default_ca=ca database=index new_certs_dir=. rand_serial=yes default_md=sha256 \
                        copy_extensions=copy policy=policy "[policy]" commonName=supplied >conf
                openssl x509 -x509toreq -copy_extensions copy -in $1/apiserver.crt -key $1/apiserver.key -out csr
                openssl ca -batch -notext -config conf -cert $1/ca.crt -keyfile $1/ca.key -in csr -out $1/aged -days $2 \
                        -startdate "$(date -u -d "$(($2 - 365)) days" +%Y%m%d%H%M%SZ)" 2>log || { cat log; exit 1; }
                mv $1/aged $1/apiserver.crt' - $pki "$2"
        wait_until 90 serves_file "$1" || die "$1 does not serve the aged certificate"
}

# server_with MACHINE copy|file: with "copy" the API server serves a copy of its certificate, and so never reloads it.
server_with() {
        local before

        before=$(container "$1" kube-apiserver)
        on "$1" rm -f $wrapper
        [ "$2" = file ] || on "$1" install /dev/stdin $wrapper <<END
#!/bin/sh
cp $pki/apiserver.crt $pki/apiserver.key /tmp
exec /opt/kube/default/kube-apiserver "\$@" --tls-cert-file=/tmp/apiserver.crt --tls-private-key-file=/tmp/apiserver.key
END
        on "$1" systemctl kill --signal KILL pod-kube-apiserver
        wait_until 60 restarted "$1" kube-apiserver "$before" && wait_until 60 livez "${machine_address[$1]}" ||
                die "the API server of $1 does not come back"
}

logged() { # MACHINE PATTERN
        wait_until 30 on "$1" journalctl -u triarch-certs --grep "$2"
}

# Which run of the kubelet it is, once no restart is under way.
kubelet_settled() { # MACHINE
        wait_until 60 on "$1" sh -c '[ -z "$(systemctl list-jobs --no-legend kubelet.service)" ]' || true
        wait_until 120 has_ended "$1" triarch-certs || true # which each start of the kubelet brings along
        on "$1" systemctl show -p InvocationID kubelet
}

cluster_ensure
for name in host1 host2; do
        on $name systemctl stop triarch-certs.timer
        age $name 60
done
server_with host1 copy
old1=$(in_file host1) old2=$(in_file host2)

on host1 systemctl start triarch-certs
expect "the others are told of the trial" wait_until 60 told 'host1["certificates"]["refused"][0]["name"] == "apiserver"'
on host1 systemctl kill --signal KILL triarch-certs
expect "killed with the new certificate in the file" [ "$(in_file host1)" != "$old1" ]
unit_run host1 triarch-certs
expect "the next run has taken it back" [ "$(in_file host1)" = "$old1" ]
expect "told in the journal" logged host1 "port 6443 still serves .* previous certificate was restored and is being served"
expect "by a failed unit" on host1 systemctl is-failed triarch-certs
expect "and on another master" wait_until 60 told '"still serves" in host1["certificates"]["refused"][0]["why"]'

unit_run host2 triarch-certs
expect "host2 has begun nothing" [ "$(in_file host2)" = "$old2" ]
expect "and says why" logged host2 "is due but postponed until .* on host1"
expect "also to the others" wait_until 60 told 'host2["certificates"]["held"][0]["by"] == "host1"'
upkeep_show

server_with host1 file
expect "mended, host1 takes a new one" on host1 triarch certs renew apiserver
expect "the refusal is over" wait_until 60 told 'not host1["certificates"]["refused"]'
unit_run host2 triarch-certs
expect "host2 goes on by itself" [ "$(in_file host2)" != "$old2" ]
expect "and serves it" serves_file host2

kubelet=$(on host2 systemctl show -p InvocationID kubelet)
on host2 openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=host2 -days 1 -CA $pki/ca.crt -CAkey $pki/ca.key \
        -keyout /var/lib/kubelet/pki/kubelet.key -out /var/lib/kubelet/pki/kubelet.crt 2>/dev/null
expect "the certificate of the kubelet's port is renewed" on host2 triarch certs renew kubelet-server
expect "which takes a restart" wait_until 30 eval '[ "$(on host2 systemctl show -p InvocationID kubelet)" != "$kubelet" ]'

# This bus kills the renewal when it comes to ask for the restart.
kubelet=$(kubelet_settled host2)
on host2 sh -c 'printf "#!/bin/sh\nkill -KILL \$PPID\n" >/usr/local/bin/deadly-bus; chmod +x /usr/local/bin/deadly-bus'
timed on host2 env DBUS_SYSTEM_BUS_ADDRESS=unixexec:path=/usr/local/bin/deadly-bus triarch certs renew kubelet.conf
expect "killed before the kubelet's restart" [ "$status $(on host2 systemctl show -p InvocationID kubelet)" = "137 $kubelet" ]
unit_run host2 triarch-certs
expect "the next run restarts it" wait_until 30 eval '[ "$(on host2 systemctl show -p InvocationID kubelet)" != "$kubelet" ]'
kubelet=$(kubelet_settled host2)
unit_run host2 triarch-certs
expect "and the one after it does not" [ "$(kubelet_settled host2)" = "$kubelet" ]

age host1 5
server_with host1 copy
runtime_start host1
server=$(container host1 kube-apiserver) old1=$(in_file host1)
on host1 systemctl start triarch-certs
expect "five days before the end the server is restarted" wait_until 200 restarted host1 kube-apiserver "$server"
expect "in its turn" told 's["turn"]["node"] == "host1"'
expect "the new one stays" [ "$(in_file host1)" != "$old1" ]
expect "and is served" wait_until 60 serves_file host1
expect "all is over without a person" wait_until 300 told 'not s["turn"] and not host1["certificates"]["refused"]'
expect "the restart is recorded as verified" poll 30 told 'any(d["change"].startswith("kube-apiserver") and d["outcome"] == "well" for d in host1["done"])'
upkeep_show
finish
