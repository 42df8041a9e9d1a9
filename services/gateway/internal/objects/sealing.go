package objects

import (
	"cmp"
	"slices"

	"hangar.example/hangar.git/services/internal/clientkey"
	"hangar.example/hangar.git/services/internal/seal"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/record"
)

// sealer encrypts and decrypts the data keys, metadata and tags in rows.
type sealer struct {
	*settings
}

// Seals reports whether new objects are encrypted at rest.
func (s *sealer) Seals() bool {
	return s.cfg.Seals.Keys().Seals()
}

func objectRef(at Location, v object.VersionID) seal.ObjectRef {
	return seal.ObjectRef{Bucket: at.Bucket, Key: at.Key, Version: v}
}

// planEncryption chooses the encryption of a new version: the SSE-C key if there is one, or else a
// new data key if encryption at rest applies. It returns the errors of Config.Encryption and
// seal.Ring.Wrap.
func (s *sealer) planEncryption(at Location, v object.VersionID, m Metadata, client *clientkey.Key) (c encryptionPlan, err error) {
	m.Lock = client.Lock()
	m.Seal = ""
	c = encryptionPlan{cipher{Key: client}, record.Metadata(m)}
	if client != nil || m.KeyName == "" && !s.Seals() {
		return c, nil
	}
	k := clientkey.Generate()
	c.cipher = cipher{k, true, m.KeyName}
	c.metadata, err = s.sealMetadata(at, v, c.metadata, k)
	return c, err
}

// sealMetadata returns the stored metadata of an encrypted version: the metadata m and the data key
// k, encrypted with a master key.
func (s *sealer) sealMetadata(at Location, v object.VersionID, m record.Metadata, k *clientkey.Key) (record.Metadata, error) {
	text, err := s.cfg.Seals.Wrap(objectRef(at, v), m.KeyName, k, m.Append(nil))
	return record.Metadata{StorageClass: m.StorageClass, Seal: text}, err
}

// maskHead hides the MD5 in the head of an encrypted version with a secret pad, and records the
// master key's id.
func (s *sealer) maskHead(head *record.ObjectHead, m *record.Metadata) (err error) {
	if m.Seal == "" {
		return nil
	}
	copy(head.Seal[:], m.Seal)
	head.MD5, err = s.cfg.Seals.Mask(head.Seal, head.MD5, head.Version)
	return err
}

// encodeRow returns the stored head and body of a version. The metadata is encrypted and the
// checksums are masked if the cipher c requires it.
func (s *sealer) encodeRow(at Location, c cipher, head record.ObjectHead, body record.ObjectBody) (record.ObjectHead, []byte, error) {
	var err error
	if c.managed && body.Metadata.Seal == "" {
		if body.Metadata, err = s.sealMetadata(at, head.Version, body.Metadata, c.Key); err != nil {
			return head, nil, err
		}
	}
	if err := s.maskHead(&head, &body.Metadata); err != nil {
		return head, nil, err
	}

	body.Checksum = c.Mask(body.Checksum, head.MD5)
	if c.Key != nil {
		body.Parts = slices.Clone(body.Parts)
	}

	for i := range body.Parts {
		p := &body.Parts[i]
		p.Checksum = c.maskPart(&p.MD5, p.Manifest.ID, p.Checksum)
	}

	head.Prefixes = "" // the head may come from a version with other blocks
	if body.Kind == record.Listed && s.cfg.Cluster.BlockPrefixes() {
		head.Prefixes = blockapi.PrefixesOf(body.Hashes.List())
	}
	return head, body.Append(nil, head.Checksum), nil
}

// unseal decrypts the data key and metadata of a version that Hangar encrypted, and unmasks its
// checksums. Errors: seal.ErrNoKey.
func (s *sealer) unseal(at Location, f *found) error {
	if sealed := f.body.Metadata.Seal != ""; sealed != (f.head.Seal != record.SealID{}) {
		if err := s.alignHead(f); err != nil {
			return err
		}
	}
	if f.body.Metadata.Seal == "" {
		return nil
	}

	k, words, err := s.cfg.Seals.Unwrap(objectRef(at, f.head.Version), f.body.Metadata.Seal)
	if err != nil {
		return err
	}

	m, err := record.DecodeMetadata(words)
	if err != nil {
		return err
	}

	m.StorageClass, m.KeyName = f.head.StorageClass, cmp.Or(m.KeyName, s.cfg.Seals.NameOf(f.body.Metadata.Seal))
	f.cipher, f.body.Metadata = cipher{k, true, m.KeyName}, m
	f.body.Checksum = f.Mask(f.body.Checksum, f.head.MD5)
	for i := range f.body.Parts {
		p := &f.body.Parts[i]
		p.Checksum = f.unmaskPart(&p.MD5, p.Manifest.ID, p.Checksum)
	}

	f.head.MD5, err = s.cfg.Seals.Mask(f.head.Seal, f.head.MD5, f.head.Version)
	f.head.Seal = record.SealID{}
	return err
}

// alignHead makes the head and the body of a version's row consistent, if one was read before
// SealOld encrypted the version and the other was read afterwards.
func (s *sealer) alignHead(f *found) (err error) {
	f.head.Blocks = f.body.Kind != record.Inline
	f.head.Manifests = f.body.Kind == record.Paged || f.body.Kind == record.InParts
	if f.body.Metadata.Seal != "" {
		return s.maskHead(&f.head, &f.body.Metadata)
	}
	f.head.MD5, err = s.cfg.Seals.Mask(f.head.Seal, f.head.MD5, f.head.Version)
	f.head.Seal = record.SealID{}
	return err
}

// unsealMetadata decrypts the metadata of a multipart upload. Errors: seal.ErrNoKey.
func (s *sealer) unsealMetadata(at Location, id object.VersionID, m record.Metadata) (record.Metadata, error) {
	if m.Seal == "" {
		return m, nil
	}
	_, words, err := s.cfg.Seals.Unwrap(objectRef(at, id), m.Seal)
	if err != nil {
		return m, err
	}
	opened, err := record.DecodeMetadata(words)
	opened.StorageClass, opened.KeyName = m.StorageClass, cmp.Or(opened.KeyName, s.cfg.Seals.NameOf(m.Seal))
	return opened, err
}

// keyNameOf returns the KMS key name of an encrypted version or upload, as the client spelled it.
// If the master key is missing, that spelling cannot be decrypted, and keyNameOf returns the bare
// key name.
func (s *sealer) keyNameOf(at Location, id object.VersionID, sealed string) string {
	name := s.cfg.Seals.NameOf(sealed)
	if name == "" {
		return ""
	}
	if m, err := s.unsealMetadata(at, id, record.Metadata{Seal: sealed}); err == nil {
		return m.KeyName
	}
	return name
}

// etag returns the ETag of a version. Errors: seal.ErrNoKey.
func (s *sealer) etag(h *record.ObjectHead) (string, error) {
	md5 := h.MD5
	if h.Seal != (record.SealID{}) {
		var err error
		if md5, err = s.cfg.Seals.Mask(h.Seal, md5, h.Version); err != nil {
			return "", err
		}
	}
	return etag(md5, h.Parts), nil
}

// uploadCipher returns the cipher for the parts of a multipart upload. For SSE-C, the given client
// key must be the key with which the upload was created. Errors: seal.ErrNoKey.
func (s *sealer) uploadCipher(at Location, id object.VersionID, lock, sealed string, client *clientkey.Key) (cipher, error) {
	if err := checkUploadKey(id, lock, sealed); err != nil {
		return cipher{}, err
	}
	if sealed == "" || client != nil {
		return cipher{Key: client}, checkUploadClientKey(client, lock)
	}
	k, _, err := s.cfg.Seals.Unwrap(objectRef(at, id), sealed)
	return cipher{k, true, s.keyNameOf(at, id, sealed)}, err
}

// unlock checks the SSE-C key, if any, and prepares the object f for reading. unlock and
// checkUploadClientKey use S3's error messages.
func (s *sealer) unlock(at Location, f *found, secret *clientkey.Key) error {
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

// newUploadID returns a random upload id. The id ends with a checksum if and only if the gateway
// encrypts new objects.
func (s *sealer) newUploadID() object.VersionID {
	id := object.NewVersionID()
	for isMarked(id) {
		id = object.NewVersionID()
	}
	if s.Seals() {
		copy(id[len(id)-uploadMarkBytes:], uploadMark(id))
	}
	return id
}
