package migrate

import (
	"context"
	"maps"
	"strings"

	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// Notes holds what earlier imports have saved about one bucket or access key, such as the value that
// each setting had when it was copied. A nil *Notes is empty and saves nothing.
type Notes struct {
	Values map[string]string
	// Save makes changed values durable. An empty value removes the note.
	Save func(ctx context.Context, changed map[string]string) error
}

// Get returns a note, or "".
func (n *Notes) Get(name string) string {
	if n == nil {
		return ""
	}
	return n.Values[name]
}

// Set saves one note.
func (n *Notes) Set(ctx context.Context, name, value string) error {
	return n.SetAll(ctx, map[string]string{name: value})
}

// SetAll saves several notes atomically.
func (n *Notes) SetAll(ctx context.Context, values map[string]string) error {
	changed := maps.Clone(values)
	maps.DeleteFunc(changed, func(name, value string) bool { return n.Get(name) == value })
	if n == nil || len(changed) == 0 {
		return nil
	}
	if err := n.Save(ctx, changed); err != nil {
		return err
	}
	maps.Copy(n.Values, changed)
	return nil
}

// noteOwner is the name under which notes are stored among the records of hangar apply, which leaves
// the entries of other owners alone. See docs/format/import.md.
const noteOwner = "hangar import"

// storedNotes returns the notes among the applied entries of a bucket or key. The callback names
// that bucket or key in a change, and calls MarkApplied.
func storedNotes(applied map[string]string, mark func(context.Context, adminv2.AppliedChange) error) *Notes {
	const prefix = "import "
	n := &Notes{Values: map[string]string{}}
	for entry, owner := range applied {
		if name, value, ok := strings.Cut(strings.TrimPrefix(entry, prefix), "="); ok && owner == noteOwner {
			n.Values[name] = value
		}
	}

	n.Save = func(ctx context.Context, changed map[string]string) error {
		change := adminv2.AppliedChange{File: noteOwner}
		for name, value := range changed {
			change.Remove = append(change.Remove, prefix+name+"="+n.Values[name])
			if value != "" {
				change.Add = append(change.Add, prefix+name+"="+value)
			}
		}
		return mark(ctx, change)
	}
	return n
}
