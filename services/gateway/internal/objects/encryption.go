package objects

import (
	"bufio"
	"slices"

	"hangar.example/hangar.git/services/gateway/internal/blockstream"
	"hangar.example/hangar.git/services/internal/clientkey"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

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

// found is a version of an object, decoded.
type found struct {
	row    metaapi.Row // of the object
	head   record.ObjectHead
	body   record.ObjectBody
	latest bool
	// storedTags are the tags as the row has them, whatever becomes of head.
	storedTags record.Tags
	ownMemory  bool // see GetInput.OwnMemory
	// cipher is what the content is encrypted with; see unlock.
	cipher
}

// cipher is the key that encrypts an object's content: an SSE-C key, a data key that Hangar
// generated for the object (see package seal), or none.
type cipher struct {
	*clientkey.Key
	// managed is set if Hangar generated the key. With a generated key, clients see the plaintext's
	// MD5 as usual, and rows store the MD5 masked with a secret pad.
	managed bool
	// keyName is the name of the KMS key that wraps the data key, or empty for a root key.
	keyName string
}

// forBlocks returns the cipher for the blocks of the content. Copies of an object share its blocks
// if Hangar generated the encryption key.
func (c cipher) forBlocks() blockstream.Cipher {
	return blockstream.Cipher{Key: c.Key, Shareable: c.managed}
}

// maskPart returns a part's checksum masked with a secret pad, for storage in a row. If Hangar
// generated the key, maskPart also masks the part's MD5 in place.
func (c cipher) maskPart(md5 *[16]byte, of object.ManifestID, sum []byte) []byte {
	if c.managed {
		*md5 = [16]byte(c.Mask(md5[:], record.ManifestPlace(of)))
	}
	return c.Mask(sum, *md5)
}

// unmaskPart is the inverse of maskPart.
func (c cipher) unmaskPart(md5 *[16]byte, of object.ManifestID, sum []byte) []byte {
	sum = c.Mask(sum, *md5)
	if c.managed {
		*md5 = [16]byte(c.Mask(md5[:], record.ManifestPlace(of)))
	}
	return sum
}

// maskSent masks or unmasks the second checksum of a part whose MD5 is as it is stored. It uses the
// continuation of the first checksum's pad, because a pad must not be used twice.
func (c cipher) maskSent(part record.PartHead, sum []byte) []byte {
	return c.Mask(slices.Concat(part.Digest, sum), part.MD5)[len(part.Digest):]
}

// encryptionPlan is the cipher of a new version, and the metadata to store in its row.
type encryptionPlan struct {
	cipher
	metadata record.Metadata
}
