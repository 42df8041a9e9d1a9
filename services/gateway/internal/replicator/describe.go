package replicator

import (
	"mime"
	"net/http"
	"strings"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/wire/remote"
)

// defaultType is the Content-Type that gateways report for an object without one. The default is
// sent explicitly, because other stores would use a different default or guess the type.
const defaultType = "binary/octet-stream"

// toRemoteObject converts a local version to the headers and attributes of an upload to the target.
// The parameter `class` is the storage class of the replication rule.
func (s *session) toRemoteObject(o *objects.Original, class string) *remote.Object {
	m, h := &o.Metadata, http.Header{}
	for name, value := range map[string]string{
		"Content-Type": m.ContentType, "Cache-Control": m.CacheControl, "Content-Disposition": m.ContentDisposition,
		"Content-Encoding": m.ContentEncoding, "Content-Language": m.ContentLanguage, "Expires": m.Expires,
		"X-Amz-Website-Redirect-Location": m.WebsiteRedirect, "X-Amz-Storage-Class": class,
	} {
		if value != "" {
			h.Set(name, value)
		}
	}

	for name, value := range m.User {
		if encoded := mime.BEncoding.Encode("UTF-8", value); encoded != value {
			value = strings.ReplaceAll(encoded, "?b?", "?B?") // as S3 writes it
		}
		h.Set("X-Amz-Meta-"+name, value)
	}

	if m.ContentType == "" && !s.target.IsHangar() {
		h.Set("Content-Type", defaultType)
	}
	d := &remote.Object{Key: o.Key, Header: h, Tags: tagsOf(o), Lock: missingLock(o, remote.Lock{})}

	// A Hangar target computes the CRC64NVME of every object anyway.
	if sum := o.Checksum; len(sum.Value) > 0 && (sum.Algorithm != objects.CRC64NVME || !s.target.IsHangar()) {
		d.Sum = remote.Checksum{Algorithm: string(sum.Algorithm), Value: sum.Value, Composite: sum.Composite}
	}
	if s.mode == replication.Replicas {
		d.Replica = replicaOf(o)
	} else {
		d.OnTop = true
		h.Set("X-Amz-Meta-"+markName, s.markFor(&o.Info))
	}
	return d
}

// listed converts a local version to the type used in the target's listings.
func listed(o *objects.Info) *remote.Version {
	return &remote.Version{Key: o.Key, ID: o.VersionID, Marker: o.DeleteMarker, Size: o.Size, ETag: o.ETag, Modified: o.Modified}
}

// locked reports whether a version has an active retention or legal hold.
func locked(o *objects.Original) bool { return missingLock(o, remote.Lock{}) != remote.Lock{} }

func tagsOf(o *objects.Original) map[string]string {
	tags := make(map[string]string, len(o.Tags))
	for _, t := range o.Tags {
		tags[t.Key] = t.Value
	}
	return tags
}

// missingLock returns the Object Lock settings that must be added to the current lock of a copy, so
// that the copy matches its original. A retention at the target is never shortened or weakened.
func missingLock(o *objects.Original, have remote.Lock) (missing remote.Lock) {
	if r := o.Retention; r.Mode != objects.Unlocked && time.Now().Before(r.Until) {
		mode := remote.Governance
		if r.Mode == objects.Compliance || have.Mode == remote.Compliance && time.Now().Before(have.Until) {
			mode = remote.Compliance
		}
		if have.Until.Unix() < r.Until.Unix() {
			missing.Mode, missing.Until = mode, r.Until
		} else if have.Mode != mode {
			missing.Mode, missing.Until = mode, have.Until
		}
	}

	switch {
	case o.Hold == objects.Held && have.Hold != remote.HoldOn:
		missing.Hold = remote.HoldOn
	case o.Hold == objects.Lifted && have.Hold == remote.HoldOn:
		missing.Hold = remote.HoldOff
	}
	return missing
}
