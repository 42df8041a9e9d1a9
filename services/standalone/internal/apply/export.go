package apply

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/apply/applyfile"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// exporter builds the file for one snapshot of a store.
type exporter struct {
	*store
	file      *applyfile.File
	omitted   []string
	variables map[string]bool
}

// Export describes a store as an applyfile.File. Each secret is written as a reference to an
// optional environment variable. The result `omitted` has one sentence for each item that a file
// cannot declare.
func Export(ctx context.Context, api *adminclient.Client) (file *applyfile.File, omitted []string, _ error) {
	s, err := readStore(ctx, api, nil)
	if err != nil {
		return nil, nil, err
	}

	e := &exporter{store: s, file: &applyfile.File{Keys: map[string]*applyfile.Key{}, Buckets: map[string]*applyfile.Bucket{}}, variables: map[string]bool{}}
	for id, k := range applyfile.Sorted(s.keys) {
		if err := e.addKey(id, k); err != nil {
			return nil, nil, fmt.Errorf("key %s: %w", id, err)
		}
	}

	for name, b := range applyfile.Sorted(s.buckets) {
		if name != nameOf(b, "") {
			continue
		}
		if err := e.addBucket(name, b); err != nil {
			return nil, nil, fmt.Errorf("bucket %s: %w", name, err)
		}
	}

	for _, b := range s.Buckets {
		if len(b.Info.GlobalAliases) == 0 {
			e.omit("bucket %s: it has no global name", b.Info.ID)
		}
	}
	return e.file, e.omitted, nil
}

func (e *exporter) omit(format string, args ...any) {
	e.omitted = append(e.omitted, "Not exported: "+fmt.Sprintf(format, args...))
}

// addKey adds an access key to the file. The key is left out entirely if a file cannot express the
// key's restrictions.
func (e *exporter) addKey(id string, k *adminv2.ApplyKey) error {
	switch {
	case k.Owner, e.isUnusedDefault(k): // every store creates these keys itself
	case k.Info.Parent != "":
		e.omit("key %s: it is a service account of mc admin", id)
	case k.Attached:
		e.omit("key %s: its policies were attached with mc admin", id)
	case k.Info.Disabled:
		e.omit("key %s: it is disabled", id)
	default:
		key, err := e.describeKey(k, "")
		if err != nil {
			return err
		}
		key.Secret, e.file.Keys[id] = e.secret(id), key
	}
	return nil
}

// isUnusedDefault reports whether a key is the store's initial access key, and nothing refers to
// the key.
func (e *exporter) isUnusedDefault(k *adminv2.ApplyKey) bool {
	id := k.Info.AccessKeyID
	return k.Default && len(k.Info.Buckets) == 0 && len(k.Info.Policy) == 0 && !slices.ContainsFunc(e.Buckets, func(b adminv2.ApplyBucket) bool {
		s := b.Info.Settings
		return s.Logging != nil && s.Logging.Key == id || s.Policy != nil && slices.Contains(s.Policy.Principals(), id)
	})
}

func (e *exporter) addBucket(name string, stored *adminv2.ApplyBucket) error {
	b, err := e.describeBucket(stored, name, "")
	if err != nil {
		return err
	}

	e.omitDisabledGroups(stored.Info.ID, b)
	maps.DeleteFunc(b.Permissions, func(id string, _ []applyfile.Permission) bool { return e.file.Keys[id] == nil })
	maps.DeleteFunc(b.LocalAliases, func(id string, _ []string) bool { return e.file.Keys[id] == nil })
	if b.Logging != nil && e.keys[b.Logging.Key] == nil {
		e.omit("logging of bucket %s: its access key was deleted", name)
		b.Logging = nil
	}

	for target, t := range applyfile.Sorted(b.Replication) {
		t.Secret = e.secret(name + "_" + target)
	}
	e.file.Buckets[name] = b
	return nil
}

var notInVariable = regexp.MustCompile(`[^A-Z0-9]+`)

// secret returns a reference to an environment variable that no other secret of the file uses.
func (e *exporter) secret(of string) *applyfile.Secret {
	base := "SECRET_" + notInVariable.ReplaceAllString(strings.ToUpper(of), "_")
	name := base
	for n := 2; e.variables[name]; n++ {
		name = fmt.Sprint(base, "_", n)
	}
	e.variables[name] = true
	return &applyfile.Secret{Env: name, Optional: true}
}
