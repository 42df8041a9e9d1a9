package control

import (
	"bytes"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/object"
)

// View is an immutable snapshot of the control state at one revision. The methods of View are safe
// for concurrent use and never wait for the network. Returned records are shared, so callers must
// not modify them.
type View struct {
	Revision catalog.Revision
	// Access is the revision of the last change or deletion of a record that affects authorization:
	// an access key, an admin token, a bucket or an alias. Access is never greater than Revision.
	Access catalog.Revision
	// Cluster is zero before the cluster was created.
	Cluster catalog.Cluster
	// Layout, Staged, History, Lease, Ages, Lines and Backlog are nil if their record does not exist.
	Layout  *catalog.Layout
	Staged  *catalog.StagedLayout
	History *catalog.History
	Lease   *catalog.Lease
	Ages    *catalog.Ages
	Lines   *catalog.Lines
	Backlog *catalog.Backlog
	// Defaults tells which configured keys and buckets must not be created again.
	Defaults Defaults
	// HadKeys is true if the cluster has ever had an access key.
	HadKeys bool

	keyring  *keyring
	roots    *atomic.Pointer[[]sealkey.Line] // see Mirror.Unlock; shared by all views of a mirror
	verifier *verifier                       // shared by all views of a mirror
	// stream is the View as it was before the verifier replaced the records that failed verification;
	// nil if this View is not verified.
	stream  *View
	refused map[string]Refusal
	records *records
	index   *index
	keys    *recordCache[catalog.Key]
	buckets *recordCache[catalog.Bucket]
	aliases *recordCache[catalog.Alias]
	// found caches recent lookups, because a request looks its key and its bucket up many times.
	found     *lookups
	nameCache *sync.Map // access key id → []namedID, for keys with many buckets
}

// LocalAlias is a bucket name that is valid for one access key only.
type LocalAlias struct{ KeyID, Name string }

// Named is a bucket together with a name by which an access key can address it.
type Named struct {
	Name   string
	Bucket *catalog.Bucket
}

// emptyView returns the view of a mirror that has not read any record yet.
func emptyView() *View {
	return &View{
		verifier: new(verifier), keyring: new(keyring), roots: new(atomic.Pointer[[]sealkey.Line]),
		keys: new(recordCache[catalog.Key]), buckets: new(recordCache[catalog.Bucket]), aliases: new(recordCache[catalog.Alias]),
	}
}

// Copies returns the replication factor. During a layout change, Copies returns the replication
// factor that applies after the change.
func (v *View) Copies() int {
	if v.Layout == nil || v.Layout.Meta.Epoch == 0 || v.Layout.Blocks.Epoch == 0 {
		return v.Cluster.ReplicationFactor
	}
	return min(v.Layout.Meta.Copies(), v.Layout.Blocks.Copies())
}

// AsOf returns Revision and Access.
func (v *View) AsOf() (revision, access catalog.Revision) { return v.Revision, v.Access }

// Key returns an access key, nil when there is none.
func (v *View) Key(id string) *catalog.Key {
	if v.records == nil {
		return nil
	}
	record := v.found.keys.find(id, func() (packedRecord, bool) { return get(v.records, prefixKey, escapeName(id)) })
	if record == "" {
		return nil
	}
	return v.keys.read(record, v.Seals())
}

// has reports whether a bucket exists, without decoding its record.
func (v *View) has(id object.BucketID) bool {
	s, ok := get(v.records, keyOfBucket(id))
	return ok && s.exists()
}

// Bucket returns a bucket by id, nil when there is none.
func (v *View) Bucket(id object.BucketID) *catalog.Bucket {
	if v.records == nil {
		return nil
	}

	record := v.found.buckets.find(id, func() (packedRecord, bool) { return get(v.records, keyOfBucket(id)) })
	if record == "" {
		return nil
	}
	return v.buckets.read(record, v.Seals())
}

// Alias returns the bucket with a global alias, nil when there is none.
func (v *View) Alias(name string) *catalog.Bucket {
	if s, ok := get(v.records, prefixName, name); ok && s.exists() {
		if a := v.aliases.read(s, v.Seals()); a != nil {
			return v.Bucket(a.Bucket)
		}
	}
	return nil
}

// Resolve returns the bucket that a name refers to for the access key k, which may be nil. Resolve
// tries the hexadecimal bucket id first, then the key's local aliases, then the global aliases.
// Resolve returns nil if no bucket matches.
func (v *View) Resolve(k *catalog.Key, name string) *catalog.Bucket {
	if b := v.byID(name); b != nil {
		return b
	}
	if k != nil {
		if id, ok := k.Aliases[name]; ok {
			if b := v.Bucket(id); b != nil {
				return b
			}
		}
	}
	return v.Alias(name)
}

// decodeAll decodes the records that have a key prefix and pass the given filter, in key order. It
// bypasses the cache of decoded records.
func decodeAll[T any](v *View, prefix string, which func(packedRecord) bool) (out []*T) {
	for s := range under(v.records, prefix) {
		if !which(s) {
			continue
		}
		if x, err := decodeRecord[T](s.value()); err == nil {
			openSecrets(v.Seals(), s.key(), x)
			out = append(out, x)
		}
	}
	return out
}

// Keys lists all access keys, by id.
func (v *View) Keys() []*catalog.Key {
	return decodeAll[catalog.Key](v, prefixKey, packedRecord.exists)
}

// KeysChangedSince lists the access keys that an earlier view lacks or has in another state. That view
// may be nil.
func (v *View) KeysChangedSince(old *View) []*catalog.Key {
	if old == nil {
		return v.Keys()
	}
	return decodeAll[catalog.Key](v, prefixKey, func(s packedRecord) bool {
		before, _ := get(old.records, s.key())
		return s.exists() && s != before
	})
}

// ConfiguredKeys lists the default keys and the keys of apply files.
func (v *View) ConfiguredKeys() []*catalog.Key {
	found := decodeAll[catalog.Key](v, prefixKey, func(s packedRecord) bool {
		return s.exists() && (v.Defaults.hasID(unescapeName(s.key()[len(prefixKey):])) || bytes.Contains(s.value(), []byte(`"applied":`)))
	})
	return slices.DeleteFunc(found, func(k *catalog.Key) bool { return !v.Defaults.isConfigured(k) })
}

// KeysNamed returns the sorted ids of the access keys that have exactly this name.
func (v *View) KeysNamed(name string) []string {
	ids := slices.Collect(scanIndex(v.index, keyNamePrefix(name)))
	// A name may contain the separator, but an id may not.
	return slices.DeleteFunc(ids, func(id string) bool { return strings.Contains(id, indexSeparator) })
}

// KeyCount returns how many access keys there are.
func (v *View) KeyCount() (n int) {
	for s := range under(v.records, prefixKey) {
		if s.exists() {
			n++
		}
	}
	return n
}

// Buckets lists all buckets, sorted by id. BucketIDs is much cheaper if only the ids are needed.
func (v *View) Buckets() []*catalog.Bucket {
	return decodeAll[catalog.Bucket](v, prefixBkt, packedRecord.exists)
}

// BucketIDs lists the ids of all buckets.
func (v *View) BucketIDs() (ids []object.BucketID) {
	for s := range under(v.records, prefixBkt) {
		if id, err := object.ParseBucketID(s.key()[len(prefixBkt):]); err == nil && s.exists() {
			ids = append(ids, id)
		}
	}
	return ids
}

// BucketIDsFrom iterates in ascending order over the ids of BucketIDs that are not below first.
func (v *View) BucketIDsFrom(first object.BucketID) iter.Seq[object.BucketID] {
	return func(yield func(object.BucketID) bool) {
		if v.records == nil {
			return
		}
		v.records.AscendGreaterOrEqual(searchKey(keyOfBucket(first)), func(s packedRecord) bool {
			name, isBucket := strings.CutPrefix(s.key(), prefixBkt)
			id, err := object.ParseBucketID(name)
			return isBucket && (err != nil || !s.exists() || yield(id))
		})
	}
}

// Deleting lists the buckets whose deletion has started and can still be canceled.
func (v *View) Deleting() []*catalog.Bucket {
	return decodeAll[catalog.Bucket](v, prefixBkt, func(s packedRecord) bool { return s.is(isDeleting) })
}

// Deleted lists the buckets whose deletion is final but not yet cleaned up.
func (v *View) Deleted() []*catalog.Bucket {
	return decodeAll[catalog.Bucket](v, prefixBkt, func(s packedRecord) bool { return s.is(isDeleted) })
}

// WasDeleted reports whether the deletion of a bucket is final but not yet cleaned up.
func (v *View) WasDeleted(id object.BucketID) bool {
	s, ok := get(v.records, keyOfBucket(id))
	return ok && s.is(isDeleted)
}

// Tokens lists all admin tokens, by id.
func (v *View) Tokens() []*catalog.Token {
	return decodeAll[catalog.Token](v, prefixTok, packedRecord.exists)
}

// Token returns an admin token, nil when there is none.
func (v *View) Token(id string) *catalog.Token {
	return recordByKey[catalog.Token](v, keyOfToken(id))
}

// Beginning iterates over the buckets whose id, padded to the length of Garage's ids, begins with
// the given prefix.
func (v *View) Beginning(pattern string) iter.Seq[*catalog.Bucket] {
	return func(yield func(*catalog.Bucket) bool) {
		short := pattern[:min(len(pattern), 2*bucketIDBytes)]
		for s := range under(v.records, prefixBkt+short) {
			if !s.exists() {
				continue
			}
			if b := v.buckets.read(s, v.Seals()); b != nil && strings.HasPrefix(b.ID.Long(), pattern) && !yield(b) {
				return
			}
		}
	}
}

// GlobalAliases returns the sorted global aliases of a bucket.
func (v *View) GlobalAliases(id object.BucketID) []string {
	if !v.has(id) {
		return nil
	}
	return slices.Collect(scanIndex(v.index, aliasPrefix(id)))
}

// BucketLabel names a bucket in reports and metrics: by its first global alias, or else by its id.
func (v *View) BucketLabel(id object.BucketID) string {
	if aliases := v.GlobalAliases(id); len(aliases) > 0 {
		return aliases[0]
	}
	return id.String()
}

// LocalAliases returns the local aliases of a bucket, sorted by access key and name.
func (v *View) LocalAliases(id object.BucketID) (names []LocalAlias) {
	if !v.has(id) {
		return nil
	}
	return v.localAliases(id)
}

func (v *View) localAliases(id object.BucketID) (names []LocalAlias) {
	for l := range scanIndex(v.index, localAliasPrefix(id)) {
		key, name, _ := strings.Cut(l, indexSeparator)
		names = append(names, LocalAlias{key, name})
	}
	return names
}

// permittedBuckets iterates over the existing buckets on which an access key has any permission.
// The key itself need not exist.
func (v *View) permittedBuckets(keyID string) iter.Seq[object.BucketID] {
	return func(yield func(object.BucketID) bool) {
		for l := range scanIndex(v.index, permissionPrefix(keyID)) {
			if id := (object.BucketID)([]byte(l)); v.has(id) && !yield(id) {
				return
			}
		}
	}
}

// Parts returns, for each bucket, the object key prefixes to which the policy of an access key
// grants access.
func (v *View) Parts(k *catalog.Key) map[object.BucketID][]string {
	if k == nil || k.Policy == nil {
		return nil
	}
	parts := map[object.BucketID][]string{}
	for _, p := range k.Policy.Parts() {
		if b := v.Resolve(k, p.Bucket); b != nil && !slices.Contains(parts[b.ID], p.Prefix) {
			parts[b.ID] = append(parts[b.ID], p.Prefix)
		}
	}
	return parts
}

// ByPolicy returns the sorted ids of the access keys whose policies name a bucket by its id or by a
// global alias.
func (v *View) ByPolicy(id object.BucketID) (keys []string) {
	for _, name := range append(v.GlobalAliases(id), id.String(), id.Long()) {
		keys = slices.AppendSeq(keys, scanIndex(v.index, policyBucketPrefix(name)))
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// Known returns the buckets for which an access key has a permission, a policy statement or a local
// alias, sorted by id.
func (v *View) Known(k *catalog.Key) (all []*catalog.Bucket) {
	ids := slices.AppendSeq(slices.Collect(v.permittedBuckets(k.ID)), maps.Keys(v.Parts(k)))
	ids = slices.AppendSeq(ids, maps.Values(k.Aliases))
	slices.SortFunc(ids, func(a, b object.BucketID) int { return slices.Compare(a[:], b[:]) })
	for _, id := range slices.Compact(ids) {
		if b := v.Bucket(id); b != nil {
			all = append(all, b)
		}
	}
	return all
}

// namedID is like Named, but holds the bucket's id instead of its decoded record.
type namedID struct {
	name string
	id   object.BucketID
}

// minCachedNames is the minimum length at which an access key's list of bucket names is cached. A
// paginated listing needs the whole list for each page.
const minCachedNames = 1000

// BucketsOf iterates over the buckets that an access key may use, in full or in part, through a
// permission or the key's policy. A bucket appears once for each of its global aliases and each of
// the key's local aliases. The result is sorted by name, and starts after the given name.
func (v *View) BucketsOf(keyID, after string) iter.Seq[Named] {
	return v.bucketsAfter(v.namesFor(keyID), after)
}

// AllBuckets is like BucketsOf, but iterates over all buckets regardless of the permissions of k.
func (v *View) AllBuckets(k *catalog.Key, after string) iter.Seq[Named] {
	return v.bucketsAfter(v.sortedNames(slices.Values(v.BucketIDs()), k.Aliases), after)
}

func (v *View) bucketsAfter(names []namedID, after string) iter.Seq[Named] {
	return func(yield func(Named) bool) {
		from, _ := slices.BinarySearchFunc(names, after+"\x00", func(n namedID, name string) int { return strings.Compare(n.name, name) })
		for _, n := range names[from:] {
			if b := v.Bucket(n.id); b != nil && !yield(Named{n.name, b}) {
				return
			}
		}
	}
}

func (v *View) namesFor(keyID string) (names []namedID) {
	if v.nameCache != nil {
		if known, ok := v.nameCache.Load(keyID); ok {
			return known.([]namedID)
		}
	}

	var own map[string]object.BucketID
	ids := map[object.BucketID]bool{}
	if k := v.Key(keyID); k != nil {
		own = k.Aliases
		if k.Governed() {
			ids = v.governed(k)
		} else {
			for id := range v.Parts(k) {
				ids[id] = true
			}
		}
	}

	for id := range v.permittedBuckets(keyID) {
		ids[id] = true
	}
	names = v.sortedNames(maps.Keys(ids), own)
	if v.nameCache != nil && len(names) >= minCachedNames {
		v.nameCache.Store(keyID, names)
	}
	return names
}

// sortedNames lists the buckets under their global aliases and under the given local aliases,
// sorted by name.
func (v *View) sortedNames(ids iter.Seq[object.BucketID], own map[string]object.BucketID) (names []namedID) {
	mine := map[object.BucketID][]string{}
	for name, id := range own {
		mine[id] = append(mine[id], name)
	}

	for id := range ids {
		for name := range scanIndex(v.index, aliasPrefix(id)) {
			// A local alias takes precedence over a global one.
			if other, ok := own[name]; !ok || !v.has(other) {
				names = append(names, namedID{v.listedName(id, name), id})
			}
		}
		for _, name := range mine[id] {
			names = append(names, namedID{v.listedName(id, name), id})
		}
	}
	slices.SortFunc(names, func(a, b namedID) int { return strings.Compare(a.name, b.name) })
	return names
}

// Notifying returns the buckets that have event notifications, without decoding the other buckets.
func (v *View) Notifying() []*catalog.Bucket {
	found := decodeAll[catalog.Bucket](v, prefixBkt, func(s packedRecord) bool { return s.exists() && bytes.Contains(s.value(), []byte(`"notifications":`)) })
	return slices.DeleteFunc(found, func(b *catalog.Bucket) bool { return len(b.Notifications) == 0 })
}

// Replicated returns the buckets that have replication targets, without decoding the other buckets.
func (v *View) Replicated() []*catalog.Bucket {
	found := decodeAll[catalog.Bucket](v, prefixBkt, func(s packedRecord) bool { return s.exists() && bytes.Contains(s.value(), []byte(`"remotes":`)) })
	return slices.DeleteFunc(found, func(b *catalog.Bucket) bool { return len(b.Remotes) == 0 })
}
