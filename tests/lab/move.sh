# New addresses for the machines, and the checks after `triarch cluster readdress`; sourced after site.sh.
# shellcheck shell=bash disable=SC2154,SC2034,SC2004 # the variables of lib.sh, cluster.sh, workload.sh and site.sh

mapping=$lab_state/mapping
# Its addresses are longer than the lab's, and so is its prefix.
far_network=192.168.100
site_pool=("$site_address")

# Prints a text with the addresses of the mapping replaced.
map_text() {
        python3 -c '
import re, sys
pairs = dict(re.sub("/[0-9]+", "", line).split() for line in open(sys.argv[1]))
sys.stdout.write(re.sub(r"[0-9]+(\.[0-9]+){3}", lambda m: pairs.get(m[0], m[0]), sys.stdin.read()))' "$mapping"
}

# Writes the mapping to another network, in which each address keeps its last byte.
mapping_to() { # FIRST_THREE_BYTES PREFIX
        local name address

        {
                for name in "${site_machines[@]}"; do
                        echo "${machine_address[$name]} $1.${machine_address[$name]##*.}"
                done
                echo "$vip/$prefix $1.${vip##*.}/$2"
                for address in "${site_pool[@]}"; do
                        echo "$address $1.${address##*.}"
                done
        } >"$mapping"
        prefix=$2
        ip address replace "$1.1/$2" dev "$bridge"
        on_client ip address replace "$1.200/$2" dev eth0
}

# Cuts the power, gives the machines the addresses of the mapping, and boots them. The time server is behind the new gateway.
site_ship() {
        local name root file text

        site_power_off
        vip=$(map_text <<<"$vip") site_address=$(map_text <<<"$site_address")
        read -ra site_pool < <(map_text <<<"${site_pool[*]}")
        for name in "${site_machines[@]}"; do
                root=$lab_state/$name/root
                machine_address[$name]=$(map_text <<<"${machine_address[$name]}")
                for file in "$root/etc/hosts" "$root/etc/systemd/network/10-host0.network"; do
                        text=$(map_text <"$file")
                        sed -E "s|^(Address=[0-9.]+)/.*|\1/$prefix|; s|^Gateway=.*\.|Gateway=${vip%.*}.|" <<<"$text" >"$file"
                done
                grep -q ^Gateway= "$file" || echo "Gateway=${vip%.*}.1" >>"$file"
                cp "$mapping" "$root/root/mapping"
        done
        ip neighbour flush dev "$bridge"
        on_client ip neighbour flush dev eth0
        machine_boot "${site_machines[@]}"
}

move_report() {
        local name

        for name in "${site_machines[@]}"; do
                say "--- $name"
                on "$name" grep -E 'stage|failure' /var/lib/triarch/readdress/journal.json || true
                on "$name" journalctl -q -n 10 -u triarch-readdress || true
        done
}

# Runs the command on one machine after the other.
readdress() { # MACHINE...
        local name

        for name; do
                shown=20 run "$name" cluster readdress /root/mapping
                exited 0 || { move_report; fail "$name moves"; finish; }
        done
}

# Prints where a machine or the cluster still has an address that the mapping gave up. Not searched are logs, backups, and the
# records of past maintenance, which quote error messages.
old_addresses() {
        local name pattern

        pattern=$(sed 's|/[0-9]*||g' "$mapping" | awk '{ old[$1]; new[$2] } END { for (a in old) if (!(a in new)) print a }')
        for name in "${site_machines[@]}"; do
                on "$name" grep -rIlwF "$pattern" /etc /var/lib/{triarch,triarch/upkeep/plan.json,triarch-agent,kubelet} -D skip -s \
                        --exclude-dir={readdress,snapshots,failed-logs,upkeep,certs,host,pods} --exclude='events*' | sed "s/^/$name: /" || true
                # shellcheck disable=SC2016 # for the machine's shell
                on "$name" sh -c 'for f in /etc/*/pki/*.crt /etc/kubernetes/pki/etcd/*.crt /var/lib/kubelet/pki/kubelet-server-current.pem; do
                        [ ! -e "$f" ] || cat "$f"; done' | openssl crl2pkcs7 -nocrl -certfile /dev/stdin | openssl pkcs7 -print_certs -text |
                        grep -wF "$pattern" | sed "s/^ */$name: certificate: /" || true
        done
        {
                k get -A -o yaml nodes,configmaps,services,endpointslices,daemonsets,deployments &&
                        k get -n kube-system -o yaml pods -l tier=control-plane &&
                        etcd host1 get /triarch/ /triarch/upkeep/ && etcd host1 get /triarch/upkeep0 /triarch0 &&
                        etcd host1 member list || echo "failed to search for $pattern"
        } | grep -wF "$pattern" | cut -c1-200 || true
}

has_no_old_address() {
        [ -z "$(old_addresses)" ]
}

expect_no_old_address() {
        if poll 90 has_no_old_address; then
                say "  ok: no file, certificate, object or etcd key has an old address"
        else
                old_addresses
                fail "old addresses are left"
        fi
}

# What a move must preserve: the CAs, the service account key, and the identities of etcd's members and of the Nodes.
identities() {
        on host1 sha256sum /etc/kubernetes/pki/{ca.crt,etcd/ca.crt,front-proxy-ca.crt,sa.pub}
        etcd host1 member list | cut -d, -f1,3
        k get nodes,services -o custom-columns=:metadata.name,:metadata.uid
}
