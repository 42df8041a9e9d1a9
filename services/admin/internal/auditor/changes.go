package auditor

import (
	"bytes"
	"encoding/json"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/audit"
)

const (
	// The constant hidden replaces a secret, and tooLong replaces a value that would make an audit
	// entry too large.
	hidden, tooLong = "(hidden)", "(too long)"
	// maxValue bounds the size of one value in an audit entry, and maxChanges bounds the total size
	// of an entry's values.
	maxValue, maxChanges = 64 << 10, 256 << 10
	// maxRecords bounds the number of control records that an entry lists.
	maxRecords = 200
)

var (
	// publicKinds are the kinds of control state records whose values appear in audit entries. For
	// other kinds of records only the field names appear, so a new kind cannot leak a secret.
	publicKinds = []string{"cluster", "layout", "layout-staged", "defaults", "lines", "key", "bucket", "alias", "token", "policy", "group", "people"}
	// internalFields are the bookkeeping records and fields that audit entries omit.
	internalFields = []string{
		"leader", "ages", "markers", "layout-history", "layout.meta", "layout.blocks", "layout.metaLows", "layout.metaLowsEpoch", "layout.change",
		"bucket.id", "bucket.created", "bucket.stateSince", "bucket.guarded", "key.id", "key.created", "token.id", "token.created", "policy.created",
		"imported", "import-source", "cluster.incarnation", "token.generation", "token.parents",
	}
	secretName     = regexp.MustCompile(`(?i)secret|password|token$|^hash$|credential|private|wrapped|sealed|invitation`)
	urlCredentials = regexp.MustCompile(`://[^/\s]*@`)
)

// written holds the value of a control state record before a request's first write to the record,
// and after the last write.
type written struct {
	key           string
	before, after json.RawMessage
}

// observe implements control.Observer.
func (r *Request) observe(key string, before, after json.RawMessage) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if i := slices.IndexFunc(r.written, func(w written) bool { return w.key == key }); i >= 0 {
		r.written[i].after = after
	} else if len(r.written) <= maxRecords {
		r.written = append(r.written, written{key, before, after})
	}
}

// describeChanges fills in the changes of the audit entry, and also the entry's bucket if no bucket
// is set yet.
func (r *Request) describeChanges() {
	r.mu.Lock()
	defer r.mu.Unlock()

	room := maxChanges
	for i, w := range r.written {
		if i == maxRecords {
			r.entry.Changes = append(r.entry.Changes, audit.Change{Record: "further records", After: tooLong})
			break
		}

		for _, c := range w.changes() {
			c.Before, c.After = limitSize(c.Before, &room), limitSize(c.After, &room)
			r.entry.Changes = append(r.entry.Changes, c)
		}

		kind, name, _ := strings.Cut(w.key, ".")
		if id, err := object.ParseBucketID(name); kind == "bucket" && err == nil && r.entry.BucketID == "" {
			r.About(id)
		}
		if kind == "alias" && r.entry.Bucket == "" {
			r.entry.Bucket = name
		}
	}
}

// changes returns the fields of the record that changed.
func (w *written) changes() (all []audit.Change) {
	kind, _, _ := strings.Cut(w.key, ".")
	if slices.Contains(internalFields, kind) {
		return nil
	}

	before, _ := decode(w.before).(map[string]any)
	after, _ := decode(w.after).(map[string]any)
	fields := slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after))
	slices.Sort(fields)
	for _, field := range slices.Compact(fields) {
		if slices.Contains(internalFields, kind+"."+field) || reflect.DeepEqual(before[field], after[field]) {
			continue
		}
		secret := !slices.Contains(publicKinds, kind) || secretName.MatchString(field)
		all = append(all, audit.Change{Record: w.key, Field: field, Before: redact(before[field], secret), After: redact(after[field], secret)})
	}
	return all
}

// decode parses JSON without rounding numbers. It returns nil for invalid JSON.
func decode(text []byte) (v any) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if d.Decode(&v) != nil {
		return nil
	}
	return v
}

// redact removes secrets from a decoded value: fields with names that suggest a secret, and
// credentials in URLs. If `secret` is true, the whole value is removed.
func redact(v any, secret bool) any {
	if _, isBool := v.(bool); secret && v != nil && !isBool {
		return hidden
	}

	switch v := v.(type) {
	case map[string]any:
		for name, value := range v {
			v[name] = redact(value, secretName.MatchString(name))
		}
	case []any:
		for i, value := range v {
			v[i] = redact(value, false)
		}
	case string:
		return urlCredentials.ReplaceAllString(v, "://"+hidden+"@")
	}
	return v
}

// limitSize returns v and subtracts its size from the remaining size budget, or returns tooLong if
// v does not fit.
func limitSize(v any, room *int) any {
	text, err := json.Marshal(v)
	if v != nil && (err != nil || len(text) > min(maxValue, *room)) {
		return tooLong
	}
	*room -= len(text)
	return v
}

// input converts a request's parameters or body to the redacted form that an entry stores.
func input(v any) any {
	text, err := json.Marshal(v)
	if err != nil {
		return nil
	}
	room := maxValue
	return limitSize(dropEmpty(redact(decode(text), false)), &room)
}

// dropEmpty recursively removes null fields and empty objects. It returns nil if nothing remains.
func dropEmpty(v any) any {
	fields, ok := v.(map[string]any)
	if !ok {
		return v
	}

	for name, value := range fields {
		fields[name] = dropEmpty(value)
		if fields[name] == nil {
			delete(fields, name)
		}
	}

	if len(fields) == 0 {
		return nil
	}
	return fields
}
