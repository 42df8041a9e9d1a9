package s3

import (
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// A virtual-hosted request for a host outside the root domain is parsed as a path-style request.
// This file detects that mistake.

const virtualHostHint = "If the client puts the bucket into the host name (virtual-hosted style), " +
	"switch it to path-style requests, or set HANGAR_S3_ROOT_DOMAIN=%s on the server."

// maxHostBytes is the maximum length of a DNS name.
const maxHostBytes = 253

// missingRootDomain returns the root domain under which the request's host would name a bucket, and
// whether that bucket exists. The domain is empty if the host cannot be such a mistake.
func (a *API) missingRootDomain(r *request, key *catalog.Key) (domain string, exists bool) {
	host := strings.ToLower(strings.TrimSuffix((&url.URL{Host: r.req.Host}).Hostname(), "."))
	if _, err := netip.ParseAddr(host); err == nil || len(host) > maxHostBytes || a.RootDomain != "" && strings.HasSuffix("."+host, a.RootDomain) {
		return "", false
	}
	for i := strings.LastIndexByte(host, '.'); i > 0 && !exists; i = strings.LastIndexByte(host[:i], '.') {
		domain, exists = host[i:], r.view.Resolve(key, host[:i]) != nil
	}
	return domain, exists
}

// refuseObjectListing fails a ListBuckets request that was meant to list objects. Clients would
// read the list of buckets as an empty bucket, and a sync would delete their files.
func (a *API) refuseObjectListing(c *caller) error {
	sent, err := parseQuery(c.req.RawQuery) // c.query has only the parameters of ListBuckets
	if err != nil {
		return err
	}

	domain, exists := a.missingRootDomain(c.request, c.key)
	// Cyberduck lists buckets with the parameters of ListObjects.
	agent := c.header("User-Agent")
	wantsBuckets := sent.has("max-buckets") || sent.get("x-id") == "ListBuckets" || strings.HasPrefix(agent, "Cyberduck") || strings.HasPrefix(agent, "Mountain Duck")
	const message = "The request lists objects, but its path names no bucket."

	switch {
	case sent.has("list-type") && domain == "":
		return fail(invalidRequest, message+" "+virtualHostHint, "DOMAIN")
	case sent.has("list-type"), exists && !wantsBuckets && slices.ContainsFunc(listParams, sent.has):
		return fail(invalidRequest, message) // addVirtualHostHint completes it
	}
	return nil
}

// addVirtualHostHint explains an error that a missing root domain has probably caused.
func (a *API) addVirtualHostHint(x *exchange, e *webapi.Error) {
	noBucket := x.at.scope() == onService && slices.Contains([]string{invalidRequest.Name, methodNotAllowed.Name, notImplemented.Name}, e.Name)
	var key *catalog.Key
	if x.caller != nil {
		key = x.caller.key
	} else if !noBucket {
		return
	}
	if x.named() != nil {
		return
	}
	if domain, exists := a.missingRootDomain(x.request, key); exists || noBucket && domain != "" {
		e.Detail = strings.TrimSuffix(e.Text(), ".") + ". " + fmt.Sprintf(virtualHostHint, domain)
	}
}
