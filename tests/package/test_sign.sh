#!/bin/bash
# The signature of a release's checksums, verified with the commands of the manual.
# Level: ci, untimed
# shellcheck disable=SC2317 # functions that `holds` calls
# shellcheck source=tests/package/lib.sh
source "$(dirname "$0")/lib.sh"
cd "$dir"

verifies() { openssl dgst -sha256 -verify "$1" -signature SHA256SUMS.sig SHA256SUMS; }
fails() { # TEXT COMMAND...
	! "${@:2}" >out 2>&1 && grep -qi "$1" out
}

openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out ec.key
openssl genpkey -quiet -algorithm RSA -out rsa.key
echo package >triarch.deb
sha256sum triarch.deb >SHA256SUMS
for kind in rsa ec; do
	openssl pkey -in $kind.key -pubout -out $kind.pub
	"$top/packaging/sign" $kind.key .
	holds "the signature of an $kind key verifies" verifies $kind.pub
done
holds "another key does not verify it" fails 'verif' verifies rsa.pub
holds "a public key cannot sign" fails 'cannot sign with ec.pub' "$top/packaging/sign" ec.pub .
holds "the failure keeps the signature" verifies ec.pub
echo other >triarch.deb
holds "outdated checksums are not signed" fails 'do not match' "$top/packaging/sign" ec.key .
sha256sum triarch.deb >SHA256SUMS
holds "changed checksums do not verify" fails 'verification failure' verifies ec.pub
exit "$failed"
