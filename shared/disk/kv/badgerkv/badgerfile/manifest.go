package badgerfile

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"os"
	"path/filepath"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/pb"
	"github.com/dgraph-io/badger/v4/y"
	"google.golang.org/protobuf/proto"

	"hangar.example/hangar.git/internal/atomicfile"
)

// manifestHeader is Badger's magic "Bdgr", an unset application magic, and format version 8.
const manifestHeader = "Bdgr\x00\x00\x00\x08"

// ListedTable is a table's entry in Badger's manifest.
type ListedTable struct {
	ID          uint64
	Level       uint8
	Compression uint32
}

// WriteManifest replaces the manifest in dir by a list of the given tables.
func WriteManifest(dir string, tables []ListedTable) error {
	var set pb.ManifestChangeSet
	for _, t := range tables {
		set.Changes = append(set.Changes, &pb.ManifestChange{
			Id: t.ID, Op: pb.ManifestChange_CREATE, Level: uint32(t.Level), Compression: t.Compression,
		})
	}
	record, err := manifestRecord(&set)
	if err != nil {
		return err
	}
	return atomicfile.Write(filepath.Join(dir, badger.ManifestFilename), append([]byte(manifestHeader), record...))
}

// Unlist removes tables from Badger's manifest in dir. The parameter `end` is the offset after the
// manifest's last complete record.
func Unlist(dir string, end int64, ids []uint64) error {
	var set pb.ManifestChangeSet
	for _, id := range ids {
		set.Changes = append(set.Changes, &pb.ManifestChange{Id: id, Op: pb.ManifestChange_DELETE})
	}

	record, err := manifestRecord(&set)
	if err != nil {
		return err
	}

	f, err := os.OpenFile(filepath.Join(dir, badger.ManifestFilename), os.O_RDWR, 0)
	if err != nil {
		return err
	}

	err = f.Truncate(end)
	if err == nil {
		_, err = f.WriteAt(record, end)
	}
	return errors.Join(err, f.Sync(), f.Close())
}

// manifestRecord encodes a set of changes as a record of Badger's manifest: length, checksum, data.
func manifestRecord(set *pb.ManifestChangeSet) ([]byte, error) {
	data, err := proto.Marshal(set)
	if err != nil {
		return nil, err
	}
	record := binary.BigEndian.AppendUint32(nil, uint32(len(data)))
	record = binary.BigEndian.AppendUint32(record, crc32.Checksum(data, y.CastagnoliCrcTable))
	return append(record, data...), nil
}
