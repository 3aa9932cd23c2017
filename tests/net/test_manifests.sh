#!/bin/bash
# Two versions of a product on a real API server: what is applied, removed and kept, and the undo of a broken webhook.
# test_manifests_blocked.sh has the rarer cases.
# Level: ci, untimed
. "$(dirname "$0")/manifests.sh"
needs containerd
isolate "$@"

unchanged() {
	deployment scaled 1
	job once 1
	deployment 'user, namespace: shop' 1 '' 'hostNetwork: true, volumes: [{name: a, persistentVolumeClaim: {claimName: data}}]'
	object shop.example/v1 Shelf first
	object rbac.authorization.k8s.io/v1 ClusterRole 'spelled, namespace: unused'
}
adopted() {
	deployment web 1 'env: [{name: OLD, value: a}, {name: MODE, value: a}], ports: [{containerPort: 80}, {containerPort: 81}],
  livenessProbe: {httpGet: {port: 80}}, readinessProbe: {httpGet: {port: 80}}'
	object v1 Secret login 'stringData: {user: a, old: b}'
}

start_site
{ adopted; object v1 ConfigMap partial 'data: {ours: a, theirs: b}'; } >"$dir/before.yaml"
must kubectl apply --validate=false -f "$dir/before.yaml"
{
	unchanged
	adopted
	object v1 ConfigMap partial 'data: {ours: a}'
	object v1 ConfigMap 'late, namespace: later'
	job migrate 1 pre-upgrade
	job seed 1 post-install
	object v1 Namespace 'shop, labels: {pod-security.kubernetes.io/enforce: baseline}'
	object v1 Namespace unused
	object rbac.authorization.k8s.io/v1 ClusterRole '"re spelled", namespace: one'
	object v1 PersistentVolumeClaim 'data, namespace: shop' 'spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}'
	object apiextensions.k8s.io/v1 CustomResourceDefinition shelves.shop.example 'spec: {group: shop.example, scope: Namespaced,
  names: {kind: Shelf, plural: shelves}, versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]}'
} >"$site/a.yaml"
deliver
expect "one object fails" '1 of .* objects failed.*later/late' '^status 1'
expect "the API server's warning is shown" 'warning: Deployment shop/user: would violate PodSecurity "baseline'
must kubectl delete job once
must kubectl scale deployment scaled web --replicas 0
must kubectl create namespace later
invoke upkeep content
expect "the retry applies only the failed object" 'created ConfigMap later/late' '!Job|Deployment'

{
	deployment web 1 '' '' other
	job seed 2
	job migrate 2 pre-upgrade Sometimes
	object v1 Secret pin 'stringData: {pin: [314159]}'
	object v1 ConfigMap typo 'dta: {}'
} >"$site/a.yaml"
preview
expect "errors keep their reasons" 'error.*Deployment web.*field is immutable' 'error.*Job seed.*field is immutable' \
	'error.*Job migrate.*supported values.*Never' 'error.*Secret pin.*expected string' '!314159' 'error.*a.yaml:[0-9]+: .*dta' '^status 2'

{
	echo '# moves all lines'
	unchanged
	deployment web 2 'env: [{name: MODE, value: a}], ports: [{containerPort: 80}], readinessProbe: {tcpSocket: {port: 80}}'
	object v1 Secret login 'stringData: {user: a, new: c}'
	object v1 ConfigMap partial
	job migrate 2 pre-upgrade
	job seed 2 post-install
	object rbac.authorization.k8s.io/v1 ClusterRole '"re spelled", namespace: two'
} >"$site/a.yaml"
deliver
expect "the second version leaves unchanged objects alone" '^status 0' '!Job once|Deployment scaled' 'pruned ConfigMap later/late' '!pruned ClusterRole'
expect "it names the edits that it reverts" 'overwrote .*spec.replicas'
expect "only a hook for upgrades runs again" 'Job migrate: this hook is replaced' 'replaced Job migrate' 'left Job seed unchanged'
field_is "removed fields leave an adopted object" deployment/web '{..env[*].name} {..containerPort}{..livenessProbe}{..httpGet}' 'MODE 80'
field_is "fields that the files never had stay" configmap/partial '{.data}' '{"theirs":"b"}'
field_is "a removed key leaves a Secret" secret/login '{.data}' '{"new":"Yw==","user":"YQ=="}'

invoke manifests apply --prune --yes
expect "manifests apply applies all" 'created Job once' 'updated Deployment scaled'
expect "--prune spares what is in use" 'pruned Namespace unused' '!pruned (Namespace shop|Custom|Persistent)' 'was not deleted' '^status 1'
invoke manifests status
expect "the status says why" 'shop +kept +Deployment shop/user still' 'data +kept +Deployment shop/user still' 'kept +Shelf first still'

sed -i 's/web:2/web:3/' "$site/a.yaml"
webhook guard "'*'" "'*'" >"$site/guard.yaml"
deliver
expect "a webhook for everything does not lock triarch out" '^status 0' || exit 1
must wait_for 60 rejects 'failed calling webhook' deployment/web
change undo
expect "undo removes it" 'pruned ValidatingWebhookConfiguration guard' '^status 0'
field_is "and restores the previous version" deployment/web '{..image}' web:2

rm "$site/guard.yaml"
sed -i 's/job:2/job:3/; s/name: seed/name: seed3/' "$site/a.yaml"
deliver
expect "a third version runs its hooks" 'replaced Job migrate' 'created Job seed3' '^status 0'
change undo
expect "undo runs no hook of the previous version" 'Job seed: a rollback does not run' 'skipped Job seed,' 'skipped Job migrate,' '^status 0'
check "and removes those of the newer one" prints job.batch/once kubectl get jobs -o name
