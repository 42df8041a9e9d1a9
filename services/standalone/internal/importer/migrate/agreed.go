package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"hangar.example/hangar.git/shared/domain/threeway"
	"hangar.example/hangar.git/shared/wire/remote"
)

// objectSync is the state of comparing and copying one object. It belongs to one goroutine.
type objectSync struct {
	*migration
	key string
	// pairs are the versions that both stores have agreed on, in the order of their agreement.
	pairs []pair
	// inSource and inTarget hold the stamps of the versions that the stores have.
	inSource, inTarget map[uint64]bool
	// skipped holds the stamps of the source's versions that were deleted in the target.
	skipped map[uint64]bool
}

// withObject calls step with the agreed state of an object, and saves its changes.
func (m *migration) withObject(ctx context.Context, key string, old, have history, step func(*objectSync)) {
	before, err := m.state.load(key)
	if err != nil {
		m.cancel(fmt.Errorf("read the state of the last import: %w", err))
		return
	}

	o := &objectSync{migration: m, key: key, pairs: slices.Clone(before)}
	o.observe(old, have)
	step(o)

	// Without versions, the pair outlives both of its sides, so that a conflict stays one.
	if m.versioned || len(o.inSource)+len(o.inTarget) == 0 {
		o.pairs = slices.DeleteFunc(o.pairs, func(p pair) bool { return !o.inSource[p.Source] && !o.inTarget[p.Target] })
	}
	if slices.Equal(o.pairs, before) {
		return
	}
	if err := m.state.save(ctx, key, o.pairs); err != nil {
		m.cancel(fmt.Errorf("save the state of the import: %w", err))
	}
}

// observe notes the versions that the stores have.
func (o *objectSync) observe(old, have history) {
	o.inSource, o.inTarget = map[uint64]bool{}, map[uint64]bool{}
	for _, v := range old.versions {
		o.inSource[v.stamp] = true
	}
	for _, w := range have.versions {
		o.inTarget[w.stamp] = true
	}

	// Hangar gives its null version an id when it receives another one.
	for _, w := range have.versions {
		if replaceable(&w.Version) || o.pairOf(w) != nil {
			continue
		}
		former := contentStamp(&w.Version)
		at := slices.IndexFunc(o.pairs, func(p pair) bool { return p.Target == former })
		if at >= 0 && !o.inTarget[former] {
			o.pairs[at].Target = w.stamp
		}
	}
}

// pairOf returns the pair of a version in the target, or nil if the version is no known copy.
func (o *objectSync) pairOf(w version) *pair {
	if at := slices.IndexFunc(o.pairs, func(p pair) bool { return p.Target == w.stamp }); at >= 0 {
		return &o.pairs[at]
	}
	return nil
}

// agree records a pair in place of others that it outdates.
func (o *objectSync) agree(p pair) {
	o.pairs = slices.DeleteFunc(o.pairs, func(q pair) bool {
		return !o.versioned || q.Target == p.Target || q.Source == p.Source && !o.inTarget[q.Target]
	})
	o.pairs = append(o.pairs, p)
	o.inSource[p.Source], o.inTarget[p.Target] = true, true
}

// skipDeleted reports the versions that were copied and then deleted in the target, and returns the
// source's history without them.
func (o *objectSync) skipDeleted(old, have history) history {
	if o.o.Overwrite || len(o.pairs) == 0 {
		return o.annotated(old)
	}

	deleted := map[uint64]bool{}
	for _, p := range o.pairs {
		source, target := p.Source, p.Target
		if !o.inSource[source] {
			source = 0
		}
		if !o.inTarget[target] {
			target = 0
		}
		others, known := deleted[p.Source] // a version may have been copied twice
		verdict := threeway.Compare(threeway.Base[uint64]{Source: p.Source, Destination: p.Target}, source, target)
		deleted[p.Source] = verdict == threeway.DestinationDeleted && (others || !known)
	}

	o.skipped = map[uint64]bool{}
	expired := o.expired(old, have)
	for _, v := range old.versions {
		if deleted[v.stamp] && expired[v.ID] == "" && !o.inTarget[v.stamp] {
			o.skipped[v.stamp] = true
			o.count(history{versions: []version{v}})
			o.report(o.key, v, ResultTargetDeleted, "")
		}
	}
	return o.annotated(old)
}

// annotated returns the source's history without the skipped versions, and with the recorded copies.
func (o *objectSync) annotated(old history) history {
	copies := map[uint64]uint64{}
	for _, p := range o.pairs {
		if o.inTarget[p.Target] {
			copies[p.Source] = p.Target
		}
	}

	old.versions = slices.DeleteFunc(slices.Clone(old.versions), func(v version) bool { return o.skipped[v.stamp] })
	for i := range old.versions {
		old.versions[i].recorded = copies[old.versions[i].stamp]
	}
	return old
}

// reread reads the object's versions again, because the listings may be stale.
func (o *objectSync) reread(ctx context.Context) (old, have history, err error) {
	if old, have, err = o.rereadHistories(ctx, o.key); err != nil {
		return old, have, err
	}
	o.observe(old, have)
	return o.annotated(old), have, nil
}

// forgetIfGone drops the agreed state of an object that both stores have deleted. It would make a
// later object with that key look like a conflict.
func (m *migration) forgetIfGone(ctx context.Context, key string) {
	for _, in := range []*remote.Bucket{m.to, m.from} {
		h, err := m.readHistory(ctx, in, key)
		if err != nil && ctx.Err() == nil {
			m.fail(key, version{}, err)
		}
		if err != nil || len(h.versions) > 0 {
			return
		}
	}
	m.withObject(ctx, key, history{}, history{}, func(*objectSync) {})
}

// errUnseen means that the target has accepted a copy, and does not show it.
var errUnseen = errors.New("the copy was replaced at once")

// targetStamp returns the stamp under which the target lists the copy that was just written.
func (c *versionCopy) targetStamp(ctx context.Context) (uint64, error) {
	w := remote.Version{ID: c.stored.VersionID, ETag: c.stored.ETag, Marker: c.Marker, Size: c.Size, Modified: c.Modified}
	switch {
	case !c.versioned:
		w.ID = ""
	case c.order != 0:
		w.ID = c.ID
	case c.Marker: // the response to a deletion is not kept
		newest, err := c.to.Pages(remote.Query{Prefix: c.key, Versions: true, FirstPage: 1}).Next(ctx)
		if err != nil {
			return 0, err
		}
		if len(newest) == 0 || newest[0].Key != c.key || !newest[0].Marker {
			return 0, errUnseen
		}
		return stamp(&newest[0]), nil
	}
	if !replaceable(&w) || c.to.IsHangar() { // Hangar keeps the time of the original
		return stamp(&w), nil
	}

	head, err := c.to.Head(ctx, c.key, "")
	if err != nil {
		return 0, err
	}
	if head == nil || head.ETag != w.ETag {
		return 0, errUnseen
	}
	w.Modified = head.Modified
	return stamp(&w), nil
}
