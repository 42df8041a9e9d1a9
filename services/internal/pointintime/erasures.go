package pointintime

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

const (
	// erasureSub begins the RowKey.Sub of every erasure, and is part of the stored format.
	erasureSub = "erased "
	// afterErasures sorts after all erasures of an object.
	afterErasures = erasureSub + "~"
)

// Erasure records a permanent deletion that the object's row cannot describe: the object has lost
// all its versions, and with them its row, or a delete marker, or more versions than its row has
// gaps. Each erasure is an immutable row, which is kept for as long as the bucket's history reaches
// back to it.
type Erasure struct {
	Gap record.Gap `json:"gap"`
	// Marker is set if a delete marker was the latest version from Gap.Oldest until Gap.Deleted, so
	// that the object did not exist.
	Marker bool `json:"marker,omitempty"`
	// Parts is set if the object's row has merged these gaps into Gap.
	Parts []record.Gap `json:"parts,omitempty"`
}

// IsErasure reports whether a row holds an Erasure. The row has the bucket and the key of its object.
func IsErasure(key metaapi.RowKey) bool {
	return key.Table == metaapi.Logs && strings.HasPrefix(key.Sub, erasureSub)
}

// DecodeErasure decodes the head of an erasure's row. Errors: Corrupt.
func DecodeErasure(head []byte) (Erasure, error) {
	var e Erasure
	err := json.Unmarshal(head, &e)
	return e, fault.Wrap(fault.Corrupt, err, "the record of an erased object")
}

// AddErasure stores an erasure. It is idempotent.
func (r Records) AddErasure(ctx context.Context, key string, e Erasure) error {
	head, err := json.Marshal(e)
	if err != nil {
		return err
	}

	sub := fmt.Sprintf("%s%d %d %t", erasureSub, e.Gap.Deleted, e.Gap.Newest, e.Marker)
	if len(e.Parts) > 0 {
		sub += fmt.Sprintf(" %d", e.Gap.Oldest)
	}
	row := metaapi.RowKey{Table: metaapi.Logs, Bucket: r.Bucket, Key: key, Sub: sub}
	_, err = r.Rows.Put(ctx, row, &metaapi.Value{Head: head})
	return err
}

// ErasurePage holds the erasures of a range of keys that concern one point in time.
type ErasurePage struct {
	ByKey map[string][]Erasure
	// Merges has the erasures with Parts, by key. They are not in ByKey.
	Merges map[string]versions.GapMerges
	// Last is the last key of the range, or empty if the range has no end.
	Last string
}

func (p *ErasurePage) add(key string, e Erasure) {
	if len(e.Parts) == 0 {
		p.ByKey[key] = append(p.ByKey[key], e)
		return
	}
	if p.Merges[key] == nil {
		p.Merges[key] = versions.GapMerges{}
	}
	p.Merges[key][e.Gap] = e.Parts
}

// Erasures reads the erasures that concern time t, for the next keys after the given one. A page
// examines about metaapi.MaxScanLimit rows, but never ends within the rows of one key.
func (r Records) Erasures(ctx context.Context, prefix, after string, t time.Time) (ErasurePage, error) {
	out := ErasurePage{ByKey: map[string][]Erasure{}, Merges: map[string]versions.GapMerges{}}
	rows := metaapi.Range{Table: metaapi.Logs, Bucket: r.Bucket, Prefix: prefix, Limit: metaapi.MaxScanLimit}
	if after != "" {
		rows.FromKey, rows.FromSub = after, afterErasures
	}

	for {
		page, err := r.Rows.Scan(ctx, rows)
		if err != nil {
			return out, err
		}

		for _, row := range page.Entries {
			e, err := DecodeErasure(row.Head)
			if err != nil {
				return out, err
			}
			if e.Gap.Hides(uint64(t.UnixMicro()), nil) {
				out.add(row.Key, e)
			}
			rows.FromKey, rows.FromSub = row.Key, row.Sub
		}
		if !page.More {
			return out, nil
		}

		out.Last = rows.FromKey
		rows.Key = out.Last
		rows.FromExcluded = true
	}
}
