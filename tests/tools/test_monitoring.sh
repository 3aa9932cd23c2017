#!/bin/bash
# The packaged alerting rules, Alertmanager configuration and dashboard, and the manual's Prometheus configuration.
# The lab runs them (alerts, power_loss).
# Level: ci, untimed
set -euo pipefail
cd "$(dirname "$0")/../.."
for program in promtool amtool prometheus-alertmanager; do
	command -v $program >/dev/null || { echo "skipped: needs $program"; exit 77; }
done
unshare -rn true || { echo "skipped: needs a network namespace"; exit 77; }
rules=packaging/monitoring/prometheus-alerts.yaml
routes=packaging/monitoring/alertmanager.yaml
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT

is() { # WHAT EXPECTED ACTUAL
	[ "$2" = "$3" ] || { echo "FAILED: $1"; diff <(echo "$2") <(echo "$3"); exit 1; }
	echo "ok: $1"
}
names() { grep -oh "$1" "${@:2}" | sort -u; } # PATTERN FILE...

promtool check config --syntax-only docs/examples/monitoring/prometheus.yaml
promtool check rules --lint-fatal $rules
tests/tools/alert_timelines.py "$PWD/$rules" >"$dir/timelines.json"
promtool test rules tests/tools/alerts.yaml "$dir/timelines.json"
amtool check-config $routes
for severity in critical warning; do
	amtool config routes test --config.file $routes --verify.receivers triarch-$severity alertname=TriarchX severity=$severity
done
unshare -rn tests/tools/alert_routing.py $rules $routes "$dir"
python3 -m json.tool packaging/monitoring/grafana-dashboard.json >/dev/null
alerts=$(names 'Triarch[A-Za-z]\+' $rules)
is "every alert has a test" "$alerts" "$(names 'Triarch[A-Za-z]\+' tests/tools/alerts.yaml "$dir/timelines.json")"
is "the manual lists every alert" "$alerts" "$(names 'Triarch[A-Za-z]\+' docs/operations/monitoring.md)"
# test_agent_pages generates the reference from the agent's output.
is "the agent has every metric that the rules and the dashboard use" "" \
	"$(comm -23 <(names 'triarch_[a-z_]\+' packaging/monitoring/*) <(names 'triarch_[a-z_]\+' docs/reference/metrics.md))"
