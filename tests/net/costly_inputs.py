"""Writes input for test_input_limits.sh to standard output.

    costly_inputs.py SHAPE COUNT
"""
import json
import sys

CLUSTER = "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\nkubernetesVersion: v1.33.4\ncontrolPlaneEndpoint: 192.0.2.11:6443\n"
INIT = "---\napiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\n"
KUBELET = "---\napiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
OBJECT = "apiVersion: example.com/v1\nkind: Large\nmetadata: {name: large, namespace: a}\n"


def lines(pattern, n):
    return "".join(pattern.replace("#", str(i)) for i in range(n))


def bomb(levels, leaf):
    return f"a0: &a0 {leaf}\n" + "".join(f"a{i + 1}: &a{i + 1} [{', '.join([f'*a{i}'] * 9)}]\n" for i in range(levels))


def definition(number):
    """Returns a CustomResourceDefinition of 0.6 MB, with the density of the Prometheus operator's."""
    text = "Specifies the field, its default, and its effect on the pods."
    fields = {f"field{i}": {"description": text, "properties": {"key": {"description": text, "type": "string"}, "optional": {"type": "boolean"}},
                            "required": ["key"], "type": "object"} for i in range(2200)}
    schema = {"openAPIV3Schema": {"type": "object", "properties": fields}}
    return {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": f"k{number}s.example.com"},
            "spec": {"group": "example.com", "scope": "Namespaced", "names": {"kind": f"K{number}", "plural": f"k{number}s"},
                     "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}]}}


SHAPES = {
    "keys": lambda n: CLUSTER + lines("k#: v\n", n),
    "kubelet-keys": lambda n: CLUSTER + KUBELET + "featureGates:\n" + lines("  G#: true\n", n),
    "arguments": lambda n: CLUSTER + "apiServer:\n  extraArgs:\n" + lines("  - {name: a#, value: v}\n", n),
    "kubelet-arguments": lambda n: CLUSTER + INIT + "nodeRegistration:\n  kubeletExtraArgs:\n" + lines("  - {name: a#, value: v}\n", n),
    "variables": lambda n: CLUSTER + "apiServer:\n  extraEnvs:\n" + lines("  - {name: A#, value: v}\n", n),
    "volumes": lambda n: CLUSTER + "apiServer:\n  extraVolumes:\n" + lines("  - {name: v#, hostPath: /v#, mountPath: /v#}\n", n),
    "names": lambda n: CLUSTER + "apiServer:\n  certSANs:\n" + lines("  - n#.example.com\n", n),
    "maps": lambda n: OBJECT + "spec: [" + "{}," * n + "]\n",
    "rows": lambda n: OBJECT + "spec:\n" + ("- [" + "{}," * 1000 + "]\n") * (n // 1000),
    "json-rows": lambda n: '{"kind": "Large", "spec": [\n' + ("[" + "{}," * 999 + "{}],\n") * (n // 1000) + "[]]}",
    "aliases": lambda n: OBJECT + bomb(n, "{}"),
    "long-aliases": lambda n: OBJECT + bomb(n, "x" * 100000),
    "anchors": lambda n: "a: [" + lines("&a# x,", n) + "]\n",
    "brackets": lambda n: "[" * n,
    "labels": lambda n: "metadata:\n  labels:\n" + lines("    l#: v\n", n),
    "copies": lambda n: f"- {{op: add, path: /a, value: [{'x' * 500000}]}}\n" + "- {op: copy, from: /a, path: /a/-}\n" * n,
    "definitions": lambda n: "".join("---\n" + json.dumps(definition(i)) + "\n" for i in range(n)),
}

sys.stdout.write(SHAPES[sys.argv[1]](int(sys.argv[2])))
