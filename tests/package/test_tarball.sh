#!/bin/bash
# The tarball's install and uninstall scripts, in a tree of the lab, and the portable release's check of symbol versions.
# The tarball is packed from build/release. lab/portable runs the portable one.
# Level: long, untimed
# shellcheck source=tests/package/lib.sh
source "$(dirname "$0")/lib.sh"
[ "$(id -u)" = 0 ] || { echo "needs root"; exit 77; }
tree=$("$top/tests/lab/tree")
[ "${1:-}" = alone ] || { trap - EXIT; rm -r "$dir"; exec unshare --mount --propagation private "$0" alone; }

said=$("$top/packaging/portable/check-symbols" "$build/triarch" 2.28 239 2>&1) && said="it passed"
holds "a native build is not portable: glibc" grep -q '^needs __libc_start_main of GLIBC_2.34' <<<"$said"
holds "nor libsystemd" grep -q '^needs sd_event_add_time_relative of LIBSYSTEMD_247' <<<"$said"
holds "nor its libraries" grep -qx 'needs the library libcurl.so.4' <<<"$said"
is "older symbols pass" "" "$(grep -E 'of (GLIBC_2\.(2\.5|3|28)|LIBSYSTEMD_239),' <<<"$said")"

root=$dir/tree/root
mkdir "$dir/tree"
mount -t tmpfs none "$dir/tree"
trap 'umount -R "$dir/tree"; rm -r "$dir"' EXIT
mkdir "$dir"/tree/{upper,work,root}
mount -t overlay none -o "lowerdir=$tree,upperdir=$dir/tree/upper,workdir=$dir/tree/work" "$root"
(umask 077 && "$top/packaging/tar/pack" "$build" amd64 "$dir")
mkdir "$root/root/triarch"
tar -xzf "$dir"/triarch-*-linux-amd64.tar.gz -C "$root/root/triarch" --strip-components=1

run_install() { (umask 077 && chroot "$root" /root/triarch/install 2>&1); }
files() { (cd "$root" && find etc/NetworkManager etc/systemd usr/local ! -type d 2>/dev/null | sort); }
refused() { # TEXT PATTERN
	local was said
	was=$(files) || true
	said=$(run_install) && said="it succeeded"
	holds "$1: ${said##*$'\n'}" grep -q "$2.*Nothing was changed" <<<"$said"
	is "and changes nothing" "$was" "$(files)"
}
mkdir -p "$root/etc/NetworkManager"
before=$(files)

touch "$root/usr/bin/triarch"
refused "a package is installed" /usr/bin/triarch
mv "$root/usr/bin/triarch" "$root/usr/local/bin"
refused "the operator's own file" /usr/local/bin/triarch
rm "$root/usr/local/bin/triarch"
mv "$root/root/triarch/root/usr/local/lib/sysusers.d/triarch.conf" "$dir"
refused "a missing file" damaged
mv "$dir/triarch.conf" "$root/root/triarch/root/usr/local/lib/sysusers.d"
mount -t tmpfs -o size=64k none "$root/usr/local/share"
refused "a full disk" "failed to write"
umount "$root/usr/local/share"

run_install
is "the program runs" "$("$build/triarch" version)" "$(chroot "$root" /usr/local/bin/triarch version)"
holds "its user exists" chroot "$root" id triarch
is "it has every unit" "$(basename -s .in -a "$top"/packaging/systemd/triarch-* | sort)" \
	"$(cd "$root/usr/local/lib/systemd/system" && printf '%s\n' triarch-* | sort)"
is "the units run /usr/local/bin/triarch" /usr/local/bin/triarch \
	"$(grep -rhoE '/usr/[a-z/]*bin/triarch\b' "$root/usr/local/lib/systemd" | sort -u)"
is "modes and owners" "644 root:root 755 root:root" \
	"$(cd "$root" && sed 's|^/||' usr/local/share/triarch/installed-files | xargs stat -Lc '%a %U:%G' | sort -u | xargs)"
installed=$(files)

echo config >"$root/etc/triarch/config.yaml"
systemctl -q --root="$root" enable triarch-agent.service
enabled=$(files)
echo /usr/local/share/triarch/obsolete >>"$root/usr/local/share/triarch/installed-files"
touch "$root/usr/local/share/triarch/obsolete"
run_install
is "an upgrade removes obsolete files, and the agent stays enabled" "$enabled" "$(files)"
holds "enabling made a difference" [ "$enabled" != "$installed" ]

chroot "$root" /usr/local/share/triarch/uninstall
is "removed: all is as before" "$before" "$(files)"
is "the configuration stays" config "$(cat "$root/etc/triarch/config.yaml")"
run_install
is "installed again: enabled as before" "$enabled" "$(files)"
exit "$failed"
