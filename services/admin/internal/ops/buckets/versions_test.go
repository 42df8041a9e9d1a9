package buckets

import (
	"context"
	"errors"
	"testing"
	"time"

	"hangar.example/hangar.git/services/admin/internal/fleet"
	"hangar.example/hangar.git/services/admin/internal/inspect"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// TestRestoreObjects checks that exactly the deleted objects with older versions are listed and
// restored.
func TestRestoreObjects(t *testing.T) {
	b := newBench(t)
	b.Rows = metatest.NewRows()
	bucket, _, err := b.Store.CreateBucket(t.Context(), control.NewBucket{Name: "photos"})
	if err != nil {
		t.Fatal(err)
	}

	change := func(key string, f func(*versions.Change) error) {
		t.Helper()
		if _, err := (versions.Store{Rows: b.Rows, Now: b.Now}).Update(t.Context(), versions.Location{Bucket: bucket.ID, Key: key}, f); err != nil {
			t.Fatal(err)
		}
	}

	put := func(c *versions.Change) error {
		body := record.ObjectBody{Kind: record.Inline, Data: []byte{}}
		return c.Put(record.ObjectHead{Version: object.NewVersionID(), Modified: b.time, Attributes: record.Attributes{Named: true}}, body.Append(nil, record.NoChecksum))
	}
	mark := func(c *versions.Change) error { return c.Mark(true) }
	for _, key := range []string{"there", "gone"} {
		change(key, put)
	}

	for _, key := range []string{"gone", "gone", "never", "never"} {
		change(key, mark)
	}
	objects := &inspect.Objects{Cluster: b.Cluster, Rows: b.Rows}
	found, next, err := objects.ListDeleted(t.Context(), bucket.ID, "", "")
	if err != nil || next != "" || len(found) != 1 || found[0].Key != "gone" || found[0].Versions != 2 {
		t.Errorf("got %+v, %q, %v; want only the key gone, with 2 versions", found, next, err)
	}

	restored, err := objects.Undelete(t.Context(), bucket.ID, []string{"there", "gone", "never", "other"})
	if err != nil || len(restored) != 1 || restored[0] != "gone" {
		t.Errorf("%q came back, %v", restored, err)
	}

	all, more, err := objects.ListVersions(t.Context(), bucket.ID, "gone", "")
	if err != nil || more || len(all) != 1 || all[0].Marker {
		t.Errorf("got %+v, %v, %v; want one version that is no delete marker", all, more, err)
	}
}

// unconfirmingFleet is a Fleet in which one process never confirms a change.
type unconfirmingFleet struct{ ops.Fleet }

func (unconfirmingFleet) Barrier(context.Context, catalog.Revision, fleet.Confirmed) error {
	return errors.New("no answer")
}

// TestVersioningWaitsForConditionalWrites checks that versioning is enabled only after all gateways have stopped
// writing the bucket's rows unconditionally.
func TestVersioningWaitsForConditionalWrites(t *testing.T) {
	b := newBench(t)
	if _, rev, err := b.Store.CreateCluster(t.Context(), catalog.Cluster{ID: "test", Region: "test", ReplicationFactor: 1, PartitionBits: 8}); err != nil {
		t.Fatal(err)
	} else if err := b.Mirror.WaitRevision(t.Context(), rev); err != nil {
		t.Fatal(err)
	}

	bucket, _, err := b.Store.CreateBucket(t.Context(), control.NewBucket{Name: "photos"})
	if err != nil {
		t.Fatal(err)
	}

	on, err := setting.Of("versioning", setting.Enabled)
	if err != nil {
		t.Fatal(err)
	}

	now := func() *catalog.Bucket {
		t.Helper()
		r, _, err := b.Store.Bucket(t.Context(), bucket.ID)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}

	all := b.Fleet
	b.Fleet = unconfirmingFleet{all}
	if _, err := b.Set(t.Context(), bucket.ID, []setting.Change{on}); !fault.Is(err, fault.Unavailable) {
		t.Errorf("with somebody who may write blindly: %v", err)
	}
	if r := now(); !r.Guarded || r.Versioning != setting.Unversioned {
		t.Errorf("the bucket is guarded %v, with versioning %q", r.Guarded, r.Versioning)
	}

	b.Fleet = all
	b.time = b.time.Add(time.Second)
	if _, err := b.Set(t.Context(), bucket.ID, []setting.Change{on}); err != nil || now().Versioning != setting.Enabled {
		t.Errorf("versioning is %q, %v", now().Versioning, err)
	}
}

// TestSettingsOverS3TakeEffect checks that a change of a bucket setting over S3 succeeds only after
// all processes have applied the change.
func TestSettingsOverS3TakeEffect(t *testing.T) {
	rpctest.OnFakeClock(t, func(t *testing.T) {
		b := newBench(t)
		if _, rev, err := b.Store.CreateCluster(t.Context(), catalog.Cluster{ID: "test", Region: "test", ReplicationFactor: 1, PartitionBits: 8}); err != nil {
			t.Fatal(err)
		} else if err := b.Mirror.WaitRevision(t.Context(), rev); err != nil {
			t.Fatal(err)
		}

		owner, _, err := b.Store.CreateKey(t.Context(), catalog.Key{})
		if err != nil {
			t.Fatal(err)
		}

		bucket, _, err := b.Store.CreateBucket(t.Context(), control.NewBucket{Name: "photos", Keys: map[string]catalog.Permission{owner.ID: catalog.AllPermissions}})
		if err != nil {
			t.Fatal(err)
		}

		change, err := setting.Of("cors", nil)
		if err != nil {
			t.Fatal(err)
		}

		short, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()

		all := b.Fleet
		b.Fleet = unconfirmingFleet{all}
		if err := (S3Buckets{b.Ops}).Set(short, owner.ID, bucket.ID, change); !fault.Is(err, fault.Indeterminate) {
			t.Errorf("with a process that does not confirm it: %v", err)
		}

		b.Fleet = all
		if err := (S3Buckets{b.Ops}).Set(t.Context(), owner.ID, bucket.ID, change); err != nil {
			t.Error(err)
		}
	})
}
