package activity

import (
	"context"
	"encoding/json"
	"hash/crc32"
	"maps"
	"strconv"
	"strings"
	"sync"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// KeyUse maps an access key id and the generation of a secret to the Unix time of its last use.
// Generation 0 stands for the key's service accounts. KeyUse is a stored format: see
// docs/format/audit.md.
type KeyUse map[string]map[int64]int64

// Merge adds the times of another KeyUse, where they are later.
func (u KeyUse) Merge(other KeyUse) {
	for id, secrets := range other {
		for generation, at := range secrets {
			u.record(id, generation, at)
		}
	}
}

func (u KeyUse) record(id string, generation, at int64) {
	if u[id] == nil {
		u[strings.Clone(id)] = map[int64]int64{}
	}
	u[id][generation] = max(u[id][generation], at)
}

// Of returns when a key and its previous secret were last used, or nil if no use is recorded.
func (u KeyUse) Of(k *catalog.Key) (key, oldSecret *time.Time) {
	for generation, seconds := range u[k.ID] {
		at := time.Unix(seconds, 0).UTC()
		if age := k.Generation() - generation; (age < 0 || age > k.Rotations) && (generation != 0 || seconds < k.Created.Unix()) {
			continue // a deleted key had the same id
		}
		if key == nil || at.After(*key) {
			key = &at
		}
		if generation == k.Generation()-1 {
			oldSecret = &at
		}
	}
	return key, oldSecret
}

// prune drops deleted keys and superseded secrets. It keeps recent entries, because the control
// state of this process may be behind.
func (u KeyUse) prune(key func(id string) *catalog.Key, now time.Time) {
	for id, secrets := range u {
		var latest int64
		for _, at := range secrets {
			latest = max(latest, at)
		}

		maps.DeleteFunc(secrets, func(generation, at int64) bool {
			if now.Sub(time.Unix(at, 0)) < 24*time.Hour {
				return false
			}
			k := key(id)
			return k == nil || at < latest && generation < k.Generation()-1
		})

		if len(secrets) == 0 {
			delete(u, id)
		}
	}
}

// shards is the number of rows over which the keys are spread.
const shards = 16

func rowOf(shard int) metaapi.RowKey {
	return metaapi.RowKey{Table: metaapi.Logs, Bucket: metaapi.LogBucket("key-use"), Key: strconv.Itoa(shard)}
}

func (u KeyUse) mergeRow(v *metaapi.Value) error {
	if v == nil {
		return nil
	}
	var stored KeyUse
	err := json.Unmarshal(v.Body, &stored)
	u.Merge(stored)
	return fault.Wrap(fault.Corrupt, err, "the record of key use")
}

// Load adds the times that gateways have stored.
func (u KeyUse) Load(ctx context.Context, rows metaapi.Rows) error {
	keys := make([]metaapi.RowKey, shards)
	for i := range keys {
		keys[i] = rowOf(i)
	}
	for _, got := range rows.GetMany(ctx, keys) {
		if got.Err != nil {
			return got.Err
		}
		if err := u.mergeRow(got.Value); err != nil {
			return err
		}
	}
	return nil
}

// KeyTracker buffers the uses of keys until they are stored. The zero value is ready for concurrent
// use.
type KeyTracker struct {
	mu      sync.Mutex
	pending KeyUse // guarded by mu
}

// Record notes a use of a key.
func (t *KeyTracker) Record(id string, generation int64, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.pending == nil {
		t.pending = KeyUse{}
	}
	t.pending.record(id, generation, now.Unix())
}

func (t *KeyTracker) unstored() KeyUse {
	t.mu.Lock()
	defer t.mu.Unlock()
	u := KeyUse{}
	u.Merge(t.pending)
	return u
}

// Flush stores the buffered uses. They leave the buffer only afterwards, so a reader that queries
// the gateway before it reads the rows misses none.
func (t *KeyTracker) Flush(ctx context.Context, rows metaapi.Rows, key func(id string) *catalog.Key, now time.Time) error {
	byShard := map[int]KeyUse{}
	for id, secrets := range t.unstored() {
		shard := int(crc32.ChecksumIEEE([]byte(id)) % shards)
		if byShard[shard] == nil {
			byShard[shard] = KeyUse{}
		}
		byShard[shard][id] = secrets
	}

	for shard, fresh := range byShard {
		_, err := rows.Update(ctx, rowOf(shard), func(current metaapi.Row) (*metaapi.Value, error) {
			all := KeyUse{}
			if err := all.mergeRow(current.Value); err != nil {
				return nil, err
			}
			all.Merge(fresh)
			all.prune(key, now)
			body, err := json.Marshal(all)
			return &metaapi.Value{Head: []byte("{}"), Body: body, Count: 1, Bytes: int64(len(body))}, err
		})
		if err != nil {
			return err
		}

		t.mu.Lock()
		maps.DeleteFunc(t.pending, func(id string, secrets map[int64]int64) bool { return maps.Equal(secrets, fresh[id]) })
		t.mu.Unlock()
	}
	return nil
}
