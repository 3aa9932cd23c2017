---
# Files on the machine that runs Ansible. Only the creation of the cluster uses the last two.
triarch_package: ""  # the .deb or .rpm; required
triarch_config: ""  # for `triarch init --config`
triarch_bundle: ""  # for `triarch init --bundle`

# More arguments, such as [--vip, 192.0.2.10/24] and [--node-name, host2].
triarch_init_options: []
triarch_join_options: []

# Install or upgrade only the packages, and run neither `triarch init` nor `triarch join`, for example before a recovery.
triarch_package_only: false

# The packages to install from the distribution, if they are missing.
triarch_dependencies: "{{ triarch_packager.dependencies }}"

# The seconds to wait for healthy masters.
triarch_health_timeout: 300
