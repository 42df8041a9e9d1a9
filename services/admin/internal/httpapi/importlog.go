package httpapi

import (
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/internal/importlog"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

func openImportLog(c call, bucket, source string) (importlog.Log, error) {
	id, err := parseBucket(bucket)
	if err != nil {
		return importlog.Log{}, err
	}
	v, err := c.s.ops.Store.Sync(c.ctx, c.s.ops.Mirror)
	if err != nil {
		return importlog.Log{}, err
	}
	if v.Bucket(id) == nil {
		return importlog.Log{}, catalog.NoSuchBucket(bucket)
	}
	if err := ops.NeedRows(c.s.ops.Objects.Rows); err != nil {
		return importlog.Log{}, err
	}
	return importlog.Open(c.s.ops.Objects.Rows, v.Seals(), id, source)
}

func readImportLog(c call, in adminv2.ImportLogQuery) (adminv2.ImportLogPage, error) {
	log, err := openImportLog(c, in.BucketID, in.Source)
	if err != nil {
		return adminv2.ImportLogPage{}, err
	}
	return log.Read(c.ctx, in.After)
}

func updateImportLog(c call, in adminv2.ImportLogChange) (done adminv2.Done, _ error) {
	log, err := openImportLog(c, in.BucketID, in.Source)
	if err == nil && in.Append != nil {
		err = log.Append(c.ctx, *in.Append)
	}
	if err == nil && in.Truncate > 0 {
		err = log.Truncate(c.ctx, in.Truncate)
	}
	return done, err
}
