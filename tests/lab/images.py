#!/usr/bin/env python3
"""images.py ARCHIVE NAME...: the images of a control plane, made of the programs in KUBE_BIN_DIR and ETCD_BIN_DIR."""
import hashlib
import io
import json
import os
import re
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

PAUSE = b"#include <unistd.h>\nint main(void) { for (;;) pause(); }\n"
KUBE = ("kube-apiserver", "kube-controller-manager", "kube-scheduler", "kube-proxy")


def tar(files):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as archive:
        for name, data in files.items():
            info = tarfile.TarInfo(name.lstrip("/"))
            info.size, info.mode = len(data), 0o755
            archive.addfile(info, io.BytesIO(data))
    return out.getvalue()


def files_of(program):
    """The program, with its loader and libraries where it has any."""
    def paths(pattern, *command):
        return re.findall(pattern, subprocess.run([*command, program], capture_output=True, text=True).stdout)

    needed = paths(r"=> (/\S+)", "ldd") + paths(r"interpreter: (/[^]]+)", "readelf", "-l")
    return {f"/usr/local/bin/{program.name}": program.read_bytes(), **{path: Path(path).read_bytes() for path in needed}}


def layer_of(program):
    return tar({**files_of(program), **(files_of(Path("/usr/sbin/nft")) if program.name == "kube-proxy" else {})})


def program_of(image, scratch):
    name = image.rsplit("/", 1)[1].split(":")[0]
    if name == "pause":
        subprocess.run(["cc", "-o", Path(scratch, name), "-xc", "-"], input=PAUSE, check=True)
        return Path(scratch, name)
    if name == "etcd":
        return Path(os.environ["ETCD_BIN_DIR"], name)
    return Path(os.environ["KUBE_BIN_DIR"], name) if name in KUBE else None


def main(target, *images):
    architecture = subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip()
    files, manifest = {}, []
    for i, image in enumerate(images):
        with tempfile.TemporaryDirectory() as scratch:
            if not (program := program_of(image, scratch)) or (program.name == "kube-proxy" and not program.exists()):
                continue
            layer = files[f"{i}.tar"] = layer_of(program)
        files[f"{i}.json"] = json.dumps({
            "architecture": architecture, "os": "linux", "config": {"Cmd": [program.name], "Env": ["PATH=/usr/local/bin"]},
            "rootfs": {"type": "layers", "diff_ids": ["sha256:" + hashlib.sha256(layer).hexdigest()]}}).encode()
        manifest.append({"Config": f"{i}.json", "RepoTags": [image], "Layers": [f"{i}.tar"]})
    Path(target).write_bytes(tar({**files, "manifest.json": json.dumps(manifest).encode()}))


main(*sys.argv[1:])
