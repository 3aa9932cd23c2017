# One master that rolls out the manifests in $site, with a real etcd and API server.
# No controller runs, so no pod starts, and every webhook is unreachable.
. "$(dirname "${BASH_SOURCE[0]}")/master.sh"

site=$dir/site

start_site() {
	start_master
	start_services
	must "$triarch" init phase upload-config all
	mkdir "$site"
	echo "{apiVersion: triarch.dev/v1alpha1, kind: AgentConfiguration, manifests: [$site]}" >"$dir/site.yaml"
}

preview() { ask_master config diff -f "$dir/site.yaml"; }
change() { # ARGUMENT...: the loop stands in for systemd
	local loop
	touch "$dir/changing"
	while [ -e "$dir/changing" ]; do "$triarch" upkeep run; sleep 0.3; done >>"$dir/upkeep.log" 2>&1 &
	loop=$!
	ask_master config "$@" --yes --settle 1s
	rm "$dir/changing"
	wait $loop
}
deliver() { change apply -f "$dir/site.yaml"; }

field_is() { check "$1" prints "$4" kubectl get "$2" -o "jsonpath=$3"; } # WHAT OBJECT JSONPATH VALUE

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
rejects() { kubectl annotate --dry-run=server "${@:2}" a=b 2>&1 | grep -q "$1"; } # PATTERN KUBECTL_ARGUMENT...
