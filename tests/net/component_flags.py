"""Compares the tables in templates/ with real Kubernetes programs. Arguments: MINOR=DIRECTORY..., oldest first."""
import functools
import re
import subprocess
import sys
import tempfile

COMPONENTS = ["kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet"]
failures = []


def compare(what, in_table, in_program):
    if in_table == in_program:
        print(f"ok      {what}: {len(in_table)}")
        return
    print(f"FAILED  {what}: only in the table: {sorted(in_table - in_program)}; only in the program: {sorted(in_program - in_table)}")
    failures.append(what)


@functools.cache
def definition(file, name):
    """Returns a C definition's initializer, with adjacent string literals joined."""
    source = subprocess.check_output(["cpp", "-P", "-I.", f"templates/{file}"], text=True)
    text = re.search(rf"\b{name}\[\] =(.*?);\n", source, re.S)[1]
    return re.sub(r'"\s+"', "", text)


def names_until(minor, file, name, component=""):
    """Returns the names in the rows of a table that apply to this minor version."""
    prefix = f'"{component}",\\s+' if component else ""
    rows = re.findall(rf'{{\s*{prefix}(\d+),\s+"([^"]*)"', definition(file, name))
    return {word for first, words in rows if int(first) <= minor for word in words.split()}


class Release:
    def __init__(self, argument):
        version, self.directory = argument.split("=")
        self.minor = int(version.split(".")[1])
        self.help = {component: self.run(component, "--help") for component in COMPONENTS}
        self.gates = set(re.findall(r"(\w+)=true\|false", self.help["kube-apiserver"]))
        self.plugins = set(re.search(r"--enable-admission-plugins.*?list of admission plugins: (.*?)\.", self.help["kube-apiserver"], re.S)[1].split(", "))

    def run(self, component, *arguments):
        return subprocess.run([f"{self.directory}/{component}", *arguments], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120).stdout

    def flags(self, component):
        return set(re.findall(r"^\s+(?:-\w, )?--([\w-]+)", self.help[component], re.M))

    def refuses_flag(self, component, flag):
        """Tells a removed flag from one that --help merely hides."""
        return "unknown flag" in self.run(component, f"--{flag}=1", "--version")

    def refused_gates(self, gates, value):
        """Returns the unknown gates, and those locked to the other value."""
        unknown, locked = set(), set()
        while remaining := gates - unknown - locked:
            output = self.run("kube-apiserver", "--feature-gates=" + ",".join(f"{gate}={value}" for gate in remaining), "--version")
            unknown.update(re.findall(r"unrecognized feature gate: (\w+)", output))
            locked.update(re.findall(r"feature gate (\w+) to \w+, feature is locked", output))
            if remaining == gates - unknown - locked:
                break
        return unknown, locked


def check_flags(release, earlier):
    for component in COMPONENTS:
        table = names_until(release.minor, "removed.c", "flags", component)
        # What an earlier version has removed is only compared with --help: each probe starts the program once.
        settled = names_until(earlier[-1].minor if earlier else release.minor, "removed.c", "flags", component)
        candidates = table.union(*(other.flags(component) for other in earlier)) - release.flags(component)
        removed = {flag for flag in candidates if flag in settled or release.refuses_flag(component, flag)}
        compare(f"1.{release.minor}: removed flags of {component}", table, removed)


def check_booleans(release):
    booleans = set(re.search(r'"([^"]*)"', definition("command.c", "booleans"))[1].split())
    typed = {flag for text in release.help.values() for flag in re.findall(r"^\s+--([\w-]+) \S", text, re.M)}
    compare(f"1.{release.minor}: boolean flags", booleans, booleans - typed)


def check_plugins(release, earlier):
    table = names_until(release.minor, "removed.c", "admission_plugins")
    compare(f"1.{release.minor}: removed admission plugins", table, table.union(*(other.plugins for other in earlier)) - release.plugins)


def gate_tables(minor):
    return [names_until(minor, "gates.c", name) for name in ("removed", "locked_on", "locked_off")]


def check_gates(release, earlier):
    """Probes what is new in this version. The API server reports one gate at a time, so older rows get a cheaper check."""
    removed, locked_on, locked_off = gate_tables(release.minor)
    was_removed, was_on, was_off = gate_tables(earlier[-1].minor) if earlier else (removed, set(), set())
    hidden = removed.union(locked_on, locked_off, *(other.gates for other in earlier)) - release.gates - was_removed
    unknown, on = release.refused_gates(hidden - was_on - was_off, "false")
    more_unknown, off = release.refused_gates(hidden - unknown - on - was_off, "true")
    unknown |= more_unknown | release.refused_gates(hidden & was_off, "false")[0]
    compare(f"1.{release.minor}: removed feature gates", removed, (was_removed - release.gates) | unknown)
    compare(f"1.{release.minor}: gates locked to true", locked_on - removed, (hidden & was_on | on) - unknown)
    compare(f"1.{release.minor}: gates locked to false", locked_off - removed, (hidden & was_off | off) - unknown)


def check_combinations(release):
    """Expects the API server to exit with an error that names the flag, for each rule about two flags."""
    examples = {"authorization-mode": "RBAC", "authorization-webhook-*": "authorization-webhook-version=v1", "oidc-*": "oidc-client-id=a",
                "admission-control": "NodeRestriction", "enable-admission-plugins": "NodeRestriction", "oidc-issuer-url": "https://127.0.0.1"}
    with tempfile.TemporaryDirectory() as directory:
        key = f"{directory}/key"
        subprocess.run(["openssl", "ecparam", "-genkey", "-name", "prime256v1", "-noout", "-out", key], check=True)
        subprocess.run(["openssl", "req", "-x509", "-key", key, "-subj", "/CN=test", "-out", f"{directory}/crt"], check=True)
        common = ["--advertise-address=192.0.2.1", "--etcd-servers=http://127.0.0.1:2379", "--service-account-issuer=https://127.0.0.1",
                  f"--service-account-key-file={key}", f"--service-account-signing-key-file={key}",
                  f"--tls-cert-file={directory}/crt", f"--tls-private-key-file={key}"]

        def argument(flag):
            return "--" + (examples[flag] if flag.endswith("*") else f"{flag}={examples.get(flag, key)}")

        def error(*arguments):
            return "".join(line for line in release.run("kube-apiserver", *common, *arguments).splitlines() if not re.match(r"[IW]\d{4}", line))

        pairs = set(re.findall(r'"kube-apiserver", "([\w-]+)",\s+"([\w*-]+)"', definition("command.c", "exclusions")))
        compare("mutually exclusive flags", pairs,
                {(a, b) for a, b in pairs if re.search(f"(?=.*{a}).*(exclusive|can not be)", error(argument(a), argument(b)))})
        rules = set(re.findall(r'"kube-apiserver", "([\w-]+)",(?:[^",]+|\s"(\w+)"),\s+"([\w-]+)"', definition("command.c", "requirements")))
        compare("flags that require another", rules,
                {(a, item, b) for a, item, b in rules if re.search(f"{b}|authorization.* file", error(f"--{a}={item}" if item else argument(a)))})


def main():
    releases = [Release(argument) for argument in sys.argv[1:]]
    for i, release in enumerate(releases):
        check_flags(release, releases[:i])
        check_booleans(release)
        check_plugins(release, releases[:i])
        check_gates(release, releases[:i])
    check_combinations(releases[-1])
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
