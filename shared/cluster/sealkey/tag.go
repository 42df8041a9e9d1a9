package sealkey

import (
	"encoding/binary"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

func tagOf(b object.BucketID) string { return "tag " + b.String() }

// SealTag encrypts an object tag with the key that has the given id. Within a bucket, equal tags
// have equal ciphertexts, so that metadata nodes can apply lifecycle rules. Errors: ErrMissing.
func (r *Ring) SealTag(id ID, b object.BucketID, key, value string) ([]byte, error) {
	plain := append(append(binary.AppendUvarint(nil, uint64(len(key))), key...), value...)
	return r.Seal(id, plain, tagOf(b))
}

// UnsealTag decrypts the result of SealTag. Errors: ErrMissing; Corrupt.
func (r *Ring) UnsealTag(b object.BucketID, sealed []byte) (key, value string, err error) {
	plain, err := r.Unseal(sealed, tagOf(b))
	if err != nil {
		return "", "", err
	}
	length, n := binary.Uvarint(plain)
	if n <= 0 || length > uint64(len(plain)-n) {
		return "", "", fault.New(fault.Corrupt, "an encrypted tag has no key")
	}
	plain = plain[n:]
	return string(plain[:length]), string(plain[length:]), nil
}
