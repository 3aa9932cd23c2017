#!/bin/bash
# Every command has its own help, and accepts --yes and every option that its help lists. The commands really run, because most refusals
# come after parsing. They run as nobody, without a network and with an empty /run, so they cannot reach or change anything.
# Level: ci, untimed
# shellcheck source=tests/package/lib.sh
source "$(dirname "$0")/lib.sh"
[ "$(id -u)" = 0 ] || { echo "needs root"; exit 77; }
[ "${1:-}" = isolated ] || { trap - EXIT; rm -r "$dir"; exec unshare --mount --net --propagation private "$0" isolated; }

mount -t tmpfs none /run
[ ! -d /etc/triarch ] || mount -t tmpfs none /etc/triarch
cp "$build/triarch" "$dir"
chmod 755 "$dir" "$dir/triarch"
mkdir -m 755 "$dir/empty"
cd "$dir"

# The messages with which the commands refuse an option.
refusal='unknown option|does not (accept|support)|its own options|only the (arguments and )?options|only [a-z]+ accepts'
refusal+='|can only be used with|takes no|missing argument or option|requires a value|unexpected argument|too many arguments|accepts only'

declare -A arguments=(
	["token delete"]=abcdef ["master remove"]=cp3 ["master replace"]=cp3 ["vip standby"]=on ["upgrade apply"]=v1.34.3
	["config apply"]="-f absent" ["config validate"]=absent ["config images save"]=absent ["config images load"]=absent
	["snapshot save"]=absent ["snapshot check"]=absent ["snapshot unseal"]="absent new --key absent"
)

refuses() { # COMMAND OPTION [VALUE]
	local words output
	read -ra words <<<"$1 ${arguments[$1]:-}"
	case "$1 $2" in
	"snapshot save --daily") words=(snapshot save) ;;
	"recover --output" | "recover -o") words+=(--check) ;;
	"join "*) words+=(--help) ;; # join cannot be confined with --root, so only its parser is tested
	"check-probe --serve") words+=(--help) ;; # it would never exit; net/check_probe runs it
	"init "* | "reset "*) words+=(--root empty) ;;
	esac
	output=$(setpriv --reuid nobody --regid nogroup --clear-groups ./triarch "${words[@]}" "${@:2}" 2>&1 >/dev/null </dev/null) &&
		return 1
	[ $? -lt 128 ] || { echo "triarch $* crashed: $output"; return 0; }
	grep -E "$refusal" <<<"$output"
}

sample() { # the name of a value in the help
	case $1 in
	"text|json") echo json ;;
	DIR) echo empty ;;
	DURATION) echo 5m ;;
	N | "[N]" | SECONDS) echo 1 ;;
	*) echo absent ;;
	esac
}

checked=0
declare -A listed
check_command() { # COMMAND [internal]
	local words help short long value option sub
	read -ra words <<<"$1"
	help=$(./triarch "${words[@]}" --help)
	[ "$1" = help ] || [ "$help" = "$(./triarch help "${words[@]}")" ] || holds "$1: \`help\` and --help are the same" false
	help=$(./triarch help "${words[@]}" --all)
	{ grep -q "^  triarch $1\b" <<<"$help" && { [ "${2:-}" = internal ] || grep -qx Examples: <<<"$help"; }; } ||
		holds "$1 has its own help with examples" false
	! grep -qx Options: <<<"$help" || ! refuses "$1" --yes || holds "$1 accepts --yes" false
	while IFS=';' read -r short long value; do
		for option in $short $long; do
			checked=$((checked + 1))
			listed[$1 $option]=1
			! refuses "$1" "$option" ${value:+"$(sample "$value")"} || holds "$1 accepts $option" false
		done
	done < <(sed -En '/^Options:/,$ { /--help/d; s/^  ((-.), |    )(--[a-z-]+)( ([^ ]+))?(  .*)?$/\2;\3;\5/p }' <<<"$help")
	while read -r sub; do
		check_command "$1 $sub"
	done < <(sed -En '/^Commands:$/,/^$/ s/^  ([a-z][a-z-]*)  .*/\1/p' <<<"$help")
}

while read -r command; do
	check_command "$command"
done < <(./triarch help --all | sed -En 's/^  ([a-z-]+)  .*/\1/p')
for command in agent "vip flush" "node sync"; do
	check_command "$command"
done
for command in enroll check-probe log-server reconcile "bundle serve" "node "{coordinate,watch-images} "services "{run,allocate} "upkeep "{run,watch,dns,approver}; do
	check_command "$command" internal
done
holds "$checked options were checked" test "$checked" -gt 200

while IFS=: read -r command options; do
	for option in $options; do
		[ -n "${listed[$command $option]:-}" ] || holds "$command still has $option" false
	done
done < <(grep -v '^#' "$top/tests/package/released-options")

refusal='without a terminal' holds "reset needs a confirmation" refuses reset --yes=false
for option in --yes -y --force -f; do
	! refusal='without a terminal' refuses reset "$option" || holds "$option confirms a reset" false
done

# Controls: each style of refusal is recognized.
holds "vip" refuses "vip status" --force
holds "token" refuses "token list" --worker
holds "master" refuses "master list" --dry-run
holds "maintenance" refuses "maintenance end" --drain
holds "upkeep" refuses "upkeep status" --force
holds "upgrade" refuses "upgrade plan" --hold
holds "snapshot" refuses "snapshot list" --force
holds "config show" refuses "config show" --file absent
holds "config validate" refuses "config validate" --old-config absent
holds "config migrate" refuses "config migrate" --output json
holds "--root" refuses status --root empty
exit "$failed"
