package salvage

import (
	"bytes"
	"errors"
	"log/slog"
	"path/filepath"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockcodec"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/domain/object"
)

const segmentsDir = "segments"

// scanTime is the time after which a request starts to scan no further segment file.
const scanTime = 2 * time.Second

// errScanning asks the caller to repeat its request.
var errScanning = errors.New("the segment files are still being scanned")

// blockFiles finds blocks by the record headers in segment files, so it needs no intact index.
type blockFiles struct {
	log   *segment.Log
	codec *blockcodec.Codec
	files []segment.Info
	// entries has the records of the first files, each sorted by hash.
	entries [][]segment.Entry
}

func openBlocks(dir string) (*blockFiles, error) {
	codec, err := blockcodec.New(new(blockcodec.Buffers), 1)
	if err != nil {
		return nil, err
	}
	log, err := segment.Open(filepath.Join(dir, segmentsDir), segment.Options{ReadOnly: true, ZeroAhead: 1}, nil) // files may end in zeros
	if err != nil {
		return nil, err
	}
	return &blockFiles{log: log, codec: codec, files: log.Segments()}, nil
}

func compareHash(e segment.Entry, h object.Hash) int { return bytes.Compare(e.Hash[:], h[:]) }

// get returns the verified content of a block, or nil if there is no intact copy.
func (b *blockFiles) get(h object.Hash, log *slog.Logger) ([]byte, error) {
	began := time.Now()
	for i := range b.files {
		if i == len(b.entries) {
			if time.Since(began) > scanTime {
				return nil, errScanning
			}
			b.scanNext(log)
		}

		entries := b.entries[i]
		at, _ := slices.BinarySearchFunc(entries, h, compareHash)
		for ; at < len(entries) && entries[at].Hash == h; at++ {
			plain, err := b.read(entries[at])
			if err == nil {
				return plain, nil
			}
			log.Debug("a block of a former node is unreadable", "error", err)
		}
	}
	return nil, nil
}

func (b *blockFiles) scanNext(log *slog.Logger) {
	var entries []segment.Entry
	err := b.log.Scan(b.files[len(b.entries)].ID, func(e segment.Entry) error {
		entries = append(entries, e)
		return nil
	})
	if err != nil {
		log.Warn("the rest of a former node's segment file is unreadable", "error", err)
	}

	slices.SortFunc(entries, func(x, y segment.Entry) int { return compareHash(x, y.Hash) })
	b.entries = append(b.entries, entries)
}

func (b *blockFiles) read(e segment.Entry) ([]byte, error) {
	data := make([]byte, e.StoredBytes)
	if err := b.log.Read(e.Location, data); err != nil {
		return nil, err
	}
	plain, _, err := b.codec.Decode(blockapi.Block{Hash: e.Hash, PlainBytes: e.PlainBytes, Encoding: e.Encoding, Data: data})
	return plain, err
}

func (b *blockFiles) Close() error { return b.log.Close() }
