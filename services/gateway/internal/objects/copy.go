package objects

import (
	"cmp"
	"context"
	"crypto/md5"
	"errors"
	"hash"
	"io"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/services/gateway/internal/checksum"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/events"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// copier copies objects, and shares their blocks where it can.
type copier struct {
	*storage
	sealer    *sealer
	describer *describer
	checker   *checker
	collector *collector
	quotas    *quotas
	streamer  *streamer
	reader    *reader
	committer *committer
	putter    *putter
}

// copyAttempts is how often a copy begins anew because its source changed.
const copyAttempts = 3

// Copy implements Store. The copy's content is the same bytes in the same blocks.
func (s *copier) Copy(ctx context.Context, in CopyInput) (Info, error) {
	if err := checkNew(in.Target.Key, in.Metadata); err != nil {
		return Info{}, err
	}
	in.If.early = in.Early
	var last error
	for range copyAttempts {
		f, err := s.reader.find(ctx, in.Source)
		if err == nil {
			err = s.sealer.unlock(in.Source, &f, in.SourceSecret)
		}
		if err != nil {
			return Info{}, err
		}
		info := s.describer.info(in.Source, f)
		source := info.VersionID
		if err := in.SourceIf.checkSource(info, s.now()); err != nil {
			return Info{}, err
		}
		if info.Size > MaxPartBytes {
			return Info{}, invalid("The specified copy source is larger than the maximum allowable size for a copy source: %d", int64(MaxPartBytes))
		}
		if err := in.Early.beginTransfer(source, s.reserveID(in.Target)); err != nil {
			return Info{}, err
		}
		metadata := in.Metadata
		if !in.ReplaceMetadata {
			metadata = info.Metadata
			metadata.StorageClass, metadata.WebsiteRedirect = in.Metadata.StorageClass, in.Metadata.WebsiteRedirect
		}
		metadata.Lock, metadata.Seal, metadata.KeyName = "", "", in.Metadata.KeyName // they are made anew
		f.body.Metadata, f.head.StorageClass = record.Metadata(metadata), metadata.StorageClass
		if !in.ReplaceTags {
			in.Tags = info.Tags
		}
		// A lock is of one version.
		if f.head.Attributes, err = s.sealer.encodeAttributes(in.Target.Bucket, in.Attributes); err != nil {
			return Info{}, err
		}
		anew := s.needsReencryption(in, f)
		if !anew {
			err = s.makeWhole(ctx, in, &f)
		}
		if err == nil && anew {
			info, err = s.copyReencrypted(ctx, in, f)
		} else if err == nil && in.Source.object() == in.Target.object() && s.versioning(in.Target.Bucket) == Unversioned {
			info, err = s.rewrite(ctx, in, f)
		} else if err == nil {
			info, err = s.share(ctx, in, f)
		}
		info.SourceVersionID = source
		if errors.Is(err, errSourceChanged) || errors.Is(err, errContentGone) {
			last = err
			continue
		}
		return info, err
	}
	if errors.Is(last, errSourceChanged) {
		return Info{}, fault.Wrap(fault.Conflict, last, "%q", in.Source.Key)
	}
	return Info{}, fault.Wrap(fault.Corrupt, last, "content of %q is missing", in.Source.Key)
}

// reserveID returns the function that reserves the id of the next version at a location, or nil if that
// version gets none.
func (s *copier) reserveID(at Location) func(context.Context) (record.VersionName, error) {
	if s.versioning(at.Bucket) != Enabled {
		return nil
	}
	return func(ctx context.Context) (record.VersionName, error) {
		return s.internal.versions.Reserve(ctx, at.object())
	}
}

// makeWhole makes the copy one piece, as S3's are: with the MD5 of its content and
// a checksum of the full object, by the algorithm asked for or else the source's.
// It reads the content if these are not known.
func (s *copier) makeWhole(ctx context.Context, in CopyInput, f *found) error {
	f.knowOnlyPart()
	have, inParts := algorithms[f.head.Checksum], f.head.Parts > 0
	a := cmp.Or(in.Checksum, have)
	if a == "" && (inParts || f.body.Kind == record.Inline) {
		a = CRC64NVME // of an object that an older gateway stored
	}
	algorithm, err := a.stored()
	if err != nil {
		return err
	}
	var sum, content hash.Hash
	var into []io.Writer
	if a != have || f.head.Composite {
		sum = checksum.Algorithm(a).New()
		into = append(into, sum)
	}
	if inParts {
		content = md5.New()
		into = append(into, content)
	}
	if into == nil {
		return nil
	}
	if err := s.foreseeCopy(ctx, in, f.head.Size); err != nil {
		return err
	}
	if err := s.readThrough(ctx, in.Source, f, io.MultiWriter(into...)); err != nil {
		return err
	}
	if sum != nil {
		f.head.Checksum, f.head.Composite, f.body.Checksum = algorithm, false, sum.Sum(nil)
	}
	if content != nil {
		f.head.Parts = 0
		content.Sum(f.head.MD5[:0])
	}
	for i := range f.body.Parts {
		f.body.Parts[i].Checksum = nil // nobody is told of them any more
	}
	return nil
}

// knowOnlyPart takes what is known of the only part for what is known of the whole.
func (f *found) knowOnlyPart() {
	if f.head.Parts != 1 || len(f.body.Parts) != 1 {
		return
	}
	part := &f.body.Parts[0]
	if f.head.Composite && part.Checksum == nil {
		return
	}
	f.head.Parts, f.head.MD5 = 0, part.MD5
	if f.head.Composite {
		f.head.Composite, f.body.Checksum = false, part.Checksum
	}
	part.Checksum = nil
}

// foreseeCopy refuses a copy that would be refused now, before much is read for it.
func (s *copier) foreseeCopy(ctx context.Context, in CopyInput, size int64) error {
	key := record.ObjectKey(in.Target.Bucket, in.Target.Key)
	if !in.If.IsZero() {
		current, err := s.rows.Get(ctx, key)
		if err == nil {
			err = s.checker.authorizeRow(ctx, in.Target, current)
		}
		if err == nil {
			err = s.checker.check(in.If, in.Target.Key, current)
		}
		if err != nil {
			return err
		}
	}
	if in.Source.object() == in.Target.object() && s.versioning(in.Target.Bucket) == Unversioned {
		return nil // adds nothing
	}
	return s.quotas.foresee(ctx, key, size)
}

// readThrough writes all of an object's content to w.
func (s *copier) readThrough(ctx context.Context, at Location, f *found, w io.Writer) error {
	r, err := s.streamer.open(ctx, at, f, 0, f.head.Size)
	if err != nil {
		return contentGone(err)
	}
	defer r.Close()
	n, err := io.Copy(w, r)
	if err == nil && n != f.head.Size {
		err = fault.New(fault.Corrupt, "content of %d bytes ended after %d", f.head.Size, n)
	}
	return contentGone(err)
}

// checkNotLost fails if an object's content is known to be lost. It reads the content only if too
// few replicas have a block. Unreachable block nodes are no evidence of a loss.
func (s *copier) checkNotLost(ctx context.Context, at Location, f *found) error {
	own := sharing{s: s, from: at, to: at, version: f.head.Version, inPlace: true}
	if err := own.body(ctx, &f.body); fault.Is(err, fault.NotFound) || fault.Is(err, fault.Corrupt) {
		return s.readThrough(ctx, at, f, io.Discard)
	}
	return nil
}

// rewrite copies an object onto itself: content and version stay, so nothing
// but its row is written, if it is still the row that was read.
func (s *copier) rewrite(ctx context.Context, in CopyInput, f found) (Info, error) {
	if err := s.checkNotLost(ctx, in.Source, &f); err != nil {
		return Info{}, err
	}
	f.head.Modified = s.now()
	head, body, err := s.sealer.encodeRow(in.Target, f.cipher, f.head, f.body)
	if err != nil {
		return Info{}, err
	}
	value := objectValue(head, body)
	key := record.ObjectKey(in.Target.Bucket, in.Target.Key)
	teller := s.committer.newChangeRecorder(ctx, in.Target)
	if err := teller.Replaces(value); err != nil {
		return Info{}, err
	}
	written, err := teller.rows().Update(ctx, key, func(current metaapi.Row) (*metaapi.Value, error) {
		if err := s.checker.authorizeRow(ctx, in.Target, current); err != nil {
			return nil, err
		}
		if err := s.checker.check(in.If, in.Target.Key, current); err != nil {
			return nil, err
		}
		if current.Value == nil {
			return nil, noSuchKey(in.Target.Key)
		}
		now, err := record.DecodeObjectHead(current.Value.Head)
		if err == nil && (now.Version != f.head.Version || !in.ReplaceTags && now.Tags != f.storedTags || s.versioning(in.Target.Bucket) != Unversioned) {
			err = errSourceChanged
		}
		return value, err
	})
	if err == nil {
		err = teller.committed(ctx, written.Tag, func(late *events.Teller) error { return late.Replaces(value) })
	}
	return s.describer.fullInfo(in.Target, head, f.body), err
}

// shareTime bounds how long a copy may take to refer to its blocks. Nothing
// else keeps them meanwhile.
const shareTime = blockapi.MaxUnclaimed

// share writes a new object of the source's content. Write order: references
// to the blocks, manifest rows, the object's row.
func (s *copier) share(ctx context.Context, in CopyInput, f found) (_ Info, err error) {
	if err := s.quotas.foresee(ctx, record.ObjectKey(in.Target.Bucket, in.Target.Key), f.head.Size); err != nil {
		return Info{}, err
	}
	ctx, done := context.WithTimeout(ctx, shareTime)
	defer done()
	defer s.streams.BeginRead(f.head.Version)()
	c := sharing{s: s, from: in.Source, to: in.Target, version: object.NewVersionID()}
	defer func() {
		if err != nil && (f.head.Blocks || f.head.Manifests) {
			s.collector.hint(hint{Released: blockapi.Released{
				Bucket: in.Target.Bucket, Key: in.Target.Key, Version: c.version, Settled: true,
			}, manifests: f.head.Manifests})
		}
	}()
	if err := c.body(ctx, &f.body); err != nil {
		return Info{}, contentGone(err)
	}
	f.head.Version, f.head.Modified = c.version, s.written(in.modified)
	head, row, err := s.sealer.encodeRow(in.Target, f.cipher, f.head, f.body)
	if err != nil {
		return Info{}, err
	}
	if err := s.committer.writeObject(ctx, in.Target, &head, row, head.Size, in.If); err != nil {
		return Info{}, err
	}
	return s.describer.fullInfo(s.describer.made(in.Target, &head), head, f.body), nil
}

// sharing makes a version own blocks that another one has.
type sharing struct {
	s        *copier
	from, to Location
	version  object.VersionID
	// inPlace repeats the source's own references, which fails if a block is known to be lost.
	inPlace bool
	// visit, if not nil, is called instead of blockapi.Store.Reference.
	visit func(context.Context, blockapi.Owner, []object.Hash) error
}

// body references all blocks of the source's content, and turns b into the content of the copy.
func (c sharing) body(ctx context.Context, b *record.ObjectBody) (err error) {
	switch b.Kind {
	case record.Listed:
		owner := c.owner(b.Manifest.ID, 0)
		b.Manifest.ID = owner.Manifest
		err = c.reference(ctx, owner, b.Hashes)
	case record.Paged:
		err = c.manifest(ctx, &b.Manifest, 0)
	case record.InParts:
		const beside = 4
		parts := b.Parts
		err = eachOf(ctx, beside, len(parts), func(ctx context.Context, i int) error {
			return c.manifest(ctx, &parts[i].Manifest, parts[i].Number)
		})
	}
	return err
}

// owner is the copy's owner of the blocks of a manifest.
func (c sharing) owner(of object.ManifestID, part int) blockapi.Owner {
	if !c.inPlace {
		of = record.CopiedManifestID(c.version, of)
	}
	return blockapi.Owner{
		Bucket: c.to.Bucket, Key: c.to.Key, Version: c.version,
		Manifest: of, Part: int32(part),
	}
}

// manifest copies m, page by page, and makes it the copy.
func (c sharing) manifest(ctx context.Context, m *record.Manifest, part int) error {
	owner := c.owner(m.ID, part)
	for number := range m.Pages() {
		page, err := c.s.streams.Page(ctx, c.from.Bucket, m.ID, number)
		if err != nil {
			return err
		}
		if err := c.reference(ctx, owner, page.Hashes); err != nil {
			return err
		}
		if c.inPlace {
			continue
		}
		if err := c.s.streams.PutPage(ctx, owner, number, page); err != nil {
			return err
		}
	}
	m.ID = owner.Manifest
	return nil
}

// reference makes owner an owner of the blocks, a bounded number at a time.
func (c sharing) reference(ctx context.Context, owner blockapi.Owner, hashes record.Hashes) error {
	visit := c.visit
	if visit == nil {
		visit = c.s.blocks.Reference
	}

	const batch = 256
	list := make([]object.Hash, 0, min(batch, hashes.Len()))
	for i := range hashes.Len() {
		list = append(list, hashes.At(i))
		if len(list) == batch || i == hashes.Len()-1 {
			if err := visit(ctx, owner, list); err != nil {
				return err
			}
			list = list[:0]
		}
	}
	return nil
}

// eachOf calls f for 0 to n-1, a few beside each other. The first error stops
// it and is returned, once all calls have ended.
func eachOf(ctx context.Context, beside, n int, f func(context.Context, int) error) error {
	g, stop := errgroup.WithContext(ctx)
	g.SetLimit(beside)
	for i := range n {
		if stop.Err() != nil {
			break
		}
		g.Go(func() error { return f(stop, i) })
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}

// needsReencryption reports whether a copy must rewrite the content because of encryption. Blocks
// that Hangar encrypted can be shared with the copy, but inline content and SSE-C content cannot.
func (s *copier) needsReencryption(in CopyInput, f found) bool {
	if f.managed && in.Secret == nil {
		return f.body.Kind == record.Inline
	}
	return f.Key != nil || in.Secret != nil || s.sealer.Seals() || in.Metadata.KeyName != ""
}

// copyReencrypted copies an object by reading its content and writing it again with the target's
// encryption.
func (s *copier) copyReencrypted(ctx context.Context, in CopyInput, f found) (Info, error) {
	a := cmp.Or(in.Checksum, algorithms[f.head.Checksum], CRC64NVME)
	r, err := s.streamer.open(ctx, in.Source, &f, 0, f.head.Size)
	if err != nil {
		return Info{}, contentGone(err)
	}
	defer r.Close()
	if in.Source.object() == in.Target.object() && s.versioning(in.Target.Bucket) == Unversioned {
		f.head.Tags = f.storedTags
		in.If.source, in.If.newTags = &f.head, in.ReplaceTags // do not overwrite a concurrent change
	}
	return s.putter.Put(ctx, PutInput{
		Location: in.Target, Body: newHashed(r, f.head.Size, a), Metadata: Metadata(f.body.Metadata),
		Attributes: in.Attributes, If: in.If, Secret: in.Secret, Modified: in.modified,
	})
}
