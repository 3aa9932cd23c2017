# Admission webhooks that fail closed and have no pods; sourced after changes.sh.
# shellcheck shell=bash disable=SC2154 # the variables of lib.sh and cluster.sh

# Tells whether the API server of each master admits (0) or rejects (1) the object that every webhook here matches.
webhook_probe_gets() { # STATUS NAME MASTER...
        local name

        for name in "${@:3}"; do
                [ "$(k --server "https://${machine_address[$name]}:6443" create serviceaccount "$2" --dry-run=server 2>&1 | grep -c 'calling webhook')" = "$1" ] ||
                        return 1
        done
}

# Blocks one operation on the objects with one name. The webhook has that name too.
webhook_block() { # OPERATION RESOURCE NAME
        k create -f - >/dev/null <<END
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: $3}
webhooks:
- name: $3.example.com
  sideEffects: None
  admissionReviewVersions: [v1]
  clientConfig: {service: {namespace: default, name: absent}}
  matchConditions: [{name: object, expression: "has(request.name) && request.name == '$3'"}]
  rules:
  - {apiGroups: [''], apiVersions: [v1], operations: [$1], resources: [$2]}
  - {apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: [serviceaccounts]}
END
        poll 30 webhook_probe_gets 1 "$3" "${machines[@]}" || fail "the webhook $3 is not in effect"
}

webhook_remove() { # NAME MASTER...
        k delete validatingwebhookconfiguration "$1" >/dev/null
        poll 30 webhook_probe_gets 0 "$@" || fail "the webhook $1 is still in effect"
}
