#!/bin/bash
# Manifests beside the first release that had them, sets of several Secrets, and objects that block their successors.
# Level: long, untimed
# shellcheck disable=SC2317 # until_ok calls functions by name
set -u
here=$(dirname "$0")
# shellcheck source=tests/net/alone.sh
. "$here/alone.sh"
needs python3 curl containerd
programs=$("$here/../lab/programs" 1.33) || exit 1
released=$("$here/../lab/released" 18fa0772) || exit 1
alone "$@"
# shellcheck source=tests/net/secrets.sh
. "$here/secrets.sh"
# shellcheck source=tests/net/manifests.sh
. "$here/manifests.sh"

must dpkg-deb -x "$released" "$dir/released"
old=$dir/released/usr/bin/triarch
start_site

# ---- the older release

{ job once 1; object v1 Secret login 'stringData: {user: a, old: b}'; } >"$site/a.yaml"
triarch=$old deliver
said "the older release delivers" '^status 0' || exit 1
must kubectl delete job once
sed -i 's/, old: b//' "$site/a.yaml"
deliver
said "its records show what is unchanged" '^status 0' '!Job once'
field_is "a key that it applied is removed" secret/login '{.data}' '{"user":"YQ=="}'
triarch=$old invoke manifests apply
said "it reads the new records" 'objects applied: 2' '^status 0'

for i in {1..8}; do object v1 ConfigMap "large-$i" "data: {a: '$(head -c 600000 /dev/urandom | base64 -w0)'}"; done >"$site/large.yaml"
start_watch "$old"
preview
said "a large set waits for its upgrade" 'cannot read manifests of more than' '^status 2'
start_watch "$triarch"
deliver
said "4.6 MiB that do not compress are applied" 'objects applied: 10' '^status 0'
triarch=$old invoke manifests apply --prune --yes
said "the older release leaves them alone" 'a newer release wrote' '^status 1'
must kubectl delete job once
must kubectl -n kube-system delete "$(kubectl -n kube-system get secrets -o name | grep -- '-3$')"
invoke manifests apply
said "a lost part is named" '-3 with the manifests is missing' '!pruned'
deliver
said "the same files restore it, and nothing else" 'objects applied: 10' '!Job once'
change undo
triarch=$old invoke manifests status
said "after an undo, the older release works again" 'login +applied' '!large' '^status 0'
rm "$site/large.yaml"
must kubectl -n kube-system annotate secrets -l triarch.dev/manifests --overwrite triarch.dev/stored-at=1

# ---- objects in the way

service() { object v1 Service "$1" 'spec: {type: NodePort, ports: [{port: 80, nodePort: 30080}]}'; }
{ service one; deployment web 1; } >"$site/a.yaml"
deliver
run kubectl -n kube-system get secrets -o name
said "all parts of an unused set are deleted" triarch-manifests '!-[1-4]$'
{
	service two
	deployment web 2
	object admissionregistration.k8s.io/v1 ValidatingAdmissionPolicy frozen \
		"spec: {matchConstraints: {resourceRules: [$(rule 'configmaps, deployments')]}, validations: [{expression: 'false'}]}"
	object admissionregistration.k8s.io/v1 ValidatingAdmissionPolicyBinding frozen 'spec: {policyName: frozen, validationActions: [Deny]}'
} >"$site/a.yaml"
deliver
said "a renamed Service gets its node port" 'pruned Service one' 'created Service two' '^status 0'
must until_ok 60 rejects denied deployment/web
change undo
said "undo removes a policy that denies it" 'updated Deployment web' 'created Service one' '^status 0'

# ---- a webhook that both versions have

{ deployment web 1; webhook Mutating guard 'configmaps, secrets, deployments'; } >"$site/a.yaml"
deliver
policy() { # FAILURE_POLICY: also removes the exemptions
	must kubectl patch mutatingwebhookconfiguration guard -p "webhooks: [{name: guard.shop.example, failurePolicy: $1, matchConditions: null}]"
}
policy Ignore # as if its pods ran
must until_ok 60 kubectl scale deployment web --replicas 1
must until_ok 60 kubectl annotate --dry-run=server deployment/web a=b
sed -i 's/web:1/web:2/' "$site/a.yaml"
deliver
said "the preview names the edits that a change reverts" 'Deployment web: the change also overwrites .spec.replicas' '^status 0'
policy Fail
must until_ok 60 rejects 'failed calling webhook' deployment/web
change undo
said "undo restores the pods of an unreachable webhook" 'updated Deployment web' '^status 0'
field_is "only the exemption of triarch's own objects stays" mutatingwebhookconfiguration/guard '{..matchConditions[*].name}' triarch.dev/own-objects
must kubectl create clusterrole maps --verb '*' --resource configmaps
must kubectl create clusterrolebinding maps --clusterrole maps --user developer
must until_ok 60 kubectl --as developer get configmaps
run kubectl --as developer create configmap a --field-manager triarch
said "it does not cover other users" 'failed calling webhook'
run kubectl create configmap a
said "or other clients" 'failed calling webhook'
deliver
said "or a change that is not a rollback" 'objects failed.*failed calling webhook' '^status 1'
exit "$failed"
