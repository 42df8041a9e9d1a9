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
	// maxEntries bounds the number of changed entries of a large map that are listed one by one.
	maxEntries = 20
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
	secretWords    = []string{"secret", "password", "credential", "private", "wrapped", "sealed", "invitation"}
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

	before, after := members(w.before), members(w.after)
	for _, field := range differing(before, after) {
		if slices.Contains(internalFields, kind+"."+field) {
			continue
		}
		secret := !slices.Contains(publicKinds, kind) || isSecretName(field)
		all = append(all, w.fieldChanges(field, before[field], after[field], secret)...)
	}
	return all
}

// fieldChanges describes the change of one field. Of a map that is too long for an audit entry, such as
// the grants of a bucket with a thousand keys, it lists the changed entries.
func (w *written) fieldChanges(field string, before, after json.RawMessage, secret bool) (all []audit.Change) {
	change := func(name string, before, after json.RawMessage, secret bool) audit.Change {
		return audit.Change{Record: w.key, Field: name, Before: redact(decode(before), secret), After: redact(decode(after), secret)}
	}

	if !secret && max(len(before), len(after)) > maxValue {
		was, now := members(before), members(after)
		if names := differing(was, now); len(names) > 0 && len(names) <= maxEntries {
			for _, name := range names {
				all = append(all, change(field+"."+name, was[name], now[name], isSecretName(name)))
			}
			return all
		}
	}
	return []audit.Change{change(field, before, after, secret)}
}

// members returns the members of a JSON object, or nil for any other value.
func members(text json.RawMessage) (m map[string]json.RawMessage) {
	if json.Unmarshal(text, &m) != nil {
		return nil
	}
	return m
}

// differing returns the sorted names of the added, removed and changed members of a JSON object.
func differing(before, after map[string]json.RawMessage) []string {
	names := slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after))
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return sameJSON(before[name], after[name]) })
}

// sameJSON ignores the order of members, and treats a missing value as null.
func sameJSON(a, b json.RawMessage) bool {
	return bytes.Equal(a, b) || reflect.DeepEqual(decode(a), decode(b))
}

// isSecretName reports whether the name of a field suggests a secret.
func isSecretName(name string) bool {
	name = strings.ToLower(name)
	return name == "hash" || strings.HasSuffix(name, "token") ||
		slices.ContainsFunc(secretWords, func(word string) bool { return strings.Contains(name, word) })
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
			v[name] = redact(value, isSecretName(name))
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
