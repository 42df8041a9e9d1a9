package k2v

import (
	"bytes"
	"encoding/base64"
	"fmt"

	"github.com/go-json-experiment/json/jsontext"

	"hangar.example/hangar.git/services/gateway/internal/items"
	"hangar.example/hangar.git/shared/domain/causal"
)

// Lists of items are most of K2V's output. They are encoded directly into a buffer of about the
// right size, which avoids several allocations per item and a copy of the document.

// These estimates size the buffer. They exclude keys and values.
const (
	searchJSONBytes = 256
	itemJSONBytes   = 64
)

// encodeFound returns the response to ReadBatch.
func encodeFound(searches []items.Search, found []items.Found) []byte {
	echoes := make([][]byte, len(found))
	size := 0
	for i, f := range found {
		echoes[i] = encode(readEcho(searches[i]))
		size += searchJSONBytes + len(echoes[i]) + len(f.Next) + estimateItems(f.Items)
	}

	b := append(make([]byte, 0, size), '[')
	for i, f := range found {
		b = appendSeparator(b, i)
		b = append(b, bytes.TrimSuffix(echoes[i], []byte("}"))...)
		b = append(b, `,"items":`...)
		b = appendItems(b, f.Items)
		if f.More {
			b = append(b, `,"more":true,"nextStart":`...)
			b = appendString(b, f.Next)
		} else {
			b = append(b, `,"more":false,"nextStart":null`...)
		}
		b = append(b, '}')
	}
	return append(b, ']')
}

// encodePolled returns the response to PollRange.
func encodePolled(changed []items.Item, seen string) []byte {
	b := make([]byte, 0, searchJSONBytes+len(seen)+estimateItems(changed))
	b = append(b, `{"items":`...)
	b = appendItems(b, changed)
	b = append(b, `,"seenMarker":`...)
	b = appendString(b, seen)
	return append(b, '}')
}

func estimateItems(all []items.Item) (size int) {
	for i := range all {
		size += itemJSONBytes + len(all[i].Sort)
		for _, v := range all[i].Values {
			size += base64.StdEncoding.EncodedLen(len(v.Data))
		}
	}
	return size
}

func appendItems(b []byte, all []items.Item) []byte {
	b = append(b, '[')
	for i := range all {
		b = appendSeparator(b, i)
		b = append(b, `{"sk":`...)
		b = appendString(b, all[i].Sort)
		b = append(b, `,"ct":"`...)
		b = all[i].Context.AppendToken(b)
		b = append(b, `","v":`...)
		b = appendValues(b, all[i].Values)
		b = append(b, '}')
	}
	return append(b, ']')
}

// appendValues appends the values of an item in base64, and null for a tombstone.
func appendValues(b []byte, all []causal.Value) []byte {
	b = append(b, '[')
	for i, v := range all {
		b = appendSeparator(b, i)
		if v.Deleted {
			b = append(b, "null"...)
			continue
		}
		b = append(b, '"')
		b = base64.StdEncoding.AppendEncode(b, v.Data)
		b = append(b, '"')
	}
	return append(b, ']')
}

// appendSeparator appends the comma before every list element but the first.
func appendSeparator(b []byte, index int) []byte {
	if index == 0 {
		return b
	}
	return append(b, ',')
}

// appendString escapes s as encode does. Keys were checked to be UTF-8 when they were written.
func appendString(b []byte, s string) []byte {
	b, err := jsontext.AppendQuote(b, s)
	if err != nil {
		panic(fmt.Sprintf("k2v: a key has no JSON: %v", err))
	}
	return b
}
