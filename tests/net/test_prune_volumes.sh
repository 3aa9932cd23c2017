#!/bin/bash
# Only --prune deletes a volume through its owner. The real garbage collector and StatefulSet controller run.
# Level: ci, untimed
. "$(dirname "$0")/manifests.sh"
needs containerd
isolate "$@"

storage='accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}'

definition() { # KIND PLURAL [METADATA]
	object apiextensions.k8s.io/v1 CustomResourceDefinition "$2.db.example${3:+, $3}" "spec: {group: db.example, scope: Namespaced,
  names: {kind: $1, plural: $2}, versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]}"
}
stateful_set() { # NAME WHEN_DELETED
	object apps/v1 StatefulSet "$1" "spec: {selector: {matchLabels: {app: $1}}, persistentVolumeClaimRetentionPolicy: {whenDeleted: $2},
  template: {metadata: {labels: {app: $1}}, spec: {containers: [{name: a, image: db}]}}, volumeClaimTemplates: [{metadata: {name: data}, spec: {$storage}}]}"
}
role() { object rbac.authorization.k8s.io/v1 ClusterRole "$1"; } # NAME
owned_by() { # TYPE/NAME: prints the field ownerReferences
	kubectl get "$1" -o 'jsonpath=ownerReferences: [{"{"}apiVersion: {.apiVersion}, kind: {.kind}, name: {.metadata.name}, uid: {.metadata.uid}{"}"}]'
}
claim() { object v1 PersistentVolumeClaim "$1" "spec: {$storage}"; } # METADATA
add() { must kubectl create --validate=false -f - < <("$@"); }      # COMMAND...: it prints objects
has_claims() { [ "$(kubectl get pvc -A -o name | grep -cE "$2")" = "$1" ]; } # NUMBER REGEX
volumes() { kubectl get pvc,pv -A -o 'jsonpath={range .items[*]}{.metadata.name}{.metadata.deletionTimestamp}{"\n"}{end}' | sort | xargs; }
has_volumes() { prints "$1" volumes; } # NAMES

staying() { # HOOK_TAG
	definition Cluster clusters
	job migrate "$1" pre-upgrade
	deployment reader 1 '' 'volumes: [{name: a, persistentVolumeClaim: {claimName: shared}}]'
}

start_site
{
	staying 1
	for name in direct indirect lender empty; do object db.example/v1 Cluster $name; done
	for name in of-claim of-volume of-namespace of-definition of-nothing; do role $name; done
	stateful_set retains Retain
	object v1 Pod scratch "spec: {containers: [{name: a, image: a}], volumes: [{name: tmp, ephemeral: {volumeClaimTemplate: {spec: {$storage}}}}]}"
	deployment plain 1
} >"$site/a.yaml"
add object v1 ServiceAccount default
deliver
expect "the first version is applied" '^status 0' || exit 1

# What operators would create.
add object v1 ConfigMap "middle, $(owned_by cluster/indirect)"
add object v1 Namespace "tenant, $(owned_by clusterrole/of-namespace)"
add definition Store stores "$(owned_by clusterrole/of-definition)"
must kubectl wait --for condition=Established crd/stores.db.example
add object db.example/v1 Store store
add object v1 PersistentVolume "disk, $(owned_by clusterrole/of-volume)" 'spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Mi}, hostPath: {path: /disk}}'
for pair in direct=cluster/direct indirect=configmap/middle shared=cluster/lender global=clusterrole/of-claim stored=store/store hooked=job/migrate; do
	add claim "${pair%=*}, $(owned_by "${pair#*=}")"
done
add claim 'inside, namespace: tenant'
start_controllers garbagecollector,pvc-protection,pv-protection,statefulset,ephemeral-volume
eventually "the controllers create their claims" has_claims 2 'data-retains-0|scratch-tmp'

staying 2 >"$site/a.yaml"
owners=('Cluster direct.*Claim default/direct' 'Cluster indirect.*Claim default/indirect' 'ClusterRole of-claim.*Claim default/global'
	'ClusterRole of-volume.*PersistentVolume disk' 'ClusterRole of-namespace.*Claim tenant/inside' 'ClusterRole of-definition.*Claim default/stored')
deliver
expect "the preview names the owners and their volumes" "${owners[@]/#/^ +- }" '- Cluster direct \(kept until' '- Deployment plain \(pruned' \
	'Job migrate: this hook stays unchanged until.*Claim default/hooked'
expect "the rollout keeps them, and succeeds" "${owners[@]/#/kept }" 'kept Job migrate, because' '^status 0'
expect "other objects are pruned" 'pruned Deployment plain' 'pruned StatefulSet retains' 'pruned Cluster empty' 'pruned ClusterRole of-nothing' 'pruned Pod scratch'
all='data-retains-0 direct disk global hooked indirect inside shared stored'
eventually "the garbage collector takes only the ephemeral volume" has_volumes "$all"
invoke manifests status
expect "the status lists them" 'direct +kept +it owns volumes, such as PersistentVolumeClaim default/direct' 'migrate +kept' '!not completely'

stateful_set deletes Delete >"$site/b.yaml"
deliver
eventually "a new StatefulSet gets its claim" has_claims 1 data-deletes-0
change undo
expect "undo keeps a StatefulSet that deletes its claims" '- StatefulSet deletes \(kept until' 'kept StatefulSet deletes, because' '^status 0'
rm "$site/b.yaml"

# The owner's API has no backend, so nothing can tell what owns that owner.
add object apiregistration.k8s.io/v1 APIService v1.down.example \
	'spec: {group: down.example, version: v1, groupPriorityMinimum: 1, versionPriority: 1, service: {namespace: default, name: absent}}'
add claim 'unclear, namespace: tenant, ownerReferences: [{apiVersion: down.example/v1, kind: Shard, name: a, uid: a}]'
{ object v1 ConfigMap 'near, namespace: tenant'; object v1 ConfigMap far; } >"$site/b.yaml"
deliver
rm "$site/b.yaml"
deliver
expect "a failed lookup keeps the objects that it concerns" 'warning.*tenant/near.* kept until triarch can tell' '!pruned ConfigMap tenant/near' \
	'pruned ConfigMap far' '^status 1'
must kubectl delete apiservice v1.down.example
must kubectl -n tenant delete pvc unclear
invoke upkeep content
expect "the service prunes them later, and still no owner" 'pruned ConfigMap tenant/near' '!pruned (Cluster|StatefulSet)'

invoke manifests apply --prune </dev/null
expect "--prune lists the volumes, and asks" "${owners[@]}" 'Job migrate.*default/hooked' '^status 3'
check "no volume was deleted so far" has_volumes "data-deletes-0 $all"
invoke manifests apply --prune --yes
expect "--prune deletes the owners" 'pruned Cluster direct' 'pruned ClusterRole of-namespace' 'pruned StatefulSet deletes' 'replaced Job migrate'
expect "except one whose volume is needed" 'Cluster lender was not deleted: Deployment reader still needs PersistentVolumeClaim default/shared' '^status 1'
eventually "and Kubernetes deletes their claims" has_claims 0 '/(direct|indirect|global|hooked|data-deletes-0)$'
check "but not the needed one" has_claims 1 /shared
