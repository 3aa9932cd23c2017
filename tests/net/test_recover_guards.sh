#!/bin/bash
# What `recover --root` checks before it relies on something: the journal of an interrupted run, the free space of etcd's disk, and
# the certificates of a snapshot.
# Level: ci, untimed
. "$(dirname "$0")/fixture.sh"
needs etcd etcdctl openssl
isolate "$@"
cd "$dir" || exit 1
root=$dir/m self=10.9.0.1 data=$dir/m/var/lib/etcd journal=$dir/m/var/lib/triarch/recover/journal.json
pki=$root/etc/kubernetes/pki etcd_pki=$dir/pki signal=TERM
add_interface eth0 $self/24

start() { # [OPTION...]: of the first read
	start_etcd n1 $self --data-dir "$data" --{listen,advertise}-client-urls=https://127.0.0.1:2379 --heartbeat-interval 20 --election-timeout 200
	await_etcd "$@"
}
write() { start && must etcd_ctl put /registry/pods/a "$1" && stop n1; } # VALUE
value() { start && out=$(etcd_ctl get --print-value-only /registry/pods/a) && stop n1; }
recover() { invoke recover --root "$root" "$@"; }
# The recovery stops before it replaces the data, because etcd seems to hold the database.
interrupt() { # OPTION...
	lock_file "$data/member/snap/db"
	recover "$@"
	unlock_file
	grep -q 'The recovery is not complete' <<<"$out" || fatal "recover $* is interrupted" "$out"
	cp "$journal" "$dir/journal"
}
# Puts the last journal back, as if its run had been killed while it waited for the API server.
leave_journal() { install -D <(sed 's/"next": "data"/"next": "pods"/' "$dir/journal") "$journal"; }

mkdir "$root"
must "$triarch" init --root "$root" --vip 10.9.0.100/24 --interface eth0 --node-name n1 --apiserver-advertise-address $self
cp -r "$pki/etcd" "$etcd_pki"
start
must etcd_ctl put /registry/pods/a old
must "$triarch" snapshot save snapshot --root "$root"
stop n1

section=--disk
cp -a "$data" own
write newer
mv "$data" disk && mv own "$data"
interrupt
interrupt --disk disk
expect "a repeated run uses a new disk" '^disk: etcd member data' '!resuming'
recover
value
expect "and that data is restored" '^newer$'
leave_journal
recover --disk other
expect "after the swap, another disk is refused" 'status 2' 'cannot use --disk other.*--from other --go-back'
recover --disk disk
expect "but the same command resumes" 'status 0' 'resuming'

section="an old journal"
leave_journal
mv "$data/member" lost
recover --from snapshot
expect "is not resumed after its data was lost" 'status 0' 'wrote the recovered etcd data' '!resuming'
for format in current earlier; do
	interrupt
	[ $format = current ] || sed -i '/"ownRevision"/d; s/^ },$/ }/' "$journal"
	mv "$root"/var/lib/triarch/recover/etc/kubernetes/manifests/* "$root/etc/kubernetes/manifests"
	[ $format = current ] || sed -i "s/\"revision\": [0-9]*/\"revision\": $((10 ** 9 + 5))/" "$journal"
	write "later-$format"
	recover
	value
	expect "nor after the old cluster has continued ($format format)" "^later-$format$"
done
interrupt
recover
leave_journal
start
must etcd_ctl member add n2 --peer-urls https://10.9.0.2:2380
stop n1
recover
expect "nor after a master has joined" 'status 2' 'discarding the journal' 'list them all: --lost 10.9.0.2'
recover --lost 10.9.0.2
expect "the next recovery then works" 'status 0' '^  members +(n1 10.9.0.2|10.9.0.2 n1)$'

section=space
mv "$data" large && mkdir "$data"
must mount -t tmpfs -o size=250m small "$data"
recover --from snapshot
expect "the database would fit, but not etcd's log" 'status 2' 'has 250 MiB of free space, but the recovered etcd needs 257 MiB'
check "nothing was written" prints '' ls "$data"
recover --check --from snapshot
expect "--check says so too" 'would refuse.*needs 257 MiB'
must mount -o remount,size=258m "$data"
recover --from snapshot
start
head -c 1000000 /dev/urandom >megabyte
for i in {1..20}; do must etcd_ctl put /registry/large/"$i" <megabyte; done
ok "etcd works with the space that was demanded"
must etcd_ctl del /registry/large --prefix

section="other CAs"
cp -a "$root/etc" etc
must openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=company -keyout company.key -out company.crt
must openssl req -x509 -key company.key -CA company.crt -CAkey company.key -subj /CN=admin -out admin.crt
sed -i "s|\(client-certificate-data: \).*|\1$(base64 -w0 admin.crt)|; s|\(client-key-data: \).*|\1$(base64 -w0 company.key)|" "$pki/../admin.conf"
invoke snapshot save rejected --root "$root"
expect "a client that the API server rejects makes a snapshot unusable" 'status 1' 'admin.conf is not signed by'
cat "$pki/ca.crt" company.crt >"$pki/clients.crt"
sed -i '/--client-ca-file=/s/ca.crt/clients.crt/' "$pki/../manifests/kube-apiserver.yaml"
invoke snapshot save accepted --root "$root"
expect "one that it accepts does not" 'status 0'
rm "$pki/ca.key" "$root"/etc/triarch/pki/*.crt
touch "$root"/etc/triarch/pki/{enroll,healthcheck-client}.csr # as after adopt
sed -i '/--cluster-signing/s/=.*/=/' "$pki/../manifests/kube-controller-manager.yaml"
must "$triarch" snapshot save unsigned --root "$root"
stop n1
mkdir bare && (cd "$root" && cp -a --parents etc/kubernetes/kubelet.conf var/lib/kubelet "$dir/bare")
root=$dir/bare recover --from unsigned
expect "a new machine needs no certificate that the CA had yet to sign" 'status 0' 'cluster is recovered'
must mount -o remount,size=1g "$data"
recover --from snapshot
expect "and an old one has lost no files" 'status 0' 'cluster is recovered' '!missing files'
cp -a etc "$root"
rm "$root"/etc/triarch/pki/*.csr
start

section=certificates
expire() { # CA CERTIFICATE
	: >index
	printf '%s\n' '[ca]' default_ca=d '[d]' database=index new_certs_dir=. rand_serial=yes default_md=sha256 copy_extensions=copy policy=p '[p]' >ca.cnf
	must openssl x509 -x509toreq -copy_extensions copy -in "$pki/$2.crt" -key "$pki/$2.key" -out request
	must openssl ca -batch -notext -config ca.cnf -preserveDN -cert "$pki/$1.crt" -keyfile "$pki/$1.key" -in request -out "$pki/$2.crt" \
		-startdate 20200101000000Z -enddate 20210101000000Z
}
expire ca apiserver
expire etcd/ca etcd/server
must "$triarch" snapshot save expired --root "$root"
mv "$pki/etcd/ca.key" .
run "$triarch" snapshot save external --root "$root"
stop n1
root=$dir/new data=$dir/new/var/lib/etcd etcd_pki=$dir/new/etc/kubernetes/pki/etcd
mkdir "$root"
recover --check --from external
expect "--check warns of those that it cannot renew" 'warning: on a new machine, .*etcd/server.crt'
recover --from external
expect "those of an external CA are named" '!status 0' '/etc/kubernetes/pki/etcd/server.crt' '!apiserver.crt'
check "before the first change" prints '' find "$root" -type f
recover --from expired
expect "the others are renewed" 'status 0' 'renewed the certificates apiserver, etcd-server'
value
expect "so that etcd serves" '^old$'
