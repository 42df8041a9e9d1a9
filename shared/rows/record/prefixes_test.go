package record_test

import (
	"bytes"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/record"
)

func TestBlockPrefixesAreStoredButNotExported(t *testing.T) {
	for _, attributes := range []record.Attributes{{}, {Named: true, Apart: true, Serial: 7}} {
		plain := record.Object{ObjectHead: record.ObjectHead{
			Version: object.NewVersionID(), Modified: time.UnixMilli(1).UTC(), Blocks: true, Attributes: attributes,
		}}
		located := plain
		located.Prefixes = blockapi.PrefixesOf([]object.Hash{{1, 2, 3}, {4, 5, 6}})

		if got, err := record.DecodeObjectHead(located.Value().Head); err != nil || got.Prefixes != "\x01\x02\x04\x05" || got != located.ObjectHead {
			t.Errorf("decoded %+v, %v; want %+v", got, err, located.ObjectHead)
		}
		for name, heads := range map[string][2][]byte{
			"Alone":           {located.Alone(nil).Head, plain.Alone(nil).Head},
			"Portable":        {located.Portable(), plain.Portable()},
			"WithoutPrefixes": {record.WithoutPrefixes(located.Value().Head), plain.Value().Head},
		} {
			if !bytes.Equal(heads[0], heads[1]) {
				t.Errorf("%s: got %x, want %x", name, heads[0], heads[1])
			}
		}

		located.Prefixes = "odd"
		if _, err := record.DecodeObjectHead(located.Value().Head); !fault.Is(err, fault.Corrupt) {
			t.Errorf("half a prefix: got %v, want Corrupt", err)
		}
	}
}
