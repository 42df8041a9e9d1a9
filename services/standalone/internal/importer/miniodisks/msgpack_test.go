package miniodisks

import (
	"strings"
	"testing"
	"time"
)

func TestDecoderReadsFields(t *testing.T) {
	const input = "\x85" +
		"\xa4time\xc7\x0c\x05\x00\x00\x00\x00\x65\x92\x00\x80\x00\x00\x00\x07" +
		"\xa7unknown\x92\x81\xa1a\xcb\x00\x00\x00\x00\x00\x00\x00\x00\xd4\x09\x00" +
		"\xa4size\xd3\x00\x00\x00\x01\x00\x00\x00\x00" +
		"\xa3nil\xc0" +
		"\xa5empty\xc4\x00"

	var created time.Time
	var size int64
	texts := map[string][]byte{}
	p := decoder{rest: []byte(input)}
	p.fields(func(name string) {
		switch name {
		case "time":
			created = p.time()
		case "size":
			size = p.int64()
		case "nil", "empty":
			texts[name] = p.bytes()
		}
	})

	if want := time.Date(2024, 1, 1, 0, 0, 0, 7, time.UTC); p.err != nil || len(p.rest) > 0 || !created.Equal(want) || size != 1<<32 {
		t.Errorf("time %v, size %d, %d bytes left, %v", created, size, len(p.rest), p.err)
	}

	// The stored fingerprint of a MinIO takeover depends on the difference between nil and empty.
	if texts["nil"] != nil || texts["empty"] == nil {
		t.Errorf("nil and empty values: %#v", texts)
	}
}

func TestDecoderRefusesCorruptInput(t *testing.T) {
	const huge = "\xff\xff\xff\xff"
	readers := map[string]func(*decoder){
		"skip":   (*decoder).skip,
		"bytes":  func(p *decoder) { p.bytes() },
		"time":   func(p *decoder) { p.time() },
		"list":   func(p *decoder) { p.list(p.skip) },
		"fields": func(p *decoder) { p.fields(func(string) {}) },
	}

	for _, input := range []string{
		"", "\xc1", "\xa5abc", "\xc6" + huge, "\xdb" + huge, "\xc9" + huge + "\x05", "\xdd" + huge, "\xdf" + huge, strings.Repeat("\x91", 200_000),
	} {
		for name, read := range readers {
			p := decoder{rest: []byte(input)}
			read(&p)
			if p.err == nil {
				t.Errorf("%s accepts %.8q", name, input)
			}
		}
	}
}
