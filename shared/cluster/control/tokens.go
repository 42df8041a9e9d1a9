package control

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

// maxScope bounds how many operations a token's scope names.
const maxScope = 256

func validToken(t *catalog.Token) error {
	if err := validLabel("a token's name", t.Name); err != nil {
		return err
	}
	if len(t.Scope) > maxScope {
		return fault.New(fault.Invalid, "a token's scope names at most %d operations", maxScope)
	}
	for _, operation := range t.Scope {
		if err := validLabel("an operation in a token's scope", operation); err != nil {
			return err
		}
	}
	return nil
}

// CreateToken makes an admin token. The secret is "<id>.<random>"; it is
// returned here and kept nowhere.
func (s *Store) CreateToken(ctx context.Context, t catalog.Token) (secret string, made *catalog.Token, rev catalog.Revision, err error) {
	if err := validToken(&t); err != nil {
		return "", nil, 0, err
	}
	t.ID = catalog.RandomHex(12)
	random := catalog.NewSecret()
	t.Hash = sha256.Sum256([]byte(random))
	t.Created = time.Now().UTC()
	rev, err = create(ctx, s, keyOfToken(t.ID), &t)
	return t.ID + "." + random, &t, rev, err
}

// DeleteToken removes an admin token.
func (s *Store) DeleteToken(ctx context.Context, id string) (catalog.Revision, error) {
	if validRecordKey(keyOfToken(id)) != nil {
		return 0, catalog.NoSuchToken(id)
	}
	for {
		t, rev, err := load[catalog.Token](ctx, s, keyOfToken(id))
		if err != nil {
			return 0, err
		}
		if t == nil {
			return 0, catalog.NoSuchToken(id)
		}
		if rev, err = s.remove(ctx, keyOfToken(id), rev); !fault.Is(err, fault.Conflict) {
			return rev, err
		}
	}
}

// UpdateToken applies change to an admin token. Its id, hash and creation time
// are not change's to touch.
func (s *Store) UpdateToken(ctx context.Context, id string, change func(*catalog.Token) error) (*catalog.Token, catalog.Revision, error) {
	if validRecordKey(keyOfToken(id)) != nil {
		return nil, 0, catalog.NoSuchToken(id)
	}
	return modify(ctx, s, keyOfToken(id), catalog.NoSuchToken(id), func(t *catalog.Token) error {
		if err := change(t); err != nil {
			return err
		}
		return validToken(t)
	})
}

// Authenticate returns the admin token that secret belongs to, nil when there
// is none or it has expired. The comparison takes constant time.
func (v *View) Authenticate(secret string, now time.Time) *catalog.Token {
	id, random, ok := strings.Cut(secret, ".")
	t := v.Token(id)
	if !ok || t == nil || t.Expired(now) {
		return nil
	}
	sum := sha256.Sum256([]byte(random))
	if subtle.ConstantTimeCompare(sum[:], t.Hash[:]) != 1 {
		return nil
	}
	return t
}

const tokenKeyPrefix = "token-"

// TokenKeyID returns the access key id with which an admin token signs S3 requests.
func TokenKeyID(tokenID string) string { return tokenKeyPrefix + tokenID }

// TokenKey derives the access key for an id from TokenKeyID. The derived access key is not stored,
// so it expires or is revoked with its admin token. TokenKey returns nil if the admin token does
// not exist, if the token's scope gives no access to objects, or if the process lacks the root key.
func (v *View) TokenKey(keyID string) *catalog.Key {
	id, ok := strings.CutPrefix(keyID, tokenKeyPrefix)
	if !ok {
		return nil
	}
	t := v.Token(id)
	if t == nil || !t.AllowsObjects() {
		return nil
	}
	secret := v.SessionSecret(t)
	if secret == "" {
		return nil
	}
	mac := hmac.New(sha256.New, []byte("hangar token key\x00"+secret))
	mac.Write([]byte(keyID))
	k := &catalog.Key{ID: keyID, Name: t.Name, Secret: hex.EncodeToString(mac.Sum(nil)), Created: t.Created, Expiration: t.Expiration, Token: t}
	if t.ID == catalog.FileTokenID {
		k.Name = catalog.ConfiguredTokenName
	}
	return k
}

// CreateFileToken stores the admin token that has the id catalog.FileTokenID. The token gets a new
// hash at each creation, so presigned URLs of an earlier, deleted token with that id stay invalid.
// Errors: AlreadyExists.
func (s *Store) CreateFileToken(ctx context.Context, parent catalog.ConfiguredToken) (catalog.Revision, error) {
	return create(ctx, s, keyOfToken(catalog.FileTokenID), &catalog.Token{
		ID: catalog.FileTokenID, Name: "file access of " + catalog.ConfiguredTokenName, Created: time.Now().UTC(), Hash: sha256.Sum256([]byte(catalog.NewSecret())),
		Scope:   catalog.FileTokenScope(),
		Parents: []catalog.ConfiguredToken{parent},
	})
}

// SignIns returns the record of console sign-ins.
func (v *View) SignIns() catalog.SignIns {
	return valueOf(recordByKey[catalog.SignIns](v, keySignIns))
}

// UpdateSignIns applies change to the record of console sign-ins.
func (s *Store) UpdateSignIns(ctx context.Context, change func(*catalog.SignIns) error) (catalog.Revision, error) {
	return upsert(ctx, s, keySignIns, change)
}
