package migrate

import (
	"context"
	"iter"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/wire/remote"
)

// cursor iterates over the objects of a bucket in key order, and prefetches the next page of the
// listing.
type cursor struct {
	list    func() ([]history, error)
	more    func() bool // whether list has another page
	pending chan listed // the next page; nil after the last page
	page    []history
	last    string // the key that cursor.next returned most recently
	// unordered is set if the store does not list keys in byte order. In an unordered listing, an
	// object may exist although cursor.find does not return it.
	unordered bool
}

type listed struct {
	page []history
	err  error
}

func newCursor(ctx context.Context, b *remote.Bucket, versioned, attributes bool) *cursor {
	pages := b.Pages(remote.Query{Versions: versioned, Attributes: attributes})
	list := histories(ctx, pages, versioned)
	c := &cursor{list: func() ([]history, error) { return retry(ctx, list) }, more: pages.More}
	c.prefetch()
	return c
}

func (c *cursor) prefetch() {
	pending := make(chan listed, 1)
	go func() {
		page, err := c.list()
		pending <- listed{page, err}
	}()
	c.pending = pending
}

// histories groups a listing by object. The versions stay in the order of the listing, because
// timestamps do not determine their order. The last object on a page of versions is held back,
// since the next page may have more versions of that object.
func histories(ctx context.Context, pages *remote.Pages, versioned bool) func() ([]history, error) {
	var open history // the newest version first
	return func() (all []history, err error) {
		page, err := pages.Next(ctx)
		if err != nil {
			return nil, err
		}

		flush := func() {
			slices.Reverse(open.versions)
			if len(open.versions) > 0 {
				all = append(all, open)
				open = history{}
			}
		}

		for _, v := range page {
			if v.Key != open.key {
				flush()
			}
			open.key = v.Key
			open.versions = append(open.versions, newVersion(v))
		}

		if !versioned || !pages.More() {
			flush()
		}
		return all, nil
	}
}

// next returns the next object, or false at the end of the listing.
func (c *cursor) next() (h history, ok bool, err error) {
	for len(c.page) == 0 {
		if c.pending == nil {
			return h, false, nil
		}
		got := <-c.pending
		c.pending = nil
		if got.err != nil {
			return h, false, got.err
		}
		c.page = got.page
		if c.more() {
			c.prefetch()
		}
	}

	h, c.page = c.page[0], c.page[1:]
	c.unordered = c.unordered || h.key < c.last
	c.last = h.key
	return h, true, nil
}

// isEmpty reports whether the listing has no further object.
func (c *cursor) isEmpty() (bool, error) {
	h, ok, err := c.next()
	if ok {
		c.page = append([]history{h}, c.page...)
	}
	return !ok, err
}

// find advances to a key and returns the key's versions, which are empty if the key is absent. The
// callback is called for each skipped object.
func (c *cursor) find(key string, passed func(history)) (h history, err error) {
	for {
		found, ok, err := c.next()
		switch {
		case err != nil || !ok:
			return h, err
		case found.key == key:
			return found, nil
		case found.key > key:
			c.page = append([]history{found}, c.page...)
			return h, nil
		}
		passed(found)
	}
}

// rest runs the callback for each remaining object.
func (c *cursor) rest(passed func(history)) error {
	for {
		h, ok, err := c.next()
		if err != nil || !ok {
			return err
		}
		passed(h)
	}
}

// keyCursor follows a listing through the keys of the agreed state.
type keyCursor struct {
	next   func() (string, error, bool)
	stop   func()
	passed func(key string)
	ahead  string // read, but not reached yet
}

// newKeyCursor returns a cursor that calls passed for each key that the listing lacks.
func newKeyCursor(keys iter.Seq2[string, error], passed func(key string)) *keyCursor {
	c := &keyCursor{passed: passed}
	c.next, c.stop = iter.Pull2(keys)
	return c
}

// skipTo advances beyond a key of the listing, or to the end if the key is empty.
func (c *keyCursor) skipTo(key string) error {
	for {
		if c.ahead == "" {
			next, err, ok := c.next()
			if err != nil || !ok {
				return err
			}
			c.ahead = next
		}
		if key != "" && c.ahead > key {
			return nil
		}
		if c.ahead != key {
			c.passed(c.ahead)
		}
		c.ahead = ""
	}
}

// certainlyAfter reports whether the first time is later than the second time, both with and
// without correcting the second time for the clock skew of its store.
func certainlyAfter(t, there time.Time, skew time.Duration) bool {
	return t.After(there) && t.After(there.Add(-skew))
}
