package objects

import (
	"cmp"
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// reader finds versions and opens their content.
type reader struct {
	*storage
	sealer    *sealer
	describer *describer
	checker   *checker
	streamer  *streamer
}

// find reads an object, or the version of it that at names. With an error about a delete
// marker the head is that.
func (s *reader) find(ctx context.Context, at Location) (found, error) {
	return s.findBy(ctx, at, s.versions, (*record.Object).Body)
}

// findSummary is like find, but fetches neither inline content nor lists of blocks and parts.
func (s *reader) findSummary(ctx context.Context, at Location) (found, error) {
	return s.findBy(ctx, at, s.summaries(), (*record.Object).Summary)
}

// decodeBody reads the content of an object's row, or a part of that.
type decodeBody func(*record.Object) (record.ObjectBody, error)

// findBy implements find and findSummary.
func (s *reader) findBy(ctx context.Context, at Location, store versions.Store, decode decodeBody) (f found, err error) {
	if err := checkKey(at.Key); err != nil {
		return f, err
	}
	var v *versions.Found
	if at.VersionID == "" || at.VersionID == record.NullVersion && s.versioning(at.Bucket) == Unversioned {
		v, err = store.Latest(ctx, at.object())
	} else if name, ok := record.ParseVersionName(at.VersionID); ok {
		v, err = store.Version(ctx, at.object(), name)
	} else {
		err = invalidVersion(at.VersionID)
	}
	if errors.Is(err, versions.ErrNoSuchVersion) {
		return f, cmp.Or(s.checker.authorize(ctx, at, nil), noSuchVersion(at))
	}
	if err != nil {
		return f, err
	}
	if v == nil {
		return f, cmp.Or(s.checker.authorize(ctx, at, nil), noSuchKey(at.Key))
	}
	if err := s.checker.authorize(ctx, at, &v.ObjectHead); err != nil {
		return f, err
	}
	f = found{row: v.Row, head: v.ObjectHead, latest: v.Latest, storedTags: v.Tags}
	// Policies judge by tags: a version whose tags do not open is no version without tags.
	if _, err := s.sealer.openTags(at.Bucket, v.Tags); err != nil {
		return found{}, err
	}
	switch {
	case !v.Marker:
		f.body, err = decode(&record.Object{ObjectHead: v.ObjectHead, Content: v.Content})
	case at.VersionID == "":
		err = noSuchKey(at.Key)
	default:
		err = deleteMarker(at)
	}
	return f, err
}

// Head implements Store.
func (s *reader) Head(ctx context.Context, at Location) (Info, error) {
	f, err := s.findSummary(ctx, at)
	return s.describer.info(at, f), err
}

// Get implements Store. With ErrNotModified, a failed condition or a delete marker the
// Info is filled in all the same: the answer tells of it.
func (s *reader) Get(ctx context.Context, in GetInput) (Info, io.ReadCloser, error) {
	return s.get(ctx, in, func(info *Info, body record.ObjectBody) error {
		if in.If != (ReadConditions{}) { // the guarded clock takes a process-wide lock
			if err := in.If.check(*info, s.now()); err != nil {
				return err
			}
		}
		if in.AllParts && info.PartCount > 0 {
			for _, p := range body.Parts {
				info.Parts = append(info.Parts, describePart(info, p))
			}
		}
		if in.BeforeBlocks != nil && !in.HeadOnly && body.Kind != record.Inline {
			in.BeforeBlocks()
		}
		return locate(info, body, in.Range, in.PartNumber)
	})
}

// get reads an object's row, and calls choose to check the preconditions and select a byte range.
// Unless in.HeadOnly is set, get returns a reader for that range.
func (s *reader) get(ctx context.Context, in GetInput, choose func(*Info, record.ObjectBody) error) (Info, io.ReadCloser, error) {
	at, find := in.Location, s.find
	if in.HeadOnly && !in.AllParts && in.PartNumber == 0 {
		find = s.findSummary
	} else if in.Range != nil && !in.AllParts && in.PartNumber == 0 {
		find = func(ctx context.Context, at Location) (found, error) {
			return s.findBy(ctx, at, s.versions, func(o *record.Object) (record.ObjectBody, error) {
				first, last := in.Range.within(o.Size)
				return record.DecodeObjectRange(o.ObjectHead, o.Content, first, last)
			})
		}
	}
	// An object that is replaced between the reading of its row and of its
	// first block may be gone already: then the new one is read.
	const attempts = 3
	for attempt := 1; ; attempt++ {
		f, err := find(ctx, at)
		if err == nil {
			err = s.sealer.unlock(at, &f, in.Secret)
		}
		info := s.describer.info(at, f)
		if err != nil {
			return info, nil, err
		}
		if err := choose(&info, f.body); err != nil || in.HeadOnly {
			return info, nil, err
		}
		f.ownMemory = in.OwnMemory
		r, err := s.streamer.open(ctx, at, &f, info.Offset, info.Length)
		if err == nil {
			return info, r, nil
		}
		if !fault.Is(err, fault.NotFound) {
			return Info{}, nil, err
		}
		again, rowErr := s.rows.Get(ctx, record.ObjectKey(at.Bucket, at.Key))
		if rowErr != nil {
			return Info{}, nil, rowErr
		}
		if again.Tag == f.row.Tag || attempt == attempts {
			return Info{}, nil, fault.Wrap(fault.Corrupt, err, "content of %q is missing", at.Key)
		}
	}
}

// locate works out which bytes a range or part number asks for.
func locate(info *Info, body record.ObjectBody, rng *Range, part int) error {
	if part != 0 {
		return locatePart(info, body, part)
	}
	if rng == nil || info.Size == 0 && rng.First < 0 && rng.Last > 0 {
		return nil // the last bytes of nothing are all there is
	}
	first, last := rng.within(info.Size)
	if first > last {
		return fault.Wrap(fault.Invalid, &Refusal{Err: ErrInvalidRange, Size: info.Size},
			"the range lies outside of the object, which has %d bytes", info.Size)
	}
	info.Offset, info.Length = first, last-first+1
	return nil
}

// within returns the first and the last byte of the range in an object. If the range lies outside,
// first exceeds last.
func (r *Range) within(size int64) (first, last int64) {
	switch {
	case r.First < 0 && r.Last <= 0:
		return size, size - 1
	case r.First < 0: // the last bytes
		return max(0, size-r.Last), size - 1
	case r.Last < 0 || r.Last >= size:
		return r.First, size - 1
	}
	return r.First, r.Last
}

func locatePart(info *Info, body record.ObjectBody, number int) error {
	if info.PartCount == 0 {
		if number != 1 {
			return noSuchPart(number, 1)
		}
		info.Part = &PartInfo{
			Number: 1, Size: info.Size, ETag: info.ETag, Modified: info.Modified, Checksum: info.Checksum,
		}
		return nil
	}
	offset := int64(0)
	for _, p := range body.Parts {
		if p.Number == number {
			info.Offset, info.Length = offset, p.Manifest.Size
			info.Part = new(describePart(info, p))
			return nil
		}
		offset += p.Manifest.Size
	}
	return noSuchPart(number, info.PartCount)
}

func noSuchPart(number, count int) error {
	return fault.Wrap(fault.Invalid, &Refusal{Err: ErrInvalidPartNum, Part: number, Parts: count}, "no part %d of %d", number, count)
}

// describePart is what is known of a part of an object.
func describePart(of *Info, p record.PartRef) PartInfo {
	return PartInfo{
		Number: p.Number, Size: p.Manifest.Size, ETag: etag(p.MD5, 0), Modified: of.Modified,
		Checksum: Checksum{Algorithm: of.Checksum.Algorithm, Value: p.Checksum},
	}
}

// check evaluates the conditions of a read.
func (c ReadConditions) check(info Info, now time.Time) error {
	condition, modified := c.unfulfilled(info, now)
	switch {
	case condition == noCondition:
		return nil
	case modified:
		return unfulfilled(condition)
	}
	return fault.Wrap(fault.Precondition, ErrNotModified, "as the client knows it")
}

// checkSource is check for the source of a copy, where no condition means
// "not modified".
func (c ReadConditions) checkSource(info Info, now time.Time) error {
	if condition, _ := c.unfulfilled(info, now); condition != noCondition {
		return fault.Wrap(fault.Precondition, &Refusal{Err: ErrCondition, Condition: condition, OfSource: true}, "of the source")
	}
	return nil
}

// unfulfilled returns the first condition that does not hold, noCondition if all do, in the
// order of RFC 9110, section 13.2.2; modified says that the client knows another
// state of the object than this one. Times are compared in whole seconds, as
// headers carry them. One to come says nothing of changes since.
func (c ReadConditions) unfulfilled(info Info, now time.Time) (condition Condition, modified bool) {
	changed := info.Modified.Truncate(time.Second)
	switch {
	case c.IfMatch != "":
		if !matches(c.IfMatch, info.ETag, false) {
			return IfMatch, true
		}
	case !c.IfUnmodifiedSince.IsZero() && changed.After(c.IfUnmodifiedSince):
		return IfUnmodifiedSince, true
	}
	switch {
	case c.IfNoneMatch != "":
		if matches(c.IfNoneMatch, info.ETag, true) {
			return IfNoneMatch, false
		}
	case !c.IfModifiedSince.IsZero() && !changed.After(c.IfModifiedSince) && !c.IfModifiedSince.After(now):
		return IfModifiedSince, false
	}
	return noCondition, false
}

// matches reports whether a header's list of ETags (or *) has tag. ETags
// without quotes are taken, because clients send them. A weak one matches only
// in a weak comparison.
func matches(list, tag string, weak bool) bool {
	for item := range strings.SplitSeq(list, ",") {
		item = strings.TrimSpace(item)
		if rest, isWeak := strings.CutPrefix(item, "W/"); isWeak {
			if !weak {
				continue
			}
			item = rest
		}
		if item == "*" || bareETag(item) == tag {
			return true
		}
	}
	return false
}
