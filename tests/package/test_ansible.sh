#!/bin/bash
# ansible-lint accepts the role and its playbook. lab/ansible runs them.
# Level: ci, untimed
# shellcheck source=tests/package/lib.sh
source "$(dirname "$0")/lib.sh"

# The linter writes its cache into the project and the home directory.
cp -r "$(dirname "$0")/../../packaging/ansible" "$dir"
cd "$dir/ansible" && HOME=$dir ansible-lint --offline --nocolor --strict --profile production site.yml
