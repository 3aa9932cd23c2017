#!/usr/bin/env python3
"""Writes an OCI archive of container images that contain their programs, and so run with an unmodified runc.

usage: vm_images.py ARCHIVE BASE PROGRAMS NAME...

Each image has two layers: the directory BASE, and its programs from the directory PROGRAMS. No package has
kube-network-policies, so its image is left out unless PROGRAMS has `netpol`.
"""
import io
import sys
import tarfile
from pathlib import Path

from images import BIN, COREDNS, IPTABLES, USERLAND, tar, write_archive

SCRIPTS = Path(__file__).parent / "vm"
APPLETS = "awk cat cp dd grep hostname httpd ip ln mkdir nslookup sed sh sleep timeout touch wget".split()


def base_layer(base):
    files = {f"{BIN}/busybox": (base / "usr/bin/busybox").read_bytes(), f"{BIN}/xtables": (SCRIPTS / "xtables").read_bytes()}
    links = {**USERLAND, "usr/bin/sh": "busybox", **{f"{BIN}/{name}": "busybox" for name in APPLETS}, **dict.fromkeys(IPTABLES, "xtables")}
    out = io.BytesIO(tar(files, links))
    with tarfile.open(fileobj=out, mode="a") as archive:
        for entry in sorted(base.iterdir()):
            archive.add(entry, entry.name)
    return out.getvalue()


def content(name, programs):
    """Returns the entry point and the files of an image."""
    def read(program):
        return (programs / program if (programs / program).exists() else SCRIPTS / program).read_bytes()

    if name in ("pause", "busybox"):
        return ["sh", "-c", "trap exit TERM; sleep 1000d & wait"], {"name": name.encode()}
    if name == "coredns":
        return ["coredns"], {f"{BIN}/coredns": COREDNS.format(program="/coredns").encode(), "coredns": read(name)}
    if name == "flannel":
        return ["/opt/bin/flanneld"], {f"opt/bin/{program}": read(program) for program in ("flanneld", "install-conf")}
    if name == "flannel-cni-plugin":
        return ["sh"], {"flannel": read("flannel")}
    if name == "kube-network-policies":
        return ["/bin/netpol"], {"usr/bin/netpol": read("netpol")}
    return [name], {f"{BIN}/{name}": read(name)}


def main(target, base, programs, *names):
    shared, images = base_layer(Path(base)), {}
    for name in names:
        short = name.rsplit("/", 1)[1].split(":")[0]
        if short == "kube-network-policies" and not Path(programs, "netpol").exists():
            continue
        entrypoint, files = content(short, Path(programs))
        images[name] = entrypoint, [shared, tar(files)]
    write_archive(target, images, oci=True, complete=True)


main(*sys.argv[1:])
