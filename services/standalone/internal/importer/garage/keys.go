package garage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/importer/migrate"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// importKeys imports all keys, or those that the given buckets refer to.
func (g *Import) importKeys(ctx context.Context, keys []adminv2.KeyItem, buckets []adminv2.BucketInfo, all bool) {
	used, exists := map[string]bool{}, map[string]bool{}
	for _, b := range buckets {
		for _, k := range b.Keys {
			used[k.AccessKeyID] = true
		}
	}

	g.imported = map[string]bool{}
	for i, k := range keys {
		exists[k.ID] = true
		if k.Name == temporaryKey || !all && !used[k.ID] || ctx.Err() != nil {
			continue
		}

		g.Progress(fmt.Sprintf("access key %d of %d", i+1, len(keys)))
		ok := true
		record := func(o ledger.Outcome, part, why string) {
			ok = ok && o.Status != ledger.Failed
			g.Ledger.Record(o, ledger.Item{Name: fmt.Sprintf("%s of key %s (%s)", part, k.ID, k.Name), Detail: why})
		}
		if err := g.importKey(ctx, k.ID, record); err != nil {
			record(outcomeOf(err), "secret", err.Error())
		}

		g.imported[k.ID] = ok
		if ok {
			g.Ledger.Record(keyImported, ledger.Item{})
		}
	}

	for id, notes := range g.Hangar.Keys {
		if all && !exists[id] && notes.Get(originNote) != "" {
			g.Ledger.Record(migrate.ResultSourceDeleted.Outcome(), ledger.Item{Name: "key " + id, Detail: "this Garage does not have it any more. To remove it: hangar key delete " + shell.Quote(id)})
		}
	}
}

func (g *Import) importKey(ctx context.Context, id string, record recorder) error {
	info := adminclient.GetKeyInfo.With("id", id).With("showSecretKey", "true")
	want, err := info.Fetch(ctx, g.Garage)
	if err != nil || want.SecretAccessKey == nil {
		return cmp.Or(explain(err), errors.New("the source does not show it"))
	}

	if g.Hangar.Keys[id] == nil {
		in := adminv2.KeyImport{AccessKeyID: id, SecretAccessKey: *want.SecretAccessKey, Name: &want.Name, UnlessDeleted: !g.Overwrite}
		err := adminclient.ImportKey(in).Send(ctx, g.Hangar.API)
		if adminclient.HasStatus(err, http.StatusConflict) {
			return conflictError("the key was deleted in Hangar: --overwrite imports it again")
		} else if err != nil {
			return err
		}
		g.Hangar.AddKey(id, nil)
	}

	have, err := info.Fetch(ctx, g.Hangar.API)
	if err != nil {
		return err
	}
	if have.SecretAccessKey == nil || *have.SecretAccessKey != *want.SecretAccessKey {
		return conflictError("Hangar has a key with this id and another secret, which gets no permissions")
	}

	notes := g.Hangar.Keys[id]
	g.reconcile(ctx, notes, keyParts(&want), keyParts(&have), record, func(part, value string) error {
		var change adminv2.KeyChange
		switch create := (&adminv2.KeyPermChange{CreateBucket: true}); {
		case part == "expiry":
			change.Expiration, change.NeverExpires = want.Expiration, value == ""
		case value == "":
			change.Deny = create
		default:
			change.Allow = create
		}
		return adminclient.UpdateKey(change).With("id", id).Send(ctx, g.Hangar.API)
	})
	return notes.Set(ctx, originNote, yes)
}

const bucketCreation = "bucket creation"

func keyParts(k *adminv2.KeyInfo) parts {
	p := parts{}
	p.flag(bucketCreation, k.Permissions.CreateBucket)
	if k.Expiration != nil {
		p["expiry"] = k.Expiration.UTC().Format(time.RFC3339)
	}
	return p
}
