#!/bin/bash
# Manual maintenance beside the other tools of a machine: a playbook that is repeated, rescue mode, and a scheduled shutdown.
# etcd, the API server, the agent and the watcher are real. The test starts the service of automatic maintenance itself.
# Level: ci, untimed
# shellcheck disable=SC2016 # in patterns
. "$(dirname "$0")/workers.sh"
isolate "$@"
cd "$dir" || exit 1
export TZ=UTC
scheduled=/run/systemd/shutdown/scheduled

create_master() {
	master_config n1 10.9.0.1 'address: 10.9.0.100/24, interface: eth0' 'kubernetesVersion: v1.33.4' >config.yaml
	printf '%s\n' 'stateDir: /run/triarch' 'health: {clock: {enabled: false}, kubelet: {enabled: false}}' >>config.yaml
	must init_tree --skip-phases addon/coredns
	sed -i 's/10.9.0.100/10.9.0.1/' "$tree$KUBECONFIG" # the VIP comes only with the agent
}
start_systemd() {
	start_units
	mkdir -p /run/systemd/shutdown
	ln -s "$dir/units/bus" /run/systemd/private
}
lock() { etcd_ctl get /triarch/upkeep/turn --print-value-only; }
is_cordoned() { prints true kubectl get node n1 -o 'jsonpath={.spec.unschedulable}'; }
shows() { prints_line "$1" "$triarch" maintenance status; } # REGEX
page() { curl -s http://127.0.0.1:7645/; }
begin() { run timeout 120 "$triarch" maintenance begin "$@"; } # [OPTION...]
schedule() { printf '%s\n' USEC=4102452000000000 WARN_WALL=1 "MODE=$1"; } # MODE: prints logind's file

repeated_begin() {
	local first
	section="repeated begin"
	create '{apiVersion: v1, kind: Pod, metadata: {name: bare}, spec: {nodeName: n1, containers: [{name: c, image: c}]}}'
	must begin
	first=$(lock)
	begin
	check "succeeds" exited 0 'already in maintenance'
	spawn drain "$triarch" maintenance begin --drain -o json
	eventually "with --drain, it waits for the drain" prints_line 'draining: .*bare' cat drain.log
	expect "and reports no result yet" '!"result"'
	must kubectl delete pod bare --force
	check "then it succeeds" wait "${pid[drain]}"
	check "on a cordoned node" is_cordoned
	check "under the first lock" prints "$first" lock
	check "whose reason is shown again" shows 'maintenance is in progress on this master'

	sed -Ei 's/("boot": *")[^"]+/\1earlier/' /var/lib/triarch/upkeep/{turn,step}.json
	check "it succeeds after a reboot" begin
	etcd_put /triarch/upkeep/turn <<<"${first/\"n1\"/\"\"}" # like `maintenance end --node n1`
	begin
	check "it fails if the lock was taken away" exited 1 'was released from another master'
	etcd_put /triarch/upkeep/turn <<<"$first"
}

two_tools() {
	local name
	section="two tools"
	for name in backup patch; do # like cron jobs
		spawn $name setsid sh -c '"$0" maintenance begin && touch $1.works && sleep 600' "$triarch" $name
		[ $name = patch ] || eventually "the first works" test -e backup.works
	done
	check_within 60 "the second waits for it" prints_line "process ${pid[backup]} has begun maintenance" cat patch.log
	check "and does not work meanwhile" test ! -e patch.works
	stop backup
	eventually "until the first has died" test -e patch.works
	spawn third "$triarch" maintenance begin
	check_within 60 "a third then waits for the second" prints_line "process ${pid[patch]} has begun maintenance" cat third.log
	signal=TERM stop third
	stop patch
	check "a tool can repeat its own begin" run timeout 120 setsid sh -c '"$0" maintenance begin && "$0" maintenance begin && true' "$triarch"
}

rescue_mode() {
	section="rescue mode"
	stop agent watch
	spawn agent "$triarch" agent
	eventually "the agent is healthy again" prints_line '^n1 .* healthy ' "$triarch" status
	expect "status shows the open maintenance" '^Control plane is under maintenance'
	: >units.log
	start_watch
	eventually "so does the status page" prints_line 'is under maintenance' page
	check "the watcher starts the service" grep -a 'StartUnit triarch-upkeep.service' units.log
}

scheduled_shutdown() {
	local attempt reason='n1 holds the maintenance lock until its scheduled poweroff at 2100-01-01 02:00 UTC\. .*shutdown -c'
	section="scheduled shutdown"
	spawn upkeep "$triarch" upkeep run
	schedule poweroff >$scheduled
	spawn login setsid sh -c '"$0" maintenance begin && echo begun && sleep 600' "$triarch" # outlives its maintenance
	eventually "begin succeeds" prints_line '^begun' cat login.log
	expect "and warns of it" 'warning: this master has a scheduled poweroff at 2100'
	for attempt in first repeated; do
		invoke maintenance end
		expect "the $attempt end names it" "$reason" '!will be released' '^status 0'
	done
	eventually "so does maintenance status" shows "$reason"
	check "and status" prints_line "^Control plane .*$reason" "$triarch" status
	eventually "and the status page" prints_line "$reason" page
	spawn next "$triarch" maintenance run -- touch ran
	eventually "and the next maintenance" prints_line "$reason" cat next.log
	signal=TERM stop next
	check "which has not begun" test ! -e ran
	check "and leaves the reason in place" shows "$reason"
	check "the node stays drained" is_cordoned
	rm $scheduled
	eventually "the verification follows its cancellation" shows 'step 4 of 4'
	check "and status no longer names it" omits scheduled "$triarch" status
}

begin_after_end() { # this master has no kubelet, so it never passes the verification
	section="begin after end"
	begin
	check "continues on an unhealthy master" exited 0 'not healthy after its last maintenance'
	eventually "and lasts until the next end" shows 'step 3 of 4: maintenance is in progress'
}

scheduled_by_command() {
	section="maintenance run"
	stop upkeep
	rm /var/lib/triarch/upkeep/turn.json # instead of the two minutes of the verification
	must etcd_ctl del /triarch/upkeep/turn
	mkfifo pipe
	spawn command "$triarch" maintenance run -- sh -c "timeout 60 $triarch maintenance begin; echo nested \$?; touch ran; cp pipe file; mv file $scheduled; exit 7"
	must wait_for 120 test -e ran
	check "a begin inside it fails at once" says 'already holds the maintenance lock.*nested 1' cat command.log
	invoke maintenance end
	expect "end says that the command still runs" 'is still running'
	schedule reboot >pipe
	wait "${pid[command]}"
	is "it keeps the command's exit status" $? 7
	check "and warns of the reboot that the command has scheduled" grep 'scheduled reboot at 2100.*shutdown -c' command.log
	spawn upkeep "$triarch" upkeep run
	eventually "which keeps the lock" shows 'until its scheduled reboot'
}

start_master --disable-admission-plugins ServiceAccount
start_systemd
create '{apiVersion: v1, kind: Node, metadata: {name: n1}}'
spawn agent "$triarch" agent
start_watch
eventually "the master is healthy" prints_line '^n1 .* healthy ' "$triarch" status
repeated_begin
two_tools
rescue_mode
scheduled_shutdown
begin_after_end
scheduled_by_command
