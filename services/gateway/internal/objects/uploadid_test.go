package objects

import (
	"testing"

	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

func TestAnUploadWithoutItsKeyTakesNoParts(t *testing.T) {
	w := newEncryptedWorld(t, func(c *testConfig) { c.Seals = ring(t, sealkey.New()) })
	id := w.create(t, "parts", func(*CreateUploadInput) {})
	key := record.UploadKey(w.bucket, "parts", id)
	row, err := w.rows.Get(t.Context(), key)
	if err != nil {
		t.Fatal(err)
	}

	stripped := &metaapi.Value{Head: row.Value.Head, Body: record.AppendUploadBody(nil, record.Metadata{}, record.Attributes{}), Count: 1}
	if _, err := w.rows.Put(t.Context(), key, stripped); err != nil {
		t.Fatal(err)
	}

	w.uploadCache.begun.Remove(key) // as on another gateway
	if _, err := w.UploadPart(t.Context(), PartInput{Location: w.at("parts"), Upload: id, Number: 1, Body: bodyOf(nil)}); !fault.Is(err, fault.Corrupt) {
		t.Errorf("a part would be stored in plaintext: %v", err)
	}
}
