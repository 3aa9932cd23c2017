#!/usr/bin/env python3
"""Writes an archive of the container images that the lab's clusters use.

usage: images.py [--oci] ARCHIVE MINOR NAME...

--oci writes the OCI image layout, which triarch reads, instead of Docker's old format.

An image holds only links. The programs themselves are the real ones in /opt/kube/MINOR and in the machine's /usr, which
the lab's runc wrapper mounts into each container. All machines thus share one copy in memory, and load their images at once.
"""
import hashlib
import io
import json
import os
import subprocess
import sys
import tarfile
from pathlib import Path

BIN = "usr/local/bin"
USERLAND = {name: f"usr/{name}" for name in ("bin", "sbin", "lib", "lib64")}
IPTABLES = {f"{BIN}/{family}tables{verb}": "/usr/sbin/xtables-nft-multi" for family in ("ip", "ip6") for verb in ("", "-save", "-restore")}

# The packaged CoreDNS is older than the "disable" option of the cache plugin.
COREDNS = """#!/bin/sh
sed '/^ *disable /d' "$2" >/dev/shm/Corefile
exec {program} -conf /dev/shm/Corefile
"""


def tar(files, links=None):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as archive:
        for name, data in files.items():
            info = tarfile.TarInfo(name)
            info.size, info.mode = len(data), 0o755
            archive.addfile(info, io.BytesIO(data))
        for name, target in (links or {}).items():
            info = tarfile.TarInfo(name)
            info.type, info.linkname = tarfile.SYMTYPE, target
            archive.addfile(info)
    return out.getvalue()


def content(name, minor):
    """Returns the entry point, the files and the links of an image."""
    if name == "pause":
        # As PID 1, a plain sleep would ignore SIGTERM and delay each reboot by 90 s.
        return ["sh", "-c", "trap exit TERM; sleep infinity & wait"], {}, {}
    if name == "coredns":
        return ["coredns"], {f"{BIN}/coredns": COREDNS.format(program=f"/opt/kube/{minor}/coredns").encode()}, {}
    if name == "flannel":
        links = {f"opt/bin/{program}": f"/opt/kube/default/{program}" for program in ("flanneld", "install-conf")}
        return ["/opt/bin/flanneld"], {}, {**links, **IPTABLES}
    if name == "flannel-cni-plugin":
        return ["sh"], {}, {"flannel": "/opt/kube/default/flannel"}
    if name == "workload":
        return ["python3", "-u", "/usr/lib/triarch-lab/workload.py"], {}, {}
    return [name], {}, {f"{BIN}/{name}": f"/opt/kube/{minor}/{name}", **(IPTABLES if name == "kube-proxy" else {})}


def oci_layout(members, manifest):
    blobs = {}

    def put(kind, data):
        digest = hashlib.sha256(data).hexdigest()
        blobs[f"blobs/sha256/{digest}"] = data
        return {"mediaType": f"application/vnd.oci.image.{kind}", "digest": f"sha256:{digest}", "size": len(data)}

    def entry(image):
        text = json.dumps({"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json",
                           "config": put("config.v1+json", members[image["Config"]]),
                           "layers": [put("layer.v1.tar", members[layer]) for layer in image["Layers"]]})
        return {**put("manifest.v1+json", text.encode()), "annotations": {"io.containerd.image.name": image["RepoTags"][0]}}

    index = json.dumps({"schemaVersion": 2, "manifests": [entry(image) for image in manifest]})
    return {"oci-layout": b'{"imageLayoutVersion": "1.0.0"}', "index.json": index.encode(), **blobs}


def write_archive(target, images, oci, complete=False):
    """Writes the images, given as a map from the name to the entry point and the layers.

    The lab's runc wrapper mounts no programs into a complete image.
    """
    environment = [f"PATH=/{BIN}:/usr/sbin:/usr/bin"] + ([] if complete else ["LAB_MOUNTS=1"])
    architecture = subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip()
    members, manifest = {}, []
    for i, (image, (entrypoint, layers)) in enumerate(images.items()):
        files = {f"{i}-{j}.tar": layer for j, layer in enumerate(layers)}
        members.update(files)
        members[f"{i}.json"] = json.dumps({
            "architecture": architecture, "os": "linux",
            "config": {"Entrypoint": entrypoint, "Env": environment, "Labels": {"name": image}},
            "rootfs": {"type": "layers", "diff_ids": ["sha256:" + hashlib.sha256(layer).hexdigest() for layer in layers]}}).encode()
        manifest.append({"Config": f"{i}.json", "RepoTags": [image], "Layers": list(files)})
    Path(target).write_bytes(tar(oci_layout(members, manifest) if oci else {**members, "manifest.json": json.dumps(manifest).encode()}))


def etcd_program(minor, tag):
    """Returns the file name of etcd for this tag. An upgrade's intermediate version must not run the final one's program."""
    exact = "etcd-" + tag.split("-")[0]
    return exact if Path(os.environ.get("TRIARCH_LAB_RUN", "/run/triarch-lab"), "kube", minor, exact).exists() else "etcd"


def main(oci, target, minor, *names):
    images = {}
    for image in names:
        name, tag = image.rsplit("/", 1)[1].split(":")
        entrypoint, files, links = content(name, ".".join(tag[1:].split(".")[:2]) if name.startswith("kube-") else minor)
        if name == "etcd":
            links[f"{BIN}/etcd"] = f"/opt/kube/{minor}/{etcd_program(minor, tag)}"
        images[image] = entrypoint, [tar(files, {**USERLAND, **links})]
    write_archive(target, images, oci)


if __name__ == "__main__":
    main("--oci" in sys.argv, *(word for word in sys.argv[1:] if word != "--oci"))
