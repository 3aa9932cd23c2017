"""Checks docs/examples with the program, and packaging/triarch.schema.json with a JSON Schema validator."""
import json
import pathlib
import shutil
import subprocess
import tempfile
import unittest

import jsonschema
import yaml

from docs_common import EXAMPLES, NODE, TOP, triarch

SCHEMA = json.loads((TOP / "packaging/triarch.schema.json").read_text())
AGENT = "apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\n"
BASE = AGENT + "vip: {address: 172.18.0.192/22}\n"


def kubeadm(kind, fields, version="v1beta4"):
    return f"{BASE}---\napiVersion: kubeadm.k8s.io/{version}\nkind: {kind}Configuration\n{fields}\n"


ACCEPTED = [
    AGENT + "vip: [{address: 172.18.0.192/22}, {address: [172.18.0.193/22], transport: ip}]\n---\napiVersion: kubeadm.k8s.io/v1beta4\n"
            "kind: ClusterConfiguration\n---\n",
    kubeadm("Cluster", "encryptionAlgorithm: ''\napiServer:\ndns: {}\nscheduler: {extraArgs: null}"),
    kubeadm("Cluster", "apiServer: {extraArgs: {v: '2'}, timeoutForControlPlane: 4m0s}", "v1beta3"),
    kubeadm("Init", "certificateKey: ''\ntimeouts: {upgradeManifests: 5m0s, discovery: 1.5m}"),
    kubeadm("Cluster", "---\napiVersion: kubeadm.k8s.io/v1beta4\nkind: JoinConfiguration\ncontrolPlane: {}\ndiscovery: {bootstrapToken: "
            "{token: abcdef.0123456789abcdef, apiServerEndpoint: '172.18.0.192:6443', unsafeSkipCAVerification: false, "
            f"caCertHashes: ['sha256:{'0' * 64}']}}}}"),
]
# Each case has the word that the messages of both triarch and the validator must contain.
REJECTED = [
    ("adress", AGENT + "vip: {adress: 172.18.0.192/22}"),
    ("adress", AGENT + "vip: [{adress: 172.18.0.192/22}]"),
    ("udp", AGENT + "vip: {address: 172.18.0.192/22, transport: udp}"),
    ("256", AGENT + "vip: {address: 172.18.0.192/22, virtualRouterID: 256}"),
    ("7000", BASE + "enrollPort: '7000'"),
    ("100", BASE + "timeSync: {maxOffset: '100'}"),
    ("custom", BASE + "health: {custom: [custom]}"),
    ("podSubnets", kubeadm("Cluster", "networking: {podSubnets: 10.244.0.0/16}")),
    ("maybe", kubeadm("Cluster", "proxy: {disabled: maybe}")),
    ("30", kubeadm("Cluster", "apiServer: {extraArgs: [{name: v, value: 30}]}")),
    ("value", kubeadm("Cluster", "apiServer: {extraArgs: [{name: v}]}")),
    ("extraArgs", kubeadm("Cluster", "apiServer: {extraArgs: {v: '2'}}")),
    ("proxy", kubeadm("Cluster", "proxy: {disabled: true}", "v1beta3")),
    ("v1beta2", kubeadm("Cluster", "", "v1beta2")),
    ("certificateKey", kubeadm("Init", "certificateKey: abc")),
    ("ResetConfiguration", kubeadm("Reset", "")),
]


def schema_errors(text):
    validator = jsonschema.Draft7Validator(SCHEMA)
    return [f"{list(e.absolute_path)}: {e.message}" for document in yaml.safe_load_all(text) for e in validator.iter_errors(document)]


class Configurations(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.dir)

    def write(self, text):
        (self.dir / "cluster.yaml").write_text(text)
        return self.dir / "cluster.yaml"

    def prepare_host(self, root):
        """Creates the files that air-gapped.yaml expects on the host."""
        for path, text in ("etc/chrony/chrony.conf", "confdir /etc/chrony/conf.d\n"), ("etc/triarch/mirror-password", "secret\n"):
            (root / path).parent.mkdir(parents=True)
            (root / path).write_text(text)
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-noenc", "-subj", "/CN=mirror", "-keyout", self.dir / "mirror.key",
                        "-out", root / "etc/triarch/mirror-ca.crt"], check=True, capture_output=True)

    def test_examples(self):
        examples = sorted(EXAMPLES.glob("*.yaml"))
        self.assertGreaterEqual(len(examples), 10)
        for example in examples:
            with self.subTest(example.name):
                self.assertIn(f"]({example.name})", (EXAMPLES / "README.md").read_text())
                self.check_example(example)

    def check_example(self, example):
        files, root = example.with_suffix(""), self.dir / example.stem
        text = example.read_text().replace("directory: /root/cluster-files", f"directory: {files}")
        self.assertEqual(schema_errors(text), [])
        warnings = json.loads(triarch("config", "validate", self.write(text), "-o", "json").stdout)["warnings"]
        warnings = [w for w in warnings if "may be valid elsewhere" not in w]  # this machine is not in the example's network
        warnings = [w for w in warnings if "its end of life" not in w]  # it depends on the date, not on the example
        self.assertEqual([w for w in warnings if "does not exist" not in w], [])  # the operator's files, such as a CA
        if "ClusterConfiguration" not in text:
            return
        self.prepare_host(root)
        triarch("init", "--root", root, "--config", self.write(text), *NODE)
        self.assertEqual(schema_errors((root / "etc/triarch/config.yaml").read_text()), [])
        for file in files.glob("*"):
            [copy] = root.glob(f"etc/triarch/generations/files-*/{file.name}")
            self.assertEqual(copy.read_text(), file.read_text())

    def test_other_files_are_yaml(self):
        for file in EXAMPLES.glob("*/*.yaml"):
            self.assertIsInstance(yaml.safe_load(file.read_text()), dict, file)

    def test_schema_is_valid(self):
        jsonschema.Draft7Validator.check_schema(SCHEMA)

    def test_schema_accepts_the_defaults(self):
        self.assertEqual(schema_errors(triarch("config", "print-defaults").stdout), [])

    def test_schema_accepts_what_triarch_accepts(self):
        for text in ACCEPTED:
            with self.subTest(text):
                triarch("config", "validate", self.write(text))
                self.assertEqual(schema_errors(text), [])

    def test_schema_rejects_what_triarch_rejects(self):
        for word, text in REJECTED:
            with self.subTest(text):
                result = triarch("config", "validate", self.write(text), check=False)
                self.assertNotEqual(result.returncode, 0)
                self.assertIn(word, result.stderr)
                self.assertIn(word, "\n".join(schema_errors(text)))
