# Sourced: agents with many virtual routers over protocol 112 at once, each from one configuration file, and
# a witness (witness.py) that tells who has which. What one start, one crash or one cut cable does to ten groups is seen
# in the time that one takes.
#
# A group is called by its VRID, and no two have the same. Host I's agent has its files in $dir/aI; what it says is $dir/I.

. "$(dirname "${BASH_SOURCE[0]}")/hosts.sh"
groups=()
bits=24 # of the IPv4 networks
declare -A family=() version=() priority=() lines=() speaks=() has=()

show_state() { tail -n 12 "$dir"/[0-9]; }
fail() { fatal "$case" "$1"; }

# PRIORITIES: of host 1, 2, 3 ..., "-": takes no part. LINE: more of the group's configuration.
group() { # VRID FAMILY VERSION PRIORITIES [LINE...]
	local i=0 p
	groups+=($1)
	family[$1]=$2 version[$1]=$3
	for p in $4; do priority[$((++i)).$1]=$p; done
	lines[$1]=$(printf '  %s\n' "${@:5}")
}
takes_part() { [ "${priority[$1.$2]:--}" != - ]; } # HOST VRID
# Sets vips: two of them, IPv4's in two networks.
vips_of() { if [ ${family[$1]} = 6 ]; then vips=(fe80::77:$1 fd77::77:$1); else vips=(10.77.0.$1 10.88.0.$1); fi; }
members() { # 4|6 HOST...: as a line for group()
	local i text=
	for i in ${@:2}; do text+="{ name: n$i, address: $([ $1 = 6 ] && echo "\"fe80::$i\"" || echo 10.77.0.$i) }, "; done
	echo "members: [ ${text%, } ]"
}

configure() { # HOST [LINE...]: more of the document
	local v vips d=$dir/a$1 slow
	mkdir -p "$d" && chmod 777 "$d"
	{
		printf 'apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\nnodeName: n%s\nsocket: %s/agent.sock\n' $1 "$d"
		[ $# = 1 ] || printf '%s\n' "${@:2}"
		echo vip:
		for v in "${groups[@]}"; do
			takes_part $1 $v || continue
			vips_of $v
			slow=${interval:-200ms}
			[ ${version[$v]} = 3 ] || slow=1s
			printf -- '- address: ["%s/%s", "%s/%s"]\n' ${vips[0]} $((family[$v] == 6 ? 64 : bits)) ${vips[1]} $((family[$v] == 6 ? 64 : bits))
			printf '  interface: eth0\n  transport: ip\n  election: priority\n  virtualRouterID: %s\n  version: %s\n  priority: %s\n' \
				$v ${version[$v]} ${priority[$1.$v]}
			printf '  advertisementInterval: %s\n%s\n' $slow "${lines[$v]}"
		done
	} >"$d/config.yaml"
}
start_agent() { # HOST [COMMAND...]: which runs it
	: >>"$dir/$1"
	ip netns exec h$1 "${@:2}" "$triarch" agent --config "$dir/a$1/config.yaml" >>"$dir/$1" 2>&1 &
	pid[$1]=$!
}
end_agent() { # HOST [SIGNAL]: its exit status
	local process=${pid[$1]}
	kill -${2:-TERM} $process
	unset "pid[$1]"
	wait $process 2>/dev/null
}
ctl() { in_ns $1 "$triarch" "${@:2}" --socket "$dir/a$1/agent.sock"; } # HOST ARGUMENTS
# What an agent said since the mark, without a process.
declare -A marked=()
mark() {
	local i log
	for i in $hosts; do
		[ ! -f "$dir/$i" ] || { mapfile -t log <"$dir/$i"; marked[$i]=${#log[@]}; }
	done
}
said() { # HOST TEXT...: each of them, as it stands there
	local log text IFS=$'\n'
	mapfile -t -s ${marked[$1]:-0} log <"$dir/$1"
	log="${log[*]}"
	for text in "${@:2}"; do [[ "$log" = *"$text"* ]] || return 1; done
}

start_witness() { # HOST[+]...
	mkfifo "$dir/fifo"
	"$here/witness.py" "$@" > >(exec tee "$dir/witness" >"$dir/fifo") 2>"$dir/witness.err" &
	witness_pid=$!
	exec {witness}<"$dir/fifo"
	read -rt 20 -u $witness || { cat "$dir/witness.err"; return 1; }
}
learn() { # one line of the witness
	case $2 in
	speaks) speaks[$3]=$4 ;;
	has) has[$3]=$4 ;;
	esac
}
# Looks again whenever the witness has something new.
await() { # SECONDS COMMAND...
	local line end=$((SECONDS + $1 + 1))
	while :; do
		while read -t 0 -u $witness && read -ru $witness line; do learn $line; done
		! "${@:2}" || return 0
		[ $SECONDS -lt $end ] || return 1
		! read -rt 1 -u $witness line || learn $line
	done
}
nothing() { false; }
rest() { await $1 nothing; } # SECONDS, while the witness is heard

# The one who has the group by what it sends, and by what is on its interface where that is looked at.
has_group() { # HOST VRID
	local vips v
	[ "${speaks[$2]:--}" = $1 ] || return 1
	vips_of $2
	for v in "${vips[@]}"; do
		case ${has[$v]:--} in
		$1) ;;
		-) [[ " $unseen " = *" $1 "* ]] || return 1 ;;
		*) return 1 ;;
		esac
	done
}
unseen= # hosts whose addresses are not looked at
now_has() { # HOST VRID...
	local v
	for v in ${@:2}; do has_group $1 $v || return 1; done
}
