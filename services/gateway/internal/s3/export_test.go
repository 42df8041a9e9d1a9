package s3

import (
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/services/internal/access"
)

// SetKeepAlive makes slow operations send their response header after the duration d, and then a
// space character at intervals of d.
func SetKeepAlive(d time.Duration) (restore func()) {
	was, beat := earlyResponseAfter, keepAliveInterval
	earlyResponseAfter, keepAliveInterval = d, d
	return func() { earlyResponseAfter, keepAliveInterval = was, beat }
}

// Operation describes one route.
type Operation struct {
	Op, Action string
	Need       access.Need
	// Method, Target and Copy describe a request that selects the route.
	Method, Target string
	Copy, Each     bool
	StaleOK        bool
}

// Operations lists all routes sorted by name, except the unsigned routes that browsers use.
func Operations() (all []Operation) {
	for s, r := range maps.Collect(merged(routes, settings)) {
		if r.unsigned != nil {
			continue
		}

		o := Operation{Op: r.op, Need: r.need, Method: s.method, Copy: s.copy, Each: r.perObject, StaleOK: r.staleOK}
		o.Action = actionOf(r.op, false)
		o.Target = "/photos"
		switch s.scope {
		case onService:
			o.Target = "/"
		case onObject:
			o.Target += "/in/k"
		}

		if s.sub != "" {
			o.Target += "?" + s.sub
		}
		if s.sub == "uploadId" {
			o.Target += "=abc"
		}
		if slices.Contains(r.params, "partNumber") && s.method == put {
			o.Target += "&partNumber=1"
		}
		all = append(all, o)
	}
	slices.SortFunc(all, func(a, b Operation) int { return strings.Compare(a.Op+a.Target, b.Op+b.Target) })
	return all
}

// Addition describes an additional policy action, and the operations that may need it besides their
// main action.
type Addition struct {
	Of           []string
	With, Action string
}

// Additions lists all additional policy actions, sorted by the operations that need them.
func Additions() (all []Addition) {
	for of, list := range impliedActions {
		ops := []string{of}
		for _, r := range routes {
			if of == putAction && createsObject(r.op) && r.op != of {
				ops = append(ops, r.op)
			}
		}
		slices.Sort(ops)
		for _, a := range list {
			all = append(all, Addition{ops, a.trigger, actionOf(a.op, false)})
		}
	}
	slices.SortStableFunc(all, func(a, b Addition) int { return slices.Compare(a.Of, b.Of) })
	return all
}

func merged(tables ...map[selector]*route) iter.Seq2[selector, *route] {
	return func(yield func(selector, *route) bool) {
		for _, t := range tables {
			for s, r := range t {
				if !yield(s, r) {
					return
				}
			}
		}
	}
}
