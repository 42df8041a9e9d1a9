package backup

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
)

// bucketNames holds the buckets of a backup and their aliases.
type bucketNames struct {
	ids []object.BucketID
	// global maps each global alias to its bucket.
	global map[string]object.BucketID
	// local maps each local alias to the buckets that have it, for any access key.
	local map[string][]object.BucketID
	// shown holds an alias of each bucket that has one, preferably a global alias.
	shown map[object.BucketID]string
	// keysCreated holds the creation time of each access key, as it is stored.
	keysCreated map[string]string
}

// namesOf reads only the fields that it needs, so that it accepts records of any feature level.
func namesOf(records []control.Record) (*bucketNames, error) {
	n := &bucketNames{global: map[string]object.BucketID{}, local: map[string][]object.BucketID{}, shown: map[object.BucketID]string{}}
	n.keysCreated = map[string]string{}
	for _, r := range records {
		var err error
		switch kind, name, _ := strings.Cut(r.Key, "."); kind {
		case "bucket":
			var id object.BucketID
			id, err = object.ParseBucketID(name)
			n.ids = append(n.ids, id)
		case "alias":
			var alias struct{ Data catalog.Alias }
			err = json.Unmarshal(r.Value, &alias)
			n.global[name], n.shown[alias.Data.Bucket] = alias.Data.Bucket, name
		case "key":
			var key struct {
				Data struct {
					Aliases map[string]object.BucketID
					Created json.RawMessage
				}
			}
			err = json.Unmarshal(r.Value, &key)
			n.keysCreated[name] = string(key.Data.Created)
			for name, id := range key.Data.Aliases {
				n.local[name], n.shown[id] = append(n.local[name], id), cmp.Or(n.shown[id], name)
			}
		}

		if err != nil {
			return nil, fmt.Errorf("record %q: %w", r.Key, err)
		}
	}
	return n, nil
}

func bucketKey(id object.BucketID) string { return "bucket." + id.String() }

func (n *bucketNames) bucket(id object.BucketID) string { return cmp.Or(n.shown[id], id.String()) }

// row returns the name under which a report lists an object, a version or a K2V item.
func (n *bucketNames) row(r *adminapi.Row) string { return n.bucket(r.Bucket) + "/" + describeRow(r) }

// record returns the name under which a report lists a record of the control state.
func (n *bucketNames) record(key string) string {
	kind, name, _ := strings.Cut(key, ".")
	if id, err := object.ParseBucketID(name); err == nil && kind == "bucket" {
		name = n.bucket(id)
	}
	return strings.TrimSpace(kind + " " + name)
}
