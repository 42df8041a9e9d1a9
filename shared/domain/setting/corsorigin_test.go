package setting

import (
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

func allowOrigins(t *testing.T, origins ...string) Change {
	return require.Value(Of("cors", CORS{{AllowedOrigins: origins, AllowedMethods: []string{"GET"}}}))(t)
}

func TestOriginsThatNeverMatchAreRefused(t *testing.T) {
	for origin, want := range map[string]string{
		"https://app.example.org/": "trailing slash", "https://app.example.org/*": "path", "*.example.org/": "trailing slash",
		"app.example.org": "scheme", "localhost:3000": "scheme", "https://a.example.org, https://b.example.org": "comma",
		"https://App.example.org": "lower case", "https://bücher.example": "xn--", "https://app.example.org:443": "default port",
	} {
		if err := new(Settings).Apply(allowOrigins(t, origin)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want a refusal with %q", origin, err, want)
		}
	}

	require.NoError(t, new(Settings).Apply(allowOrigins(t, "*", "null", "localhost", "*.example.org", "*://example.org", "https://*.example.org",
		"http://localhost:*", "http://[::1]:8080", "https://example.org:80", "app://obsidian.md", "file://")))
}

func TestStoredOriginDoesNotBlockAChange(t *testing.T) {
	s := Settings{CORS: CORS{{AllowedOrigins: []string{"https://old.example.org/"}, AllowedMethods: []string{"GET"}}}}
	require.NoError(t, s.Apply(allowOrigins(t, "https://old.example.org/", "https://new.example.org")))
}
