#!/bin/bash
# Checks the manual against the program: links, command lines, examples, the JSON Schema and the reference pages.
# The arguments select tests, for example docs_links.
# Level: ci, untimed
set -euo pipefail
cd "$(dirname "$0")"
export TRIARCH=${TRIARCH:-$PWD/../../build/release/triarch}
[ $# -gt 0 ] || set -- docs_links docs_paths docs_commands docs_examples docs_reference docs_remedies docs_messages
exec /usr/bin/python3 -B -m unittest -v "$@"
