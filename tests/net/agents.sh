# Sourced: an agent on each host, from a configuration file alone. The caller has called
# build_hosts; files of host I are in $dir/aI: config.yaml, agent.sock, log, members.json.

. "$(dirname "${BASH_SOURCE[0]}")/hosts.sh"
declare -A agent=()

make_key() { # FILE
	printf 'send 1 %s\n' "$(openssl rand -hex 32)" >"$1" && chmod 640 "$1"
}
# The three members as a list for `vip`; $1: indentation.
member_list() {
	local i
	for i in $hosts; do printf '%s- { name: n%s, address: 10.77.0.%s }\n' "$1" $i $i; done
}
# Standard input: the document after nodeName.
configure() { # I
	mkdir -p "$dir/a$1"
	{
		printf 'apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\nnodeName: n%s\n' $1
		cat
		printf 'socket: %s/a%s/agent.sock\n' "$dir" $1
	} >"$dir/a$1/config.yaml"
}
# The defaults: sealed, majority. More lines for the group on standard input.
configure_default() { # I [KEY-FILE]
	{
		printf 'vip:\n  address: [10.77.0.100/24, "fd77::100/64"]\n  interface: eth0\n  keyFile: %s\n' "${2:-$dir/vip.key}"
		printf '  members:\n'
		member_list '  '
		cat
	} | configure $1
}

start_agent() { # I
	ip netns exec h$1 "$triarch" agent --config "$dir/a$1/config.yaml" 2>>"$dir/a$1/log" &
	agent[$1]=$!
	disown
}
stop_agent() { # I [SIGNAL]
	kill -${2:-TERM} ${agent[$1]}
	wait_for 5 gone ${agent[$1]}
}
runs() { [ -n "${agent[$1]:-}" ] && kill -0 ${agent[$1]} 2>/dev/null; } # I
gone() { ! kill -0 $1 2>/dev/null; }

ctl() { # I ARGUMENTS: of that host's agent
	local i=$1
	shift
	in_ns $i "$triarch" "$@" --socket "$dir/a$i/agent.sock"
}

# Looking costs no process: ask.py looks, which begins with the first question and ends with the shell that asked it.
asker=
ask() { # KIND ONE OTHER: as in ask.py; sets answer
	local number=$BASHPID.$RANDOM of=
	if [ -z "$asker" ]; then
		exec {questions}<> <(:) {answers}<> <(:) {turn}<> <(:)
		python3 "$(dirname "${BASH_SOURCE[0]}")/ask.py" <&$questions >&$answers 2>/dev/null &
		asker=$!
		disown
		printf . >&$turn
	fi
	read -rn1 -t 20 -u $turn _ # others may ask at the same time
	printf '%s\0' $number "$@" >&$questions
	while [ "$of" != $number ]; do
		read -rd '' -t 20 -u $answers of && IFS= read -rd '' -t 20 -u $answers answer || { answer=; break; }
	done
	printf . >&$turn
	[ -n "$answer" ]
}
field() { # I PYTHON-EXPRESSION over s, the report
	local answer
	ask field "$dir/a$1/agent.sock" "$2" && printf '%s\n' "$answer"
}
field_is() { # I PYTHON-EXPRESSION VALUE
	local answer
	ask field "$dir/a$1/agent.sock" "$2"
	[ "$answer" = "$3" ]
}
has_address() { local answer; ask owners $2 $1; } # I ADDRESS
owners() { # [ADDRESS]
	local answer
	ask owners ${1:-10.77.0.100} "${hosts//$'\n'/ }"
	printf %s "$answer"
}
one_owner() { local answer; ask owners ${1:-10.77.0.100} "${hosts//$'\n'/ }" && [[ $answer != *' '*' ' ]]; }
owner_is() { local answer; ask owners ${2:-10.77.0.100} "${hosts//$'\n'/ }" && [ "$answer" = "$1 " ]; } # I [ADDRESS]
owner_is_not() { local answer; ask owners ${2:-10.77.0.100} "${hosts//$'\n'/ }" && [[ $answer != *' '*' ' ]] && [ "$answer" != "$1 " ]; }

# Since the moment FROM (ms): when the next host, or that one, got the address.
took() { awk -v from="$1" -v host="${2:-}" '$2 == "add" && $1 > from && (host == "" || $3 == host) { printf "%.0f", $1 - from; exit }' "$dir/observer"; }
