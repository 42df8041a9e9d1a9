package replicator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"mime"
	"slices"
	"strconv"
	"strings"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/wire/remote"
)

// countFetch counts a version that was fetched from the target. A failed fetch is wrapped in an
// aheadError, because the target then still has newer data.
func (j *job) countFetch(err error) error {
	if err != nil {
		return aheadError{fmt.Errorf("fetching it from the target failed: %w", err)}
	}
	j.fetched++
	return nil
}

// fetch copies a version from the target into the local bucket, with its original id and
// modification time. In an unversioned bucket the write is conditional: the current local object
// must equal the last argument, or be absent if that argument is nil.
func (j *job) fetch(ctx context.Context, atTarget *remote.Head, from provenance, replaces *objects.Original) error {
	in := objects.PutInput{Location: objects.Location{Bucket: j.route.Bucket, Key: j.key}, Modified: from.modified}
	local := j.source
	id, known := record.ParseVersionName(from.id)
	switch {
	case !objects.StorableTime(from.modified), !objects.StorableSerial(max(id.Serial, from.order)):
		return errors.New("the target reports a time before 1970 or after 2099")
	case j.versions && !j.enabled:
		return errors.New("versioning is suspended: enable it, so that the bucket can keep both versions")
	case j.versions && known:
		// ByArrival stays unset, or a rewind to a time before the fetch would drop every fetched version.
		in.Replica = &objects.Replica{ID: id, Modified: from.modified, Order: from.order, ETag: atTarget.ETag, Imported: !j.mutual()}
		local = j.store.Session(objects.Caller{Scope: quorumScope, Origin: j.snapshot().Target})
	case j.versions:
	case replaces == nil:
		in.If.IfNoneMatchAny = true
	default:
		in.If = objects.WriteConditions{IfMatch: replaces.ETag, Modified: replaces.Modified}
	}

	if atTarget.Marker {
		if in.Replica == nil {
			return fmt.Errorf("%.64q is not a version id that Hangar can store", from.id)
		}
		_, err := local.DeleteReplica(ctx, in.Location, *in.Replica, true)
		return err
	}

	tags, err := j.target.Tags(ctx, j.key, atTarget.ID)
	if err != nil {
		return err
	}

	in.Metadata = j.metadataOf(atTarget, from)
	in.Tags = tagList(tags)
	if r := stricter(atTarget.Lock, objects.Retention{}); r != nil {
		in.Retention = *r
	}
	if atTarget.Lock.Hold == remote.HoldOn {
		in.Hold = objects.Held
	}
	if _, count, multipart := strings.Cut(atTarget.ETag, "-"); multipart {
		return j.fetchParts(ctx, local, atTarget, count, &in)
	}

	content, err := j.download(ctx, atTarget, 0)
	if err != nil {
		return err
	}
	defer content.Close()

	in.Body = verifiedBody{objects.NewBody(content, atTarget.Size), md5Of(atTarget)}
	_, err = local.Put(ctx, in)
	return err
}

// download reads one part of a version from the target, or the whole version if the part number is
// 0. The read fails if the ETag has changed.
func (j *job) download(ctx context.Context, atTarget *remote.Head, part int) (*remote.Download, error) {
	return j.target.Get(ctx, remote.Selection{Key: j.key, VersionID: atTarget.ID, ETag: atTarget.ETag, Span: remote.Span{Part: part}})
}

// fetchParts copies a multipart object from the target with the same parts, so that the ETag stays
// the same.
func (j *job) fetchParts(ctx context.Context, local objects.Store, atTarget *remote.Head, count string, in *objects.PutInput) (err error) {
	parts, err := strconv.Atoi(count)
	if err != nil || parts < 1 || parts > remote.MaxParts {
		return fmt.Errorf("the ETag %.64q has no number of parts", atTarget.ETag)
	}

	upload, err := local.CreateUpload(ctx, objects.CreateUploadInput{Location: in.Location, Metadata: in.Metadata, Attributes: in.Attributes, Replica: in.Replica})
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			clean, done := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
			defer done()
			err = errors.Join(err, local.AbortUpload(clean, in.Location, upload))
		}
	}()

	complete := objects.CompleteInput{Location: in.Location, Upload: upload, If: in.If, Size: atTarget.Size, Modified: in.Modified, Replica: in.Replica}
	var sums [][]byte
	for n := 1; n <= parts; n++ {
		content, err := j.download(ctx, atTarget, n)
		if err != nil {
			return err
		}
		part, err := local.UploadPart(ctx, objects.PartInput{Location: in.Location, Upload: upload, Number: n, Body: objects.NewBody(content, content.Size)})
		content.Close()
		if err != nil {
			return err
		}
		complete.Parts, sums = append(complete.Parts, objects.CompletePart{Number: n, ETag: part.ETag}), append(sums, remote.MD5Of(part.ETag))
	}

	if want := md5Of(atTarget); want != "" && remote.MultipartETag(sums) != want {
		return errDamaged
	}
	_, err = local.CompleteUpload(ctx, complete)
	return err
}

var errDamaged = errors.New("the content does not match its ETag")

// md5Of returns a version's ETag if it is derived from the MD5 of the content, and "" otherwise. In
// stores other than Hangar, the ETags of encrypted objects are not MD5s.
func md5Of(atTarget *remote.Head) string {
	if !remote.IsMD5(atTarget.ETag) || atTarget.Encrypted() && !atTarget.FromHangar() {
		return ""
	}
	return atTarget.ETag
}

// verifiedBody is a Body that returns errDamaged instead of EOF if the content does not match the
// expected MD5. An empty expected MD5 disables the check.
type verifiedBody struct {
	objects.Body
	md5 string
}

func (c verifiedBody) Read(p []byte) (int, error) {
	n, err := c.Body.Read(p)
	if errors.Is(err, io.EOF) && c.md5 != "" && fmt.Sprintf("%x", c.MD5()) != c.md5 {
		return n, errDamaged
	}
	return n, err
}

// metadataOf extracts an object's metadata from the headers of its copy at the target. metadataOf
// is the inverse of toRemoteObject.
func (j *job) metadataOf(atTarget *remote.Head, from provenance) objects.Metadata {
	h := atTarget.Header
	m := objects.Metadata{
		ContentType: h.Get("Content-Type"), CacheControl: h.Get("Cache-Control"), ContentDisposition: h.Get("Content-Disposition"),
		ContentEncoding: h.Get("Content-Encoding"), ContentLanguage: h.Get("Content-Language"), Expires: h.Get("Expires"),
		WebsiteRedirect: h.Get("X-Amz-Website-Redirect-Location"), User: map[string]string{},
	}

	for name, value := range atTarget.Metadata {
		if decoded, err := new(mime.WordDecoder).DecodeHeader(value); err == nil {
			value = decoded
		}
		if name != markName || j.mode == replication.Replicas {
			m.User[name] = value
		}
	}

	// Stores report a default Content-Type for an object without one. The digest in the copy's
	// hangar-version metadata reveals whether the original had no Content-Type.
	untyped := objects.Info{Location: objects.Location{VersionID: record.NullVersion}, Modified: from.modified, ETag: atTarget.ETag, Metadata: m}
	untyped.Metadata.ContentType = ""
	if markOf(&untyped) == markIn(atTarget).version {
		return untyped.Metadata
	}
	return m
}

// fetchAttributes applies the tags and locks of the copy at the target to the local version. A
// retention is never weakened.
func (j *job) fetchAttributes(ctx context.Context, o *objects.Original, tags map[string]string, lock remote.Lock) error {
	to := objects.Alteration{Retention: stricter(lock, o.Retention)}
	if !maps.Equal(tags, tagsOf(o)) {
		to.Tags = new(tagList(tags))
	}
	if lock.Hold == remote.HoldOn && o.Hold != objects.Held {
		to.Hold = new(objects.Held)
	} else if lock.Hold == remote.HoldOff && o.Hold == objects.Held {
		to.Hold = new(objects.Lifted)
	}
	_, err := j.source.Alter(ctx, o.Location, to)
	return err
}

func tagList(tags map[string]string) (list []objects.Tag) {
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		list = append(list, objects.Tag{Key: key, Value: tags[key]})
	}
	return list
}

// stricter returns a retention that is at least as strict as both the copy's lock and the local
// retention. The result is nil if the local retention is already strict enough.
func stricter(lock remote.Lock, have objects.Retention) *objects.Retention {
	mode := map[string]record.LockMode{remote.Governance: objects.Governance, remote.Compliance: objects.Compliance}[lock.Mode]
	if mode == objects.Unlocked || lock.Until.Before(time.Now()) || mode <= have.Mode && lock.Until.Unix() <= have.Until.Unix() {
		return nil
	}
	if have.Until.Before(time.Now()) {
		return &objects.Retention{Mode: mode, Until: lock.Until}
	}
	return &objects.Retention{Mode: max(mode, have.Mode), Until: slices.MaxFunc([]time.Time{lock.Until, have.Until}, time.Time.Compare)}
}
