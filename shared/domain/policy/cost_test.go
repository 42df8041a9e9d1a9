package policy

import (
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/fuzztest"
)

// FuzzPolicyCost parses a policy in each dialect, and evaluates it for a request with long values.
func FuzzPolicyCost(f *testing.F) {
	const (
		statement = `{"Effect":"Allow","Action":"s3:*","Resource":"arn:aws:s3:::photos/*"`
		head      = `{"Version":"2012-10-17","Statement":[` + statement
		like      = head + `,"Condition":{"StringLike":{"aws:UserAgent":["`
	)

	seeds := []fuzztest.Seed{
		{Head: head + "}", Unit: "," + statement + "}", Tail: "]}"},
		{Head: head + `,"Principal":{"AWS":["GK1"`, Unit: `,"GK1"`, Tail: "]}}]}"},
		{Head: `{"Statement":{"Effect":"Deny","Resource":"*","Action":["*"`, Unit: `,"s3:*t*"`, Tail: "]}}"},
		{Head: `{"Statement":{"Effect":"Deny","Resource":"*","Action":["*"`, Unit: `,"s?:*t*"`, Tail: "]}}"},
		{Head: like, Unit: "*a?", Tail: `b"]}}}]}`},
		{Head: like, Unit: `*a?b*","`, Tail: `b"]}}}]}`},
		{Head: like, Unit: "${aws:UserAgent}*", Tail: `"]}}}]}`},
		{Head: `{"Statement":`, Unit: "["},
	}

	// A policy above the size limit is rejected before parsing, so add seeds just below the limit
	// too.
	for _, s := range seeds {
		seeds = append(seeds, fuzztest.Seed{Head: s.Head + strings.Repeat(s.Unit, (MaxBytes-len(s.Head+s.Tail))/len(s.Unit)), Tail: s.Tail})
	}
	long := strings.Repeat("a", 1024)
	request := &Request{Action: "s3:GetObject", Principal: "GK1", Buckets: []string{"photos"}, Key: long, Facts: facts("aws:useragent", long)}

	fuzztest.Run(f, fuzztest.Budget{AllocPerByte: 1024, CPUPerByte: 20 * time.Microsecond}, seeds, func(_ *testing.T, text []byte) {
		if d, err := ForBucket(text, "photos"); err == nil {
			d.Judge(request)
		}
		if d, err := ForKey(text); err == nil {
			d.Judge(request)
		}
		if d, err := OfMinIO(text); err == nil {
			d.Judge(request)
		}
	})
}
