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

# A rollout restarts the approver, which needs systemd. So a new tree omits kubeletServingCertificates, as an older cluster does, unless
# the test sets that field or the hardened profile. FILE is the configuration that COMMAND reads.
without_signed_kubelets() { # TREE FILE COMMAND...
	local stored=$1/etc/triarch/config.yaml field='kubeletServingCertificates: unmanaged' result
	if [ -e "$stored" ] || grep -Eq 'kubeletServingCertificates|profile[:= ]+hardened' "$2" - <<<"$*"; then
		"${@:3}"
		return
	fi
	cp "$2" "$2.given"
	if grep -q 'kind: AgentConfiguration' "$2"; then
		sed -i -e "/^kind: AgentConfiguration/a $field" -e "s/kind: AgentConfiguration,/& $field,/" "$2"
	else
		agent_config "$field" >>"$2"
	fi
	"${@:3}"
	result=$?
	mv "$2.given" "$2"
	[ ! -e "$stored" ] || sed -i "/^$field\$/d" "$stored"
	return $result
}
