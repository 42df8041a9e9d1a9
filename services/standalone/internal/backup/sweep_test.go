package backup

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// listed returns the row of an object with an inline manifest.
func listed(key string, hashes record.Hashes) adminapi.Row {
	size := int64(hashes.Len())
	head := record.ObjectHead{Version: object.NewVersionID(), Size: size, Blocks: true, Modified: time.UnixMilli(1)}
	body := record.ObjectBody{Kind: record.Listed, Manifest: record.Manifest{ID: object.NewManifestID(), Size: size, BlockBytes: 1, PageBlocks: 1024}, Hashes: hashes}
	return adminapi.Row{
		RowName: adminapi.RowName{Table: uint8(metaapi.Objects), Key: []byte(key)},
		Head:    head.Append(nil), Body: body.Append(nil, record.NoChecksum), Count: 1, Bytes: size,
	}
}

// A sweep deletes exactly the unreferenced files.
func TestSweepKeepsReferencedFiles(t *testing.T) {
	ctx := context.Background()
	p, err := OpenRepository(t.TempDir(), nil)
	if err != nil {
		t.Fatal(err)
	}

	random := rand.NewChaCha8([32]byte{1})
	wanted := map[object.Hash]bool{}
	var files []RowFile
	for f := range 4 {
		var rows []adminapi.Row
		for o := range 5 {
			var hashes record.Hashes
			for i := range 16 {
				var h object.Hash
				_, _ = random.Read(h[:]) // never fails
				wanted[h] = i%2 == 0
				if wanted[h] {
					hashes = append(hashes, h[:]...)
				}
				if err := p.Write(ctx, blockFile(h), []byte("x")); err != nil {
					t.Fatal(err)
				}
			}
			rows = append(rows, listed(fmt.Sprintf("%d-%d", f, o), hashes))
		}

		packed, err := packLines(rows...)
		if err != nil {
			t.Fatal(err)
		}

		name := nameOfRows(rows)
		files = append(files, RowFile{Name: name})
		if p.Write(ctx, rowsFile(name), packed) != nil {
			t.Fatal("no file of rows")
		}
	}

	s := newSession(p)
	s.history = &history{backups: []*index{newIndex("", &Backup{Buckets: []Contents{{Rows: files}}})}}
	err = cmp.Or(s.takeInventory(ctx), s.prune(ctx, nil, true))
	freed := s.log.Report().Of(fileFreed).Count
	if err != nil || freed != 4*5*8 {
		t.Errorf("%d files removed, want %d: %v", freed, 4*5*8, err)
	}

	for h, need := range wanted {
		if _, err := p.Read(ctx, blockFile(h)); (err == nil) != need {
			t.Fatalf("block %s: needed %v, %v", h, need, err)
		}
	}
}
