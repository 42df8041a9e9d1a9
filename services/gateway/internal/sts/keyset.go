package sts

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
)

const (
	// providerTimeout bounds the download of a key set, including discovery.
	providerTimeout = 10 * time.Second
	// A key set is reused for as long as its Cache-Control header allows, within these bounds. Without
	// the minimum, anyone could trigger requests to the provider by sending invalid tokens.
	minKeySetAge, maxKeySetAge = 5 * time.Second, 5 * time.Minute
	// maxResponseBytes bounds the size of a provider's response.
	maxResponseBytes = 1 << 20
)

// errMisconfigured marks a failure that a retry cannot fix.
var errMisconfigured = errors.New("check HANGAR_OIDC_ISSUER")

// algorithms are the accepted signing algorithms, which all use public keys.
var algorithms = []jose.SignatureAlgorithm{
	jose.RS256, jose.RS384, jose.RS512, jose.ES256, jose.ES384, jose.ES512, jose.PS256, jose.PS384, jose.PS512, jose.EdDSA,
}

// keySet holds the signing keys of a provider. It is immutable.
type keySet struct {
	keys       []jose.JSONWebKey
	algorithms []string
	fetched    time.Time
	maxAge     time.Duration
}

// VerifySignature implements oidc.KeySet.
func (s *keySet) VerifySignature(_ context.Context, token string) ([]byte, error) {
	signed, err := jose.ParseSignedCompact(token, algorithms)
	if err != nil {
		return nil, err
	}
	id := signed.Signatures[0].Header.KeyID
	for _, key := range s.keys {
		if id == "" || id == key.KeyID {
			if payload, err := signed.Verify(key); err == nil {
				return payload, nil
			}
		}
	}
	return nil, fmt.Errorf("the provider publishes no key with the id %.100q that matches the signature", id)
}

// fetchKeySet runs OpenID Connect discovery and downloads the signing keys.
func fetchKeySet(ctx context.Context, issuer string, now time.Time) (*keySet, error) {
	ctx, cancel := context.WithTimeout(ctx, providerTimeout)
	defer cancel()
	var about struct {
		Issuer     string   `json:"issuer"`
		Keys       string   `json:"jwks_uri"`
		Algorithms []string `json:"id_token_signing_alg_values_supported"`
	}
	if _, err := fetchJSON(ctx, strings.TrimSuffix(issuer, "/")+"/.well-known/openid-configuration", &about); err != nil {
		return nil, err
	}
	if about.Issuer != issuer {
		return nil, fmt.Errorf("the provider's issuer is %.200q, not %q: %w", about.Issuer, issuer, errMisconfigured)
	}
	var published struct{ Keys []json.RawMessage }
	header, err := fetchJSON(ctx, about.Keys, &published)
	if err != nil {
		return nil, err
	}
	s := &keySet{fetched: now, maxAge: maxAge(header)}
	s.algorithms = slices.DeleteFunc(about.Algorithms, func(a string) bool { return !slices.Contains(algorithms, jose.SignatureAlgorithm(a)) })
	for _, text := range published.Keys {
		// RFC 7517, section 5: keys of unknown types are ignored.
		if key := new(jose.JSONWebKey); key.UnmarshalJSON(text) == nil && key.IsPublic() && key.Use != "enc" {
			s.keys = append(s.keys, *key)
		}
	}
	return s, nil
}

func maxAge(h http.Header) time.Duration {
	age := maxKeySetAge
	for directive := range strings.SplitSeq(strings.ToLower(strings.Join(h.Values("Cache-Control"), ",")), ",") {
		name, value, _ := strings.Cut(strings.TrimSpace(directive), "=")
		if seconds, err := strconv.ParseInt(value, 10, 32); name == "max-age" && err == nil || name == "no-cache" || name == "no-store" {
			age = min(age, time.Duration(seconds)*time.Second)
		}
	}
	return max(age, minKeySetAge)
}

func fetchJSON(ctx context.Context, url string, into any) (http.Header, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil || r.URL.Host == "" {
		return nil, fmt.Errorf("%.200q is not a URL: %w", url, errMisconfigured)
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusNotFound {
		return nil, fmt.Errorf("%s does not exist: %w", url, errMisconfigured)
	}
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s returned %s", url, resp.Status)
	}
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxResponseBytes)).Decode(into); err != nil {
		return nil, fmt.Errorf("%s did not return the expected JSON: %w", url, err)
	}
	return resp.Header, nil
}
