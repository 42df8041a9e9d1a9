package objects

import (
	"bufio"
	"cmp"
	"context"

	"hangar.example/hangar.git/services/gateway/internal/clientkey"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/record"
)

// unlock checks the SSE-C key, if any, and prepares the object f for reading. unlock and
// checkUploadClientKey use S3's error messages.
func (s *Service) unlock(at Location, f *found, secret *clientkey.Key) error {
	switch lock := f.body.Metadata.Lock; {
	case secret == nil && lock == "":
		return s.unseal(at, f)
	case secret.Matches(lock):
	case secret == nil:
		return invalid("The object was stored using a form of Server Side Encryption. The correct parameters must be provided to retrieve the object.")
	case lock == "":
		return invalid("The encryption parameters are not applicable to this object.")
	default:
		return fault.New(fault.Denied, "Requests specifying Server Side Encryption with Customer provided keys must provide the correct secret key.")
	}
	f.cipher = cipher{Key: secret}
	f.body.Checksum = secret.Mask(f.body.Checksum, f.head.MD5)
	for i := range f.body.Parts {
		p := &f.body.Parts[i]
		p.Checksum = secret.Mask(p.Checksum, p.MD5)
	}
	return nil
}

// checkUploadClientKey checks that a request for a multipart upload has the SSE-C key with which
// the upload was created.
func checkUploadClientKey(secret *clientkey.Key, lock string) error {
	switch {
	case secret.Matches(lock):
		return nil
	case secret == nil:
		return invalid("The multipart upload initiate requested encryption. Subsequent part requests must include the appropriate encryption parameters.")
	case lock == "":
		return invalid("The multipart upload initiate did not request encryption. Please resend the request without sending encryption parameters.")
	}
	return invalid("The provided encryption parameters did not match the ones used originally.")
}

// newETag returns the ETag of new content: its MD5, or for SSE-C a random value that reveals
// nothing about the content.
func newETag(b Body, c cipher) [16]byte {
	if c.Key != nil && !c.managed {
		return object.NewVersionID()
	}
	return b.MD5()
}

// lookaheadBody is a Body that returns io.EOF together with its last bytes. Encryption needs the
// early io.EOF in order to mark the last block.
type lookaheadBody struct {
	Body
	ahead *bufio.Reader
}

// withLookahead wraps b in a lookaheadBody if c encrypts.
func withLookahead(b Body, c cipher) Body {
	if c.Key == nil {
		return b
	}
	return &lookaheadBody{b, bufio.NewReaderSize(b, 1)} // only Peek needs a buffer
}

func (b *lookaheadBody) Read(p []byte) (int, error) {
	n, err := b.ahead.Read(p)
	if err == nil && n == len(p) {
		_, err = b.ahead.Peek(1)
	}
	return n, err
}

// needsReencryption reports whether a copy must rewrite the content because of encryption. Blocks
// that Hangar encrypted can be shared with the copy, but inline content and SSE-C content cannot.
func (s *Service) needsReencryption(in CopyInput, f found) bool {
	if f.managed && in.Secret == nil {
		return f.body.Kind == record.Inline
	}
	return f.Key != nil || in.Secret != nil || s.Seals() || in.Metadata.KeyName != ""
}

// copyReencrypted copies an object by reading its content and writing it again with the target's
// encryption.
func (s *Service) copyReencrypted(ctx context.Context, in CopyInput, f found) (Info, error) {
	a := cmp.Or(in.Checksum, algorithms[f.head.Checksum], CRC64NVME)
	r, err := s.open(ctx, in.Source, &f, 0, f.head.Size)
	if err != nil {
		return Info{}, contentGone(err)
	}
	defer r.Close()
	if in.Source.object() == in.Target.object() && s.versioning(in.Target.Bucket) == Unversioned {
		f.head.Tags = f.storedTags
		in.If.source, in.If.newTags = &f.head, in.ReplaceTags // do not overwrite a concurrent change
	}
	return s.Put(ctx, PutInput{
		Location: in.Target, Body: newHashed(r, f.head.Size, a), Metadata: Metadata(f.body.Metadata),
		Attributes: in.Attributes, If: in.If, Secret: in.Secret, Modified: in.modified,
	})
}

// isSource reports whether the object is unchanged since it was read as the source of a copy onto
// itself.
func (c *WriteConditions) isSource(now *record.ObjectHead) bool {
	return now != nil && now.Version == c.source.Version && (c.newTags || now.Tags == c.source.Tags)
}
