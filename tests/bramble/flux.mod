module rubus/bramble/flux

go 1.26.0

tool (
	github.com/fluxcd/helm-controller
	github.com/fluxcd/source-controller
)

require (
	github.com/fluxcd/helm-controller v1.6.3
	github.com/fluxcd/source-controller v1.9.0
)

// As the two have it themselves; a module that is only used says nothing of replacements.
replace (
	github.com/opencontainers/go-digest => github.com/opencontainers/go-digest v1.0.1-0.20231025023718-d50d2fec9c98
	sigs.k8s.io/kustomize/api => sigs.k8s.io/kustomize/api v0.21.1
	sigs.k8s.io/kustomize/kyaml => sigs.k8s.io/kustomize/kyaml v0.21.1
)
