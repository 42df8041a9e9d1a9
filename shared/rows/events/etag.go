package events

import (
	"encoding/hex"
	"strconv"

	"hangar.example/hangar.git/shared/rows/record"
)

// MaskedETag is the encrypted ETag of an object that is encrypted at rest, as the object's row
// stores it. Pending events are stored on metadata nodes, which must not learn the MD5, so the
// process that delivers the event decrypts the ETag. MaskedETag is a stored format.
type MaskedETag struct {
	// Key is the id of the master key.
	Key     []byte `json:"key"`
	Version []byte `json:"version"`
	MD5     []byte `json:"md5"`
	Parts   int    `json:"parts,omitempty"`
}

// Keys decrypts the MD5s of encrypted objects. *sealkey.Ring implements it.
type Keys interface {
	UnmaskMD5(id [4]byte, masked, version [16]byte) ([16]byte, error)
}

// withSizeAndETag copies the object's size and ETag into the event.
func (c Change) withSizeAndETag(h *record.ObjectHead) Change {
	c.Size = h.Size
	if h.Seal == (record.SealID{}) {
		c.ETag = formatETag(h.MD5, h.Parts)
		return c
	}
	key, version, md5 := h.Seal, h.Version, h.MD5 // copied, since the caller may reuse h
	c.Masked = &MaskedETag{Key: key[:], Version: version[:], MD5: md5[:], Parts: h.Parts}
	return c
}

// etag returns the ETag of the changed object. The ETag is empty if the object is encrypted and
// this process lacks the key: an event without an ETag is more useful than an event that is never
// sent.
func (c *Change) etag(keys Keys) string {
	m := c.Masked
	if m == nil || keys == nil || len(m.Key) != 4 || len(m.Version) != 16 || len(m.MD5) != 16 {
		return c.ETag
	}
	md5, err := keys.UnmaskMD5([4]byte(m.Key), [16]byte(m.MD5), [16]byte(m.Version))
	if err != nil {
		return ""
	}
	return formatETag(md5, m.Parts)
}

func formatETag(md5 [16]byte, parts int) string {
	if parts > 0 {
		return hex.EncodeToString(md5[:]) + "-" + strconv.Itoa(parts)
	}
	return hex.EncodeToString(md5[:])
}
