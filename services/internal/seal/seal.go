// Package seal implements envelope encryption at rest, which hides objects from the storage nodes.
// Each object has its own random data key. The object's row stores a seal: the data key and the
// object's metadata, encrypted with a master key that storage nodes do not have. See
// docs/format/encryption.md.
package seal

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/maphash"
	"strings"
	"sync"
	"sync/atomic"

	"hangar.example/hangar.git/services/internal/clientkey"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// Ring holds the master keys of a gateway: its root keys, and the named keys of the keyring. The
// nil Ring has no keys. It is safe for concurrent use.
type Ring struct {
	keys    func() *sealkey.Ring
	masters sync.Map // record.SealID → *master
	// opened caches recently decrypted seals (an object's data key and metadata). Decrypting a seal
	// takes a tenth of the time of a small GET.
	opened [cachedSeals]atomic.Pointer[openedSeal]
}

// The number of entries in the cache Ring.opened, and the size of the largest entry.
const cachedSeals, maxCachedSealBytes = 4096, 1 << 10

var seed = maphash.MakeSeed()

type openedSeal struct {
	of       ObjectRef
	sealed   string
	key      *clientkey.Key
	metadata []byte
}

type master struct {
	*clientkey.Key
	md5s sealkey.MD5Mask
}

func newMaster(secret []byte) (*master, error) {
	k, err := clientkey.New(secret)
	if err != nil {
		return nil, err
	}
	mask, err := sealkey.NewMD5Mask(secret)
	return &master{k, mask}, err
}

// Follow returns a Ring that calls the given function to get the process's current master keys.
func Follow(keys func() *sealkey.Ring) *Ring { return &Ring{keys: keys} }

var noKeys = sealkey.Open(nil, nil)

// Keys returns the current keys. The result is never nil.
func (r *Ring) Keys() *sealkey.Ring {
	if r == nil {
		return noKeys
	}
	return r.keys()
}

// NameOf returns the name of the master key that encrypted an object's data key and metadata, or ""
// for a root key.
func (r *Ring) NameOf(sealed string) string {
	var id sealkey.ID
	copy(id[:], sealed)
	return r.Keys().NameOf(id)
}

// ObjectRef identifies an object version. The version's encrypted data key and metadata are bound
// to the ObjectRef, and decrypt for no other version.
type ObjectRef struct {
	Bucket  object.BucketID
	Key     string
	Version object.VersionID
}

func (n ObjectRef) place() clientkey.Place {
	sum := sha256.Sum256(append(append(append(make([]byte, 0, 256), n.Bucket[:]...), n.Version[:]...), n.Key...))
	return clientkey.Place{Of: [16]byte(sum[:]), Last: true}
}

// ErrNoKey means that the master key needed for an operation is missing.
var ErrNoKey = sealkey.ErrMissing

// errTampered means that a ciphertext failed authentication.
var errTampered = errors.New("it was modified or moved after it was encrypted")

// master finds a master key by id. Errors: ErrNoKey, with the kind Invalid because a retry does not
// help.
func (r *Ring) master(id record.SealID) (*master, error) {
	if r != nil {
		if m, ok := r.masters.Load(id); ok {
			return m.(*master), nil
		}
	}

	k, err := r.Keys().Key(sealkey.ID(id))
	if err != nil {
		return nil, err
	}

	m, err := newMaster(k.Secret())
	if err == nil {
		r.masters.Store(id, m)
	}
	return m, err
}

// seal concatenates the given byte slices and encrypts them with the named key, or with the root
// key if keyName is empty. The result begins with the id of the key that was used.
func (r *Ring) seal(keyName string, at clientkey.Place, pieces ...[]byte) ([]byte, error) {
	id, err := r.keyID(keyName)
	if err != nil {
		return nil, err
	}

	master, err := r.master(record.SealID(id))
	if err != nil {
		return nil, err
	}

	n := 0
	for _, p := range pieces {
		n += len(p)
	}

	b := append(make([]byte, 0, len(id)+master.CiphertextSize(n)), id[:]...)
	for _, p := range pieces {
		b = append(b, p...)
	}

	b = b[:cap(b)]
	_, err = master.Seal(b[len(id):], n, at)
	return b, err
}

func (r *Ring) keyID(keyName string) (sealkey.ID, error) {
	if keyName != "" {
		return r.Keys().ByName(KeyName(keyName))
	}
	return r.Keys().Root()
}

// KeyName extracts the key name from a KMS key id in one of the forms that AWS and MinIO use: NAME,
// alias/NAME, arn:aws:kms:NAME or arn:aws:kms:REGION:ACCOUNT:key/NAME.
func KeyName(id string) string {
	if id == "" || strings.HasSuffix(id, "alias/aws/s3") {
		return sealkey.DefaultName
	}
	name := id
	if strings.HasPrefix(id, "arn:") {
		name = strings.TrimPrefix(id[strings.LastIndex(id, ":")+1:], "key/")
	}
	return cmp.Or(strings.TrimPrefix(name, "alias/"), id)
}

// open decrypts the result of Ring.seal. The last argument names the object in errors.
func (r *Ring) open(sealed []byte, at clientkey.Place, what string) ([]byte, error) {
	if len(sealed) < len(record.SealID{}) {
		return nil, fault.Wrap(fault.Corrupt, errTampered, "seal of %q", what)
	}
	master, err := r.master(record.SealID(sealed))
	if err != nil {
		return nil, err
	}
	b, err := master.OpenCopy(sealed[len(record.SealID{}):], at)
	if err != nil {
		return nil, fault.Wrap(fault.Corrupt, fmt.Errorf("%w: %w", errTampered, err), "seal of %q", what)
	}
	return b, nil
}

// Wrap returns the seal of an object: its data key k and its encoded metadata, encrypted with the
// named key, or with the root key if keyName is empty. Errors: ErrNoKey, sealkey.ErrUnknown,
// sealkey.ErrRetired.
func (r *Ring) Wrap(of ObjectRef, keyName string, k *clientkey.Key, words []byte) (string, error) {
	b, err := r.seal(keyName, of.place(), k.Secret(), words)
	return string(b), err
}

// Unwrap is the inverse of Wrap. The caller must not modify the returned metadata. Errors:
// ErrNoKey; Corrupt.
func (r *Ring) Unwrap(of ObjectRef, sealed string) (k *clientkey.Key, words []byte, err error) {
	if r == nil || len(sealed) > maxCachedSealBytes {
		return r.unwrap(of, sealed)
	}
	slot := &r.opened[maphash.String(seed, sealed)%cachedSeals]
	if o := slot.Load(); o != nil && o.of == of && o.sealed == sealed {
		return o.key, o.metadata, nil
	}
	if k, words, err = r.unwrap(of, sealed); err == nil {
		of.Key = strings.Clone(of.Key) // it may alias a request buffer
		slot.Store(&openedSeal{of, strings.Clone(sealed), k, words})
	}
	return k, words, err
}

func (r *Ring) unwrap(of ObjectRef, sealed string) (k *clientkey.Key, words []byte, err error) {
	b, err := r.open([]byte(sealed), of.place(), of.Key)
	if err != nil {
		return nil, nil, err
	}
	if len(b) < clientkey.Bytes {
		return nil, nil, fault.Wrap(fault.Corrupt, errTampered, "seal of %q", of.Key)
	}
	k, err = clientkey.New(b[:clientkey.Bytes])
	return k, b[clientkey.Bytes:], err
}

// Mask masks or unmasks the MD5 of an object version, by XOR with a secret pad. The MD5 is stored
// apart from the encrypted metadata, because listings report the MD5 and read only the heads of
// rows. Errors: ErrNoKey.
func (r *Ring) Mask(id record.SealID, md5 [16]byte, of object.VersionID) ([16]byte, error) {
	master, err := r.master(id)
	if err != nil {
		return [16]byte{}, err
	}
	return master.md5s.Apply(md5, of), nil
}

// itemPlace binds the encrypted values of a K2V item to the item's name and to the head of its row,
// which has each value's timestamp. Index 1 distinguishes the ciphertext of items from the
// encrypted metadata of objects.
func itemPlace(row metaapi.RowKey, head []byte) clientkey.Place {
	b := append(make([]byte, 0, 256), row.Bucket[:]...)
	for _, name := range [...]string{row.Key, row.Sub} {
		b = append(binary.BigEndian.AppendUint16(b, uint16(len(name))), name...)
	}
	sum := sha256.Sum256(append(b, head...))
	return clientkey.Place{Of: [16]byte(sum[:]), Index: 1, Last: true}
}

// SealItem encrypts the values of a K2V item with the root key. Errors: ErrNoKey.
func (r *Ring) SealItem(row metaapi.RowKey, head, values []byte) ([]byte, error) {
	return r.seal("", itemPlace(row, head), values)
}

// OpenItem decrypts the result of SealItem. Errors: ErrNoKey; Corrupt.
func (r *Ring) OpenItem(row metaapi.RowKey, head, sealed []byte) ([]byte, error) {
	return r.open(sealed, itemPlace(row, head), row.Sub)
}
