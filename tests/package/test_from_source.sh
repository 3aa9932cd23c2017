#!/bin/bash
# Follows "Build for one distribution" in the manual, on a Debian 12 that has only its own tools and micromamba.
# Level: long, untimed
# shellcheck source=tests/package/lib.sh
source "$(dirname "$0")/lib.sh"
# shellcheck source=tests/packages.sh
source "$top/tests/packages.sh"

commands=$(sed -n '/^## Build for one distribution/,/^## Uninstall/{:a; /\\$/{N; s/\\\n//; ba}; s/^build\$ //p}' "$top/docs/getting-started/installation.md")
read -ra packages < <(sed -n 's/^sudo apt install //p' <<<"$commands")
install_missing "${packages[@]}"

mkdir "$dir/source" "$dir/bin"
ln -s "$(command -v micromamba)" "$dir/bin"
git -C "$top" ls-files -z | tar -C "$top" --null --files-from - -c | tar -C "$dir/source" -x
cd "$dir/source"
env -u CC -u CFLAGS -u LDFLAGS PATH="$dir/bin:/usr/bin:/bin" bash -exc "$(sed '/^sudo /d; s/ && /; /g' <<<"$commands")"

holds "GCC 16 has built the program" grep -q 'conda-forge gcc 16' <(readelf --string-dump .comment build/triarch)
is "it loads only the system's libraries" "" "$(ldd build/triarch | grep -F -e "$dir" -e 'not found')"
holds "it is hardened" "$top/tests/package/check_hardening" build/triarch_*.deb build
rm -r build/toolchain
holds "it runs without the build tools" build/triarch version
holds "the package depends on the system's libcurl" grep -q libcurl4 <(dpkg-deb --field build/triarch_*.deb Depends)
exit "$failed"
