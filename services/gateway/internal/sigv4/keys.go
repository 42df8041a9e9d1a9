package sigv4

import (
	"strings"
	"sync"

	"hangar.example/hangar.git/shared/domain/fault"
)

// signingKey is the key to check c with. For a key id that does not exist it is a key
// that nobody has, so that as much work is done as for others.
func (v *Verifier) signingKey(c *claim, secret string, known bool) signingKey {
	if !known {
		return signingKey{}
	}
	return v.keys.get(c.keyID, secret, c.date, c.region, v.Service)
}

// former looks up the former secret of the key which c names, if it is wanted.
func (v *Verifier) former(c *claim, wanted bool) string {
	if !wanted || c.token != "" || v.Former == nil {
		return ""
	}
	return v.Former(c.keyID)
}

// secret looks up that of the key which c names.
func (v *Verifier) secret(c *claim) (secret string, known bool, err error) {
	switch {
	case c.token != "" && v.Session == nil:
		return "", false, invalidToken()
	case c.token != "":
		secret, err = v.Session(c.keyID, c.token)
		return secret, err == nil, err
	}
	secret, err = v.Secret(c.keyID)
	if fault.Is(err, fault.NotFound) || err == nil && secret == "" {
		return "", false, nil
	}
	if fault.Is(err, fault.Invalid) {
		return "", false, err // its message is for the client
	}
	if err != nil {
		return "", false, fault.Wrap(fault.KindOf(err), err, "looking up the access key")
	}
	return secret, true, nil
}

// maxCachedKeys bounds the cache of signing keys. Only keys that exist get
// there, each once per day and region of its requests.
const maxCachedKeys = 4096

// keyCache remembers signing keys, which cost four HMACs to derive and are
// the same all day.
type keyCache struct {
	mu   sync.RWMutex
	keys map[cacheKey]signingKey // guarded by mu
}

type cacheKey struct{ keyID, secret, date, region string }

func (k *keyCache) get(keyID, secret, date, region, service string) signingKey {
	k.mu.RLock()
	key, ok := k.keys[cacheKey{keyID, secret, date, region}]
	k.mu.RUnlock()
	if ok {
		return key
	}
	key = deriveKey(secret, date, region, service)
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.keys) >= maxCachedKeys {
		for old := range k.keys { // any one
			delete(k.keys, old)
			break
		}
	}
	if k.keys == nil {
		k.keys = make(map[cacheKey]signingKey)
	}
	k.keys[cacheKey{strings.Clone(keyID), strings.Clone(secret), strings.Clone(date), strings.Clone(region)}] = key
	return key
}
