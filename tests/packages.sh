# Sourced: what tests need of the host's distribution.
# shellcheck source=packaging/download.sh
source "$(dirname "${BASH_SOURCE[0]}")/../packaging/download.sh"

# Debian's GCC and CMake build only the releases up to 0.7.0; see tests/lab/released and packaging/toolchain.
build_packages=(build-essential cmake ninja-build pkg-config dpkg-dev file libssl-dev zlib1g-dev libcurl4-openssl-dev libyaml-dev
	libsystemd-dev libjansson-dev libmicrohttpd-dev libmnl-dev libkmod-dev libnghttp2-dev libarchive-dev libnftables-dev libcmocka-dev
	openssl curl ca-certificates)
unit_packages=(iproute2 python3 python3-yaml chrony procps nftables iptables util-linux git)
default_packages=(tcpdump python3-jsonschema keepalived frr strace e2fsprogs zstd systemd-container debootstrap)
ci_packages=(clang-22 clang-format-22 clang-tidy-22 libclang-rt-22-dev lld-22 llvm-22 shellcheck flake8 containerd runc etcd-server etcd-client
	lintian rpm zsh fish chromium prometheus prometheus-alertmanager systemd-journal-remote time openssh-client ansible-core
	ansible-lint haproxy mkdocs mkdocs-material python3-markdown-it rust-coreutils)

# Prints the packages that a build needs on this machine. Debian 12 has no GCC 16, so Clang replaces a missing one.
packages_to_build() {
	printf '%s\n' "${build_packages[@]}"
	! is_debian12 || "${BASH_SOURCE[0]%/*}/../packaging/toolchain" cc &>/dev/null || echo clang-22
}

apt_get() {
	DEBIAN_FRONTEND=noninteractive apt-get -qq -o Acquire::Retries=5 -o DPkg::Lock::Timeout=300 "$@" >/dev/null
}

# The update also fails if only a vendor's repository is broken.
update_and_install() {
	apt_get update || true
	apt_get install -y --no-install-recommends "$@"
}

# Installs a minimal Debian. With a mount namespace of its own, nothing stays mounted if it is killed.
debian_bootstrap() { # SUITE DIRECTORY [OPTION...]
	local url
	url=$(debian_mirror "$1")
	rm -rf "$2"
	with_apt_proxy "$url" unshare --mount debootstrap --variant=minbase "${@:3}" "$1" "$2" "$url"
}

# Runs apt-get with only that suite of Debian. It neither uses nor changes the host's package lists, pins and other repositories.
debian_apt() { # SUITE ARGUMENT...
	local work options status=0
	work=$(mktemp -d)
	mkdir "$work/lists" "$work/empty"
	echo "deb $(debian_mirror "$1") $1 main" >"$work/sources.list"
	options=(-o "Dir::Etc::SourceList=$work/sources.list" -o "Dir::Etc::SourceParts=$work/empty" -o "Dir::State::Lists=$work/lists"
		-o "Dir::Etc::Preferences=$work/none" -o "Dir::Etc::PreferencesParts=$work/empty" -o APT::Default-Release=
		-o "Dir::Cache=$work" -o Dir::State::status=/dev/null -o "APT::Sandbox::User=$(id -un)"
		-o Acquire::Check-Valid-Until=no -o Acquire::Languages=none)
	apt_get "${options[@]}" update && apt_get "${options[@]}" "${@:2}" || status=$?
	rm -rf "$work"
	return $status
}

install_now() { # PACKAGE...
	patiently update_and_install "$@"
}

# The tests start these packages' daemons in their own namespaces, so none may start on this host.
install_missing() { # PACKAGE...
	local package missing=() policy=/usr/sbin/policy-rc.d made=0 status=0
	for package; do
		dpkg-query -W -f '${db:Status-Status}\n' "$package" 2>/dev/null | grep -qx installed || missing+=("$package")
	done
	[ ${#missing[@]} != 0 ] || return 0
	[ "$(id -u)" = 0 ] || { echo "$0: needs root to install: ${missing[*]}" >&2; return 1; }
	echo "installing: ${missing[*]}"
	[ -e $policy ] || { printf '#!/bin/sh\nexit 101\n' >$policy && chmod +x $policy && made=1; }
	install_now "${missing[@]}" || status=$?
	[ $made = 0 ] || rm -f $policy
	[ $status = 0 ] || echo "$0: failed to install packages" >&2
	return $status
}
