#!/bin/bash
# The Debian package, by what dpkg and lintian say of it. Installing, removing and purging it: lab/package.
# Level: ci, untimed
source "$(dirname "$0")/lib.sh"

package DEB
field() { dpkg-deb -f "$file" "$1"; }
is "its version is the program's" "$("$build/triarch" version)" "triarch $(field Version)"
holds "newer than the release" dpkg --compare-versions "$(field Version)" gt $released
holds "libcurl's least version" grep -qF 'libcurl4 (>= 7.74.0)' <(field Depends)
is "its description" " triarch sets up a highly available Kubernetes control plane. Run triarch init
 on the first machine and triarch join on the others. It manages certificates,
 static pods and etcd members, and its node agent provides a virtual IP (VIP)
 with failover based on VRRP and health checks." "$(field Description | tail -n +2)"
is "its scripts" "postinst postrm prerm" "$(dpkg-deb --ctrl-tarfile "$file" | tar -t | sed -n 's|^\./\(p.*\)|\1|p' | sort | xargs)"
is "its completion scripts" "bash-completion/completions/triarch fish/vendor_completions.d/triarch.fish zsh/vendor-completions/_triarch" \
	"$(dpkg-deb --fsys-tarfile "$file" | tar -t | sed -En 's,^\./usr/share/((bash-completion|fish|zsh)/.*[^/])$,\1,p' | sort | xargs)"
holds "its program is hardened" "$top/tests/package/check_hardening" "$file" "$build"
is "lintian has nothing to say" "" "$(LC_ALL=C lintian --allow-root --tag-display-limit 0 "$file" 2>&1)"
exit $failed
