package check

import (
	"crypto/md5"
	"fmt"
	"slices"
)

// Event is what a target was told of an object.
type Event struct {
	// ETag is that of the content that was written; empty for a deletion.
	ETag string
}

// Events holds the events that a target heard, by key and in the order of their first arrival,
// against the writes of clients. content is what a put has sent; no two puts of a key send the
// same. Each acknowledged put is told, behind all that were acknowledged before it began.
// Each acknowledged deletion is told if deletes says that it removed something. Other writes may
// be told or not. missing counts the writes that may yet be told; they are among the violations.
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
			r.Violations, missing = append(r.Violations, fmt.Sprintf("no target heard of %s", o)), missing+1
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
