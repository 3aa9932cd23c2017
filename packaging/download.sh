# Sourced: downloads of the programs that Debian does not have, for the release and the tests. The caller defines `die`.
# shellcheck shell=bash source=packaging/mirror.sh
source "$(dirname "${BASH_SOURCE[0]}")/mirror.sh"

# patiently COMMAND...: a mirror that does not answer for a moment, or another apt at work, is no reason to fail.
patiently() {
	local pause
	for pause in 10 20 30; do
		"$@" && return
		echo "$1 failed; again in $pause s" >&2
		sleep $pause
	done
	"$@"
}

# Without a proxy in the environment, it tries apt's first. That one may serve nothing but packages.
fetch_file() { # URL
	local curl=(curl --fail --silent --location --connect-timeout 30 --speed-limit 1000 --speed-time 60 --output "${1##*/}" "$1")
	if [ -z "${https_proxy:-${HTTPS_PROXY:-}}" ] && [ -n "$(apt_proxy "$1")" ]; then
		with_apt_proxy "$1" "${curl[@]}" --retry 1 && return
	fi
	"${curl[@]}" --show-error --retry 3
}

# Downloads URL into the current directory, and compares it with its line in a list of checksums, or with URL.sha256.
download_verified() { # URL [LIST-URL]
	local file=${1##*/} list=${2:-$1.sha256} url expected actual
	for url in "$list" "$1"; do
		fetch_file "$url" || die "failed to download $url"
	done
	expected=$(awk -v name="${2:+$file}" 'name == "" || $2 == name { print $1; exit }' "${list##*/}")
	actual=$(sha256sum "$file")
	[ "${actual%% *}" = "$expected" ] || die "wrong checksum of $1: expected SHA-256 $expected, got ${actual%% *}"
}

has_micromamba() { command -v micromamba >/dev/null; }

conda_install() { # PREFIX [OPTION...] PACKAGE=VERSION...
	patiently micromamba create --yes --quiet --override-channels --channel conda-forge --prefix "$@" ||
		die "micromamba failed to install ${*:2}"
}

# Installs conda-forge's GCC 16 into ROOT/PREFIX, and writes the program CC, which runs it with the system's headers and libraries.
conda_install_gcc() { # ROOT PREFIX CC [PACKAGE=VERSION...]
	local triplet
	triplet=$(uname -m)-conda-linux-gnu
	rm -rf "$1$2"
	conda_install "$1$2" ${1:+--relocate-prefix "$2"} "gcc_impl_linux-$(uname -m | sed s/x86_64/64/)=16" "${@:4}"
	rm -f "$1$2/lib/gcc/$triplet"/*/specs # it makes each program load its libraries from PREFIX
	printf '#!/bin/bash\nexec %q --sysroot=/ "$@"\n' "$2/bin/$triplet-gcc" | install /dev/stdin "$3"
}
