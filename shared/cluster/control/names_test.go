package control

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/shared/cluster/catalog"
)

// Every valid name must be a sequence of literal NATS subject tokens, without wildcards.
func FuzzNamesAreLiteralKeys(f *testing.F) {
	f.Add("abc")
	f.Add("a.>")
	f.Add("key.*.b")
	f.Add("anna+s3@example.org")
	f.Add("a=40%40")
	f.Add(strings.Repeat("ü", 64))

	f.Fuzz(func(t *testing.T, s string) {
		if catalog.ValidBucketName(s) == nil && validRecordKey(keyOfAlias(s)) != nil {
			t.Errorf("bucket name %q is no key", s)
		}
		if catalog.ValidKeyID(s) == nil && validRecordKey(keyOfKey(s)) != nil {
			t.Errorf("key id %q is no key", s)
		}
		if catalog.ValidName("group", s) == nil && (validRecordKey(prefixGroup+escapeName(s)) != nil || unescapeName(escapeName(s)) != s) {
			t.Errorf("name %q is stored as %q", s, escapeName(s))
		}
		if validRecordKey(s) == nil && strings.ContainsAny(s, "*> \t\r\n") {
			t.Errorf("record key %q has a wildcard", s)
		}
	})
}

func FuzzRecords(f *testing.F) {
	f.Add("key.abcdefgh", []byte(`{"format":1,"data":{"id":"abcdefgh"}}`))
	f.Add("bucket.00000000000000000000000000000000", []byte(`{"format":1,"data":null}`))
	f.Add("layout", []byte(`{"format":1,"data":{"meta":{"nodes":null}}}`))
	f.Fuzz(func(t *testing.T, key string, value []byte) {
		s := newState(quiet)
		s.apply(key, value, false, 1)
		v := s.snapshot(emptyView())
		v.Buckets()
		_ = slices.Collect(v.BucketsOf("abcdefgh", ""))
		v.Resolve(v.Key("abcdefgh"), "x")
	})
}

func FuzzReadExport(f *testing.F) {
	f.Add([]byte(`{"format":1,"revision":0,"records":0,"sha256":"e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"}` + "\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		_, _, _ = readExport(bytes.NewReader(b), func(_ exportHeader, l exportLine) {
			if validRecordKey(l.Key) != nil || len(l.Value) > 0 && !json.Valid(l.Value) {
				t.Errorf("key %q, value %q", l.Key, l.Value)
			}
		})
	})
}
