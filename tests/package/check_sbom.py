#!/usr/bin/python3
"""Validates an SBOM against the CycloneDX schema, and compares it with the libraries that the linker took from static archives.

usage: check_sbom.py SBOM SCHEMA-DIRECTORY build/portable/ARCH
"""
import json
import re
import subprocess
import sys
from pathlib import Path

import jsonschema

SOURCES = {"ssl": "openssl", "crypto": "openssl", "yaml": "libyaml", "microhttpd": "libmicrohttpd"}  # where the names differ

sbom, schemas, top = json.loads(Path(sys.argv[1]).read_text()), Path(sys.argv[2]), Path(sys.argv[3])
store = {f"http://cyclonedx.org/schema/{file.name}": json.loads(file.read_text()) for file in schemas.glob("*.json")}
schema = store[f"http://cyclonedx.org/schema/bom-{sbom['specVersion']}.SNAPSHOT.schema.json"]
validator = jsonschema.Draft7Validator(schema, resolver=jsonschema.RefResolver.from_schema(schema, store=store))
validator.validate(sbom)

link = subprocess.check_output(["ninja", "-C", top / "build", "-t", "commands", "-s", "triarch"], text=True)
linked = {SOURCES.get(name, name) for name in re.findall(r"sysroot/\S*/lib(\w+)\.a\b", link)}
listed = {x["name"] for x in sbom["components"]}
if not linked or linked != listed:
    sys.exit(f"the SBOM lists {sorted(listed)}, but the program contains {sorted(linked)}")

sbom["components"][0]["licenses"][0]["license"]["id"] = "unknown"
if validator.is_valid(sbom):
    sys.exit("the schema accepts an invalid license")
