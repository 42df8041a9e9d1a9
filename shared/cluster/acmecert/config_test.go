package acmecert

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestValidate(t *testing.T) {
	const directory = "https://127.0.0.1/dir"
	good := Config{Domains: []string{"S3.Example.org.", " s3.example.org", "xn--bcher-kva.example", ""}, Directory: directory}
	if err := good.Validate(); err != nil || !slices.Equal(good.Names(), []string{"s3.example.org", "xn--bcher-kva.example"}) {
		t.Errorf("%q: %v", good.Names(), err)
	}

	for name, want := range map[string]string{
		"*.example.org": "wildcard", ".s3.example.org": "wildcard",
		"192.0.2.1": "HANGAR_TLS_LOCAL", "::1": "HANGAR_TLS_LOCAL", "localhost": "HANGAR_TLS_LOCAL", "nas.local": "HANGAR_TLS_LOCAL",
		"true": "not a domain", "https://example.org": "not a domain", "example.org:443": "not a domain", "bücher.example": "not a domain",
		"a..example.org": "not a domain", "a.example.org b.example.org": "not a domain",
	} {
		if err := (Config{Domains: []string{name}, Directory: directory}).Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", name, err, want)
		}
	}

	var many []string
	for i := range maxDomains + 1 {
		many = append(many, fmt.Sprintf("n%d.example.org", i))
	}

	for want, c := range map[string]Config{
		"the limit is 50":       {Domains: many, Directory: directory},
		"HANGAR_ACME_DIRECTORY": {Domains: good.Domains, Directory: "http://127.0.0.1/dir"},
		"HANGAR_ACME_CA":        {Domains: good.Domains, Directory: directory, CA: "missing.crt"},
		"no PEM certificate":    {Domains: good.Domains, Directory: directory, CA: "config.go"},
	} {
		if err := c.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
