package control

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"iter"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

// A Mirror applies the control stream only if the stream continues the last control state that the
// process has seen. After a start, that state comes from the process's export file. NATS may have
// lost its data, been restored from an old backup, or hold the state of another cluster. Applying a
// stream with outdated or foreign records would revive deleted access keys and drop buckets. A
// Mirror that distrusts the stream therefore keeps its last trusted state, and Doubt returns the
// reason.

// generation returns the high bits of a revision. Each Restore increments the high bits, so that a
// restored state is newer than all earlier states.
func generation(r catalog.Revision) uint64 { return r >> generationBits }

const generationBits = 32

// continues returns nil if s is a successor of the given state. A successor belongs to the same
// cluster, is at least as new, and agrees with its predecessor on every record that has not been
// rewritten since.
//
// Errors: NotFound (s has no cluster record); Invalid (s belongs to another cluster); Conflict (s
// is older); Corrupt (records are missing or differ); NotImplemented (this version of Hangar does
// not support the cluster's feature level).
func (s *state) continues(known *state) error {
	if known == nil || known.cluster.ID == "" {
		return nil
	}
	if err := s.cluster.Level.Outgrown(); err != nil {
		return fault.New(fault.NotImplemented, "%s", err)
	}

	switch was, now := known.cluster.ID, s.cluster.ID; {
	case now == "":
		return fault.New(fault.NotFound, "NATS has lost the control state of cluster %s", was)
	case now != was:
		return fault.New(fault.Invalid, "NATS holds the control state of another cluster: %s, not %s", now, was)
	case s.revision < known.revision:
		return fault.New(fault.Conflict, "NATS holds an old copy of the control state: revision %d, but %d is known", s.revision, known.revision)
	}

	restored := true // the stream was restored if all its records are newer than the given state
	for now := range under(s.records, "") {
		if restored = now.rev() > known.revision; !restored {
			break
		}
	}
	if restored {
		return nil
	}
	if wrong := s.differing(known); wrong > 0 {
		return fault.New(fault.Corrupt, "%d records of the control state that NATS holds are missing or altered: it is corrupt, or an old copy that was changed since", wrong)
	}
	return nil
}

// differing counts the records of the given state that s lacks, or that have different content in s
// without a newer revision.
func (s *state) differing(known *state) (wrong int) {
	next, stop := iter.Pull(under(known.records, ""))
	defer stop()

	// A missing record may have been deleted, if its marker was removed before known could read it. A state
	// that has not caught up since may have a later revision, and still lack that deletion.
	sawAllDeletions := s.markers.Gone <= cmp.Or(known.complete, known.revision)

	was, more := next()
	missing := func() {
		if !was.is(isMarker) && (sawAllDeletions || !markerExpires(was.key())) {
			wrong++
		}
		was, more = next()
	}

	for now := range under(s.records, "") {
		for more && was.key() < now.key() {
			missing()
		}

		before := packedRecord("")
		if more && was.key() == now.key() {
			before = was
			was, more = next()
		}
		if before == now || now.rev() > known.revision {
			continue
		}

		lived := before != "" && !before.is(isMarker)
		lives := !now.is(isMarker)
		if lived != lives || lives && !equalJSON(before.value(), now.value()) {
			wrong++
		}
	}

	for more {
		missing()
	}
	return wrong
}

// equalJSON reports whether two record values are equal except for whitespace.
func equalJSON(a, b []byte) bool {
	if bytes.Equal(a, b) {
		return true
	}
	var x, y bytes.Buffer
	return json.Compact(&x, a) == nil && json.Compact(&y, b) == nil && bytes.Equal(x.Bytes(), y.Bytes())
}

// Doubt returns the reason why the mirror does not apply the control stream, or nil if the mirror
// applies it. While Doubt returns an error, View returns the last trusted state. The error comes
// from state.continues, or is Unavailable if the process has started without reaching the control
// state.
func (m *Mirror) Doubt() error { return valueOf(m.mistrust.Load()) }

// Warnings returns a message for operators while the mirror does not apply the stream.
func (m *Mirror) Warnings() []string {
	if doubt := m.Doubt(); doubt != nil {
		return []string{Reason(doubt) + ": processes continue with their last known state, and nothing can be changed"}
	}
	return nil
}

// accept reports whether the mirror may publish the state s, and sets the error that Doubt returns.
func (m *Mirror) accept(ctx context.Context, s *state) bool {
	m.mu.Lock()
	err := s.continues(cmp.Or(m.state, m.known))
	m.mu.Unlock()
	if err != nil {
		m.distrust(ctx, err)
		return false
	}
	if m.mistrust.Swap(nil) != nil {
		m.log.InfoContext(ctx, "the control state is in sync again", "revision", s.revision)
	}
	return true
}

// distrust records why the mirror does not apply the control stream. If the mirror has published no
// View yet, distrust publishes the state from the process's export file. It does nothing if the
// process has never seen a cluster.
func (m *Mirror) distrust(ctx context.Context, why error) {
	m.mu.Lock()
	shown := cmp.Or(m.state, m.known)
	known := m.known
	m.mu.Unlock()
	if shown == nil || shown.cluster.ID == "" {
		return
	}
	if old := m.mistrust.Swap(&why); old == nil || (*old).Error() != why.Error() {
		m.log.ErrorContext(ctx, "the control state is out of sync: this process continues with its last known state, see docs/reference/recovery.md", "error", why)
	}
	if shown == known && known != nil {
		m.publish(known)
	}
}

// Reason returns the message of an error from Doubt or Recover, without the error's kind.
func Reason(why error) string {
	if e, ok := errors.AsType[*fault.Error](why); ok && e.Msg != "" {
		return e.Msg
	}
	return why.Error()
}

// Known returns the id of the cluster that this process has seen, or "", and the newest control
// state revision that the process has seen. After a start, the id and the revision come from the
// export file until the mirror has applied the control stream.
func (m *Mirror) Known() (cluster string, revision catalog.Revision) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if s := cmp.Or(m.state, m.known); s != nil {
		return s.cluster.ID, s.revision
	}
	return "", 0
}
