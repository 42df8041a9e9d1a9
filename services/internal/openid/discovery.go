package openid

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
)

const (
	discoveryPath = "/.well-known/openid-configuration"
	// providerTimeout bounds each exchange with the provider.
	providerTimeout = 10 * time.Second
	// maxResponseBytes bounds the size of a provider's response.
	maxResponseBytes = 1 << 20
)

// discovery is the provider's discovery document.
type discovery struct {
	oidc.ProviderConfig
	Scopes      []string `json:"scopes_supported"`
	AuthMethods []string `json:"token_endpoint_auth_methods_supported"`
	SignOutURL  string   `json:"end_session_endpoint"`
}

func discover(ctx context.Context, c *Config) (d discovery, err error) {
	if strings.HasSuffix(c.Issuer, discoveryPath) {
		return d, misconfigured("HANGAR_OIDC_ISSUER must not end with "+discoveryPath, "%q is the discovery document, not the issuer", c.Issuer)
	}

	url := cmp.Or(c.Options.DiscoveryURL, strings.TrimSuffix(c.Issuer, "/")+discoveryPath)
	if _, err := fetchJSON(ctx, url, "", &d); err != nil {
		return d, err
	}

	const differs = "the provider's issuer is %.200q, not %q"
	switch {
	case d.IssuerURL == "":
		return d, misconfigured("the discovery document names no issuer", "%s names no issuer", url)
	case c.Issuer == "" || c.Issuer == d.IssuerURL:
		return d, nil
	case strings.TrimSuffix(c.Issuer, "/") == strings.TrimSuffix(d.IssuerURL, "/"):
		return d, misconfigured("HANGAR_OIDC_ISSUER differs from the provider's issuer by a trailing slash", differs, d.IssuerURL, c.Issuer)
	}
	return d, misconfigured("the provider reports another issuer than HANGAR_OIDC_ISSUER", differs, d.IssuerURL, c.Issuer)
}

// fetchJSON downloads a document of the provider. accessToken is empty for a public document.
func fetchJSON(ctx context.Context, url, accessToken string, into any) (http.Header, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil || !isWebURL(url) {
		return nil, misconfigured("an address of the provider does not begin with https:// or http://", "%.200q is not a URL", url)
	}
	if accessToken != "" {
		r.Header.Set("Authorization", "Bearer "+accessToken)
	}

	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return nil, unreachable(err)
	}
	defer resp.Body.Close()

	switch {
	case resp.StatusCode == http.StatusNotFound:
		return nil, misconfigured("the provider has no such path, so the realm or application in HANGAR_OIDC_ISSUER may be wrong", "%s does not exist", url)
	case resp.StatusCode == http.StatusUnauthorized && accessToken != "":
		return nil, invalid("The provider's UserInfo endpoint refuses the access token.", "%s returned %s", url, resp.Status)
	case resp.StatusCode != http.StatusOK:
		return nil, unreachable(fmt.Errorf("%s returned %s", url, resp.Status))
	}

	if err := json.NewDecoder(io.LimitReader(resp.Body, maxResponseBytes)).Decode(into); err != nil {
		const message = "The identity provider did not respond with JSON: HANGAR_OIDC_ISSUER may name a web page, or a proxy is in the way."
		return nil, &Error{Unreachable, message, fmt.Errorf("%s did not return the expected JSON: %w", url, err)}
	}
	return resp.Header, nil
}
