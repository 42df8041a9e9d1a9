package openid

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
)

const (
	// A key set is reused for as long as its Cache-Control header allows, within these bounds. Without
	// the minimum, anyone could trigger requests to the provider by sending invalid tokens.
	minKeySetAge, maxKeySetAge = 5 * time.Second, 5 * time.Minute
)

// algorithms are the accepted signing algorithms, which all use public keys.
var algorithms = []jose.SignatureAlgorithm{
	jose.RS256, jose.RS384, jose.RS512, jose.ES256, jose.ES384, jose.ES512, jose.PS256, jose.PS384, jose.PS512, jose.EdDSA,
}

// keySet holds the discovery document and the signing keys of a provider. It is immutable.
type keySet struct {
	discovery
	keys    []jose.JSONWebKey
	fetched time.Time
	maxAge  time.Duration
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
func fetchKeySet(ctx context.Context, c *Config, now time.Time) (*keySet, error) {
	ctx, cancel := context.WithTimeout(ctx, providerTimeout)
	defer cancel()

	about, err := discover(ctx, c)
	if err != nil {
		return nil, err
	}
	var published struct{ Keys []json.RawMessage }
	header, err := fetchJSON(ctx, about.JWKSURL, "", &published)
	if err != nil {
		return nil, err
	}

	s := &keySet{discovery: about, fetched: now, maxAge: maxAge(header)}
	s.Algorithms = slices.DeleteFunc(about.Algorithms, func(a string) bool { return !slices.Contains(algorithms, jose.SignatureAlgorithm(a)) })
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
