package backup

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"
	"lukechampine.com/blake3"

	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/object"
)

// The folders and files of a repository.
const (
	infoFile        = "hangar-backup.json"
	checkpointFile  = "checkpoint" + suffix
	damageFile      = "damaged" + suffix
	verifiedFile    = "verified" + suffix
	summariesFolder = "summaries"
	locksFolder     = "locks"
	backupsFolder   = "backups"
	rowsFolder      = "rows"
	listsFolder     = "lists"
	blocksFolder    = "blocks"
	suffix          = ".zst"
	// hiddenSuffix ends the name of an index that releases 1.1 to 1.3 have hidden from older ones.
	hiddenSuffix = ".v2" + suffix
)

// dataFolders hold the files that backups share. Each kind refers only to the kinds before it.
var dataFolders = []string{blocksFolder, listsFolder, rowsFolder}

// checkpoint is the content of checkpointFile. An outdated or missing checkpoint only costs time.
type checkpoint struct {
	// Backup is a spare copy of the newest index, and File is the name of the original.
	File   string `json:"file"`
	Backup Backup `json:"backup"`
	// Files is the digest of an inventory with which Backup is complete.
	Files string `json:"files,omitempty"`
}

// The formats of a repository. A repository uses the lowest format that its backups allow.
const (
	// formatCurrent is the repository format that holds only current objects, in plaintext.
	formatCurrent = 1
	// formatVersions is the repository format that may hold noncurrent versions and delete markers,
	// and may be encrypted.
	formatVersions = 2
)

// repositoryInfo is the content of infoFile.
type repositoryInfo struct {
	Format int `json:"format"`
	// Key is the id of the key that encrypts the repository; empty if there is none.
	Key string `json:"key,omitempty"`
}

// Backup is the index of one backup: the control state, and the files that hold the metadata rows
// of each bucket.
type Backup struct {
	// Number orders the backups, even if clocks are wrong.
	Number  int       `json:"number"`
	Began   time.Time `json:"began"`
	Ended   time.Time `json:"ended"`
	Cluster string    `json:"cluster"`
	Region  string    `json:"region"`
	// Lineage groups the backups of a store and of the stores that were restored from it. It is 0 for
	// the repository's first store, and otherwise the number of the lineage's first backup.
	Lineage int `json:"lineage,omitempty"`
	// Restoring lists the restores into the store that were unfinished during the backup.
	Restoring []adminapi.Restore `json:"restoring,omitempty"`
	// Level is the feature level that a store needs to restore all of the backup. It is 0 in the backups
	// of releases up to 1.0.
	Level feature.Level `json:"level,omitempty"`
	// Confirmed is the time that the store's clocks had confirmed, or the zero time if they were in doubt.
	// It is nil in the backups of releases up to 1.1.
	Confirmed *time.Time `json:"confirmed,omitempty"`
	// DateInDoubt means that the store's clock had made a jump that nobody had confirmed.
	DateInDoubt bool `json:"dateInDoubt,omitempty"`
	// DateConfirmed means that the store's guarded clock has dated the backup, and that a majority of its
	// clocks had no doubt. It is false in the backups of releases up to 1.3.
	DateConfirmed bool `json:"dateConfirmed,omitempty"`
	// Damage says why the index cannot be read. It is never stored.
	Damage string `json:"damage,omitempty"`
	// Objects counts current objects, and Versions counts noncurrent versions and delete markers.
	// Bytes is the total size of the objects and versions. K2V items are not counted.
	Objects  int64 `json:"objects"`
	Versions int64 `json:"versions,omitempty"`
	Bytes    int64 `json:"bytes"`
	// Unreadable names the first few objects, as "BUCKET/KEY", that could not be copied because the
	// store itself has lost some of their data. Omitted counts all of them.
	Unreadable []string `json:"unreadable,omitempty"`
	Omitted    int64    `json:"omitted,omitempty"`
	// Control holds the records of the control state, including secrets.
	Control []control.Record `json:"control,omitempty"`
	// Revocations is empty in the backups of releases up to 1.3.
	Revocations adminapi.Revocations `json:"revocations,omitzero"`
	Buckets     []Contents           `json:"buckets,omitempty"`
}

// Summary returns a copy of b without the control state, which holds secrets, and without the row
// files.
func (b Backup) Summary() *Backup {
	b.Control, b.Buckets = nil, nil
	b.Revocations = adminapi.Revocations{}
	return &b
}

// Contents lists the row files of a bucket.
type Contents struct {
	Bucket object.BucketID `json:"bucketId"`
	Rows   []RowFile       `json:"rows"`
}

var (
	encoder, _ = zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest)) // fails only for wrong options
	decoder, _ = zstd.NewReader(nil, zstd.WithDecoderMaxMemory(maxUnpackedBytes))
)

// maxUnpackedBytes limits the decompressed size of a file.
const maxUnpackedBytes = 1 << 30

func pack(b []byte) []byte { return encoder.EncodeAll(b, nil) }

func unpack(b []byte) ([]byte, error) { return decoder.DecodeAll(b, nil) }

// trailer is the last line of a JSON Lines file, and holds the hash of the preceding lines.
type trailer struct {
	BLAKE3 string `json:"blake3"`
}

// packLines encodes values as compressed JSON Lines, followed by a trailer.
func packLines[T any](values ...T) ([]byte, error) {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	for _, v := range values {
		if err := enc.Encode(v); err != nil {
			return nil, err
		}
	}

	sum := blake3.Sum256(b.Bytes())
	if err := enc.Encode(trailer{hex.EncodeToString(sum[:])}); err != nil {
		return nil, err
	}
	if b.Len() > maxUnpackedBytes {
		return nil, fmt.Errorf("a file of %d bytes could not be read back: the limit is %d", b.Len(), maxUnpackedBytes)
	}
	return pack(b.Bytes()), nil
}

func unpackLines[T any](packed []byte) (values []T, err error) {
	b, err := unpack(packed)
	if err != nil {
		return nil, errCorrupt
	}

	end := bytes.LastIndexByte(bytes.TrimSuffix(b, []byte("\n")), '\n') + 1
	var s trailer
	sum := blake3.Sum256(b[:end])
	if json.Unmarshal(b[end:], &s) != nil || s.BLAKE3 != hex.EncodeToString(sum[:]) {
		return nil, errCorrupt
	}

	dec := json.NewDecoder(bytes.NewReader(b[:end]))
	for dec.More() {
		var v T
		if err := dec.Decode(&v); err != nil {
			return nil, err
		}
		values = append(values, v)
	}
	return values, nil
}

// shardedPath places a file in one of 256 subfolders, chosen by the first two hex digits of its
// name.
func shardedPath(folder, name string) string { return folder + "/" + name[:2] + "/" + name + suffix }

// isSharded reports whether a name lies directly in a subfolder of shardedPath.
func isSharded(name string) bool {
	parts := strings.Split(name, "/")
	return len(parts) == 3 && len(parts[1]) == 2 && parts[2] != ""
}

func blockFile(h object.Hash) string { return shardedPath(blocksFolder, h.String()) }

func listFile(m object.ManifestID, page int) string {
	return shardedPath(listsFolder, fmt.Sprintf("%s-%d", m, page))
}

func rowsFile(name string) string { return shardedPath(rowsFolder, name) }

// backupFile returns the name of a backup's index. Names sort by number.
func backupFile(number int) string { return fmt.Sprintf("%s/%08d%s", backupsFolder, number, suffix) }

func hiddenBackupFile(number int) string {
	return strings.TrimSuffix(backupFile(number), suffix) + hiddenSuffix
}

// backupNumber returns the number in the name of an index, or 0 for any other file.
func backupNumber(file string) int {
	digits, _, _ := strings.Cut(path.Base(file), ".")
	n, err := strconv.Atoi(digits)
	if err != nil || file != backupFile(n) && file != hiddenBackupFile(n) {
		return 0
	}
	return n
}

// nameOfRows returns the name of the file that holds the given rows. The file name is a hash of
// only the rows' names and heads (metadata without the body), since rows with the same name and
// head are identical. A listing is therefore enough to tell whether an existing file can be reused.
func nameOfRows(rows []adminapi.Row) string { return hex.EncodeToString(hashRows(rows...)) }

func hashRows(rows ...adminapi.Row) []byte {
	var input []byte
	for _, r := range rows {
		parts := [][]byte{{r.Table}, r.Bucket[:], r.Key, r.Sub, r.Head}
		if r.Version != nil {
			parts = append(parts, r.Version)
		}
		for _, part := range parts {
			input = binary.LittleEndian.AppendUint64(input, uint64(len(part)))
			input = append(input, part...)
		}
	}

	sum := blake3.Sum256(input)
	return sum[:]
}
