#!/bin/bash
# Sets of manifests that need several Secrets, and objects that block their successors.
# Level: long, untimed
. "$(dirname "$0")/manifests.sh"
needs containerd
isolate "$@"

start_site

# ---- a large set

{ job once 1; object v1 Secret login 'stringData: {user: a, old: b}'; } >"$site/a.yaml"
# The first releases applied stringData as it is, which leaves the keys of the data without an owner.
must kubectl apply --server-side --field-manager triarch-manifests -f - < <(object v1 Secret login 'stringData: {user: a, old: b}')
deliver
expect "a small set is applied" '^status 0' || exit 1
must kubectl delete job once
sed -i 's/, old: b//' "$site/a.yaml"
deliver
expect "the records show what is unchanged" '^status 0' '!Job once'
field_is "a key is removed" secret/login '{.data}' '{"user":"YQ=="}'

for i in {1..8}; do object v1 ConfigMap "large-$i" "data: {a: '$(head -c 600000 /dev/urandom | base64 -w0)'}"; done >"$site/large.yaml"
deliver
expect "4.6 MiB that do not compress are applied" 'objects applied: 10' '^status 0'
must kubectl -n kube-system delete "$(kubectl -n kube-system get secrets -o name | grep -- '-3$')"
invoke manifests apply
expect "a lost part is named" '-3 with the manifests is missing' '!pruned'
deliver
expect "the same files restore it, and nothing else" 'objects applied: 10' '!Job once'
change undo
invoke manifests status
expect "an undo returns to the small set" 'login +applied' '!large' '^status 0'
rm "$site/large.yaml"
must kubectl -n kube-system annotate secrets -l triarch.dev/manifests --overwrite triarch.dev/stored-at=1

# ---- objects in the way

service() { object v1 Service "$1" 'spec: {type: NodePort, ports: [{port: 80, nodePort: 30080}]}'; }
{ service one; deployment web 1; } >"$site/a.yaml"
deliver
run kubectl -n kube-system get secrets -o name
expect "all parts of an unused set are deleted" triarch-manifests '!-[1-4]$'
{
	service two
	deployment web 2
	object admissionregistration.k8s.io/v1 ValidatingAdmissionPolicy frozen \
		"spec: {matchConstraints: {resourceRules: [$(rule 'configmaps, deployments')]}, validations: [{expression: 'false'}]}"
	object admissionregistration.k8s.io/v1 ValidatingAdmissionPolicyBinding frozen 'spec: {policyName: frozen, validationActions: [Deny]}'
} >"$site/a.yaml"
deliver
expect "a renamed Service gets its node port" 'pruned Service one' 'created Service two' '^status 0'
must wait_for 60 rejects denied deployment/web
change undo
expect "undo removes a policy that denies it" 'updated Deployment web' 'created Service one' '^status 0'

# ---- a webhook that both versions have

{ deployment web 1; kind=Mutating webhook guard "'*'" 'configmaps, secrets, deployments'; } >"$site/a.yaml"
deliver
policy() { # FAILURE_POLICY: also removes the exemptions
	must kubectl patch mutatingwebhookconfiguration guard -p "webhooks: [{name: guard.example.com, failurePolicy: $1, matchConditions: null}]"
}
policy Ignore # as if its pods ran
must wait_for 60 kubectl scale deployment web --replicas 1
must wait_for 60 kubectl annotate --dry-run=server deployment/web a=b
sed -i 's/web:1/web:2/' "$site/a.yaml"
deliver
expect "the preview names the edits that a change reverts" 'Deployment web: the change also overwrites .spec.replicas' '^status 0'
policy Fail
must wait_for 60 rejects 'failed calling webhook' deployment/web
change undo
expect "undo restores the pods of an unreachable webhook" 'updated Deployment web' '^status 0'
field_is "only the exemption of triarch's own objects stays" mutatingwebhookconfiguration/guard '{..matchConditions[*].name}' triarch.dev/own-objects
must kubectl create clusterrole maps --verb '*' --resource configmaps
must kubectl create clusterrolebinding maps --clusterrole maps --user developer
must wait_for 60 kubectl --as developer get configmaps
run kubectl --as developer create configmap a --field-manager triarch
expect "it does not cover other users" 'failed calling webhook'
run kubectl create configmap a
expect "or other clients" 'failed calling webhook'
deliver
expect "or a change that is not a rollback" 'objects failed.*failed calling webhook' '^status 1'
