#!/bin/bash
# What `config diff` and `config apply` say about a second version, with a real API server: an exported file that is applied
# again, an emptied manifest, and the images of a bundle.
# Level: long, untimed
. "$(dirname "$0")/master.sh"
. "$here/bundle_parts.sh"
needs containerd
isolate "$@"

deliver() { # VALUE
	echo "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {a: $1}}" >site/a.yaml
	ask_master config apply -f mine.yaml --yes --settle 1s
}

start_master
start_services
cd "$dir" && mkdir site || exit 1
must "$triarch" init phase upload-config all
while :; do "$triarch" upkeep run; sleep 0.5; done >upkeep.log 2>&1 &

"$triarch" config show >theirs.yaml
sed '/^kind: AgentConfiguration/a manifests: [site]' theirs.yaml >mine.yaml
deliver one
deliver two
expect "an exported file can be applied again" 'generation 3 is verified'
ask_master config diff -f theirs.yaml
expect "another export is out of date" 'based on generation 1'
ask_master config undo --yes --settle 1s
ask_master config diff -f mine.yaml
expect "the file is still valid after an undo" 'generation 4 -> 5'

echo '# generated' >site/a.yaml
ask_master config diff -f mine.yaml
expect "a file that has lost its objects blocks the change" '^error: .*a.yaml.*lost all its objects'

pause=registry.k8s.io/pause:3.6 web=lab.invalid/workload:1 other=sha256:$(printf %064d 0)
echo "{apiVersion: v1, kind: PodTemplate, metadata: {name: a}, template: {spec: {containers: [{name: a, image: '$pause'}]}}}" >site/a.yaml
bundle_of_site bundle.tar $pause registry.k8s.io/pause:3.5 $web
must kubectl -n kube-system create configmap triarch-images --from-literal "images.json={\"architecture\": \"$(dpkg --print-architecture)\", \"at\": 1,
	\"images\": [{\"name\": \"$web\", \"digest\": \"$other\", \"archive\": \"$other\", \"archiveSize\": 1, \"diskSize\": 1}]}"
ask_master config diff --bundle bundle.tar
expect "a rebuilt image is named" "^warning: the bundle replaces the image $web"
out=$(grep -o 'adds the image [^ ]*' <<<"$out" | xargs)
expect "of the cluster's images, only the application's tag is added" "^adds the image $pause\$"
