package control

import (
	"bytes"
	"slices"

	"hangar.example/hangar.git/shared/cluster/catalog"
)

// Replicated lists the buckets that have remotes, without decoding the others.
func (v *View) Replicated() []*catalog.Bucket {
	found := all[catalog.Bucket](v, prefixBkt, func(s stored) bool { return s.there() && bytes.Contains(s.value(), []byte(`"remotes":`)) })
	return slices.DeleteFunc(found, func(b *catalog.Bucket) bool { return len(b.Remotes) == 0 })
}
