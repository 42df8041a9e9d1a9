package wire

import (
	"hangar.example/hangar.git/services/admin/internal/inspect"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/rows/record"
)

// DescribeVersions converts a page of object versions to its API form.
func DescribeVersions(all []record.ObjectHead, more bool) adminv2.Versions {
	out := adminv2.Versions{Versions: make([]adminv2.VersionItem, len(all)), More: more}
	for i := range all {
		h := &all[i]
		v := &out.Versions[i]
		*v = adminv2.VersionItem{VersionID: h.Name().String(), Modified: h.Modified, DeleteMarker: h.Marker, Size: h.Size, LegalHold: h.Hold == record.Held}
		if !h.Marker {
			v.ETag = inspect.ETag(*h)
		}
		if h.Retention.Mode != record.Unlocked {
			v.RetainedUntil = &h.Retention.Until
		}
	}
	return out
}
