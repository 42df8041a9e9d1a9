package minioserver

import (
	"context"
	"slices"
	"time"

	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/standalone/internal/minio"
	"hangar.example/hangar.git/services/standalone/internal/takeover"
	"hangar.example/hangar.git/shared/runtime/telemetry"
	"hangar.example/hangar.git/shared/runtime/work"
)

// Volume is MinIO's first drive, whose folders become buckets.
type Volume struct {
	Dir string
	// TakeoverDir holds the state of a takeover.
	TakeoverDir string
}

// Buckets lists the folders of the volume that become empty buckets. The folders of MinIO's
// buckets are excluded, because the takeover imports them.
func (v Volume) Buckets() (buckets []string, notice string, err error) {
	taken, err := takeover.Buckets(v.TakeoverDir)
	if err != nil {
		return nil, "", err
	}
	buckets, notice, err = minio.Buckets(v.Dir)
	return slices.DeleteFunc(buckets, func(name string) bool { return slices.Contains(taken, name) }), notice, err
}

// Watch creates a bucket for each folder that appears while the server runs, as init
// containers expect of MinIO. Reading a cached folder does not wake its disk.
func (v Volume) Watch(ctx context.Context, t *telemetry.Instance, adm *admin.Service, root Root) error {
	var seen []string // the volume's folders at the last successful check
	return t.Jobs.Repeat(ctx, "bucket-folders", work.Schedule{Period: time.Second, Retry: time.Minute}, func(ctx context.Context) error {
		folders, _, err := minio.Buckets(v.Dir)
		if err == nil && slices.Equal(folders, seen) {
			return nil
		}

		buckets, _, err := v.Buckets()
		if err == nil && slices.ContainsFunc(buckets, func(name string) bool { return !slices.Contains(root.Buckets, name) }) {
			_, err = adm.Own(ctx, admin.Owner{ID: root.ID, Secret: root.Secret, Buckets: buckets, Settings: root.Settings})
		}
		if err == nil {
			seen = folders
		} else if ctx.Err() == nil {
			t.Logger.WarnContext(ctx, "cannot create buckets for new directories", "error", err)
		}
		return err
	})
}
