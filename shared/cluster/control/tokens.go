package control

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

// maxScope bounds how many operations a token's scope names.
const maxScope = 256

func validScope(scope []string) error {
	if len(scope) > maxScope {
		return fault.New(fault.Invalid, "a token's scope names at most %d operations", maxScope)
	}
	for _, operation := range scope {
		if err := validLabel("an operation in a token's scope", operation); err != nil {
			return err
		}
	}
	return nil
}

// CreateToken makes an admin token. The secret is "<id>.<random>"; it is
// returned here and kept nowhere.
func (s *Store) CreateToken(ctx context.Context, t catalog.Token) (secret string, made *catalog.Token, rev catalog.Revision, err error) {
	if err := validLabel("a token's name", t.Name); err != nil {
		return "", nil, 0, err
	}
	if err := validScope(t.Scope); err != nil {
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
		if err := validLabel("a token's name", t.Name); err != nil {
			return err
		}
		return validScope(t.Scope)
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
