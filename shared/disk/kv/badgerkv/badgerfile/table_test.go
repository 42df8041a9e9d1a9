package badgerfile_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dgraph-io/badger/v4/options"
	"github.com/dgraph-io/badger/v4/table"
	"github.com/dgraph-io/badger/v4/y"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/disk/kv/badgerkv/badgerfile"
)

// The lengths and the checksums in a table are read before anything has verified them.
func TestEveryCorruptByteIsAnOrdinaryError(t *testing.T) {
	for name, compression := range map[string]options.CompressionType{"uncompressed": options.None, "snappy": options.Snappy} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			builder := table.NewTableBuilder(table.Options{BlockSize: 4096, TableSize: 1 << 10, Compression: compression})
			defer builder.Close()
			for i := range 3 {
				builder.Add(y.KeyWithTs(fmt.Appendf(nil, "key %d", i), 1), y.ValueStruct{Value: []byte("value")}, 0)
			}
			intact := builder.Finish()

			path := filepath.Join(t.TempDir(), "000001.sst")
			file := require.Value(os.Create(path))(t)
			defer func() { require.NoError(t, file.Close()) }()
			require.Value(file.Write(intact))(t)
			want := require.Value(readKeys(path, compression))(t)

			for offset, original := range intact {
				for change := range 256 { // the last change restores the byte
					require.Value(file.WriteAt([]byte{original + byte(change+1)}, int64(offset)))(t)
					got, err := readKeys(path, compression)
					if err == nil && got != want || err != nil && strings.Contains(err.Error(), "panic") {
						t.Fatalf("byte %d of %d, plus %d: got %q, %v; want %q or an error without a panic", offset, len(intact), change+1, got, err, want)
					}
				}
			}
		})
	}
}

// readKeys returns the keys of a table's first block.
func readKeys(path string, compression options.CompressionType) (keys string, err error) {
	t, err := badgerfile.OpenTable(path, compression)
	if err != nil {
		return "", err
	}
	defer t.Close()
	err = badgerfile.Guarded(func() error { return t.Keys(0, func(key []byte) { keys += string(key) + "\n" }) })
	return keys, err
}
