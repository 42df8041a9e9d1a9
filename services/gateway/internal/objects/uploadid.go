package objects

import (
	"bytes"
	"crypto/sha256"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// The row of a multipart upload records whether its parts are encrypted. A malicious metadata node
// could remove the encryption from the row, and would then be sent the parts in plaintext. The id
// of an encrypted upload, which the client keeps, therefore ends with a checksum of the id's other
// bytes.
const uploadMarkBytes = 4

func uploadMark(id object.VersionID) []byte {
	sum := sha256.Sum256(id[:len(id)-uploadMarkBytes])
	return sum[:uploadMarkBytes]
}

func isMarked(id object.VersionID) bool { return bytes.HasSuffix(id[:], uploadMark(id)) }

// checkUploadKey rejects a multipart upload whose id marks it as encrypted, but whose row has no
// encryption key.
func checkUploadKey(id object.VersionID, lock, sealed string) error {
	if lock == "" && sealed == "" && isMarked(id) {
		return fault.New(fault.Corrupt, "upload %s began encrypted, and its key was removed from the metadata", id)
	}
	return nil
}
