package check

import (
	"crypto/md5"
	"fmt"
	"slices"
)

// Event is an event notification that a target received for an object.
type Event struct {
	// ETag is the ETag of the written content, or empty for a deletion.
	ETag string
}

// Events checks the events that a notification target received against the clients' writes. The
// parameter `heard` holds the events by key, in order of arrival. The function `content` returns
// the body of a put, and bodies must be unique per key.
//
// Each acknowledged put must have an event, and that event must follow the events of all writes
// acknowledged before the put began. If the flag `deletes` is true, every deletion removed an
// object, so acknowledged deletions need events too. Events of other writes are optional.
//
// The second result counts the writes that have no event so far. Missing events are also included
// in the violations.
func Events(ops []Op, heard map[string][]Event, content func(Op) string, deletes bool) (r Result, missing int) {
	type told struct {
		Op
		place int
	}
	acknowledged := map[string][]told{}

	for _, o := range ops {
		var e Event
		switch {
		case o.Verb == Put || o.Verb == PutAbsent || o.Verb == PutMatch:
			e.ETag = fmt.Sprintf("%x", md5.Sum([]byte(content(o))))
		case o.Verb != Delete || !deletes:
			continue
		}

		r.Checked++
		switch place := slices.Index(heard[o.Key], e); {
		case place < 0 && o.Verdict == Done:
			r.Violations = append(r.Violations, fmt.Sprintf("no target heard of %s", o))
			missing = missing + 1
		case place >= 0 && o.Verdict == Done:
			acknowledged[o.Key] = append(acknowledged[o.Key], told{o, place})
		}
	}

	for _, all := range acknowledged {
		for _, a := range all {
			for _, b := range all {
				if a.Return < b.Call && a.place > b.place {
					r.Violations = append(r.Violations, fmt.Sprintf("a target heard of %s before %s", b.Op, a.Op))
				}
			}
		}
	}
	return r, missing
}
