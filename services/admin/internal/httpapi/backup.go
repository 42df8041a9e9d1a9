package httpapi

import (
	"slices"
	"strconv"
	"time"

	"hangar.example/hangar.git/services/admin/internal/backups"
	"hangar.example/hangar.git/services/admin/internal/openapi"
	"hangar.example/hangar.git/services/admin/internal/wire"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/object"
)

// backupStatusOperations record and show the outcome of backups.
func backupStatusOperations() []operation {
	poll := unaudited(write("PollBackups", tagBackup, "Reports the backup destinations of a process, and returns the backups that it must begin. An extension.", pollBackups))
	poll.skipsSurvey = true

	return []operation{
		write("RecordBackup", tagBackup, "Updates the record of a backup destination; hangar backup calls it during and after each run. An extension.",
			func(c call, in adminv2.BackupReport) (nothing, error) {
				defer c.s.ops.Problems.RefreshBackups(c.ctx)
				return nothing{}, c.s.ops.Backups.Record(c.ctx, in)
			}),
		read("GetBackupStatus", tagBackup, "The record of each backup destination, the latest backup, and the latest complete one. An extension.",
			func(c call) (adminv2.BackupStatus, error) { return c.s.ops.Backups.Status(c.ctx) }),
		write("StartBackup", tagBackup, "Requests a backup to a configured destination. GetBackupStatus shows the job in the destination's plan. An extension.",
			func(c call, in adminv2.BackupRequest) (adminv2.BackupJob, error) {
				return c.s.ops.Backups.Start(c.ctx, in)
			}),
		write("DeclareBackupDestination", tagBackup, "Declares that a destination of hangar backup gets regular backups, so that it can become overdue. An extension.",
			func(c call, in adminv2.BackupDeclaration) (nothing, error) {
				defer c.s.ops.Problems.RefreshBackups(c.ctx)
				return nothing{}, c.s.ops.Backups.Declare(c.ctx, in)
			}),
		poll,
		write("PromoteStore", tagBackup, "Ends the standby of a restored store, or of restored buckets, which then replace their originals. An extension.", promoteStore),
		read("GetBackupSchedule", tagBackup, "When the next backup to HANGAR_BACKUP_TO is due, and which process runs it. An extension.",
			func(c call) (adminv2.BackupSchedule, error) { return c.s.ops.Backups.Schedule(c.ctx) }),
		write("UpdateBackupSchedule", tagBackup, "Replaces the backup schedule by compare-and-set; processes with HANGAR_BACKUP_TO call it. An extension.",
			func(c call, in adminv2.BackupSchedule) (adminv2.BackupSchedule, error) {
				return c.s.ops.Backups.UpdateSchedule(c.ctx, in)
			}),
	}
}

func promoteStore(c call, _ nothing) (adminv2.Promotion, error) {
	out, receipt, err := c.s.ops.Setup.Promote(c.ctx)
	return out, c.applied(receipt, err)
}

func pollBackups(c call, in adminv2.BackupPoll) ([]adminv2.BackupOrder, error) {
	orders, err := c.s.ops.Backups.Poll(c.ctx, in)
	ended := slices.ContainsFunc(in.Destinations, func(a adminv2.BackupActivity) bool { return a.Ended })
	if err == nil && (ended || !c.s.ops.Problems.HasBackupStatus()) {
		c.s.ops.Problems.RefreshBackups(c.ctx)
	}
	return wire.NonNil(orders), err
}

var afterRecord = openapi.Parameter{Name: "after", Summary: "Returns one page of the records whose keys sort after this one; begin with a hyphen."}

func exportControlRecords(c call, _ nothing) (out adminapi.ControlRecords, err error) {
	cluster := c.s.ops.View().Cluster
	out.Cluster, out.Region = cluster.ID, cluster.Region
	out.Records, err = c.s.ops.Setup.PortableRecords(c.ctx)
	if after := c.Query("after"); err == nil && after != "" {
		out.Records, out.More = backups.RecordsAfter(out.Records, after)
		if !out.More {
			out.Revocations = c.s.ops.Setup.Revocations()
			out.Restores, err = c.s.ops.Backups.Restores(c.ctx)
			out.Standby = cluster.InStandby()
			out.Copied = cluster.Standby.Copied
			out.Replaced = cluster.Replaced
			out.ConfirmedTime = new(pruningTime(c))
			out.FeatureLevel = cluster.Level
			now, certain := c.s.ops.Backups.Time()
			out.Time = now
			out.TimeInDoubt = !certain
		}
	}
	out.Records = wire.NonNil(out.Records)
	return out, err
}

// pruningTime returns the confirmed time, or the zero time, by which no backup expires. A doubtful clock
// must not prevent a backup. During a recovery, old backups may have the only copy of missing writes.
func pruningTime(c call) time.Time {
	now, err := c.s.ops.ConfirmedTime(c.ctx)
	if err == nil {
		err = c.s.ops.View().Layout.CheckNoLoss()
	}
	if err != nil {
		c.s.ops.Log.WarnContext(c.ctx, "old backups are not pruned", "error", err)
		return time.Time{}
	}
	return now.UTC()
}

func importControlRecords(c call, in adminapi.ControlRecords) (out adminapi.ImportedRecords, err error) {
	out, receipt, err := c.s.ops.Setup.AdoptRecords(c.ctx, in)
	if err = c.applied(receipt, err); err == nil {
		out.MissingKey, err = c.s.ops.Seals.MissingForRecords(in.Records)
	}
	return out, err
}

func exportRowHeads(c call, in adminapi.HeadsRequest) (out adminapi.Heads, err error) {
	if in.Versions {
		return c.s.ops.Backups.VersionHeads(c.ctx, in.After)
	}
	page, err := c.s.ops.Backups.Heads(c.ctx, backups.RowKey(in.After))
	out.Rows, out.More = []adminapi.Row{}, page.More
	for _, e := range page.Entries {
		name := in.After
		name.Key, name.Sub = []byte(e.Key), []byte(e.Sub)
		out.Rows = append(out.Rows, adminapi.Row{RowName: name, Head: e.Head})
	}
	return out, err
}

func exportRows(c call, in adminapi.RowsRequest) (out adminapi.Rows, err error) {
	if err := tooMany(len(in.Names) + len(in.Match)); err != nil {
		return out, err
	}
	if out.Matches, err = c.s.ops.Backups.MatchVersions(c.ctx, in.Match); err != nil {
		return out, err
	}

	out.Rows, err = c.s.ops.Backups.ReadRows(c.ctx, in.Names)
	out.Rows = wire.NonNil(out.Rows)
	for _, row := range out.Rows {
		if row != nil && in.HeadsOnly {
			row.Body = nil
		}
	}
	return out, err
}

func importRows(c call, in adminapi.RowsImport) (out adminapi.ImportedRows, err error) {
	if err := tooMany(len(in.Rows)); err != nil {
		return out, err
	}
	if err := c.s.ops.Backups.TrackRestore(c.ctx, in.Begin, in.Finish); err != nil {
		return out, err
	}
	if in.Begin != nil {
		if err := enterStandby(c, *in.Begin); err != nil {
			return out, err
		}
	}
	if len(in.Rows) > 0 {
		defer c.s.ops.Seals.Imported()
	}
	if out.Outcomes, err = c.s.ops.Backups.RestoreRows(c.ctx, in.Rows, in.Overwrite); err != nil || in.Notice == nil {
		return out, err
	}
	out.Unnamed = c.s.ops.Backups.Unnamed(in.Notice.Buckets)
	cluster := c.s.ops.View().Cluster
	out.Standby = cluster.InStandby() || slices.ContainsFunc(in.Notice.Buckets, cluster.BucketInStandby)
	return out, c.s.ops.Remotes.NoteRestore(c.ctx, *in.Notice)
}

func enterStandby(c call, r adminapi.Restore) error {
	earlier, err := c.s.ops.Backups.Restores(c.ctx)
	if err != nil {
		return err
	}
	return c.s.ops.Setup.EnterStandby(c.ctx, r, earlier)
}

// ownerParams are the query parameters that identify the manifest that references a block. The
// request body cannot carry them, because the body is the block's content.
var ownerParams = []openapi.Parameter{
	inBucket, ofKey,
	{Name: "version", Required: true, Summary: "The id of the object's version."},
	{Name: "manifest", Required: true, Summary: "The id of the manifest that references the block."},
	{Name: "part", Type: "integer", Summary: "The part number, for a multipart object."},
}

func blockOwner(o adminapi.BlockOwner) (out blockapi.Owner, err error) {
	out.Bucket, out.Key, out.Part = o.Bucket, o.Key, o.Part
	if out.Version, err = object.ParseVersionID(o.Version); err != nil {
		return out, invalid(err.Error())
	}
	manifest, err := object.ParseVersionID(o.Manifest) // manifest ids have the same format as version ids
	if err != nil {
		return out, invalid(err.Error())
	}
	out.Manifest = object.ManifestID(manifest)
	if !object.ValidKey(o.Key) || o.Part < 0 {
		return out, invalid("an object key and a part number are required")
	}
	return out, nil
}

func exportBlock(c call) (openapi.Octets, error) {
	h, err := object.ParseHash(c.Query("hash"))
	if err != nil {
		return nil, invalid(err.Error())
	}
	return c.s.ops.Backups.ReadBlock(c.ctx, h)
}

func importBlock(c call, plain openapi.Octets) (nothing, error) {
	part, err := strconv.ParseInt("0"+c.Query("part"), 10, 32)
	if err != nil {
		return nothing{}, invalid("part has to be a number")
	}

	bucket, err := parseBucket(c.Query("bucketId"))
	if err != nil {
		return nothing{}, err
	}

	owner, err := blockOwner(adminapi.BlockOwner{
		Bucket: bucket, Key: c.Query("key"), Version: c.Query("version"), Manifest: c.Query("manifest"), Part: int32(part),
	})
	if err != nil {
		return nothing{}, err
	}
	return nothing{}, c.s.ops.Backups.RestoreBlocks(c.ctx, backups.Block{Owner: owner, Plain: plain})
}

func importBlocks(c call, in adminapi.BlocksImport) (nothing, error) {
	if err := tooMany(len(in.Blocks)); err != nil {
		return nothing{}, err
	}

	blocks := make([]backups.Block, len(in.Blocks))
	for i, b := range in.Blocks {
		owner, err := blockOwner(b.Owner)
		if err != nil {
			return nothing{}, err
		}
		blocks[i] = backups.Block{Owner: owner, Plain: b.Data}
	}
	return nothing{}, c.s.ops.Backups.RestoreBlocks(c.ctx, blocks...)
}

func referenceBlocks(c call, in adminapi.BlocksReference) (out adminapi.ReferencedBlocks, err error) {
	if err := tooMany(len(in.Hashes)); err != nil {
		return out, err
	}
	owner, err := blockOwner(in.Owner)
	if err != nil {
		return out, err
	}
	out.Complete, out.Missing, err = c.s.ops.Backups.ReferenceBlocks(c.ctx, owner, in.Hashes, in.Read)
	return out, err
}
