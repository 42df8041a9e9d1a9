package garage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"strings"
	"time"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/importer/migrate"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// v1Routes maps the operations that an import uses to the Admin API of Garage 1, which has the same
// parameters and JSON fields.
var v1Routes = map[string]struct{ method, path string }{
	"ListKeys":       {http.MethodGet, "key"},
	"GetKeyInfo":     {http.MethodGet, "key"},
	"CreateKey":      {http.MethodPost, "key"},
	"DeleteKey":      {http.MethodDelete, "key"},
	"ListBuckets":    {http.MethodGet, "bucket"},
	"GetBucketInfo":  {http.MethodGet, "bucket"},
	"AllowBucketKey": {http.MethodPost, "bucket/allow"},
}

// v1Transport redirects requests according to v1Routes.
type v1Transport struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t v1Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	base, operation := path.Split(r.URL.Path)
	if route, ok := v1Routes[operation]; ok {
		r = r.Clone(r.Context())
		r.Method = route.method
		r.URL.Path = strings.TrimSuffix(base, "v2/") + "v1/" + route.path
	}
	return t.next.RoundTrip(r)
}

// listKeys is the first call to Garage. It switches to version 1 of the API if version 2 is unknown.
func (g *Import) listKeys(ctx context.Context) ([]adminv2.KeyItem, error) {
	keys, err := adminclient.ListKeys.Fetch(ctx, g.Garage)
	if !adminclient.HasStatus(err, http.StatusBadRequest, http.StatusNotFound) {
		return keys, err
	}
	g.Garage.HTTP = &http.Client{Transport: v1Transport{cmp.Or(g.Garage.HTTP.Transport, http.DefaultTransport)}}
	return adminclient.ListKeys.Fetch(ctx, g.Garage)
}

// addCreationTimes completes the buckets of Garage 1, which shows their creation times only through
// S3. Imports without the admin token recognize a bucket by that time. A bucket that no key can list
// needs none.
func (g *Import) addCreationTimes(ctx context.Context, buckets []adminv2.BucketInfo) error {
	listings := map[string]map[string]time.Time{} // by access key
	for i := range buckets {
		b := &buckets[i]
		for _, k := range b.Keys {
			if !b.Created.IsZero() {
				break
			}
			if listings[k.AccessKeyID] == nil {
				listing, err := g.creationTimes(ctx, k.AccessKeyID)
				if err != nil {
					return fmt.Errorf("list the buckets of key %s: %w", k.AccessKeyID, err)
				}
				listings[k.AccessKeyID] = listing
			}
			b.Created = listings[k.AccessKeyID][string(b.ID)]
		}
	}
	return nil
}

// creationTimes returns the creation times of the buckets that a key can list, by bucket id.
func (g *Import) creationTimes(ctx context.Context, keyID string) (map[string]time.Time, error) {
	k, err := adminclient.GetKeyInfo.With("id", keyID).With("showSecretKey", "true").Fetch(ctx, g.Garage)
	if err != nil || k.SecretAccessKey == nil {
		return nil, cmp.Or(err, errors.New("the source does not show its secret"))
	}
	from := g.From
	from.KeyID = keyID
	from.Secret = *k.SecretAccessKey
	listed, err := migrate.Buckets(ctx, from)
	if err != nil {
		return nil, err
	}

	ids := map[string]string{} // by name; a local alias hides a global one
	for _, b := range k.Buckets {
		for _, name := range b.GlobalAliases {
			ids[name] = cmp.Or(ids[name], string(b.ID))
		}
		for _, name := range b.LocalAliases {
			ids[name] = string(b.ID)
		}
	}
	times := map[string]time.Time{}
	for name, created := range listed.Created {
		times[ids[name]] = created
	}
	return times, nil
}
