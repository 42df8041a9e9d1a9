package meta

import (
	"hangar.example/hangar.git/services/meta/internal/bodies"
	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// ParseBody decodes a record from the segment files of a metadata node, given its hash and its data.
// It returns false unless the record is the body of a row.
func ParseBody(name object.Hash, data []byte) (key metaapi.RowKey, body []byte, ok bool) {
	b, ok := bodies.Parse(name, data)
	if !ok {
		return key, nil, false
	}

	key, err := record.ParseRowKey(b.Row)
	return key, b.Data, err == nil
}
