#!/usr/bin/env python3
"""Unpacks a bundle into a directory of programs, as for KUBE_BIN_DIR (see versions.sh).

usage: unpack_bundle.py BUNDLE DIRECTORY

DIRECTORY/bundle gets bundle.json, images.tar and a link bundle.tar. The programs in the images are unpacked too, for the pod runner
and for the tests that call them directly.
"""
import json
import shutil
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path, PurePosixPath

from images import BIN

IMAGE_PROGRAMS = {
    **{name: [f"{BIN}/{name}"] for name in ("kube-apiserver", "kube-controller-manager", "kube-scheduler", "kube-proxy")},
    "etcd": [f"{BIN}/{name}" for name in ("etcd", "etcdctl", "etcdutl")],
    "coredns": ["coredns"],
    "flannel": ["opt/bin/flanneld", "opt/bin/install-conf"],
    "flannel-cni-plugin": ["flannel"],
}


def install(source, target):
    target.parent.mkdir(exist_ok=True)
    with target.open("wb") as out:
        shutil.copyfileobj(source, out)
    target.chmod(0o755)


def unpack_files(bundle, directory):
    with tempfile.TemporaryDirectory(dir=directory) as work:
        # Unlike Python, tar knows all of a bundle's compressions.
        if subprocess.call(["tar", "-C", work, "-xf", bundle]) != 0 or not (manifest := next(Path(work).rglob("bundle.json"), None)):
            sys.exit(f"{bundle} is not a bundle")
        for file in json.loads(manifest.read_text())["files"]:
            place = directory / {"cni": "cni", "images": "bundle"}.get(file["component"], "")
            place.mkdir(exist_ok=True)
            (manifest.parent / file["component"] / file["name"]).replace(place / file["name"]).chmod(0o755)
        manifest.replace(directory / "bundle/bundle.json")
    (directory / "bundle/bundle.tar").symlink_to(bundle)


def unpack_layer(blob, paths, directory):
    with tarfile.open(fileobj=blob) as layer:
        for member in layer:
            path = PurePosixPath("/", member.name)
            if str(path)[1:] in paths and (member.isfile() or member.islnk()):
                install(layer.extractfile(member), directory / path.name)


def unpack_images(archive, directory):
    members = {str(PurePosixPath(member.name)): member for member in archive}

    def blob(descriptor):
        return archive.extractfile(members["blobs/" + descriptor["digest"].replace(":", "/")])

    for image in json.load(archive.extractfile(members["index.json"]))["manifests"]:
        name = image["annotations"]["io.containerd.image.name"].rsplit("/", 1)[1].split(":")[0]
        for layer in json.load(blob(image))["layers"] if name in IMAGE_PROGRAMS else []:
            unpack_layer(blob(layer), IMAGE_PROGRAMS[name], directory)


def main(bundle, directory):
    unpack_files(bundle, directory)
    with tarfile.open(directory / "bundle/images.tar") as archive:
        unpack_images(archive, directory)


main(*(Path(word).resolve() for word in sys.argv[1:]))
