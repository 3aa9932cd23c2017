# The configuration files of fixture.sh. Each function prints to standard output, and lines can be appended to the last document.

agent_config() { printf '%s\n' --- 'apiVersion: triarch.dev/v1alpha1' 'kind: AgentConfiguration' "$@"; } # LINE...

kubeadm_config() { # NAME NODE_IP [LINE_OF_THE_CLUSTER...]
	printf '%s\n' 'apiVersion: kubeadm.k8s.io/v1beta4' 'kind: InitConfiguration' \
		"nodeRegistration: { name: $1 }" "localAPIEndpoint: { advertiseAddress: $2 }"
	printf '%s\n' --- 'apiVersion: kubeadm.k8s.io/v1beta4' 'kind: ClusterConfiguration' "${@:3}"
}

master_config() { # NAME NODE_IP VIP_FIELDS [LINE_OF_THE_CLUSTER...]
	kubeadm_config "$1" "$2" "${@:4}"
	agent_config "nodeName: $1" "vip: { $3 }"
}

members_json() { # GENERATION NAME_PREFIX ADDRESS_PREFIX COUNT
	local i
	printf '{"gen": %s, "members": [%s]}\n' "$1" "$(for i in $(seq "$4"); do
		printf '{"id": "%016x", "name": "%s", "address": "%s", "witness": false}\n' "$i" "$2$i" "$3$i"
	done | paste -sd,)"
}

# A new cluster encrypts its Secrets, so masters that are created separately would each have another key.
plain_secrets='keys: {encryption: {active: identity}}'
with_plain_secrets() { # FILE
	if grep -q '^keys:' "$1"; then
		cat "$1"
	elif grep -q 'kind: AgentConfiguration' "$1"; then
		sed -e "/^kind: AgentConfiguration/a $plain_secrets" -e "s/kind: AgentConfiguration,/& $plain_secrets,/" "$1"
	else
		cat "$1" && agent_config "$plain_secrets"
	fi
}
