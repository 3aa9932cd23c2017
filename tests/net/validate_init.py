"""Compares `config validate` with `init --dry-run`. Usage: validate_init.py TRIARCH DIRECTORY [FILE...]

If init accepts a file, validate must accept it too. If init rejects it, validate must reject it or predict that in a warning.
"""
import json
import pathlib
import re
import subprocess
import sys

TRIARCH, DIR = sys.argv[1], pathlib.Path(sys.argv[2])
REPOSITORY = pathlib.Path(__file__).resolve().parents[2]
SIZE_LIMIT = 1 << 20
VALID, ELSEWHERE, INVALID = "valid", "valid elsewhere", "invalid"
VIP = "vip: {address: 192.0.2.100/24}"
BALANCER = "controlPlaneEndpoint: lb.example.com"


def config(agent=VIP, cluster="", init=""):
    return (f"apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\nnodeName: n1\n{agent}\n---\n"
            f"apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n{cluster}\n---\n"
            f"apiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\n{init}\n")


def argument(component, name, value):
    args = f"{{extraArgs: [{{name: {name}, value: '{value}'}}]}}"
    return f"etcd: {{local: {args}}}" if component == "etcd" else f"{component}: {args}"


def arguments_with(ip):
    yield argument("etcd", "listen-client-urls", f"https://127.0.0.1:2379,https://{ip}:2379")
    yield argument("etcd", "listen-peer-urls", f"https://{ip}:2380")
    yield argument("apiServer", "advertise-address", ip)


def of_size(size, template):
    return template.replace("@", "x" * (size - len(template) + 1))


def cases():
    """Yields the expected result of validate, and the text."""
    for expected, ip in (VALID, "192.0.2.11"), (INVALID, "192.0.2.12"):
        for text in arguments_with(ip):
            yield expected, config(cluster=text)
            yield expected, config("", f"{BALANCER}\n{text}")
    for text in arguments_with("198.51.100.11"):
        yield ELSEWHERE, config("vip: {address: 198.51.100.100/24}", text)
    yield ELSEWHERE, config("")
    yield ELSEWHERE, config("vip: {address: 192.0.2.100/24, interface: eth7}")
    yield ELSEWHERE, config(f"{VIP}\nwitness: true")
    yield ELSEWHERE, config(f"{VIP}\nserviceAddresses: [192.0.2.11, 192.0.2.101]")
    yield ELSEWHERE, config(cluster="networking: {serviceSubnet: 192.0.2.0/28}")
    yield ELSEWHERE, config("cni: none", f"{BALANCER}\nnetworking: {{serviceSubnet: 'fd00:96::/112'}}")
    yield ELSEWHERE, config("vip: {address: 192.0.2.255}")
    yield ELSEWHERE, config(f"{VIP}\nfiles: {{directory: /run/absent}}")
    yield ELSEWHERE, config(f"{VIP}\nmanifests: [/run/absent]")
    yield ELSEWHERE, config(init="patches: {directory: /run/absent}")
    yield ELSEWHERE, config(f"{VIP}\nregistries: {{mirror.example: {{caFile: {DIR}/cluster.yaml}}}}")
    yield ELSEWHERE, config(cluster=f"certificatesDir: {DIR}/cluster.yaml")
    yield VALID, config(f"{VIP}\nprofile: hardened")
    yield INVALID, config(init="skipPhases: [absent]")
    yield VALID, of_size(SIZE_LIMIT, config(init="# @"))
    yield INVALID, of_size(SIZE_LIMIT + 1, config(init="# @"))
    proxy = config() + "---\napiVersion: kubeproxy.config.k8s.io/v1alpha1\nkind: KubeProxyConfiguration\nhostnameOverride: @\n"
    yield VALID, of_size(70000, proxy)
    yield INVALID, of_size(SIZE_LIMIT, proxy)
    # The stored file fits, but a ConfigMap indents each line.
    items = "- " + "\n- ".join(["x" * 200] * 5110)
    yield INVALID, proxy.replace("hostnameOverride: @", f"nodePortAddresses:\n{items}")
    yield INVALID, config() + f"---\napiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\nallowedUnsafeSysctls:\n{items}\n"


def samples():
    """Yields the examples and the fuzz corpus, moved into this machine's subnet."""
    for file in sorted([*REPOSITORY.glob("docs/examples/*.yaml"), *REPOSITORY.glob("tests/fuzz/corpus/config/*")]):
        text = file.read_text(errors="surrogateescape").replace("/root/cluster-files", str(file.with_suffix("")))
        yield None, re.sub(r"172\.18\.0\.|10\.0\.0\.", "192.0.2.", text)


def triarch(*words):
    return subprocess.run([TRIARCH, *words], capture_output=True, text=True, errors="replace", check=False)


def disagreement(expected, text):
    file = DIR / "cluster.yaml"
    file.write_text(text, errors="surrogateescape")
    report = json.loads(triarch("config", "validate", file, "-o", "json").stdout)
    # Only a real init checks the addresses that the components listen on.
    warnings = [w for w in report.get("warnings", []) if "cannot listen on it" not in w]
    predicts = any(re.search("`triarch init` would reject|init will need --vip", w) for w in warnings)
    verdict = INVALID if not report["valid"] else ELSEWHERE if predicts else VALID
    # Preflight checks the machine and takes seconds. --skip-phases would replace the file's list.
    skip = "--ignore-preflight-errors=all" if "skipPhases: [absent]" in text else "--skip-phases=preflight"
    init = triarch("init", "--dry-run", skip, "--config", file)
    if init.returncode >= 0 and (init.returncode == 0) == (verdict == VALID) and expected in (None, verdict):
        return None
    return f"FAILED  {text[:400]!r} ({len(text)} bytes)\n  expected: {expected}\n  validate: {report}\n  init: {init.returncode} {init.stderr[-400:]}"


def main():
    given = [(None, pathlib.Path(name).read_bytes().decode(errors="surrogateescape")) for name in sys.argv[3:]]
    files = given or [*cases(), *samples()]
    failures = [failure for failure in (disagreement(*file) for file in files) if failure]
    print(*failures, f"{len(files)} files, {len(failures)} disagreements", sep="\n")
    return bool(failures)


if __name__ == "__main__":
    sys.exit(main())
