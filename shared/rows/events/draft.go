package events

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"sync"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/outbox"
)

// In the outbox that all targets of a bucket share, a target's outbox.Reader.Terms consist of a
// letter that selects the message format, followed by the id of the notification rule. These
// letters are part of the stored format.
const amazonTerms, minioTerms = "a", "m"

func terms(rule, form string) string {
	if form == setting.MinIO {
		return minioTerms + rule
	}
	return amazonTerms + rule
}

// decode decodes the change in an outbox entry, and sets the change's rule id and message format
// from outbox.Entry.Terms.
func decode(e *outbox.Entry) (c Change, err error) {
	if err := json.Unmarshal(e.Change, &c); err != nil {
		return c, fault.Wrap(fault.Corrupt, err, "a change of %q", e.Key)
	}
	if e.Terms != "" {
		c.Rule = e.Terms[1:]
	}
	if strings.HasPrefix(e.Terms, minioTerms) {
		c.Form = setting.MinIO
	}
	return c, nil
}

// draft is the JSON encoding of a Record without the two values that differ between targets: the
// rule id and the sequencer.
type draft struct {
	event, rule                 string
	beforeRule, beforeSequencer []byte
}

const ruleField, lastField = `"configurationId":`, `"}}}`

func (p *Place) draft(e *outbox.Entry) (*draft, error) {
	c, err := decode(e)
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(p.record(e.Key, &c))
	if err != nil {
		return nil, fault.Wrap(fault.Internal, err, "encode an event")
	}
	if c.Form == setting.MinIO {
		c.Event = setting.MinIOEvent(c.Event)
	}
	at := bytes.Index(text, []byte(ruleField)) + len(ruleField) // cannot match inside a string, where quotes are escaped
	return &draft{event: c.Event, rule: c.Rule, beforeRule: text[:at], beforeSequencer: text[at+len(`""`) : len(text)-len(lastField)]}, nil
}

// Drafts encodes event messages for one bucket. It caches the encoding of changes from the outbox
// that all targets share, so that a change is decoded and encoded only once for all targets.
// Discard a Drafts together with the outbox entries that it has encoded. The zero value is ready to
// use, and is safe for concurrent use.
type Drafts struct {
	mu sync.Mutex
	// These maps cache the encoded events and the JSON encodings of rule ids. They are guarded by mu.
	drafts map[draftKey]*draft
	rules  map[string][]byte
}

// draftKey identifies a change in the shared outbox by the memory address of its encoded bytes,
// which is the same in the entries for all targets.
type draftKey struct {
	change *byte
	form   byte
}

// lookUp returns the partly encoded event for an outbox entry, and the JSON encoding of the entry's
// rule id.
func (d *Drafts) lookUp(p *Place, e *outbox.Entry) (found *draft, rule []byte, err error) {
	if e.Terms == "" || len(e.Change) == 0 {
		if found, err = p.draft(e); err != nil {
			return nil, nil, err
		}
		return found, quote(found.rule), nil
	}

	d.mu.Lock()
	defer d.mu.Unlock()

	if d.drafts == nil {
		d.drafts, d.rules = map[draftKey]*draft{}, map[string][]byte{}
	}
	key, id := draftKey{&e.Change[0], e.Terms[0]}, e.Terms[1:]
	if found = d.drafts[key]; found == nil {
		if found, err = p.draft(e); err != nil {
			return nil, nil, err
		}
		d.drafts[key] = found
	}

	if rule = d.rules[id]; rule == nil {
		rule = quote(id)
		d.rules[id] = rule
	}
	return found, rule, nil
}

func quote(s string) []byte {
	text, _ := json.Marshal(s) // encoding a string cannot fail
	return text
}

// Message encodes outbox entries as one JSON message. A single entry yields all fields of the type
// Message, and several entries yield only the field Records.
func (d *Drafts) Message(p *Place, entries []outbox.Entry) (b []byte, err error) {
	for i := range entries {
		e := &entries[i]
		found, rule, err := d.lookUp(p, e)
		switch {
		case err != nil:
			return nil, err
		case len(entries) == 1:
			b = fmt.Appendf(b, `{"EventName":%s,"Key":%s,"Records":[`, quote(found.event), quote(p.Bucket+"/"+e.Key))
		case i == 0:
			const spare = 16 // for records that are longer than the first
			size := len(found.beforeRule) + len(rule) + len(found.beforeSequencer) + 2*len(e.Sub) + spare
			b = append(make([]byte, 0, len(entries)*size), `{"Records":[`...)
		default:
			b = append(b, ',')
		}
		b = append(append(append(b, found.beforeRule...), rule...), found.beforeSequencer...)
		b = append(appendSequencer(b, e.Sub), lastField...)
	}
	return append(b, "]}"...), nil
}

// appendSequencer appends the S3 event sequencer, which is the outbox entry's sub-key in upper-case
// hexadecimal.
func appendSequencer(b []byte, sub string) []byte {
	const digits = "0123456789ABCDEF"
	for i := range len(sub) {
		b = append(b, digits[sub[i]>>4], digits[sub[i]&0xF])
	}
	return b
}
