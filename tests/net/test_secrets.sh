#!/bin/bash
# The encryption of Secrets with a real API server and etcd: the preview, the transfer of a key, the rewrite, the status,
# and `recover` from snapshots with other keys. tests/lab/test_life_secrets.sh has the rollouts.
# TEST_LONG=1: also a master that runs the last release.
# shellcheck disable=SC2317 # until_ok calls functions by name
set -u
here=$(dirname "$0")
# shellcheck source=tests/net/alone.sh
. "$here/alone.sh"
needs python3 curl containerd
programs=$("$here/../lab/programs" 1.33) || exit 1
[ -z "${TEST_LONG:-}" ] || released=$("$here/../lab/released") || exit 1
alone "$@"
# shellcheck source=tests/net/secrets.sh
. "$here/secrets.sh"

has() { # WHAT PATTERN
	if grep -Eq -- "$2" <<<"$out"; then ok "$1"; else bad "$1" "wanted $2, got: $out"; fi
}
is() { out=$2; expect "$1" "^$3\$"; }
status() { run "$triarch" secrets-encrypt status "$@"; }
answered() { run "$triarch" secrets-encrypt "$@" </dev/null; ! grep -q 'did not respond' <<<"$out"; }
active_key() { sed -n 's/^ *active: //p' /etc/triarch/config.yaml; }
flag() { sed -n 's/.*--encryption-provider-config=.*\/encryption-\(.*\)\.yaml/\1/p' $manifest; }
enter() { for stage; do must keystage enter "$stage"; done; }

start_master
create_secrets a 24 20
create_secrets big 18 1000000 # the third page of the scan is larger than a gRPC message may be
create_secrets immutable 1 20 immutable
status
has "status counts the plain text" '^identity \(plain text\) +active +43$'
until_ok 300 answered rotate
has "there is nothing to rotate" 'cannot rotate the key'
until_ok 300 answered enable
has "the preview lists the steps" 'rewrite the Secrets and compact etcd'
has "and names the stages" '^generation 3 -> 4: the close stage'
is "and creates no key" "$(find $pki -name 'ring*')" ''
if [ -n "${released:-}" ]; then
	dpkg-deb -x "$released" "$dir/released"
	start_watch "$dir/released/usr/bin/triarch"
	run "$triarch" secrets-encrypt enable --yes
	has "a master with an older release is named" "^error: $(hostname).* (cannot encrypt Secrets|update triarch on it)"
	has "and stops the command" 'nothing was changed'
	start_watch "$triarch"
fi

# ---- enable ----
begin_change enable
mkdir "$dir/other" && cp $pki/sa.key "$dir/other"
until_ok 120 run keystage fetch "$dir/other"
is "another master fetches the key" "$(diff -r $pki/ring "$dir/other/ring" && stat -c %a "$dir"/other/ring/*.key)" 600
is "which is in none of etcd's files" "$(grep -rlaF -e "$(cat $pki/ring/*.key)" /var/lib/etcd)" ''
is "and leaves nothing behind" "$(ctl get --prefix --keys-only /triarch/declared/keys/)" ''
run keystage enter 1
has "a master that has missed a stage refuses the next" 'other encryption keys than the cluster'
enter 0 1
first=$(active_key)
is "the write stage accepts plain text too" "$(flag)" "$first-identity"
start_api_server
must keystage purge
has "all Secrets are rewritten, also immutable and large ones" '^43 '
is "in less than 50 MiB" $((${out##* } < 50 * 1024)) 1
status -v
has "status shows the key of each" "^$first +default/immutable-0$"
must kubectl delete secret big-{0..17} --wait=false
ctl defrag >/dev/null
is "the database has no plain text" "$(grep -ac plain-text /var/lib/etcd/member/snap/db)" 0
enter 2
is "the close stage accepts only the key" "$(flag)" "$first"
ctl del /triarch/declared/state >/dev/null
must "$triarch" snapshot save "$dir/first"

ctl put /registry/secrets/default/foreign k8s:enc:aescbc:v1:old:xyz >/dev/null
status -o json
code=$?
has "a Secret under an unknown key is counted" 'aescbc:v1:old'
is "and fails the status" $code 1
ctl del /registry/secrets/default/foreign >/dev/null

# ---- rotate, then recover the older data ----
begin_change rotate
enter 0 1 2
second=$(active_key)
stop kube-apiserver
stop etcd
stop watch
rm $pki/ring/*"$first"*
run "$triarch" recover --root "$tree" --from /var/lib/etcd
has "data without its key is refused" "need the encryption key $first.*Copy $pki/ring/encryption-$first.key"
must "$triarch" recover --root "$tree" --from "$dir/first"
is "a snapshot brings its key, and the new one stays active" "$(flag) $(active_key)" "$second-$first $second"
start etcd
start_api_server
is "the API server reads all Secrets" "$(kubectl get secrets -o name | wc -l)" 25
status
has "status says what is left to do" 'secrets-encrypt enable. to complete'
has "and where the Secrets are" "^$first +previous +25$"
exit $failed
