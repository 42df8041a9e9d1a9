package control

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/feature"
)

// Record is a record of the control state in its stored form. Records of access keys contain their
// secrets, which are encrypted if the cluster has a keyring.
type Record struct {
	Key   string          `json:"key"`
	Value json.RawMessage `json:"value"`
}

// Level returns the feature level that a cluster needs to import the record.
func (r Record) Level() feature.Level {
	if e, ok := plainEnvelope(r.Value); ok {
		return e.Format
	}
	return levelOf(r.Value)
}

// portable lists the kinds of records that can be imported into another cluster. Adopt writes the
// kinds in the listed order, so that a record is written after the records that it refers to.
var portable = []string{keyKeyring, "token", "policy", "people", "key", "group", "bucket", "alias"}

// Portable returns the records that another cluster can import with Adopt: buckets, aliases, access
// keys, policies, groups, people's names and settings, admin tokens and the keyring.
func (m *Mirror) Portable() ([]Record, error) {
	v := m.View()
	if v.records == nil {
		return nil, errNotCaughtUp
	}
	var out []Record
	for s := range under(v.records, "") {
		if kind, _ := kindAndName(s.key()); !s.is(isMarker|isDeleted) && slices.Contains(portable, kind) {
			out = append(out, Record{s.key(), s.value()})
		}
	}
	return out, nil
}

// Adopted is the result of Adopt.
type Adopted struct {
	Written int
	// Deleted lists the keys of the records that were skipped because they were deleted in this
	// cluster.
	Deleted []string
	// Kept lists the records that exist in this cluster with different content, and were left
	// unchanged.
	Kept []Kept
	// Revision is the revision of the last write; 0 if nothing was written.
	Revision catalog.Revision
}

// Kept describes an existing record that differs from the record with the same key in a backup.
type Kept struct {
	Key string
	// Fields are the names of the fields that differ.
	Fields []string
}

// incidental lists the bookkeeping fields that are ignored when two records are compared.
var incidental = []string{
	"created", "renewed", "rotations", "applied", "state", "stateSince", "guarded", "ruleTags", "prefixHistoryFrom", "sessions", "parents",
}

// differing returns the names of the fields in which two records differ.
func differing(a, b json.RawMessage) (fields []string, err error) {
	var x, y struct{ Data map[string]any }
	if err := errors.Join(json.Unmarshal(a, &x), json.Unmarshal(b, &y)); err != nil {
		return nil, fault.Wrap(fault.Corrupt, err, "compare records")
	}
	all := maps.Clone(x.Data)
	maps.Copy(all, y.Data)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if !reflect.DeepEqual(x.Data[name], y.Data[name]) && !slices.Contains(incidental, name) {
			fields = append(fields, name)
		}
	}
	return fields, nil
}

// Adopt takes records that Portable returned, and imports the records that this cluster lacks.
// Existing records are not changed. Unless `revive` is true, records that were deleted in this
// cluster stay deleted, so that an old backup does not bring back a revoked access key. The control
// stream remembers deleted access keys forever, and deleted buckets for a week. Adopt is
// idempotent. Importing a key or token ends all derived credentials: see catalog.Cluster.MarkRestored.
//
// Errors: Invalid (this version of Hangar cannot read a record), AlreadyExists (an alias belongs to
// another bucket). After Invalid or AlreadyExists, nothing was written.
func (s *Store) Adopt(ctx context.Context, records []Record, revive bool) (out Adopted, err error) {
	records = slices.Clone(records)
	slices.SortStableFunc(records, func(a, b Record) int { return cmp.Compare(rank(a.Key), rank(b.Key)) })
	for i := range records {
		if records[i].Value, err = adoptable(records[i]); err != nil {
			return out, err
		}
	}

	for _, r := range records {
		if err := s.checkName(ctx, r); err != nil {
			return out, err
		}
	}

	defaults, err := s.Defaults(ctx)
	if err != nil {
		return out, err
	}

	markRestored := sync.OnceValue(func() error { return s.markRestored(ctx) })
	for _, r := range records {
		if r.Key == keyKeyring { // the keyring is sorted first, because it decrypts the secrets of the other records
			if out.Revision, err = s.adoptKeyring(ctx, r); err != nil {
				return out, err
			}
			continue
		}

		if r.Value, err = s.resealed(ctx, r); err != nil {
			return out, err
		}
		now, err := s.read(ctx, r.Key)
		switch {
		case err != nil:
			return out, err
		case !now.marker:
			fields, err := differing(now.value, r.Value)
			if err != nil {
				return out, err
			}
			if len(fields) > 0 {
				out.Kept = append(out.Kept, Kept{r.Key, fields})
			}
			continue
		case !revive && (now.rev > 0 || defaults.listsKey(r.Key)):
			out.Deleted = append(out.Deleted, r.Key)
			continue
		}

		if kind, _ := kindAndName(r.Key); kind == "key" || kind == "token" {
			if err := markRestored(); err != nil {
				return out, err
			}
		}

		rev, err := s.write(ctx, r.Key, entry{value: r.Value}, now.rev)
		if err != nil {
			return out, fault.Wrap(fault.KindOf(err), err, "take over %q", r.Key)
		}
		out.Written, out.Revision = out.Written+1, rev
	}
	return out, nil
}

// markRestored starts a new incarnation of the cluster, if there is a cluster.
func (s *Store) markRestored(ctx context.Context) error {
	_, err := s.modifyCluster(ctx, func(c *catalog.Cluster) error {
		c.MarkRestored(time.Now())
		return nil
	})
	if fault.Is(err, fault.NotFound) {
		return nil
	}
	return err
}

// Stages groups records by kind. A caller that splits records over several calls of Adopt imports
// the groups in order. Records of an unknown kind, which Adopt refuses, come first.
func Stages(records []Record) [][]Record {
	stages := make([][]Record, 1+len(portable))
	for _, r := range records {
		i := 1 + rank(r.Key)
		stages[i] = append(stages[i], r)
	}
	return stages
}

// rank returns the position of a record's kind in the list `portable`, or -1.
func rank(key string) int {
	kind, _ := kindAndName(key)
	return slices.Index(portable, kind)
}

// adoptable validates a record of a backup, and returns the value to write. A bucket that was being
// deleted at the time of the backup becomes active again.
func adoptable(r Record) (json.RawMessage, error) {
	if err := validRecordKey(r.Key); err != nil {
		return nil, err
	}
	if rank(r.Key) < 0 {
		return nil, fault.New(fault.Invalid, "the record %q cannot be imported into another cluster", r.Key)
	}
	if _, _, err := indexRecord(r.Key, r.Value); err != nil {
		return nil, fault.Wrap(fault.Invalid, err, "record %q", r.Key)
	}
	if kind, _ := kindAndName(r.Key); kind != "bucket" || !bytes.Contains(r.Value, []byte(`"state"`)) {
		return r.Value, nil
	}

	b, err := decodeRecord[catalog.Bucket](r.Value)
	if err != nil {
		return nil, err
	}
	b.State = catalog.BucketActive
	return rewriteRecord(r.Value, b)
}

// checkName refuses an alias record if the alias belongs to another bucket in this cluster.
func (s *Store) checkName(ctx context.Context, r Record) error {
	kind, name := kindAndName(r.Key)
	if kind != "alias" {
		return nil
	}

	want, err := decodeRecord[catalog.Alias](r.Value)
	if err != nil {
		return err
	}

	have, _, err := load[catalog.Alias](ctx, s, r.Key)
	if err != nil || have == nil || have.Bucket == want.Bucket {
		return err
	}
	return fault.Wrap(fault.AlreadyExists, catalog.ErrNameTaken,
		"%q names another bucket here: rename or delete that one first (hangar bucket unalias, hangar bucket delete)", name)
}

// DecodeAlias decodes the record of a global alias.
func DecodeAlias(r Record) (*catalog.Alias, error) { return decodeRecord[catalog.Alias](r.Value) }

// DecodeBucket reads the record of a bucket.
func DecodeBucket(r Record) (*catalog.Bucket, error) { return decodeRecord[catalog.Bucket](r.Value) }

// DecodeKey decodes the record of an access key, and decrypts its secrets: see Unopened.
func (v *View) DecodeKey(r Record) (*catalog.Key, error) {
	k, err := decodeRecord[catalog.Key](r.Value)
	if err == nil {
		openSecrets(v.Seals(), r.Key, k)
	}
	return k, err
}

// KeyID returns the id of the access key that a record holds, or false for any other record.
func (r Record) KeyID() (string, bool) {
	name, isKey := strings.CutPrefix(r.Key, prefixKey)
	return unescapeName(name), isKey
}

// IsBucket reports whether key is the key of a bucket record.
func IsBucket(key string) bool {
	kind, _ := kindAndName(key)
	return kind == "bucket"
}
