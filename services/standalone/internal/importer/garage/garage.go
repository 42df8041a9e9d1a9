// Package garage imports the parts of a Garage cluster that S3 does not show: access keys, aliases,
// permissions, quotas and K2V items. It also pairs each bucket of Garage with one bucket of Hangar,
// which a name alone cannot do, because Garage's names may be local to an access key.
package garage

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/importer/migrate"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/wire/remote"
)

// Import is one run of an import from Garage.
type Import struct {
	Hangar *migrate.Catalog
	// Garage has no client if the admin token is not given. Only Pair and Finish work then.
	Garage *adminclient.Client
	// From and To are the S3 APIs of Garage and Hangar. FromK2V may be empty.
	From, To       migrate.Store
	FromK2V, ToK2V string
	// Overwrite and Delete are those of migrate.Options.
	Overwrite, Delete bool
	// Merge allows a pair of buckets that both have content, and that no import has paired before.
	Merge bool
	// Back says that objects are copied from Hangar to Garage.
	Back bool
	// Claim gives the key of To all permissions on a bucket of Hangar, unless another import uses it.
	Claim func(context.Context, adminv2.BucketID) error
	// Progress shows a line of progress.
	Progress func(line string)
	// Ledger has the outcomes that belong to no bucket.
	Ledger ledger.Ledger

	// imported has the keys that are the same in both stores. Only these get permissions.
	imported map[string]bool
}

// keyImported is the outcome of an access key that works in Hangar.
var keyImported = ledger.Outcome{Status: ledger.Done, Reason: "access keys imported"}

// temporaryKey is the name of the key with which the import reads Garage.
const temporaryKey = "hangar import (temporary)"

// Begin returns the buckets with the given aliases or ids, or else all buckets, and imports their
// access keys. It sets the credentials of From to a temporary key. The caller must call End.
func (g *Import) Begin(ctx context.Context, names []string) ([]adminv2.BucketInfo, error) {
	keys, err := g.listKeys(ctx)
	if err != nil {
		return nil, explain(err)
	}

	for _, k := range keys {
		if k.ID == g.To.KeyID {
			return nil, errors.New("--garage-admin is the Admin API of Hangar itself: give Garage's")
		}
		if k.Name == temporaryKey { // left by a killed run
			if err := adminclient.DeleteKey.With("id", k.ID).Send(ctx, g.Garage); err != nil {
				return nil, explain(err)
			}
		}
	}

	buckets, err := g.readBuckets(ctx, names)
	if err == nil {
		err = g.createTemporaryKey(ctx)
	}
	if err == nil {
		err = g.addCreationTimes(ctx, buckets)
	}
	if err != nil {
		return nil, explain(err)
	}

	g.importKeys(ctx, keys, buckets, len(names) == 0)
	for _, b := range g.Hangar.Buckets {
		if id := b.Notes.Get(idNote); id != "" && len(names) == 0 && !slices.ContainsFunc(buckets, func(s adminv2.BucketInfo) bool { return string(s.ID) == id }) {
			g.Ledger.Record(migrate.ResultSourceDeleted.Outcome(), ledger.Item{Name: "bucket " + Name(&b.BucketInfo), Detail: "this Garage does not have it any more: see hangar bucket delete"})
		}
	}

	switch _, v1 := g.Garage.HTTP.Transport.(v1Transport); {
	case g.FromK2V != "":
	case v1:
		g.Ledger.Record(migrate.SettingDiffers, ledger.Item{Name: "K2V items", Detail: "Garage 1 does not say whether it has any. If garage.toml has [k2v_api], pass --garage-k2v"})
	case g.mayHaveItems(ctx):
		g.Ledger.Record(migrate.SettingMissing, ledger.Item{Name: "K2V items", Detail: "give the URL of Garage's K2V API with --garage-k2v"})
	}
	return buckets, nil
}

// explain rewrites the advice of package adminclient, which is about Hangar.
func explain(err error) error {
	switch e, ok := errors.AsType[*adminclient.Error](err); {
	case ok && e.Refused():
		e.Message = "Garage refuses " + e.Operation + ": set GARAGE_ADMIN_TOKEN to its admin token, and --garage-admin to its Admin API"
	case ok && e.Operation == adminclient.ListKeys.Operation && !e.Unreachable():
		e.Message = "--garage-admin is not the Admin API of Garage 1.0 or later"
	case ok:
		e.Message = "Garage: " + e.Message
	}
	return err
}

func (g *Import) readBuckets(ctx context.Context, names []string) (buckets []adminv2.BucketInfo, err error) {
	all, err := adminclient.ListBuckets.Fetch(ctx, g.Garage)
	if err != nil {
		return nil, err
	}

	unknown := slices.Clone(names)
	for _, item := range all {
		matches := func(name string) bool {
			const shortID = 16 // as garage bucket list prints it
			return len(name) >= shortID && strings.HasPrefix(string(item.ID), name) || slices.Contains(item.GlobalAliases, name) ||
				slices.ContainsFunc(item.LocalAliases, func(l adminv2.LocalAlias) bool { return l.Alias == name })
		}
		if len(names) > 0 && !slices.ContainsFunc(names, matches) {
			continue
		}

		type garageBucket struct { // the rules are read through S3, and their JSON varies between releases
			adminv2.BucketInfo
			Website   json.RawMessage `json:"websiteConfig"`
			CORS      json.RawMessage `json:"corsRules"`
			Lifecycle json.RawMessage `json:"lifecycleRules"`
		}

		b, err := adminclient.Op[garageBucket](adminclient.GetBucketInfo).With("id", string(item.ID)).Fetch(ctx, g.Garage)
		if err != nil {
			return nil, err
		}

		b.Keys = slices.DeleteFunc(b.Keys, func(k adminv2.BucketInfoKey) bool { return k.Name == temporaryKey })
		buckets = append(buckets, b.BucketInfo)
		unknown = slices.DeleteFunc(unknown, matches)
	}

	if len(unknown) > 0 {
		return nil, fmt.Errorf("the source has no bucket %s", strings.Join(unknown, ", "))
	}
	slices.SortFunc(buckets, func(a, b adminv2.BucketInfo) int { return strings.Compare(Name(&a), Name(&b)) })
	return buckets, nil
}

func (g *Import) createTemporaryKey(ctx context.Context) error {
	const lifetime = 30 * 24 * time.Hour
	type credentials struct{ AccessKeyID, SecretAccessKey string }
	create := adminclient.CreateKey(adminv2.KeyChange{Name: new(temporaryKey), Expiration: new(time.Now().Add(lifetime).UTC())})
	k, err := adminclient.Op[credentials](create).Fetch(ctx, g.Garage)
	if err != nil {
		return err
	}

	g.From.KeyID, g.From.Secret, g.From.Token = k.AccessKeyID, k.SecretAccessKey, ""
	store, err := g.From.Open("")
	if err != nil {
		return err
	}
	defer store.Close()

	if _, err := store.ListBuckets(ctx); err != nil {
		return fmt.Errorf("%s is not the S3 API of this Garage: %s", g.From.Endpoint, remote.Text(err))
	}
	g.From.Region = store.Region()
	return nil
}

// End deletes the temporary key in Garage, also after an interruption.
func (g *Import) End(ctx context.Context) error {
	if g.Garage == nil || g.From.KeyID == "" {
		return nil
	}
	return explain(adminclient.DeleteKey.With("id", g.From.KeyID).Send(context.WithoutCancel(ctx), g.Garage))
}
