#!/bin/bash
# Three masters whose real chronyd has lost its sources, as after a jump. The clock of one agent is shifted; lab/vm_clock sets a real one.
# Level: ci, timed
# shellcheck source=tests/net/agents.sh
. "$(dirname "$0")/agents.sh"
uutils_date=/usr/lib/cargo/bin/coreutils/date
needs openssl python3 chronyd chronyc $uutils_date
isolate "$@"
use_own_chronyd
build_hosts 3
shifter=$(realpath "$BUILD/tests/clockshift.so")
declare -A chronyd shift_s

show_state() { for i in $hosts; do ctl "$i" status; done; }

start_chronyd() { # I
	printf 'server 10.77.0.254 iburst\npidfile %s\nbindcmdaddress %s\n' "$dir/a$1"/chronyd.{pid,sock} >"$dir/a$1/chrony.conf"
	ip netns exec "h$1" chronyd -x -d -u root -f "$dir/a$1/chrony.conf" >>"$dir/a$1/chronyd.log" 2>&1 &
	chronyd[$1]=$!
}
set_clock() { # I SECONDS
	shift_s[$1]=$2
	python3 -c 'import struct, sys; sys.stdout.buffer.write(struct.pack("q", int(float(sys.argv[1]) * 1e9)))' "$2" 1<>"$dir/a$1/shift"
}
step_of() { TRIARCH_CLOCK_SHIFT=$dir/a$1/shift LD_PRELOAD=$shifter ctl "$1" status --clock-step; } # I
# Does to the shifted clock what `date -us` does with the printed time. Both implementations must read the same time.
apply_step() { # I
	local step read_at gnu
	step=$(step_of "$1") && read_at=$EPOCHREALTIME && gnu=$(date -ud "$step" +%s.%3N) &&
		prints "${gnu/./}" cut -c1-13 <(TZ=Asia/Tokyo $uutils_date -ud "$step" +%s%N) &&
		set_clock "$1" "$(python3 -c "print($gnu - $read_at)")" &&
		python3 -c "assert abs(${shift_s[$1]}) < 1"
}
no_findings() {
	local i
	for i in "$@"; do field_is "$i" 's["clockFindings"]' '[]' || return; done
}
compares_all() { field_is "$1" 'sum("systemClockOffsetSeconds" in m for m in s["members"])' 2; } # I
is_healthy() { field_is "$1" 's["class"]' healthy; }                                             # I
never_degraded() { ! grep 'healthy -> degraded.*clock' "$@"; }                                   # LOG...
refuses_step() { ! ctl "$1" status --clock-step; }                                               # I
page() { in_ns "$1" python3 -c 'import sys, urllib.request as r; print(r.urlopen(sys.argv[1]).read().decode())' "http://127.0.0.1:7645$2"; } # I PATH
# A chronyd whose time server says that the clock is so far ahead.
set_source() { # I SECONDS
	stop "source$1"
	on_host=$1 spawn "source$1" python3 "$here/fakechronyd.py" "$dir/a$1/shift" $((-$2))
}
# The command changes no file. It has no CA here, so it fails in any case.
sign() { # I [OPTION]
	cat >"$dir/cluster.yaml" <<-END
		apiVersion: triarch.dev/v1alpha1
		kind: AgentConfiguration
		socket: $dir/a$1/agent.sock
		---
		apiVersion: kubeadm.k8s.io/v1beta4
		kind: ClusterConfiguration
		controlPlaneEndpoint: 10.77.0.100:6443
		certificatesDir: $dir/pki
	END
	in_ns "$1" "$triarch" certs kubeconfig --config "$dir/cluster.yaml" "${@:2}"
}
# Uses the configuration of the last `sign`.
as_master() { # I ARGUMENT...
	printf '%s\n' --- "{apiVersion: kubeadm.k8s.io/v1beta4, kind: InitConfiguration, localAPIEndpoint: {advertiseAddress: 10.77.0.$1}}" |
		cat "$dir/cluster.yaml" - | install -D /dev/stdin /etc/triarch/config.yaml
	in_ns "$1" "$triarch" "${@:2}"
}
all_name() { # I TEXT
	local i
	for i in $hosts; do
		check_within 10 "n$i: $2" says "^VIP group is degraded[^:]*: the clock of n$1 is $2 the other masters' clocks. Run .step=.* on n$1" ctl "$i" status
	done
}

make_key "$dir/vip.key"
for i in $hosts; do
	configure_default "$i" <<-END
		  advertisementInterval: 300ms
		health: { clock: { enabled: true } }
		stateDir: $dir/a$i
	END
	set_clock "$i" 0
	start_chronyd "$i"
	TRIARCH_CLOCK_SHIFT=$dir/a$i/shift LD_PRELOAD=$shifter start_agent "$i"
done
for i in $hosts; do
	eventually "n$i has no source" field_is "$i" 's["clock"]["reason"]' 'chronyd is not synchronized to any time source'
	eventually "n$i compares all clocks" compares_all "$i"
	eventually "n$i is healthy" is_healthy "$i"
done
eventually "one master holds the VIP" one_owner

section='correct clocks'
kill -STOP "${agent[2]}"
pause 0.8
kill -CONT "${agent[2]}"
check "a stalled agent causes no finding" no_findings 1 2 3
pause 2
check "no master was degraded" never_degraded "$dir"/a?/log
check "there is no step" refuses_step 1

section='drift without a time server'
differs='any(abs(m.get("systemClockOffsetSeconds", 0)) > 4 for m in s["members"])'
set_clock 3 5
for i in $hosts; do eventually "n$i measures it" field_is "$i" "$differs" True; done
check "it is no finding" no_findings 1 2 3
check "status --check succeeds" ctl 1 status --check
set_clock 3 0
for i in $hosts; do eventually "n$i measures the correction" field_is "$i" "$differs" False; done

section='+10 minutes'
eventually "one master holds the VIP" one_owner
wrong=$(owners) wrong=${wrong% }
right=$((wrong % 3 + 1)) third=$((right % 3 + 1))
from=$(now)
set_clock "$wrong" 600
check "its agent knows at once" field_is "$wrong" '[(f["node"], round(f["aheadSeconds"])) for f in s["clockFindings"]]' "[('n$wrong', 600)]"
eventually "the VIP leaves" owner_is_not "$wrong"
ms=$(since "$from")
check "within 5 s: $ms ms" [ "$ms" -le 5000 ]
all_name "$wrong" '10 minutes ahead of'
check "the status page names it" says "The clock of n$wrong is 10 minutes ahead.*<code>step=" page "$right" /
check "and so do the metrics" says "triarch_wrong_clock_seconds.member=.n$wrong.,reference=.majority.. (599|600)" page "$right" /metrics
check "it refuses to sign" says "refusing to sign a certificate, because the clock of n$wrong is 10 minutes ahead" sign "$wrong"
check "unless the operator overrides that" says "$dir/pki/ca" sign "$wrong" --ignore-clock
overlay_etc
for command in 'node remove w1' 'master remove n9' 'master replace n9'; do
	# shellcheck disable=SC2086 # the words of the command
	check "$command refuses" says "refusing to .*, because the clock of n$wrong is 10 minutes ahead" as_master "$wrong" $command
	# shellcheck disable=SC2086
	check "unless the operator overrides that" says '/etc/kubernetes|etcd member/list' as_master "$wrong" $command --ignore-clock
done
check "the daily snapshot is not refused" says "Skipped the snapshot: etcd does not run" as_master "$wrong" snapshot save --daily
rm /etc/triarch/config.yaml
check "a correct clock may sign" says "$dir/pki/ca" sign "$right"
check "a correct clock has no step" refuses_step "$right"
check "the step applies" apply_step "$wrong"
check_within 5 "and corrects the clock" no_findings 1 2 3
check "a second step is refused" refuses_step "$wrong"
check_within 5 "status says that the clock recovers" says 'Its clock is correct again' ctl "$right" status

section='chronyd is stopped'
kill "${chronyd[$wrong]}"
set_clock "$wrong" -3600
all_name "$wrong" '1 hour behind'
set_clock "$wrong" 63115200
all_name "$wrong" '2 years ahead of'
check "it refuses to sign" says "refusing to sign" sign "$wrong"
check "no snapshot gets that date" says "refusing to take the daily snapshot" as_master "$wrong" snapshot save --daily
check "no correct clock was called wrong" never_degraded "$dir/a$right/log" "$dir/a$third/log"

section='two masters'
stop_agent "$third"
check_within 10 "they differ" says "the clock of n$right is 2 years behind the clock of n$wrong. The two differ" ctl "$right" status
check_within 5 "the other fault is still named" says "triarch-agent.service of n$third" ctl "$right" status
check "the administrator still gets a kubeconfig" says "$dir/pki/ca" sign "$right"
check "but the CAs do not change" says "refusing to change the CAs" as_master "$right" certs rotate-ca --same-key --yes
check "the correct clock stays healthy" is_healthy "$right"
check "the step applies" apply_step "$wrong"
check_within 5 "and corrects the clock" no_findings "$wrong" "$right"

section='two different wrong clocks'
kill "${chronyd[$right]}" "${chronyd[$third]}"
wait "${chronyd[$right]}" "${chronyd[$third]}"
TRIARCH_CLOCK_SHIFT=$dir/a$third/shift LD_PRELOAD=$shifter start_agent "$third"
set_clock 1 0 && set_source 1 0
set_clock 2 3600 && set_source 2 3600
set_clock 3 -3600 && set_source 3 -3600
for i in $hosts; do
	check_within 20 "n$i says so" says '^[^=]*No majority of the clocks agrees' ctl "$i" status
	check "n$i has no step" refuses_step "$i"
done

section='a wrong majority'
set_clock 3 3600 && set_source 3 3600
check_within 10 "the correct master names its source" says "^[^=]*n1 is 1 hour behind[^=]*time source 10.77.0.254 of n1 disagrees[^=]*\$" ctl 1 status
check "and has no step" says 'no step to apply.*10.77.0.254' step_of 1
check_within 10 "the others print no remedy" says '^[^=]*time source of n1 disagrees[^=]*$' ctl 2 status
stop source1
check_within 10 "the majority's own sources suffice" says 'time source of n[23] disagrees' ctl 1 status
check "to prevent the step" refuses_step 1

section='all sources agree with the majority'
for i in 2 3; do set_clock "$i" 0 && set_source "$i" 0; done
set_clock 1 7 && set_source 1 7
check_within 10 "there is a remedy" says 'n1 is [67][.0-9]* s ahead.*Run .step=' ctl 1 status
check "whose step applies" apply_step 1
