package importcmd

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/internal/smallfile"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/importer/garage"
	"hangar.example/hangar.git/services/standalone/internal/importer/migrate"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/wire/remote"
)

// unseenInGarage says what an import from Garage lacks without the admin token.
const unseenInGarage = "without its admin token, only the buckets of this key are visible, and each alias becomes a separate bucket. " +
	"Access keys, permissions, quotas and K2V items are not copied: see --garage-admin"

var unseen = ledger.Outcome{Status: ledger.Skipped, Reason: "source is only partly visible"}

// findBuckets returns the buckets to copy, and sets m.catalog and m.garage. With Garage's admin token
// it also imports the access keys, and sets the credentials of the old store.
func (m *importer) findBuckets(ctx context.Context, old *migrate.Store, hangar migrate.Store, names []string, progress func(string)) (buckets []adminv2.BucketInfo, err error) {
	list := remote.BucketList{Garage: true}
	if m.garageAdmin == "" {
		if list, err = migrate.Buckets(ctx, *old); err != nil && (len(names) == 0 || remote.Transient(err)) {
			return nil, fmt.Errorf("the buckets of the other store cannot be listed: %s", remote.Text(err))
		}
	}

	if list.Hangar {
		if err := checkNotItself(ctx, *old, hangar); err != nil {
			return nil, err
		}
	}
	m.datesBuckets = (list.Hangar || list.MinIO) && !m.back && m.drives == nil

	if m.catalog, err = migrate.ReadCatalog(ctx, m.api); err != nil {
		return nil, err
	}
	m.recognizeSource(list)
	if list.Garage {
		m.garage = &garage.Import{
			Hangar: m.catalog, From: *old, To: hangar, FromK2V: m.garageK2V, ToK2V: m.k2v,
			Overwrite: m.overwrite, Delete: m.remove, Merge: m.merge, Back: m.back, Progress: progress,
			Claim: func(ctx context.Context, id adminv2.BucketID) error {
				return m.key.claim(ctx, adminclient.GetBucketInfo.With("id", string(id)))
			},
		}
	}
	if m.garageAdmin != "" {
		if m.garage.Garage, err = garageClient(m.garageAdmin, old.Transport); err != nil {
			return nil, command.UsageError(err)
		}
		buckets, err = m.garage.Begin(ctx, names)
		*old = m.garage.From
		return buckets, err
	}

	if list.Garage && !m.back {
		m.rest.Record(unseen, ledger.Item{Name: "Garage", Detail: unseenInGarage})
	}
	if len(names) == 0 {
		names = slices.Compact(slices.Sorted(slices.Values(list.Names)))
		m.reportDeletedBuckets(*old, names)
	}

	for _, name := range names {
		buckets = append(buckets, adminv2.BucketInfo{GlobalAliases: []string{name}, Created: list.Created[name]})
	}
	return buckets, nil
}

// sourceNote holds the sourceView of the last import into a bucket.
const sourceNote = "source"

// sourceView identifies the other store together with the access key, which decides the visible buckets.
func (m *importer) sourceView(old migrate.Store) string {
	if old.Token != "" { // the id of temporary credentials changes
		old.KeyID = ""
	}
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(m.sourceID()+old.KeyID)))
}

// reportDeletedBuckets names the buckets that came from the source, and that it no longer lists.
func (m *importer) reportDeletedBuckets(old migrate.Store, listed []string) {
	for _, b := range m.catalog.Buckets {
		kept := slices.ContainsFunc(b.GlobalAliases, func(name string) bool { return slices.Contains(listed, name) })
		if !kept && b.Notes.Get(sourceNote) == m.sourceView(old) {
			m.rest.Record(migrate.ResultSourceDeleted.Outcome(), ledger.Item{
				Name: "bucket " + garage.Name(&b.BucketInfo), Detail: "see hangar bucket delete, or name the buckets to import",
			})
		}
	}
}

// garageClient returns a client for Garage's Admin API, with the token from Garage's own variables.
func garageClient(endpoint string, transport *http.Transport) (*adminclient.Client, error) {
	client := &adminclient.Client{Access: adminclient.Access{Endpoint: endpoint, Token: os.Getenv("GARAGE_ADMIN_TOKEN")}, HTTP: http.DefaultClient}
	if transport != nil {
		client.HTTP = &http.Client{Transport: transport}
	}

	if file := os.Getenv("GARAGE_ADMIN_TOKEN_FILE"); file != "" && client.Token == "" {
		text, err := smallfile.ReadText(file)
		if err != nil {
			return nil, fmt.Errorf("GARAGE_ADMIN_TOKEN_FILE: %w", err)
		}
		client.Token = strings.TrimSpace(string(text))
	}

	if client.Token == "" || !strings.Contains(endpoint, "://") {
		return nil, errors.New("--garage-admin needs a URL such as http://garage:3903, and Garage's admin token in GARAGE_ADMIN_TOKEN")
	}
	return client, nil
}
