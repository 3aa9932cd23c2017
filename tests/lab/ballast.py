#!/usr/bin/env python3
"""Writes an OCI archive with one image of random bytes, without holding it in memory.

usage: ballast.py ARCHIVE NAME SEED:MIB...

Each SEED:MIB is a layer with that many files of one MiB. The same argument gives the same layer. The layer of the seed "cut"
lacks its end. As with Docker 29, the index also has an attestation if ATTESTATION is set.
"""
import hashlib
import io
import json
import os
import platform
import random
import sys
import tarfile
import tempfile

ARCHITECTURE = {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()]


def put(archive, path, stream):
    info = tarfile.TarInfo(path)
    info.size = stream.seek(0, os.SEEK_END)
    stream.seek(0)
    archive.addfile(info, stream)
    return info.size


def blob(archive, kind, stream):
    stream.seek(0)
    digest = hashlib.file_digest(stream, "sha256").hexdigest()
    return {"mediaType": "application/vnd.oci.image." + kind, "digest": "sha256:" + digest, "size": put(archive, "blobs/sha256/" + digest, stream)}


def document(value):
    return io.BytesIO(json.dumps(value).encode())


def layer(archive, seed, mib):
    source = random.Random(seed)
    with tempfile.TemporaryFile(dir=os.path.dirname(archive.name)) as stream:
        for number in range(int(mib)):
            info = tarfile.TarInfo(f"{seed}-{number}")
            info.size = 1 << 20
            stream.write(info.tobuf() + source.randbytes(info.size))
        stream.write(bytes(1024))
        if seed == "cut":
            stream.truncate(100000)
        return blob(archive, "layer.v1.tar", stream)


def main(target, name, *specs):
    with tarfile.open(target, "w", copybufsize=1 << 20) as archive:
        layers = [layer(archive, *spec.split(":")) for spec in specs]
        rootfs = {"type": "layers", "diff_ids": [each["digest"] for each in layers]}
        config = blob(archive, "config.v1+json", document({"architecture": ARCHITECTURE, "os": "linux", "rootfs": rootfs}))
        manifest = blob(archive, "manifest.v1+json", document({"schemaVersion": 2, "config": config, "layers": layers}))
        entries = [{**manifest, "annotations": {"io.containerd.image.name": name}}]
        if os.environ.get("ATTESTATION"):
            attestation = blob(archive, "manifest.v1+json", document({"schemaVersion": 2, "config": config, "layers": []}))
            entries.append({**attestation, "annotations": {"io.containerd.manifest.subject": manifest["digest"]}})
        put(archive, "index.json", document({"schemaVersion": 2, "manifests": entries}))
        put(archive, "oci-layout", document({"imageLayoutVersion": "1.0.0"}))


main(*sys.argv[1:])
