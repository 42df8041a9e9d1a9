package adminapi

import (
	"time"

	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/object"
)

// The types below are the JSON bodies of the Admin API operations that back up and restore a store,
// row by row and block by block. For compatibility, fields are only ever added.
type (
	// RowName names a row: see package metaapi.
	RowName struct {
		Table  uint8           `json:"table"`
		Bucket object.BucketID `json:"bucketId"`
		Key    []byte          `json:"key"`
		Sub    []byte          `json:"sub,omitempty"`
	}
	// Row is a metadata row in its stored form. Two rows are identical if their name, Head and
	// Version are equal. An object's row holds a single version, as if the object had no other
	// versions. In an object's row, Sub is empty for the current version, and otherwise the id of the
	// version or delete marker.
	Row struct {
		RowName
		Head []byte `json:"head"`
		Body []byte `json:"body,omitempty"`
		// Count and Bytes are the row's contribution to its bucket's counters.
		Count int64 `json:"count,omitempty"`
		Bytes int64 `json:"bytes,omitempty"`
		// Version is Head plus the version's id and serial number; absent in an unversioned bucket.
		Version []byte `json:"version,omitempty"`
		// Lost is true if the store has lost the body of the version.
		Lost bool `json:"lost,omitempty"`
		// Repair tells ImportRows that the store's copy of the version is unreadable.
		Repair bool `json:"repair,omitempty"`
		// UpdateOnly tells ImportRows that the blocks were not sent, because the cluster already had
		// the object version.
		UpdateOnly bool `json:"updateOnly,omitempty"`
	}

	// ControlRecords holds a cluster's buckets, aliases, access keys and admin tokens.
	ControlRecords struct {
		Cluster string           `json:"cluster,omitempty"`
		Region  string           `json:"region,omitempty"`
		Records []control.Record `json:"records"`
		// Revive also restores the records that were deleted in this cluster.
		Revive bool `json:"revive,omitempty"`
		// Settings applies the bucket settings from the backup to buckets that already exist.
		Settings bool `json:"settings,omitempty"`
		// More means that the export continues after the last of these records.
		More bool `json:"more,omitempty"`
		// Restores accompanies the last page of a paginated export.
		Restores *Restores `json:"restores,omitempty"`
		// Standby, Copied and Replaced accompany Restores, and are as in catalog.Cluster.
		Copied   string   `json:"copied,omitempty"`
		Standby  bool     `json:"standby,omitempty"`
		Replaced []string `json:"replaced,omitempty"`
		// ConfirmedTime also accompanies the last page. It is the time by which backups may be pruned, or
		// the zero time while the cluster's clocks are in doubt.
		ConfirmedTime *time.Time `json:"confirmedTime,omitempty"`
		// Time, on the last page, is the guarded time that dates a backup. TimeInDoubt means that the clock
		// has made a jump that nobody has confirmed.
		Time        time.Time `json:"time,omitzero"`
		TimeInDoubt bool      `json:"timeInDoubt,omitempty"`
		// FeatureLevel is the cluster's feature level, on the last page.
		FeatureLevel feature.Level `json:"featureLevel,omitempty"`
		// Revocations accompanies the last page of an export.
		Revocations Revocations `json:"revocations,omitzero"`
		// Revoke, in an import, repeats the revocations of another cluster before the records are imported.
		Revoke *Revoke `json:"revoke,omitempty"`
	}
	// Revoke holds revocations from a backup, and the backup's records of the keys that they name.
	Revoke struct {
		Revocations Revocations      `json:"revocations"`
		Keys        []control.Record `json:"keys,omitempty"`
		// AsOf is the time of the backup. After a request with Last, the cluster ignores the revocations
		// of the same origin up to that time.
		AsOf time.Time `json:"asOf"`
		Last bool      `json:"last,omitempty"`
		// DryRun changes nothing, and only reports the keys that accept a revoked secret.
		DryRun bool `json:"dryRun,omitempty"`
	}
	// Revocations lists configured access keys by id: default keys, and the keys of apply files. The
	// configuration may still hold a revoked secret for each listed key.
	Revocations struct {
		// Withdrawn has the keys that were deleted, replaced, rotated or disabled, or have expired.
		Withdrawn []string `json:"withdrawn,omitempty"`
		// Revoked is as in control.Defaults, and Secrets joins its RevokedSecrets and ReplacedSecrets.
		Revoked []string            `json:"revoked,omitempty"`
		Secrets map[string][]string `json:"secrets,omitempty"`
	}
	// Restores is a cluster's record of the restores into it.
	Restores struct {
		// Unfinished lists the restores that are running, were interrupted, or have left data behind.
		Unfinished []Restore `json:"unfinished,omitempty"`
		// From is the id of the last other cluster whose whole backup was restored.
		From string `json:"from,omitempty"`
	}
	// Restore identifies a backup by its cluster and number, and the part of it that is restored.
	Restore struct {
		Cluster string `json:"cluster"`
		Backup  int    `json:"backup"`
		// Source is the location of the backup.
		Source string `json:"source"`
		// Bucket is the id of a bucket, or empty for the whole store.
		Bucket string `json:"bucket,omitempty"`
		Prefix string `json:"prefix,omitempty"`
	}
	// ImportedRecords is the result of importing ControlRecords.
	ImportedRecords struct {
		Written int `json:"written"`
		// Deleted lists the records that were skipped because they were deleted in this cluster.
		Deleted []string `json:"deleted"`
		// Kept lists the records that exist in this cluster with different content, and were left
		// unchanged.
		Kept []KeptRecord `json:"kept,omitempty"`
		// MissingKey says which root key the cluster needs to decrypt the secrets in the records.
		MissingKey string `json:"missingKey,omitempty"`
		// Replaced names the empty buckets from the cluster's configuration that were deleted, so that
		// the backup's buckets could have their names.
		Replaced []string `json:"replaced,omitempty"`
		// Revoked has the ids of the access keys that had a secret which the backup's cluster has revoked.
		Revoked []string `json:"revoked,omitempty"`
	}
	// KeptRecord describes an existing record that differs from the backup in the listed Fields. If
	// applying the backup's settings failed, the field Why holds the error.
	KeptRecord struct {
		Key    string   `json:"key"`
		Fields []string `json:"fields"`
		Why    string   `json:"why,omitempty"`
	}

	// HeadsRequest asks for the rows of one table and bucket in key order. The listing starts behind
	// the row that the field After names.
	HeadsRequest struct {
		After RowName `json:"after"`
		// Versions lists all versions and delete markers of objects, newest first. In a listing of
		// versions, the field After must be Heads.Next from the previous response.
		Versions bool `json:"versions,omitempty"`
	}
	// Heads is a page of rows without their bodies and counters.
	Heads struct {
		Rows []Row `json:"rows"`
		More bool  `json:"more"`
		// Next is the cursor for the next page. Every response to a listing of versions sets Next.
		Next *RowName `json:"next,omitempty"`
	}

	// RowsRequest asks for rows by name.
	RowsRequest struct {
		Names []RowName `json:"names"`
		// HeadsOnly omits the bodies of the rows.
		HeadsOnly bool `json:"headsOnly,omitempty"`
		// Match is an alternative to Names: it asks for the cluster's copies of the given object
		// versions from a backup. The rows in Match need no bodies.
		Match []Row `json:"match,omitempty"`
	}
	// Rows is the response to a RowsRequest. The response covers as many of the requested rows as
	// fit, in request order.
	Rows struct {
		// Rows has null for each row that does not exist.
		Rows []*Row `json:"rows"`
		// Matches holds the results for the first rows of RowsRequest.Match.
		Matches []VersionMatch `json:"matches,omitempty"`
	}
	// VersionMatch describes the store's copy of a version in a backup.
	VersionMatch struct {
		// Row is the cluster's copy of the object version, if the cluster has a copy. Undecryptable is
		// true if the encryption key of that copy is missing.
		Row           *Row `json:"row,omitempty"`
		Undecryptable bool `json:"undecryptable,omitempty"`
		// Obstacle is set if ImportRows without Overwrite would not write the version, and holds the
		// outcome that ImportRows would report.
		Obstacle Outcome `json:"obstacle,omitempty"`
		// MissingKey says which root key the cluster needs to decrypt the backup's copy.
		MissingKey string `json:"missingKey,omitempty"`
		// Expiring is true if the bucket's lifecycle rules are about to delete the version.
		Expiring bool `json:"expiring,omitempty"`
		// Deleting is true if the version was deleted, and its content may be about to be removed.
		Deleting bool `json:"deleting,omitempty"`
	}

	// RowsImport is the request to write rows of a backup.
	RowsImport struct {
		Rows []Row `json:"rows"`
		// Overwrite replaces existing rows that have different content.
		Overwrite bool `json:"overwrite,omitempty"`
		// Notice is sent before the first row of a restore, and after the last.
		Notice *RestoreNotice `json:"notice,omitempty"`
		// Begin adds a restore to Restores.Unfinished. Finish removes it, and the restores of parts of
		// the same data.
		Begin  *Restore `json:"begin,omitempty"`
		Finish *Restore `json:"finish,omitempty"`
	}
	// RestoreNotice requests a comparison of the restored buckets with their replication targets. The
	// notice at the end of a restore also starts the encryption of restored plaintext objects.
	RestoreNotice struct {
		Buckets []object.BucketID `json:"bucketIds"`
		// BackupBegan is the time of the backup.
		BackupBegan time.Time `json:"backupBegan"`
		Ended       bool      `json:"ended,omitempty"`
	}
	// ImportedRows holds the outcome for each row of a RowsImport.
	ImportedRows struct {
		Outcomes []Outcome `json:"outcomes"`
		// Unnamed lists the buckets of a RestoreNotice that have no global or local alias.
		Unnamed []object.BucketID `json:"unnamed,omitempty"`
		// Standby means that the store, or a bucket of the notice, is in standby.
		Standby bool `json:"standby,omitempty"`
	}

	// BlocksReference asks to add a manifest's reference to blocks that the cluster may still have.
	BlocksReference struct {
		Owner  BlockOwner    `json:"owner"`
		Hashes []object.Hash `json:"hashes"`
		// Read asks the cluster to read each block as well, because an existing block may be corrupt.
		Read bool `json:"read,omitempty"`
	}
	// ReferencedBlocks reports whether the store has all blocks of a BlocksReference.
	ReferencedBlocks struct {
		Complete bool `json:"complete"`
		// Missing lists the blocks that cannot be read. The list is filled only if BlocksReference.Read
		// was set.
		Missing []object.Hash `json:"missing,omitempty"`
	}
	// BlocksImport holds the blocks of small objects, which share the store's syncs.
	BlocksImport struct {
		Blocks []OwnedBlock `json:"blocks"`
	}
	// OwnedBlock is the content of a block, and the manifest that references it.
	OwnedBlock struct {
		Owner BlockOwner `json:"owner"`
		Data  []byte     `json:"data"`
	}
	// BlockOwner identifies the manifest that references a block: see package blockapi. Version and
	// Manifest are hexadecimal.
	BlockOwner struct {
		Bucket   object.BucketID `json:"bucketId"`
		Key      string          `json:"key"`
		Version  string          `json:"version"`
		Manifest string          `json:"manifest"`
		Part     int32           `json:"part"`
	}
)

// Outcome is the result of importing one row.
type Outcome string

// The outcomes.
const (
	// RowWritten means that the row was written.
	RowWritten Outcome = "written"
	// RowThere means that an identical row already existed.
	RowThere Outcome = "there"
	// RowKept means that a different row existed and was left unchanged.
	RowKept Outcome = "kept"
	// RowUnversioned means that the row is a noncurrent version or a delete marker, and the bucket is
	// unversioned.
	RowUnversioned Outcome = "unversioned"
)
