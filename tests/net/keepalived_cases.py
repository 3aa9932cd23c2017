"""Compares adopt with the real keepalived. test_keepalived.sh runs it in new network and PID namespaces.

usage: keepalived_cases.py TRIARCH DIRECTORY
"""
import os
import re
import shutil
import socket
import subprocess
import sys
import time
from pathlib import Path

TRIARCH, DIRECTORY = sys.argv[1:]
ETH_P_IP, VRRP = 0x800, 112
LIKE_KUBEADM = "{apiVersion: triarch.dev/v1alpha1, kind: AgentConfiguration, keys: {encryption: {active: identity}}}\n"
KUBEADM = """\
{apiVersion: kubeadm.k8s.io/v1beta4, kind: ClusterConfiguration, kubernetesVersion: v1.34.1,
 controlPlaneEndpoint: "192.0.2.100:6443", networking: {podSubnet: 10.244.0.0/16}}
---
{apiVersion: kubeadm.k8s.io/v1beta4, kind: InitConfiguration,
 localAPIEndpoint: {advertiseAddress: 192.0.2.11}, nodeRegistration: {name: n1}}
"""
NETWORK = """\
link add eth0 type veth peer name eth1
link set eth0 up
link set eth1 up
address add 192.0.2.11/24 dev eth0
neighbour add 192.0.2.12 lladdr 02:00:00:00:00:12 dev eth0
"""


def block(head, *lines):
    return "\n".join([head + " {", *lines, "}\n"])


def instance(*lines):
    return block("vrrp_instance a", *lines, "interface eth0", "virtual_router_id VRID",
                 block("virtual_ipaddress", "192.0.2.100/24"))


def password(text, *lines):
    return block("authentication", "auth_type PASS", "auth_pass " + text, *lines)


def script(*lines):
    return block("vrrp_script s", "script /bin/true", "interval 60", *lines)


def track(options=""):
    return block("track_script", "s " + options)


def sync_group(*lines):
    return block("vrrp_sync_group g", block("group", "a", "undefined"), *lines)


UNICAST = block("unicast_peer", "192.0.2.12")
OTHER_GROUP = block("global_defs", "vrrp_mcast_group4 224.0.0.19")
CASES = [
    *(instance(password(text)) for text in [
        "42", "hunter22", "hunter2-is-longer", '"a b#c"', "'abc'", "a'b", 'a"b"c', 'a"b', '""', r'"a\\b"',
        "ab#c", "ab!c", "a$b c", "1234567\u00e9"]),
    "$SECRET=hunter2\n" + instance(password("$SECRET")),
    instance(password("hunter2"), UNICAST),
    instance(password("hunter2", "auth_pass x", "auth_type NONE")),
    instance(block("authentication", "auth_type PASS"), block("authentication", "auth_pass hunter2")),
    instance(block("authentication", "auth_pass hunter2")),
    instance(block("authentication", "auth_type AH")),
    instance("auth_pass hunter2", "auth_pass=hunter2"),
    instance(password("hunter2"), "version 3", "version 2"),
    instance(password("hunter2"), "strict_mode perhaps"),
    instance(password("hunter2")) + block("global_defs", "vrrp_strict"),

    *(instance(block("track_interface", line)) for line in [
        "eth0 weight 40", "eth1 weight +5", "eth1 weight 40 reverse", "eth1 weight -40 reverse", "eth1 weight 254",
        "eth1 weight 300", "eth1 weight much", "eth1 weight\neth1 weight 4"]),
    *(script(line) + instance(track()) for line in [
        "weight 20\nweight 30", "weight 300", "weight 2.5", "weight -2", "weight 200 reverse"]),
    *(script("weight 20 reverse") + instance(track(options)) for options in [
        "weight 5", "weight 5 noreverse", "weight 300", "unknown"]),
    script("weight 20") + instance(track("weight 0")),
    instance(track()) + script("weight 20"),
    script("weight 20") + instance(track(), track()),
    block("vrrp_script s", "weight 5") + script("weight 20") + script("weight 30") + instance(track()),
    script("weight 20") + instance(track()) + sync_group(),
    script("weight 20") + sync_group("sync_group_tracking_weight") + instance(track()),
    script("weight 20") + sync_group(track("weight 5")) + instance(track()),
    script() + sync_group(track("weight 5")) + instance(track()),
    sync_group() + instance(block("track_interface", "eth1 weight 9")),
    *(block("track_file f", f"file {DIRECTORY}/five", line) + instance(block("track_file", "f")) for line in [
        "", "weight -2", "weight 3 reverse"]),

    instance("priority 0120", "version 3", "advert_int .5"),
    instance("priority '120'", "unicast_src_ip none", "nopreempt", "preempt_delay 0"),
    block("global_defs", "vrrp_mcast_group4 224.0.0.18", "vrrp_mcast_group6 ff02::13") + instance(),
    block("global_defs", "vrrp_mcast_group4 192.0.2.1", "net_namespace x") + instance(),
    OTHER_GROUP + instance("mcast_dst_ip 224.0.0.18"),
    OTHER_GROUP + instance(UNICAST, "version 3", "old_unicast_checksum never"),
    instance("vmac_xmit_base", "use_vmac_addr", "old_unicast_checksum", block("unicast_peer")),
    block("static_ipaddress") + instance(block("virtual_routes"), block("virtual_ipaddress_excluded")),
    instance() + block("virtual_server 192.0.2.100 80", "protocol TCP"),
]


def prepare():
    os.chdir(DIRECTORY)
    subprocess.run(["ip", "-batch", "-"], input=NETWORK, text=True, check=True)
    Path("kubeadm.yaml").write_text(KUBEADM)
    for root in "", "root":
        os.makedirs(root + DIRECTORY, exist_ok=True)
        Path(root + DIRECTORY, "five").write_text("5\n")
    Path("init.yaml").write_text(KUBEADM + "\n---\n" + LIKE_KUBEADM)
    subprocess.run([TRIARCH, "init", "--root", "root", "--config", "init.yaml", "--vip", "192.0.2.100/24",
                    "--interface", "eth0"], stdout=subprocess.DEVNULL, check=True)


def start_keepalived(vrid, text):
    name = f"{DIRECTORY}/root/{vrid}"
    Path(name + ".conf").write_bytes(text.replace("VRID", str(vrid)).encode())
    subprocess.Popen(["keepalived", "-nlGP", "-f", name + ".conf", "-p", name + ".pid", "-r", name + ".vrrp"],
                     stderr=subprocess.DEVNULL)


def adopt(vrid):
    """Returns the settings that adopt has written, or its output if it fails or reveals the password."""
    for directory in "root/etc/triarch", "root/var/lib/triarch":
        shutil.rmtree(directory, ignore_errors=True)
    run = subprocess.run([TRIARCH, "adopt", "--root", "root", "--kubeadm-config", "kubeadm.yaml",
                          "--keepalived-conf", f"/{vrid}.conf"],
                         stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if run.returncode != 0:
        return run.stdout
    config = Path("root/etc/triarch/config.yaml").read_text()
    if "hunter2" in run.stdout + config:
        return run.stdout + config
    vip = dict(re.findall(r"(\w+): (.*)", re.search(r"^vip:\n([ -].*\n)+", config, re.M)[0]))
    number, unit = re.fullmatch(r"(\d+)(m?s)", vip["advertisementInterval"]).groups()
    return {"to": "192.0.2.12" if vip.get("unicast") == "true" else "224.0.0.18",
            "version": int(vip["version"]),
            "priority": int(vip["priority"]),
            "interval_ms": int(number) * (1000 if unit == "s" else 1),
            "password": Path("root" + vip["keyFile"]).read_text().split()[1] if "keyFile" in vip else None}


def decode(packet):
    message = packet[20:]
    version = message[0] >> 4
    return {"to": socket.inet_ntoa(packet[16:20]),
            "version": version,
            "priority": message[2],
            "interval_ms": message[5] * (1000 if version == 2 else 10),
            "password": message[12:20].hex() if version == 2 and message[4] == 1 else None}


def capture(expected):
    """Returns the latest advertisement of each VRID, as soon as all are as expected or after a minute."""
    sent, deadline = {}, time.monotonic() + 60
    with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM) as wire:
        wire.bind(("eth1", ETH_P_IP))
        wire.settimeout(60)
        while sent != expected and time.monotonic() < deadline:
            packet = wire.recv(2048)
            if packet[9] == VRRP:
                sent[packet[21]] = decode(packet)
    return sent


def main():
    cases = dict(enumerate(CASES, 1))
    prepare()
    for vrid, text in cases.items():
        start_keepalived(vrid, text)
    adopted = {vrid: adopt(vrid) for vrid in cases}
    sent = capture(adopted)
    wrong = [vrid for vrid in cases if adopted[vrid] != sent.get(vrid)]
    for vrid in wrong:
        print(f"FAILED  {cases[vrid]!r}\n  keepalived: {sent.get(vrid)}\n  adopt:      {adopted[vrid]}")
    print(f"adopt and keepalived agree on {len(cases) - len(wrong)} of {len(cases)} files")
    return 1 if wrong else 0


sys.exit(main())
