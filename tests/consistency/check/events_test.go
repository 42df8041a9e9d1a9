package check

import "testing"

func TestEvents(t *testing.T) {
	a, b, gone := Event{"0cc175b9c0f1b6a831c399e269772661"}, Event{"92eb5ffee6ae2fec3ad71c777531578f"}, Event{}
	for name, c := range map[string]struct {
		second              Verdict
		heard               []Event
		violations, missing int
	}{
		"all":              {Done, []Event{a, a, b, a, gone}, 0, 0},
		"unknown and told": {Maybe, []Event{a, b, gone}, 0, 0},
		"unknown and not":  {Maybe, []Event{a, gone}, 0, 0},
		"lost":             {Done, []Event{a}, 2, 2},
		"out of order":     {Done, []Event{b, a, gone}, 1, 0},
	} {
		r, missing := Events([]Op{
			{Verb: Put, Key: "k", Value: "a", Verdict: Done, Call: 1, Return: 2},
			{Verb: Put, Key: "k", Value: "b", Verdict: c.second, Call: 3, Return: 4},
			{Verb: Delete, Key: "k", Verdict: Done, Call: 5, Return: 6},
		}, map[string][]Event{"k": c.heard}, func(o Op) string { return o.Value }, true)
		if len(r.Violations) != c.violations || missing != c.missing {
			t.Errorf("%s: %d missing, %v", name, missing, r.Violations)
		}
	}
}
