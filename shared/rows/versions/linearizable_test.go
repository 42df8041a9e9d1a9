package versions_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metaclient"
	"hangar.example/hangar.git/shared/rows/metaapi/metarpc"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// step is one operation on an object. The model identifies versions by content id, because the
// version id of a write with a lost response is unknown.
type step struct {
	verb string // put, replicate, remove, tag, lock, list, latest
	id   string // the version that is added, removed or changed
	// The field `as` is the version's new tag or lock.
	as     string
	bypass bool // a removal bypasses governance retention
	found  []string
	// refused is the error if the version was locked or did not exist.
	refused error
	// open is set if the operation's outcome is unknown, so the operation may still take effect
	// later.
	open bool
}

// seen is the observable state of a version.
type seen struct{ id, tag, lock string }

func (k seen) String() string { return k.id + "/" + k.tag + "/" + k.lock }

// These are the kinds of locks in the model.
const (
	held     = "held"
	governed = "governed"
)

// model is the list of versions, newest first, of one object.
var model = porcupine.Model{
	Init: func() any { return "" },
	Step: func(state, in, _ any) (bool, any) {
		var all []seen
		for text := range strings.FieldsSeq(state.(string)) {
			parts := strings.Split(text, "/")
			all = append(all, seen{parts[0], parts[1], parts[2]})
		}
		ok, all := in.(step).on(all)
		return ok, strings.Join(texts(all), " ")
	},
	DescribeOperation: func(in, _ any) string { return fmt.Sprintf("%+v", in) },
}

func texts(all []seen) []string {
	lines := make([]string, len(all))
	for i, k := range all {
		lines[i] = k.String()
	}
	return lines
}

// on applies the operation to the given list of versions. It reports whether the operation's
// observed result is possible for that list, and returns the resulting list.
func (s step) on(all []seen) (ok bool, next []seen) {
	switch s.verb {
	case "put":
		return true, append([]seen{{id: s.id, tag: s.as}}, all...)
	case "replicate": // replicated versions sort below all local puts, in order of id
		i := slices.IndexFunc(all, func(k seen) bool { return strings.HasPrefix(k.id, "r") && k.id < s.id })
		if i < 0 {
			i = len(all)
		}
		return true, slices.Insert(all, i, seen{id: s.id, tag: s.as})
	case "latest":
		return slices.Equal(texts(all[:min(1, len(all))]), s.found), all
	case "list":
		return slices.Equal(texts(all), s.found), all
	}

	i := slices.IndexFunc(all, func(k seen) bool { return k.id == s.id })
	var refused error
	switch {
	case i < 0:
		refused = versions.ErrNoSuchVersion
	case s.verb == "remove" && (all[i].lock == held || all[i].lock == governed && !s.bypass):
		refused = versions.ErrLocked
	}

	if ok = s.open || errors.Is(s.refused, refused); !ok || refused != nil {
		return ok, all
	}
	switch s.verb {
	case "remove":
		all = slices.Delete(all, i, i+1)
	case "tag":
		all[i].tag = s.as
	case "lock":
		all[i].lock = s.as
	}
	return true, all
}

// cluster consists of three replicas of one object on a lossy network, and records the gateways'
// operations on the object.
type cluster struct {
	net   *metatest.Network
	rings *metatest.Rings
	began time.Time
	at    versions.Location

	mu   sync.Mutex
	ops  []porcupine.Operation // guarded by mu
	bad  []string              // guarded by mu; violations that are evident without the checker
	next int                   // guarded by mu
}

func newCluster(t *testing.T) *cluster {
	c := &cluster{net: metatest.NewNetwork(), began: time.Now(), at: versions.Location{Bucket: object.NewBucketID(), Key: "k"}}
	nodes := []object.NodeID{object.NewNodeID(), object.NewNodeID(), object.NewNodeID()}
	ring := metatest.EvenRing(1, 3, nodes...)
	for _, n := range nodes {
		s, err := metarpc.Serve(c.net.Server(n), n, metatest.NewReplica(), nil)
		if err == nil {
			err = s.Follow(ring)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	c.rings = metatest.NewRings(ring)
	return c
}

// do runs an operation and records it for the linearizability check, unless the operation certainly
// had no effect.
func (c *cluster) do(client int, s step, run func() ([]string, error)) error {
	called := time.Since(c.began)
	found, err := run()
	returned := time.Since(c.began)

	c.mu.Lock()
	defer c.mu.Unlock()

	reads := s.verb == "list" || s.verb == "latest"
	switch {
	case err == nil:
		s.found = found
	case errors.Is(err, versions.ErrLocked), errors.Is(err, versions.ErrNoSuchVersion):
		s.refused = err
	case fault.Is(err, fault.Corrupt):
		c.bad = append(c.bad, err.Error())
		return err
	case reads || !fault.Is(err, fault.Indeterminate):
		return err
	default:
		s.open, returned = true, time.Hour
	}

	c.ops = append(c.ops, porcupine.Operation{ClientId: c.next, Input: s, Call: int64(called), Return: int64(returned)})
	c.next++ // an operation with an unknown outcome overlaps all later operations, so it needs its own client id
	return err
}

// gateway is one simulated gateway that sends random operations.
type gateway struct {
	*cluster
	client int
	s      versions.Store
	r      *rand.Rand
	// unlocked records the versions that had no lock when this gateway first saw them. It is nil
	// unless mutation.remembers is set.
	unlocked map[object.VersionID]bool
}

// play runs a number of random operations.
func (p *gateway) play(ctx context.Context, steps int) {
	for range steps {
		switch p.r.IntN(12) {
		case 0, 1, 2:
			p.put(ctx)
		case 3, 4, 5:
			p.change(ctx, "remove")
		case 6, 7:
			p.change(ctx, "tag")
		case 8, 9:
			p.change(ctx, "lock")
		case 10:
			_ = p.do(p.client, step{verb: "latest"}, func() ([]string, error) {
				f, err := p.s.Latest(ctx, p.at)
				if err != nil || f == nil {
					return []string{}, err
				}
				return summaries(f.ObjectHead), nil
			})
		default:
			_ = p.do(p.client, step{verb: "list"}, func() ([]string, error) {
				all, _, err := p.s.List(ctx, p.at, nil, 1000)
				return summaries(all...), err
			})
		}
	}
}

// put adds a version, which at random is a delete marker, a replicated version with an old Serial,
// or both.
func (p *gateway) put(ctx context.Context) {
	head, content := newVersion(true, "content")
	as := tagged(p.r, &head.Attributes)
	if p.r.IntN(4) == 0 {
		head.Marker, head.Size, content = true, 0, nil
	}

	head.Apart = !head.Marker && p.r.IntN(2) == 0
	verb, add := "put", (*versions.Change).Put
	if p.r.IntN(3) == 0 {
		verb, add = "replicate", (*versions.Change).Insert
		head.Replica = true
		head.Apart = !head.Marker
		head.Given.UUID = object.NewVersionID()
		head.Serial = 1 + uint64(binary.BigEndian.Uint32(head.Version[:]))
	}

	_ = p.do(p.client, step{verb: verb, id: short(&head), as: as}, func() ([]string, error) {
		if head.Apart {
			if err := p.s.ContentRow(ctx, p.at, &head, content); err != nil {
				return nil, fault.New(fault.Unavailable, "%v", err) // the object's row was not touched
			}
		}
		_, err := p.s.Update(ctx, p.at, func(ch *versions.Change) error { return add(ch, head, content) })
		return nil, err
	})
}

// tagged gives a version a random tag.
func tagged(r *rand.Rand, a *record.Attributes) (as string) {
	as = fmt.Sprint(r.IntN(1000))
	a.Tags, _ = record.PackTags([]record.Tag{{Key: "k", Value: as}}) // fails only for oversized tags
	return as
}

// locked gives a version a random lock, or no lock.
func locked(r *rand.Rand, a *record.Attributes) (as string) {
	a.Hold, a.Retention = record.Unheld, record.Retention{}
	switch r.IntN(3) {
	case 0:
		a.Hold = record.Held
		return held
	case 1:
		a.Retention = record.Retention{Mode: record.Governance, Until: time.Now().Add(time.Hour).Truncate(time.Millisecond).UTC()}
		return governed
	}
	return ""
}

// change removes, tags or locks a random existing version, and reads another one.
func (p *gateway) change(ctx context.Context, verb string) {
	all, _, err := p.s.List(ctx, p.at, nil, 1000)
	if err != nil || len(all) == 0 {
		return
	}

	read, one := &all[p.r.IntN(len(all))], &all[p.r.IntN(len(all))]
	if _, err := p.s.Version(ctx, p.at, read.Name()); fault.Is(err, fault.Corrupt) {
		p.mu.Lock()
		p.bad = append(p.bad, err.Error())
		p.mu.Unlock()
	}
	if _, known := p.unlocked[one.Version]; p.unlocked != nil && !known {
		p.unlocked[one.Version] = lockOf(one) == ""
	}

	st := step{verb: verb, id: short(one), bypass: p.r.IntN(2) == 0}
	to := one.Attributes
	var how func(ch *versions.Change) error
	switch verb {
	case "remove":
		how = func(ch *versions.Change) error { return p.remove(ch, one, st.bypass) }
	case "tag":
		st.as = tagged(p.r, &to)
		how = func(ch *versions.Change) error {
			return ch.Alter(one.Name(), func(a *record.Attributes) error { a.Tags = to.Tags; return nil })
		}
	case "lock":
		st.as = locked(p.r, &to)
		how = func(ch *versions.Change) error {
			return ch.Alter(one.Name(), func(a *record.Attributes) error { a.Hold, a.Retention = to.Hold, to.Retention; return nil })
		}
	}

	_ = p.do(p.client, st, func() ([]string, error) {
		out, err := p.s.Update(ctx, p.at, how)
		if err == nil {
			_ = p.s.Tidy(ctx, out) // leftover rows are harmless
		}
		return nil, err
	})
}

func (p *gateway) remove(ch *versions.Change, one *record.ObjectHead, bypass bool) error {
	if p.unlocked[one.Version] {
		err := ch.Alter(one.Name(), func(a *record.Attributes) error {
			a.Hold, a.Retention = record.Unheld, record.Retention{}
			return nil
		})
		if err != nil {
			return err
		}
	}
	_, err := ch.Remove(one.Name(), bypass)
	return err
}

func short(h *record.ObjectHead) string {
	if h.Replica {
		return "r" + h.Version.String()[:8]
	}
	return h.Version.String()[:8]
}

func lockOf(h *record.ObjectHead) string {
	switch {
	case h.Hold == record.Held:
		return held
	case h.Retention.Mode != record.Unlocked:
		return governed
	}
	return ""
}

// summaries returns the observable state of each version as a string.
func summaries(all ...record.ObjectHead) []string {
	found := make([]seen, len(all))
	for i := range all {
		found[i] = seen{id: short(&all[i]), lock: lockOf(&all[i])}
		for _, t := range all[i].Tags.List() {
			found[i].tag += t.Value
		}
	}
	return texts(found)
}

// mutation deliberately breaks one rule of the implementation, to check that the test detects the
// resulting violation.
type mutation struct {
	rows func(metaapi.Rows) metaapi.Rows
	// remembers makes a gateway check locks against the state that the gateway first saw, instead of
	// the committed state.
	remembers bool
}

// violations runs concurrent gateways, and returns the consistency violations that it finds.
func violations(t *testing.T, gateways, steps int, loss float64, m mutation) []string {
	c := newCluster(t)
	c.net.Lose(loss)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()

	timing := register.DefaultTiming()
	timing.Round = 20 * time.Millisecond
	var playing sync.WaitGroup
	for i := range gateways {
		skew := time.Duration(i-1) * time.Second
		clock := register.NewClock(register.NewNode(), func() time.Time { return time.Now().Add(skew) })
		var rows metaapi.Rows = metaclient.New(c.net, c.rings, clock, metaclient.Options{Timing: timing})
		if m.rows != nil {
			rows = m.rows(rows)
		}

		p := &gateway{
			cluster: c, client: i, r: rand.New(rand.NewPCG(7, uint64(i))),
			s: versions.Store{Rows: rows, Now: func() time.Time { return time.Now().Add(skew) }},
		}
		if m.remembers {
			p.unlocked = map[object.VersionID]bool{}
		}
		playing.Go(func() { p.play(ctx, steps) })
	}
	playing.Wait()
	c.net.Settle()
	if len(c.bad) > 0 {
		return c.bad
	}

	if porcupine.CheckOperationsTimeout(model, c.ops, 20*time.Second) == porcupine.Illegal {
		return []string{"the history of versions is not linearizable"}
	}
	return nil
}

// TestLinearizable checks that puts, replicated writes, deletes, tags, locks and listings of an
// object's versions are linearizable, even if messages are lost.
func TestLinearizable(t *testing.T) {
	for _, loss := range []float64{0, 0.03} {
		if bad := violations(t, 4, 25, loss, mutation{}); bad != nil {
			t.Errorf("with loss %v: %q", loss, bad)
		}
	}
}

// unconditional replaces each conditional write with a read followed by an unconditional write.
type unconditional struct{ metaapi.Rows }

func (r unconditional) Update(ctx context.Context, key metaapi.RowKey, decide metaapi.Update) (metaapi.Written, error) {
	row, err := r.Get(ctx, key)
	if err != nil {
		return metaapi.Written{}, err
	}
	v, err := decide(row)
	if err != nil {
		return metaapi.Written{}, err
	}
	return r.Put(ctx, key, v)
}

// forgetful drops all writes of content rows and pages, so that objects reference missing rows.
type forgetful struct{ metaapi.Rows }

func (r forgetful) Put(ctx context.Context, key metaapi.RowKey, v *metaapi.Value) (metaapi.Written, error) {
	if key.Table == metaapi.Versions && v != nil {
		return metaapi.Written{}, nil
	}
	return r.Rows.Put(ctx, key, v)
}

// unguarded simulates a gateway that sometimes treats the bucket as unversioned, and overwrites the
// object's row.
type unguarded struct{ metaapi.Rows }

func (r unguarded) Update(ctx context.Context, key metaapi.RowKey, decide metaapi.Update) (metaapi.Written, error) {
	if rand.IntN(4) > 0 {
		return r.Rows.Update(ctx, key, decide)
	}
	v, err := decide(metaapi.Row{})
	if err != nil {
		return metaapi.Written{}, err
	}
	return r.Put(ctx, key, v)
}

// ignorant simulates an older process that does not know some attributes, and drops them when it
// rewrites a row.
type ignorant struct {
	metaapi.Rows
	of func(*record.Attributes)
}

func (r ignorant) Update(ctx context.Context, key metaapi.RowKey, decide metaapi.Update) (metaapi.Written, error) {
	return r.Rows.Update(ctx, key, func(row metaapi.Row) (*metaapi.Value, error) {
		if row.Value != nil {
			o, err := record.DecodeObject(row.Value)
			if err != nil {
				return nil, err
			}
			r.of(&o.Attributes)
			for i := range o.Recent {
				r.of(&o.Recent[i].Attributes)
			}
			row.Value = o.Value()
		}
		return decide(row)
	})
}

// TestMutationsAreCaught checks that breaking any one rule causes a detected violation.
func TestMutationsAreCaught(t *testing.T) {
	without := func(of func(*record.Attributes)) mutation {
		return mutation{rows: func(r metaapi.Rows) metaapi.Rows { return ignorant{r, of} }}
	}
	for name, m := range map[string]mutation{
		"changes without a condition":            {rows: func(r metaapi.Rows) metaapi.Rows { return unconditional{r} }},
		"content is not written before":          {rows: func(r metaapi.Rows) metaapi.Rows { return forgetful{r} }},
		"a gateway that is not guarded against":  {rows: func(r metaapi.Rows) metaapi.Rows { return unguarded{r} }},
		"a process that does not know locks":     without(func(a *record.Attributes) { a.Hold, a.Retention = record.Unheld, record.Retention{} }),
		"a process that does not know tags":      without(func(a *record.Attributes) { a.Tags = "" }),
		"locks are judged by what was once seen": {remembers: true},
	} {
		caught := slices.ContainsFunc(make([]struct{}, 10), func(struct{}) bool {
			return violations(t, 4, 20, 0, m) != nil
		})
		if !caught {
			t.Errorf("%s, and nobody notices", name)
		}
	}
}
