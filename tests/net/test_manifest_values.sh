#!/bin/bash
# triarch and the real kubectl read the same files, and must get the same objects.
# Level: ci, untimed
. "$(dirname "$0")/control_plane.sh"
. "$here/bundle_parts.sh"
needs python3 iconv
isolate "$@"
cd "$dir" && mkdir site || exit 1

yaml() { printf 'apiVersion: a.example/v1\nkind: A\nmetadata: {name: %s}\nx: %b' "$1" "$2"; } # NAME VALUE
json() { printf '{"apiVersion": "a.example/v1", "kind": "A", "metadata": {"name": "%s"}, "x": %s}' "$1" "$2"; }

while read -r name value; do yaml "$name" "$value" >"site/$name.yaml"; done <<'END'
integers [0, -0, +1, 1_000, 0b11, -0b11, 0B11, 0X1F, -0x1f, 0O17, 0o17, 0644, 089, +_1, 9223372036854775807, -9223372036854775808]
reals [1e3, 1.0, 1., 1_0.5, .5, -.5e-3, 1e1_0, -0.0, 1e-999, 1e18, 1e30, 0.1]
strings [._5, _1, 1e999, 0x, 0x1p3, 0x1FFFFFFFFFFFFFFFF, 1e, +, ., -inf, 2001-01-01, 2001-01-01T01:01:01Z, 1:30, 1.2.3, =, 500m, !!str 1]
words [y, N, yes, Off, TRUE, tRUE, ~, Null, nULL, "yes"]
keys {on: a, n: b, 010: c, 0x10: d, 1.10: e, 1e3: f, 3.14159265358979: g, 1e6: h, 1234567.0: i, 1_1: j, !!str y: k, "no": l, 0.00001: m}
merges [{b: 3, <<: {b: 2}}, {<<: {b: 2}, b: 3}, {<<: [{b: 1}, {b: 2}]}, {<<: {b: 1}, <<: {b: 2}}, {!!merge <<: {a: 1}}, {"<<": 1}]
anchors [{&k a: 1, b: *k}, {a: &v b, *v : 1}, {a: 1, a: 2}]
literal |\n  a
folded >\n  a\n  b
kept |+\n  a\n\x20\x20
stripped |-\n  a
windows |\r\n  a\r\n  b\r
END
for order in le be; do { printf '\xef\xbb\xbf' && yaml $order '|\n  a'; } | iconv -f utf-8 -t utf-16$order >site/$order.yaml; done
json escapes '["\ud83d\udce6", "a\/b", "'$'a\xc2\x85b\x7f''", 1.0, 1E3, 0.5]' >site/escapes.json
json long-key "{\"$(printf %02000d 0)\""$'\n\t: 1}' >site/long-key.json
{ printf '\xef\xbb\xbf' && json first 1 && json second 2 && echo && json third 3; } >site/stream.json
{ json before 1 && printf '\n---\n' && yaml after yes; } >site/mixed.yaml
json flow '[yes, a,]' >site/flow.yaml
echo '{"apiVersion": "a.example/v1", "kind": "AList", "items": [{"metadata": {"name": "item"}, "x": 1}]}' >site/list.json

bundle_of_site bundle.tar lab.invalid/workload:1 || fatal "triarch reads the files" "$out"
tar -xf bundle.tar manifests/set
"$programs/kubectl" label --local -f site unused- -o jsonpath='{@}{"\n"}' >theirs || exit 1
python3 - <<'END' || bad "the objects differ"
import json, sys, zlib
def by_name(objects):
    return {o["metadata"]["name"]: json.dumps([o["apiVersion"], o["kind"], o["x"]], sort_keys=True) for o in objects}
ours = by_name(entry["object"] for entry in json.loads(zlib.decompress(open("manifests/set", "rb").read())))
theirs = by_name(map(json.loads, open("theirs", "rb")))
for name in sorted({*ours, *theirs}):
    print(f"ok      {name}" if ours.get(name) == theirs.get(name) else f"FAILED  {ours.get(name)}\nkubectl {theirs.get(name)}")
sys.exit(ours != theirs)
END
out=$(grep -F 'the key on ' <<<"$out")
expect "a key that changes its spelling is named" 'keys.yaml:4: the key on becomes "true"'
