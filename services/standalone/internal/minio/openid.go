package minio

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"hangar.example/hangar.git/services/internal/minioconfig"
	"hangar.example/hangar.git/services/internal/openid"
)

const (
	openIDPrefix    = "MINIO_IDENTITY_OPENID_"
	openIDConfigURL = openIDPrefix + "CONFIG_URL"
)

// openIDProviders returns the suffixes of the variables of all enabled providers, such as "" or
// "_KEYCLOAK", in order.
func (r *reader) openIDProviders() (suffixes []string) {
	for _, name := range slices.Sorted(maps.Keys(r.vars)) {
		suffix, ok := strings.CutPrefix(name, openIDConfigURL)
		if ok && r.vars[name] != "" && minioconfig.IsOn(cmp.Or(r.vars[openIDPrefix+"ENABLE"+suffix], "on")) {
			suffixes = append(suffixes, suffix)
		}
	}
	return suffixes
}

// isHangarsProvider reports whether Hangar's own variables, if they are set, name the same provider
// and client. Otherwise the tokens of one provider would get the policies meant for another.
func (r *reader) isHangarsProvider(suffix string) bool {
	issuer := r.vars["HANGAR_OIDC_ISSUER"]
	client := r.vars["HANGAR_OIDC_CLIENT_ID"]
	sameIssuer := issuer == "" || strings.HasPrefix(r.vars[openIDConfigURL+suffix], strings.TrimSuffix(issuer, "/")+"/.well-known/")
	return sameIssuer && (client == "" || client == r.vars[openIDPrefix+"CLIENT_ID"+suffix])
}

// singleSignOn translates one OpenID Connect provider, and reports the others.
func (r *reader) singleSignOn() {
	translated := false
	for _, suffix := range r.openIDProviders() {
		name := openIDConfigURL + suffix
		switch {
		case r.vars[openIDPrefix+"CLIENT_ID"+suffix] == "":
			r.Notices = append(r.Notices, name+" needs "+openIDPrefix+"CLIENT_ID"+suffix+": its users cannot sign in.")
		case translated || !r.isHangarsProvider(suffix):
			r.Unsupported = append(r.Unsupported, Unsupported{name, r.describe(name) + ": Hangar supports one OpenID Connect provider and client, so the users of this one cannot sign in"})
		default:
			r.translateProvider(suffix)
			translated = true
		}
	}
}

func (r *reader) translateProvider(suffix string) {
	option := func(name string) string {
		r.understood[openIDPrefix+name+suffix] = true
		return r.vars[openIDPrefix+name+suffix]
	}
	set := func(name, value string) {
		name = "HANGAR_OIDC_" + name
		if value != "" && r.vars[name] == "" && r.vars[name+"_FILE"] == "" {
			r.Environ = append(r.Environ, name+"="+value)
			r.origins[name] = openIDPrefix + "*"
		}
	}

	option("ENABLE")
	set("DISCOVERY_URL", option("CONFIG_URL"))
	set("USERINFO", strconv.FormatBool(minioconfig.IsOn(option("CLAIM_USERINFO"))))
	for _, name := range []string{"CLIENT_ID", "CLIENT_SECRET", "DISPLAY_NAME", "SCOPES", "ROLE_POLICY"} {
		set(name, option(name))
	}

	dynamic := minioconfig.IsOn(option("REDIRECT_URI_DYNAMIC"))
	if uri := option("REDIRECT_URI"); !dynamic && strings.HasPrefix(uri, "http") && strings.HasSuffix(uri, openid.CallbackPath) {
		set("REDIRECT_URL", uri)
	}

	if option("ROLE_POLICY") != "" {
		return
	}
	claim := option("CLAIM_PREFIX") + cmp.Or(option("CLAIM_NAME"), "policy")
	set("POLICY_CLAIM", claim)
	if cmp.Or(r.vars["HANGAR_OIDC_POLICY_CLAIM"], claim) == claim {
		set("BUILTIN_POLICIES", openid.AllBuiltinPolicies) // in MinIO, this claim names any policy
	}
}

// OpenIDGrant returns the setting, as NAME=VALUE, by which MinIO's variables give policies to the users
// of a provider. It is empty if they give none, or if the operator has set Hangar's variable.
func (s *Start) OpenIDGrant() string {
	for _, entry := range slices.Backward(s.Environ) {
		name, _, _ := strings.Cut(entry, "=")
		if s.origins[name] != "" && (name == "HANGAR_OIDC_POLICY_CLAIM" || name == "HANGAR_OIDC_ROLE_POLICY") {
			return entry
		}
	}
	return ""
}
