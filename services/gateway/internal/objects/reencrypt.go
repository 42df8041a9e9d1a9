package objects

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
	"reflect"
	"slices"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/blockstream"
	"hangar.example/hangar.git/services/internal/clientkey"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/record"
)

// reencrypter encrypts versions that were stored in plaintext.
type reencrypter struct {
	*storage
	fence     *fence
	sealer    *sealer
	collector *collector
	streamer  *streamer
}

// reencryption encrypts one object version that was stored in plaintext: see SealOld. A
// reencryption is not safe for concurrent use.
type reencryption struct {
	s        *reencrypter
	at       Location
	throttle func(context.Context) error

	old      record.ObjectHead // the plaintext version, as it was read
	oldRow   []byte
	replaced []blockapi.Owner // manifests of the plaintext blocks

	head    record.ObjectHead // head of the encrypted version
	row     []byte            // body of the encrypted version; nil until it exists
	written int64
	owners  []blockapi.Owner // manifests of the encrypted blocks; a claim row protects each from garbage collection
	claimed time.Time        // when the oldest claim was written
	done    bool             // the encrypted version is committed
}

// ownersOf identifies the manifests that reference the blocks of a version.
func ownersOf(at Location, v object.VersionID, body record.ObjectBody) (all []blockapi.Owner) {
	o := blockapi.Owner{Bucket: at.Bucket, Key: at.Key, Version: v, Manifest: body.Manifest.ID}
	if body.Kind == record.Listed || body.Kind == record.Paged {
		return append(all, o)
	}
	for _, p := range body.Parts {
		o.Manifest, o.Part = p.Manifest.ID, int32(p.Number)
		all = append(all, o)
	}
	return all
}

// rewrite writes an encrypted copy of the content under the given content id, verifies the copy,
// and sets j.head and j.row.
func (j *reencryption) rewrite(ctx context.Context, plain record.ObjectBody, version object.VersionID) error {
	as := cipher{Key: clientkey.Generate(), managed: true}
	head := j.old
	body := plain
	head.Version = version
	r, err := j.read(ctx, found{head: j.old, body: plain})
	if err != nil {
		return err
	}
	defer r.Close()

	switch body.Kind {
	case record.Inline:
		body.Data = make([]byte, as.CiphertextSize(int(head.Size)))
		if _, err = io.ReadFull(r, body.Data[:head.Size]); err == nil {
			_, err = as.Seal(body.Data, int(head.Size), clientkey.Place{Of: version, Last: true})
		}
	case record.InParts:
		err = j.writeParts(ctx, as, &head, &body, r)
	default:
		err = j.writeWhole(ctx, as, &head, &body, r)
	}

	if err != nil {
		return err
	}
	head, row, err := j.s.sealer.encodeRow(j.at, as, head, body)
	if err == nil {
		err = j.verify(ctx, head, row, plain, r.sum.Sum(nil))
	}
	if err == nil {
		err = j.confirmReplicas(ctx, body)
	}
	if err == nil {
		j.head, j.row, j.written = head, row, head.Size
	}
	return err
}

func (j *reencryption) writeWhole(ctx context.Context, as cipher, head *record.ObjectHead, body *record.ObjectBody, r io.Reader) error {
	return j.withWriter(ctx, head.Version, 0, as, func(w *blockstream.Writer) error {
		first, err := j.s.streams.ReadFirst(ctx, withLookahead(newHashed(r, head.Size, ""), as), as.forBlocks())
		if err != nil {
			return err
		}
		if err := writeAll(w, first, MaxObjectBytes); err != nil {
			return err
		}

		body.Manifest, body.Hashes, err = w.Finish(false)
		body.Kind, head.Manifests = record.Listed, body.Hashes == nil
		if head.Manifests {
			body.Kind = record.Paged
		}
		return err
	})
}

func (j *reencryption) writeParts(ctx context.Context, as cipher, head *record.ObjectHead, body *record.ObjectBody, r io.Reader) error {
	body.Parts = slices.Clone(body.Parts)
	head.Blocks = false
	for i := range body.Parts {
		p := &body.Parts[i]
		err := j.withWriter(ctx, head.Version, p.Number, as, func(w *blockstream.Writer) error {
			part, err := j.s.streamer.writePart(ctx, w, as, withLookahead(newHashed(io.LimitReader(r, p.Manifest.Size), p.Manifest.Size, ""), as))
			p.Manifest, head.Blocks = part.Manifest, head.Blocks || part.Blocks
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// withWriter calls the given function with a new block writer, and then writes a claim row, which
// protects the new blocks from garbage collection until the commit.
func (j *reencryption) withWriter(ctx context.Context, version object.VersionID, part int, as cipher, write func(*blockstream.Writer) error) error {
	w := j.s.streamer.newWriter(ctx, j.at, version, part, as)
	j.owners = append(j.owners, w.Owner())
	if len(j.owners) == 1 {
		j.claimed = j.s.wallClock()
	}
	defer w.Stop()
	if err := write(w); err != nil {
		return err
	}
	if err := j.s.streams.Claim(ctx, w.Owner()); err != nil {
		return err
	}
	return w.RenewClaim() // fails if the writer stalled so long that its blocks may be gone
}

// renewClaims renews the rows that protect the new blocks from garbage collection, if a renewal is
// due. renewClaims fails if the protection may have expired.
func (j *reencryption) renewClaims(ctx context.Context) error {
	now := j.s.wallClock()
	switch age := now.Sub(j.claimed); {
	case len(j.owners) == 0 || age < blockstream.ClaimLife/48:
		return nil
	case age > blockstream.ClaimLife/2:
		return fault.New(fault.Unavailable, "the encryption of %q stalled for %s", j.at.Key, age)
	}

	for _, o := range j.owners {
		if err := j.s.streams.Claim(ctx, o); err != nil {
			return err
		}
	}
	j.claimed = now
	return nil
}

// verify reads the encrypted version as a client would, and compares it with the plaintext version.
// The parameter `sum` is the SHA-256 of the plaintext content.
func (j *reencryption) verify(ctx context.Context, head record.ObjectHead, row []byte, plain record.ObjectBody, sum []byte) (err error) {
	f := found{head: head}
	if f.body, err = record.DecodeObjectBody(head, row); err != nil {
		return err
	}
	if err := j.s.sealer.unseal(j.at, &f); err != nil {
		return err
	}

	r, err := j.read(ctx, f)
	if err != nil {
		return err
	}
	defer r.Close()

	if _, err := io.Copy(io.Discard, r); err != nil {
		return err
	}
	sameParts := slices.EqualFunc(f.body.Parts, plain.Parts, func(a, b record.PartRef) bool {
		return a.Number == b.Number && a.MD5 == b.MD5 && a.Manifest.Size == b.Manifest.Size && bytes.Equal(a.Checksum, b.Checksum)
	})
	if !sameParts || !bytes.Equal(r.sum.Sum(nil), sum) || f.head.MD5 != j.old.MD5 ||
		!bytes.Equal(f.body.Checksum, plain.Checksum) || !reflect.DeepEqual(f.body.Metadata, plain.Metadata) {
		return fault.New(fault.Internal, "the encrypted copy of %q does not match the plaintext, which is kept", j.at.Key)
	}
	return nil
}

// ErrReplicaBehind means that re-encryption must wait, because a replica has not confirmed new data.
var ErrReplicaBehind = errors.New("re-encryption waits for a replica")

func replicaBehind(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrReplicaBehind, err)
}

// confirmReplicas returns nil if all replicas store the encrypted blocks and their manifests. Otherwise a
// replica could receive the new row without its content, and lose a version that it has intact now.
func (j *reencryption) confirmReplicas(ctx context.Context, body record.ObjectBody) error {
	if body.Kind == record.Listed {
		return j.confirmBlocks(ctx, j.owners[0], body.Hashes.List())
	}

	for i, owner := range j.owners {
		manifest := body.Manifest
		if body.Kind == record.InParts {
			manifest = body.Parts[i].Manifest
		}
		for number := range manifest.Pages() {
			if err := j.confirmPage(ctx, owner, number); err != nil {
				return err
			}
		}
	}
	return nil
}

func (j *reencryption) confirmPage(ctx context.Context, owner blockapi.Owner, number int) error {
	page, err := j.s.streams.Page(ctx, owner.Bucket, owner.Manifest, number)
	if err != nil {
		return err
	}
	if err := j.renewClaims(ctx); err != nil {
		return err
	}

	// The blocks come first, because they delay the row while they cross a slow link.
	if err := j.confirmBlocks(ctx, owner, page.Hashes.List()); err != nil {
		return err
	}
	return replicaBehind(j.s.rows.ReplicateFully(ctx, record.ManifestKey(owner.Bucket, owner.Manifest, number)))
}

// bytesPerWait is the content for which a replica that is catching up gets one more call of ReferenceFully.
// Each call waits for 20 seconds, so that allows for links down to about 50 KiB/s.
const bytesPerWait = 1 << 20

// confirmBlocks waits for a replica that is still fetching the blocks. Starting over would not help it,
// because each attempt encrypts with a new key.
func (j *reencryption) confirmBlocks(ctx context.Context, owner blockapi.Owner, hashes []object.Hash) error {
	for waits := j.old.Size/bytesPerWait + 1; ; waits-- {
		err := j.s.blocks.ReferenceFully(ctx, owner, hashes)
		if waits == 0 || !errors.Is(err, blockapi.ErrCatchingUp) {
			return replicaBehind(err)
		}

		if err := j.throttle(ctx); err != nil {
			return err
		}
		if err := j.renewClaims(ctx); err != nil {
			return err
		}
	}
}

// cleanUp deletes the claim rows, and hints to the block nodes that the unused copy of the content,
// plaintext or encrypted, is garbage. Each hint names a single manifest, because the object version
// still exists. No hint sets Released.Settled, because a write whose response was lost may still
// take effect.
func (j *reencryption) cleanUp(ctx context.Context) {
	for _, o := range j.owners {
		clean, done := cleanupContext(ctx)
		err := j.s.internal.streams.Unclaim(clean, o)
		done()
		if err != nil {
			j.s.logCleanup(ctx, "cannot remove the claims of an encrypted version; they will expire", err)
			break
		}
	}

	lost := j.owners
	if j.done {
		lost = j.replaced
	}

	for _, o := range lost {
		j.s.collector.hint(hint{Released: blockapi.Released{Bucket: o.Bucket, Key: o.Key, Version: o.Version, Manifest: o.Manifest}, manifests: true})
	}
}

// throttleBytes is the number of bytes read between two calls of the throttling callback.
const throttleBytes = 4 << 20

// throttledReader reads and hashes the content of a version, and periodically calls a throttling
// callback.
type throttledReader struct {
	io.ReadCloser
	throttle      func() error
	sum           hash.Hash
	sinceThrottle int
}

func (j *reencryption) read(ctx context.Context, f found) (*throttledReader, error) {
	r, err := j.s.streamer.open(ctx, j.at, &f, 0, f.head.Size)
	if err != nil {
		return nil, contentGone(err)
	}
	return &throttledReader{ReadCloser: r, sum: sha256.New(), throttle: func() error {
		if err := j.throttle(ctx); err != nil {
			return err
		}
		return j.renewClaims(ctx)
	}}, nil
}

func (r *throttledReader) Read(p []byte) (int, error) {
	if r.sinceThrottle >= throttleBytes {
		if err := r.throttle(); err != nil {
			return 0, err
		}
		r.sinceThrottle = 0
	}
	n, err := r.ReadCloser.Read(p)
	r.sum.Write(p[:n])
	r.sinceThrottle += n
	return n, contentGone(err)
}
