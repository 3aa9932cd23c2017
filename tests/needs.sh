# Sourced by tests/run: what each test needs. It installs that if it can, and leaves out the tests that cannot run here.
# A unit program or a network test checks for its own tools, and exits with 77 without them.
# shellcheck disable=SC2154 # tests/packages.sh sets the lists of packages

# `selection` has the lines of tests/catalog that this run covers.
selected() { grep -E "$1" <<<"$selection" | cut -d' ' -f1; } # REGEX
wants() { grep -qE "$1" <<<"$selection"; }                    # REGEX
wants_only() { ! grep -qvE "$1|^\$" <<<"$selection"; }        # REGEX

need_checkout() { [ -e .git ] || unmet "a git checkout"; }

# Prints the file of a network test, and the libraries that it sources.
net_sources() { # FILE
	local library
	echo "tests/net/$1"
	while read -r library; do net_sources "$library"; done < <(sed -nE 's|^\. "[^/]*/([a-z_]+\.sh)"$|\1|p' "tests/net/$1")
}

net_test_uses() { # TEST REGEX
	local name=${1#net/}
	net_sources "test_${name%%-*}.sh" | xargs grep -qE "$2"
}

# Checks what no package can provide.
check_machine() { # TEST
	case $1 in
	net/demo) ;;
	net/*) need_namespaces && { is_debian12 || ! net_test_uses "$1" 'lab/(programs|released)|\.\./containerd|dpkg' || need_debian12; } ;;
	lab/*) need_lab ;;
	suites/release) need_debian12 && need_namespaces && need_checkout ;;
	package/from_source) need_debian12 && need_checkout && need_programs micromamba ;;
	suites/* | package/rpm | package/tarball | tools/needs | tools/mirror) need_debian12 && need_namespaces ;;
	package/help | tools/chaos) need_namespaces ;;
	tools/site | tools/toolchain) need_debian12 ;;
	tools/gate) need_checkout ;;
	style/layers | style/nodiscard) ;;
	style/format | style/tidy*) need_debian12 && need_checkout ;;
	style/* | tools/lint | package/deb | package/ansible) need_debian12 ;; # other versions of a linter have other findings
	esac
}

check_programs() { # TEST
	case ${1%-full} in
	asan/* | fuzz/*) need_programs clang-22 ld.lld-22 ;;
	style/c | style/tidy) need_programs clang-22 ld.lld-22 clang-tidy-22 ;;
	style/format) need_programs clang-format-22 ;;
	style/shell) need_programs shellcheck ;;
	style/python) need_programs flake8 ;;
	tools/lint) need_programs clang-tidy-22 shellcheck flake8 ;;
	tools/toolchain) need_programs clang-22 python3 ;;
	tools/docs) need_python yaml jsonschema ;;
	tools/site) need_programs mkdocs "${CHROMIUM:-chromium}" ;;
	tools/chaos | tools/shards) need_python yaml ;;
	tools/* | style/layers | style/nodiscard) need_python ;;
	package/ansible) need_programs ansible-lint ;;
	package/completion) need_programs zsh fish python3 ;;
	package/deb) need_programs lintian llvm-objdump-22 ;;
	package/from_source) need_programs llvm-objdump-22 ;;
	package/sign) need_programs openssl ;;
	package/version) need_programs git dpkg rpm ;;
	net/threads) need_programs clang-22 ip ;;
	net/*) need_programs ip ;;
	esac
}

# Reports each selected test that fails the check as skipped, and removes it from the selection.
leave_out() { # CHECK
	local test rest reason kept=''
	while read -r test rest; do
		if reason=$("$1" "$test"); then
			kept+="$test $rest"$'\n'
		else
			skip "$test" "$reason"
		fi
	done < <(grep . <<<"$selection")
	selection=$kept
}

can_install() { [ "$(id -u)" = 0 ] && has_program apt-get; }

# Some of these exist only in Debian 12. The release build needs none of them, so they are installed while it runs.
installs_ci_packages() { can_install && is_debian12 && wants ' (ci|long) '; }

# Prints the other Debian packages of the selected tests.
selected_packages() {
	wants . || return 0
	packages_to_build
	printf '%s\n' "${unit_packages[@]}"
	! wants_only '^(unit/|sim/|net/demo )' || return 0
	printf '%s\n' "${default_packages[@]}"
}

fit_selection_to_machine() {
	local packages
	leave_out check_machine
	if can_install; then
		mapfile -t packages < <(selected_packages)
		install_missing "${packages[@]}" || return
	fi
	installs_ci_packages || leave_out check_programs
}
