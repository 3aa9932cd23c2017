# Sourced by tests/run: connects it to the record of the release gate (tests/gate). Runs with --ci or --release add their results.
# shellcheck disable=SC2154 # tests/run and tests/steps.sh set level, names and priority

gate_digests='' # lines of "TEST DIGEST" from before the build; empty if this run is not recorded

# These variables select other programs, or only a part of a test.
need_default_tests() {
	local name
	for name in TRIARCH_{DEB,DIST,LAB_TREE,LAB_SUITE} KUBE_{,OLD_}BIN_DIR LAB_{PROFILE,PROGRAMS,RELEASE,{,OLD_}BUNDLE} FAULTS PARTS PODS ETCD; do
		[ -z "${!name:-}" ] || unmet "the default tests, but $name is set" || return
	done
}

# Otherwise such a test would be dropped as if it had passed.
refuse_tests_outside_gate() {
	local others
	others=$(selected . | grep -vxFf <(cut -d' ' -f1 <<<"$gate_digests")) || return 0
	echo "tests/run: not in the release gate: ${others//$'\n'/ }. Omit --release" >&2
	return 3
}

# With --release, also removes the tests that have passed from the selection.
gate_begin() {
	local reason pending
	[[ $level =~ ci|release ]] || return 0
	! can_install || install_missing git python3 || return # the other packages depend on the gate's selection
	if ! reason=$(need_checkout && need_programs git python3 && need_default_tests); then
		echo "tests/run: the release gate $reason" >&2
		[ "$level" = ci ]
		return
	fi
	gate_digests=$(tests/gate digests) || return
	[ "$level" = release ] || return 0
	refuse_tests_outside_gate || return
	pending=$(tests/gate pending) || return
	selection=$(awk 'NR == FNR { lines[$1] = $0; next } $1 in lines { print lines[$1] }' <(echo "$selection") - <<<"$pending")
	export TRIARCH_STRICT=1
}

# Runs a test, and records its result at once, so that an interruption loses only the running tests.
run_and_record() { # TEST
	local begin=$SECONDS result=passed digest
	local -x TRIARCH_COMPLETED=$TRIARCH_LOG/$1.commands # see note_completed in tests/lab/lib.sh
	mkdir -p "${TRIARCH_COMPLETED%/*}" && : >"$TRIARCH_COMPLETED"
	run_test "$1" || case $? in
	77) return ;;
	*) result=FAILED ;;
	esac
	digest=$(sed -n "s|^$1 ||p" <<<"$gate_digests")
	[ -z "$digest" ] || "${priority[@]}" tests/gate add "$1" "$digest" $result $((SECONDS - begin)) <"$TRIARCH_COMPLETED"
}

# A run of the whole gate succeeds only if the gate is then complete.
gate_verdict() { # STATUS
	[ "$level" != release ] || { echo; tests/gate; } || [ ${#names[@]} -gt 0 ] || return
	return "$1"
}
