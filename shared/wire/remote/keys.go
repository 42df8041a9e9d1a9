package remote

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"golang.org/x/text/unicode/norm"
)

// folding is a key normalization by which some stores map two different keys to one object.
type folding struct {
	feature string
	affects func(key string) bool
	// pair builds two test keys from an ordinary key: a key that this normalization changes, and the
	// normalized form of that key.
	pair func(plain string) (odd, folded string)
}

func withSuffixes(odd, folded string) func(string) (string, string) {
	return func(plain string) (string, string) { return plain + odd, plain + folded }
}

var foldings = []folding{
	{leadingSlash, func(key string) bool { return strings.HasPrefix(key, "/") }, func(plain string) (string, string) {
		plain = strings.TrimLeft(plain, "/")
		return "/" + plain, plain
	}},
	{doubleSlash, func(key string) bool { return strings.Contains(key, "//") }, withSuffixes("//a", "/a")},
	{dotSegments, func(key string) bool {
		return slices.ContainsFunc(strings.Split(key, "/"), func(s string) bool { return s == "." || s == ".." })
	}, withSuffixes("/./a", "/a")},
	{backslash, func(key string) bool { return strings.Contains(key, `\`) }, withSuffixes(`\a`, "/a")},
	{letterCase, func(key string) bool { return key != strings.ToLower(key) }, withSuffixes("A", "a")},
	{unicodeForms, func(key string) bool { return !norm.NFC.IsNormalString(key) || !norm.NFD.IsNormalString(key) }, withSuffixes("e\u0301", "\u00e9")},
}

// Reserve must be called before any request for an object key that comes from another store.
// Reserve fails if the target store would normalize the key, because the requests could then reach
// another object. For the first key of each unusual form, such as a leading slash, Reserve tests
// the store with a probe object. Call the returned function after the last request.
func (b *Bucket) Reserve(ctx context.Context, key string) (release func(), err error) {
	release = func() {}
	if b.IsHangar() {
		return release, nil
	}

	for _, f := range foldings {
		if !f.affects(key) {
			continue
		}
		switch apart, err := b.has(f.feature, func() error { return b.testFolding(ctx, f, key) }); {
		case err != nil:
			return nil, err
		case apart:
		case f.feature == unicodeForms: // such a store preserves the Unicode form, so only a second form of the same key collides
			return b.reserveSpelling(ctx, key, norm.NFC.String(key))
		default:
			return nil, fmt.Errorf("the target would store this key under another name (%s), where it could replace another object", f.feature)
		}
	}
	return release, nil
}

// testFolding learns whether the store keeps keys of a form apart. Upper-case letters are so common that
// a full store must get their deletions, so an existing object is tried before a probe object is written.
func (b *Bucket) testFolding(ctx context.Context, f folding, key string) error {
	if f.feature == letterCase {
		own, ownErr := b.Head(ctx, key, "")
		other, otherErr := b.Head(ctx, strings.ToLower(key), "")
		if ownErr == nil && otherErr == nil && own != nil && other == nil {
			b.learn(letterCase, true)
			return nil
		}
	}
	return b.probeFolding(ctx, f)
}

// reserveSpelling fails if the store resolves a key to an existing object that has a different
// Unicode form of the key.
func (b *Bucket) reserveSpelling(ctx context.Context, key, normal string) (release func(), err error) {
	release = b.names.Lock(normal)
	var listed []Version
	there, err := b.Head(ctx, key, "")
	if err == nil && there != nil {
		listed, err = b.Pages(Query{Prefix: key, FirstPage: 1}).Next(ctx)
		if err == nil && (len(listed) == 0 || listed[0].Key != key) {
			err = fmt.Errorf("the target takes %+q for another key that it has already, and would replace that object", key)
		}
	}
	if err != nil {
		release()
		return nil, err
	}
	return release, nil
}

// KeyLocks is a set of mutexes, one per object key. The zero value is ready to use.
type KeyLocks struct {
	mu   sync.Mutex
	held map[string]chan struct{} // guarded by mu; closed when the key is free
}

// Lock waits until a key is free, and locks the key. Lock takes no context, so all lock holders
// must share one context and unlock when that context is done.
func (l *KeyLocks) Lock(key string) (unlock func()) {
	l.mu.Lock()
	defer l.mu.Unlock()

	for l.held[key] != nil {
		free := l.held[key]
		l.mu.Unlock()
		<-free
		l.mu.Lock()
	}

	if l.held == nil {
		l.held = map[string]chan struct{}{}
	}
	free := make(chan struct{})
	l.held[key] = free

	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.held, key)
		close(free)
	}
}
