# For Kubernetes 1.30 to 1.33, use apiserver.config.k8s.io/v1beta1.
apiVersion: apiserver.config.k8s.io/v1
kind: AuthenticationConfiguration
jwt:
- issuer:
    url: https://login.example/realms/staff
    audiences: [kubernetes] # the client ID
  claimMappings:
    # The prefixes keep the provider from naming built-in users or groups, such as system:masters.
    username: {claim: sub, prefix: "oidc:"}
    groups: {claim: groups, prefix: "oidc:"}
