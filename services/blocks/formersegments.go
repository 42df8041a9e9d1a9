package blocks

import (
	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/shared/blocks/segment"
)

// IsRedo reports whether a record in the segment files of a block node holds index entries, not a block.
func IsRedo(e segment.Entry) bool { return index.IsRedo(e) }
