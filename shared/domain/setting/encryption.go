package setting

import (
	"strings"

	"hangar.example/hangar.git/shared/domain/fault"
)

// Encryption is a bucket's default encryption, for requests without encryption headers. In a bucket
// without a default, the cluster's root key encrypts new objects. Gateways have separate handlers
// for the bucket encryption operations, because the responses depend on the available keys.
type Encryption struct {
	// Algorithm is AES256 or KMS, and may be empty if Blocked is set.
	Algorithm string `json:"algorithm" xml:"SSEAlgorithm"`
	// Key is the KMS key id as the client wrote it, or empty for the default key.
	Key string `json:"key,omitempty" xml:"KMSMasterKeyID,omitempty"`
	// BucketKey is S3's BucketKeyEnabled. The flag is only stored and reported, because Hangar never
	// calls a key service per object.
	BucketKey bool `json:"bucketKey,omitempty" xml:"-"`
	// Blocked is S3's BlockedEncryptionTypes: BlockSSEC, BlockNone, or empty if not stated.
	Blocked string `json:"blocked,omitempty" xml:"-"`
}

// The values of Encryption.Blocked.
const (
	BlockNone = "NONE"
	BlockSSEC = "SSE-C"
)

// S3's names of the server-side encryption algorithms.
const (
	AES256 = "AES256"
	KMS    = "aws:kms"
)

// MaxKeyIDBytes bounds the length of a KMS key id.
const MaxKeyIDBytes = 2048

func (e *Encryption) validate() error {
	switch {
	case e.Blocked != "" && e.Blocked != BlockNone && e.Blocked != BlockSSEC:
		return malformed("a blocked encryption type must be %s or %s", BlockNone, BlockSSEC)
	case e.Algorithm != AES256 && e.Algorithm != KMS && (e.Algorithm != "" || e.Blocked == ""):
		return malformed("the encryption algorithm must be %s or %s", AES256, KMS)
	case e.Algorithm != KMS && e.Key != "":
		return fault.Wrap(fault.Invalid, ErrArgument, "a KMSMasterKeyID is not applicable if the default sse algorithm is not aws:kms or aws:kms:dsse")
	case len(e.Key) > MaxKeyIDBytes || strings.ContainsFunc(e.Key, func(r rune) bool { return r <= ' ' || r > '~' }):
		return fault.Wrap(fault.Invalid, ErrArgument, "a KMSMasterKeyID has at most %d characters of ASCII, without spaces", MaxKeyIDBytes)
	}
	return nil
}

var encryption = &definition[*Encryption, struct{}]{
	about: About{Name: "encryption"},
	field: func(s *Settings) **Encryption { return &s.Encryption },
	valid: (*Encryption).validate,
}
