# One master that rolls out the manifests in $site, with a real etcd and API server. Sourced after secrets.sh.
# No controller runs, so no pod starts, and every webhook is unreachable.
# shellcheck shell=bash disable=SC2154,SC2034 # the variables of alone.sh and secrets.sh

site=$dir/site

start_site() {
	start_master
	must "$triarch" init phase upload-config all
	mkdir "$site"
	echo "{apiVersion: triarch.dev/v1alpha1, kind: AgentConfiguration, manifests: [$site]}" >"$dir/site.yaml"
}

# Sets `out`, which ends with the exit status.
invoke() { out=$(timeout 400 "$triarch" "$@" 2>&1; echo "status $?"); }
# On a busy machine the master can miss the deadline for its answer.
answered() { invoke "$@"; ! grep -Eq 'did not respond|at the same time' <<<"$out"; }
preview() { until_ok 300 answered config diff -f "$dir/site.yaml"; }
change() { # ARGUMENT...: the loop stands in for systemd
	local loop
	touch "$dir/changing"
	while [ -e "$dir/changing" ]; do "$triarch" upkeep run; sleep 0.3; done >>"$dir/upkeep.log" 2>&1 &
	loop=$!
	until_ok 300 answered config "$@" --yes --settle 1s
	rm "$dir/changing"
	wait $loop
}
deliver() { change apply -f "$dir/site.yaml"; }

said() { # WHAT PATTERN...: a pattern after "!" must be missing
	local pattern
	for pattern in "${@:2}"; do
		if [[ $pattern = !* ]]; then ! grep -Eq -- "${pattern#!}" <<<"$out"; else grep -Eq -- "$pattern" <<<"$out"; fi ||
			{ bad "$1" "wanted $pattern, got: $out"; return 1; }
	done
	ok "$1"
}
field_is() { # WHAT OBJECT JSONPATH VALUE
	local value
	value=$(kubectl get "$2" -o "jsonpath=$3" 2>&1)
	if [ "$value" = "$4" ]; then ok "$1"; else bad "$1" "wanted $4, got: $value"; fi
}

# ---- objects ----

object() { printf -- '---\n{apiVersion: %s, kind: %s, metadata: {name: %s}, %s}\n' "$1" "$2" "$3" "${4:-}"; } # VERSION KIND NAME [FIELDS]
deployment() { # NAME TAG [CONTAINER_FIELDS [POD_FIELDS [APP]]]
	object apps/v1 Deployment "$1" "spec: {replicas: 2, selector: {matchLabels: {app: ${5:-a}}},
  template: {metadata: {labels: {app: ${5:-a}}}, spec: {containers: [{name: a, image: 'web:$2', ${3:-}}], ${4:-}}}}"
}
job() { # NAME TAG [HOOK [RESTART_POLICY]]
	object batch/v1 Job "$1${3:+, annotations: {helm.sh/hook: $3\}}" "spec: {template: {spec: {restartPolicy: ${4:-Never}, containers: [{name: a, image: 'job:$2'}]}}}"
}
rule() { echo "{apiGroups: ['*'], apiVersions: ['*'], operations: ['*'], resources: [$1]}"; } # RESOURCES
webhook() { # Validating|Mutating NAME RESOURCES
	object admissionregistration.k8s.io/v1 "$1WebhookConfiguration" "$2" "webhooks: [{name: $2.shop.example, sideEffects: None,
  admissionReviewVersions: [v1], clientConfig: {service: {name: missing, namespace: default}}, rules: [$(rule "$3")]}]"
}
rejects() { kubectl annotate --dry-run=server "${@:2}" a=b 2>&1 | grep -q "$1"; } # PATTERN KUBECTL_ARGUMENT...
