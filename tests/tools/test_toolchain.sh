#!/bin/bash
# packaging/toolchain on a Debian 12 that has only its own tools. CMake's release site is a mirror on loopback.
# Level: ci, untimed
# shellcheck source=tests/package/lib.sh
source "$(dirname "$0")/../package/lib.sh"

real_cmake=$(realpath "$("$top/packaging/toolchain" cmake)/cmake")
mkdir -p "$dir"/{packaging,path,later,site/v4.4.4}
cp "$top"/packaging/{toolchain,download.sh,mirror.sh} "$dir/packaging"
cd "$dir"
for tool in awk cmake curl dirname flock gcc gzip ln mkdir realpath rm sed sha256sum sort tar touch uname; do ln -s /usr/bin/$tool path; done
toolchain() { PATH=$dir/path:$dir/later packaging/toolchain "$@"; }

holds "Debian's GCC is too old" grep -q 'Install GCC 16 or Clang 22' <(toolchain cc 2>&1)
holds "and CMake rejects it" grep -q 'triarch needs GCC 16' <(CC=/usr/bin/gcc "$real_cmake" -S "$top" -B old 2>&1 | tr -s ' \n' ' ')
ln -s /usr/bin/clang-22 later
is "Clang 22 replaces it" "$dir/later/clang-22" "$(toolchain cc)"
printf '#!/bin/sh\necho 16\n' | install /dev/stdin later/gcc
is "GCC 16 is preferred, also behind an older one" "$dir/later/gcc" "$(toolchain cc)"
holds "conda-forge's GCC needs micromamba" grep -q 'micromamba is not on PATH' <(toolchain gcc 2>&1)

name=cmake-4.4.4-linux-$(uname -m) sums=site/v4.4.4/cmake-4.4.4-SHA-256.txt
mkdir -p "$name/bin"
printf '#!/bin/sh\necho cmake version 4.4.4\n' | install /dev/stdin "$name/bin/cmake"
tar -czf "site/v4.4.4/$name.tar.gz" "$name"
exec {output}< <(exec "$top/tests/tools/mirror.py" "$dir/site" 2>requests)
mirror=$!
trap 'kill $mirror; rm -rf "$dir"' EXIT
read -r port <&"$output"
export TRIARCH_CMAKE_URL=http://127.0.0.1:$port no_proxy='*'

printf '%064d  %s\n' 0 cmake-4.4.4.tar.gz 1 "$name.tar.gz" >$sums
is "a wrong checksum fails" 1 "$(toolchain cmake 2>stderr || echo $?)"
holds "the message names the cause" grep -q "wrong checksum of .*$name" stderr
holds "and nothing is installed" test ! -e build/toolchain/bin/cmake

sed -i 2d $sums
(cd site/v4.4.4 && sha256sum "$name.tar.gz") >>$sums
is "Debian's CMake is replaced by a download" "cmake version 4.4.4" "$("$(toolchain cmake)/cmake")"
before=$(cat requests)
toolchain cmake >/dev/null
is "only once" "$before" "$(cat requests)"

rm -r build
ln -s "$real_cmake" later
is "an installed CMake 4.4 is used, also behind an older one" "$real_cmake" "$(realpath "$(toolchain cmake)/cmake")"
is "without a download" "$before" "$(cat requests)"
exit "$failed"
