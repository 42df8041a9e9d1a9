package config

import (
	"regexp"
	"slices"
	"strings"
)

// Orchestrators inject environment variables for each service into every container. For a service
// called hangar or hangar-*, the injected variables have the same prefix as Hangar's settings. The
// patterns below match both name and value, to distinguish an injected variable from a misspelt
// setting.
var (
	// Variables for Kubernetes services, and for the ports of Docker links.
	ofService = regexp.MustCompile(`^HANGAR(_[A-Z0-9_]+)?(` + strings.Join([]string{
		`_SERVICE_HOST=[0-9a-fA-F.:]+`,
		`_SERVICE_PORT(_[A-Z0-9_]+)?=[0-9]+`,
		`_PORT(_[0-9]+_(TCP|UDP|SCTP))?=(tcp|udp|sctp)://.*`,
		`_PORT_[0-9]+_(TCP|UDP|SCTP)_(ADDR=.+|PORT(_START|_END)?=[0-9]+|PROTO=(tcp|udp|sctp))`,
	}, "|") + `)$`)
	// The variable with the name of a Docker link: /container/alias.
	ofLink = regexp.MustCompile(`^HANGAR(_[A-Z0-9_]+)?_NAME=/[^/]+/[^/]+$`)
)

// injected reports whether an orchestrator added a variable, given as "NAME=value", to environ. A
// Docker link also injects the whole environment of the linked container.
func injected(variable string, environ []string) bool {
	if ofService.MatchString(variable) || ofLink.MatchString(variable) {
		return true
	}
	name, _, _ := strings.Cut(variable, "=")
	alias, _, ok := strings.Cut(name, "_ENV_")
	if !ok {
		return false
	}
	return slices.ContainsFunc(environ, func(e string) bool { return strings.HasPrefix(e, alias+"_NAME=") && ofLink.MatchString(e) })
}
