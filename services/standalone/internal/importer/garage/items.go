package garage

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"hangar.example/hangar.git/client/k2v"
	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/importer/migrate"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// The outcomes of a K2V item.
var (
	itemCopied  = ledger.Outcome{Status: ledger.Done, Reason: "K2V items copied"}
	itemSame    = ledger.Outcome{Status: ledger.Done, Reason: "K2V items already present"}
	itemDeleted = ledger.Outcome{Status: ledger.Done, Reason: "K2V items deleted"}
	itemDiffers = ledger.Outcome{Status: ledger.Failed, Reason: "K2V items differ, and Hangar's may be newer (--overwrite takes Garage's)"}
	itemFailed  = ledger.Outcome{Status: ledger.Failed, Reason: "K2V items not copied"}
)

// The outcomes of a K2V item that only Hangar has.
var (
	ItemSourceDeleted = ledger.Outcome{Status: ledger.Skipped, Reason: "K2V items deleted in Garage (--delete removes them)"}
	ItemExtra         = ledger.Outcome{Status: ledger.Skipped, Reason: "K2V items only in Hangar, which may be new (--delete --overwrite removes them)"}
)

// itemsNote holds the fingerprint of the items that the last import has left in a bucket. Items have
// no times, so only this shows that a difference comes from Garage.
const itemsNote = "items"

// maxValueBytes is Hangar's limit for a K2V value. A much larger request ends with a closed
// connection, which would look like a failure of the whole bucket.
const maxValueBytes = 1 << 20

var emptyItemTable = regexp.MustCompile(`(?m)^\s*k2v_item\s+0\s`)

// mayHaveItems is false if every node of Garage says that it has no K2V items.
func (g *Import) mayHaveItems(ctx context.Context) bool {
	type statistics = adminv2.PerNode[struct{ Freeform string }]
	nodes, err := adminclient.Op[statistics](adminclient.GetNodeStatistics).With("node", "*").Fetch(ctx, g.Garage)
	maybe := err != nil || len(nodes.Error) > 0
	for _, node := range nodes.Success {
		maybe = maybe || strings.Contains(node.Freeform, "k2v") && !emptyItemTable.MatchString(node.Freeform)
	}
	return maybe
}

func openK2V(endpoint string, s migrate.Store, bucket adminv2.BucketID) (*k2v.Client, error) {
	o := k2v.Options{Endpoint: endpoint, Region: cmp.Or(s.Region, "hangar"), Bucket: string(bucket), AccessKeyID: s.KeyID, SecretAccessKey: s.Secret, HTTP: http.DefaultClient}
	if s.Transport != nil {
		o.HTTP = &http.Client{Transport: s.Transport}
	}
	return k2v.New(o)
}

// fingerprint is a hash of a set of items, in any order. Deleted items do not count.
type fingerprint [sha256.Size]byte

func (f *fingerprint) add(item k2v.Item) {
	for _, value := range distinct(item.Values) {
		sum := sha256.Sum256(append(fmt.Appendf(nil, "%q %q %t ", item.PartitionKey, item.SortKey, item.Deleted), value...))
		subtle.XORBytes(f[:], f[:], sum[:])
	}
}

// remove undoes add, which is its own inverse.
func (f *fingerprint) remove(item k2v.Item) { f.add(item) }

func (f *fingerprint) String() string { return hex.EncodeToString(f[:16]) }

func distinct(values [][]byte) [][]byte {
	return slices.CompactFunc(slices.SortedFunc(slices.Values(values), bytes.Compare), bytes.Equal)
}

// itemCopy is the state of copying the items of one bucket.
type itemCopy struct {
	*Import
	name     string
	from, to *k2v.Client
	// untouched says that no client has changed Hangar's items since the last import. The fingerprint
	// covers the items that have come from Garage.
	untouched bool
	imported  fingerprint
	seen      int64
	// pending holds the writes of items with one value, and pendingBytes is their size.
	pending      []k2v.Insert
	pendingBytes int
}

func (g *Import) copyItems(ctx context.Context, source *adminv2.BucketInfo, b *migrate.NotedBucket) (err error) {
	c := &itemCopy{Import: g, name: Name(source)}
	partitions := map[string]bool{}
	if c.from, err = openK2V(g.FromK2V, g.From, source.ID); err == nil {
		err = addPartitions(ctx, c.from, partitions)
	}

	last := b.Notes.Get(itemsNote)
	switch {
	case err != nil:
		return fmt.Errorf("--garage-k2v: %w", err)
	case len(partitions) == 0 && last == "":
		return nil
	case g.ToK2V == "":
		return errors.New("give the URL of Hangar's K2V API with --k2v; the server needs HANGAR_K2V_ADDR")
	}

	if c.to, err = openK2V(g.ToK2V, g.To, b.ID); err == nil {
		err = addPartitions(ctx, c.to, partitions)
	}
	if err == nil && last != "" {
		c.untouched, err = c.targetMatches(ctx, partitions, last)
	}
	if err != nil {
		return err
	}

	for _, key := range slices.Sorted(maps.Keys(partitions)) {
		err := c.copyPartition(ctx, key)
		if rejected(err) { // such as a partition key that is too long for Hangar
			c.Ledger.Record(itemFailed, ledger.Item{Name: fmt.Sprintf("%s %.200q (the whole partition)", c.name, key), Detail: err.Error()})
		} else if err != nil {
			return err
		}
	}

	if err := c.flush(ctx); err != nil {
		return err
	}
	return b.Notes.Set(ctx, itemsNote, c.imported.String())
}

func addPartitions(ctx context.Context, c *k2v.Client, keys map[string]bool) error {
	for p, err := range c.Partitions(ctx, k2v.IndexQuery{}) {
		if err != nil {
			return err
		}
		keys[p.Key] = true
	}
	return nil
}

func (c *itemCopy) targetMatches(ctx context.Context, partitions map[string]bool, want string) (bool, error) {
	var have fingerprint
	for key := range partitions {
		c.Progress(c.name + ": reading Hangar's K2V items")
		for item, err := range c.to.Items(ctx, k2v.Query{PartitionKey: key}) {
			if errors.Is(err, k2v.ErrInvalid) {
				break // Hangar cannot have this partition
			}
			if err != nil {
				return false, err
			}
			have.add(item)
		}
	}
	return have.String() == want, nil
}

// copyPartition merges the listings of a partition in both stores.
func (c *itemCopy) copyPartition(ctx context.Context, key string) error {
	nextWant, stop := iter.Pull2(c.from.Items(ctx, k2v.Query{PartitionKey: key}))
	defer stop()

	nextHave, stop := iter.Pull2(c.to.Items(ctx, k2v.Query{PartitionKey: key, Tombstones: true}))
	defer stop()

	want, wantErr, moreWant := nextWant()
	have, haveErr, moreHave := nextHave()
	var err error
	for cmp.Or(err, wantErr, haveErr) == nil && (moreWant || moreHave) {
		inSource, inTarget := moreWant && (!moreHave || want.SortKey <= have.SortKey), moreHave && (!moreWant || have.SortKey <= want.SortKey)
		source, target := k2v.Item{PartitionKey: key, SortKey: have.SortKey, Deleted: true}, k2v.Item{}
		if inSource {
			source = want
			want, wantErr, moreWant = nextWant()
		}
		if inTarget {
			target = have
			have, haveErr, moreHave = nextHave()
		}
		err = c.copyItem(ctx, source, target)
	}
	return cmp.Or(err, wantErr, haveErr)
}

// copyItem makes an item in Hangar equal to Garage's, unless that could undo the write of a client.
func (c *itemCopy) copyItem(ctx context.Context, want, have k2v.Item) error {
	c.seen++
	c.Progress(fmt.Sprintf("%s: %d K2V items", c.name, c.seen))
	c.imported.add(want)
	values := distinct(want.Values)
	write := k2v.Insert{PartitionKey: want.PartitionKey, SortKey: want.SortKey, Token: have.Token}

	switch {
	case len(values)+len(have.Values) == 0:
		return nil
	case len(values) == 0 && c.untouched && !c.Delete:
		c.imported.add(have)
		return c.record(ItemSourceDeleted, write, nil)
	case len(values) == 0 && !c.untouched && (!c.Delete || !c.Overwrite):
		return c.record(ItemExtra, write, nil)
	case len(values) == 0:
		write.Delete = true
		return c.record(itemDeleted, write, c.to.InsertBatch(ctx, []k2v.Insert{write}))
	case slices.EqualFunc(values, distinct(have.Values), bytes.Equal) && have.Deleted == want.Deleted:
		return c.record(itemSame, write, nil)
	case have.Token != "" && !c.untouched && !c.Overwrite:
		return c.record(itemDiffers, write, nil)
	case slices.ContainsFunc(values, func(v []byte) bool { return len(v) > maxValueBytes }):
		c.imported.remove(want)
		if c.untouched {
			c.imported.add(have)
		}
		return c.record(itemFailed, write, fmt.Errorf("%w: a value may have %d bytes", k2v.ErrTooLarge, maxValueBytes))
	case want.Conflict():
		return c.record(itemCopied, write, c.writeConflict(ctx, write, want))
	}

	const batchItems, batchBytes = 100, 1 << 20
	write.Value = values[0]
	c.pending = append(c.pending, write)
	c.pendingBytes = c.pendingBytes + len(write.Value)
	if len(c.pending) < batchItems && c.pendingBytes < batchBytes {
		return nil
	}
	return c.flush(ctx)
}

// writeConflict writes concurrent values. All carry the same token, so none replaces another.
func (c *itemCopy) writeConflict(ctx context.Context, write k2v.Insert, want k2v.Item) error {
	for _, write.Value = range distinct(want.Values) {
		if err := c.to.InsertBatch(ctx, []k2v.Insert{write}); err != nil {
			return err
		}
	}
	write.Value, write.Delete = nil, true
	if want.Deleted {
		return c.to.InsertBatch(ctx, []k2v.Insert{write})
	}
	return nil
}

// flush writes the pending items. If Hangar rejects the batch, they are written one by one.
func (c *itemCopy) flush(ctx context.Context) error {
	batch := c.pending
	c.pending, c.pendingBytes = nil, 0
	if len(batch) == 0 {
		return nil
	}

	whole := c.to.InsertBatch(ctx, batch)
	for i, write := range batch {
		err := whole
		if rejected(err) {
			err = c.to.InsertBatch(ctx, batch[i:i+1])
		}
		if rejected(err) {
			c.imported.remove(k2v.Item{PartitionKey: write.PartitionKey, SortKey: write.SortKey, Values: [][]byte{write.Value}})
		}
		if err := c.record(itemCopied, write, err); err != nil {
			return err
		}
	}
	return nil
}

func rejected(err error) bool {
	return errors.Is(err, k2v.ErrInvalid) || errors.Is(err, k2v.ErrTooLarge)
}

// record adds an item to the ledger. It returns the error of the write if other items would fail too.
func (c *itemCopy) record(o ledger.Outcome, write k2v.Insert, err error) error {
	item := ledger.Item{Name: fmt.Sprintf("%s %q %q", c.name, write.PartitionKey, write.SortKey)}
	if err != nil {
		o = itemFailed
		item.Detail = err.Error()
	}
	c.Ledger.Record(o, item)
	if rejected(err) {
		return nil
	}
	return err
}
