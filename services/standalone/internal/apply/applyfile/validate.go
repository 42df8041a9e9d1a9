package applyfile

import (
	"cmp"
	"errors"
	"iter"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/setting"
)

// Limits of names, in bytes.
const maxFileName, maxKeyName = 64, 256

// Sorted iterates over a map in the order of its keys.
func Sorted[V any](m map[string]V) iter.Seq2[string, V] {
	return func(yield func(string, V) bool) {
		for _, key := range slices.Sorted(maps.Keys(m)) {
			if !yield(key, m[key]) {
				return
			}
		}
	}
}

// validate checks everything that does not depend on a store, and fills in defaults.
func (f *File) validate() error {
	if f.Name != "" && !catalog.PlainName(f.Name) || len(f.Name) > maxFileName {
		return f.Errorf(Path{"name"}, "want up to %d letters, digits, hyphens and underscores", maxFileName)
	}

	for id, k := range Sorted(f.Keys) {
		if err := f.validateKey(id, k); err != nil {
			return err
		}
	}

	owners := map[string]string{}
	for name, b := range Sorted(f.Buckets) {
		p := Path{"buckets", name}
		if err := f.validateNames(name, b, owners); err != nil {
			return err
		}
		if err := f.validateSettings(b, p); err != nil {
			return err
		}
		if err := f.validateTargets(b, p.With(ReplicationSetting)); err != nil {
			return err
		}
	}
	return nil
}

func (f *File) validateKey(id string, k *Key) error {
	p := Path{"keys", id}
	switch {
	case catalog.ValidOwnerID(id) != nil:
		return f.Errorf(p, "an access key id has 3 to 128 printable characters, and no comma or equals sign")
	case k.Name != nil && len(*k.Name) > maxKeyName:
		return f.Errorf(p.With("name"), "a name has at most %d bytes", maxKeyName)
	case k.Policy != nil && k.Folder != nil:
		return f.Errorf(p.With("folder"), "give either a policy or a folder")
	case k.Policy != nil:
		// The store migrates the generated policy of a folder, which would then never match the text in
		// the file. So the file is migrated too.
		if folder, ok := k.Policy.RecognizeFolder(); ok && catalog.ValidBucketName(folder.Bucket) == nil {
			k.Policy, k.Folder = nil, &Folder{folder.Bucket, folder.Prefix, folder.Read, folder.Write}
		}
	case k.Folder == nil:
	case k.Folder.Bucket == "" || !k.Folder.Read && !k.Folder.Write:
		return f.Errorf(p.With("folder"), "give a bucket, and read: true, write: true or both")
	case strings.ContainsAny(k.Folder.Prefix, "*?$"):
		return f.Errorf(p.With("folder", "prefix"), "a prefix is not a pattern, and cannot contain * ? $")
	}
	return nil
}

// validateNames checks a bucket's names. The given map holds the bucket of each name seen so far.
func (f *File) validateNames(name string, b *Bucket, owners map[string]string) error {
	p := Path{"buckets", name}
	check := func(keyID, alias string, at Path) error {
		if err := catalog.ValidBucketName(alias); err != nil {
			return f.Errorf(at, "%s", control.Reason(err))
		}
		scoped := Path{keyID, alias}.key()
		if other := owners[scoped]; other != "" {
			return f.Errorf(at, "%s is already a name of the bucket %s", alias, other)
		}
		owners[scoped] = name
		return nil
	}

	err := check("", name, p)
	for i, alias := range b.Aliases {
		err = cmp.Or(err, check("", alias, p.With("aliases", strconv.Itoa(i))))
	}

	for id, aliases := range Sorted(b.LocalAliases) {
		for i, alias := range aliases {
			err = cmp.Or(err, check(id, alias, p.With("localAliases", id, strconv.Itoa(i))))
		}
	}
	return err
}

// validateHistory parses the field history, which implies versioning.
func (f *File) validateHistory(b *Bucket, p Path) (err error) {
	at := p.With("history")
	if !f.Has(at) {
		return nil
	}
	if b.HistoryDays, err = setting.ParseHistory(b.History); err != nil {
		return f.Errorf(at, "%v", err)
	}
	if b.Versioning == setting.Suspended {
		return f.Errorf(at, "a history needs versioning, which this file suspends")
	}
	b.Versioning = setting.Enabled
	f.positions[p.With("versioning").key()] = f.positions[at.key()]
	return nil
}

func (f *File) validateSettings(b *Bucket, p Path) error {
	if err := f.validateHistory(b, p); err != nil {
		return err
	}
	if b.ObjectLock != nil && b.Versioning == setting.Unversioned {
		b.Versioning = setting.Enabled // Object Lock requires versioning
		f.positions[p.With("versioning").key()] = f.positions[p.With("objectLock").key()]
	}

	for i := range b.Notifications {
		b.Notifications[i].ID = cmp.Or(b.Notifications[i].ID, "notification-"+strconv.Itoa(i+1))
	}
	for i := range b.Lifecycle {
		if err := completeLifecycleRule(&b.Lifecycle[i], i); err != nil {
			return f.Errorf(p.With("lifecycle", strconv.Itoa(i)), "%v", err)
		}
	}

	var together setting.Settings
	for _, kind := range setting.Kinds() {
		name, value := kind.About().Name, kind.Value(&b.Settings)
		if value == nil {
			continue
		}
		if err := f.validateSetting(name, value, p.With(name)); err != nil {
			return err
		}
		if err := Set(&together, name, value); err != nil {
			return f.Errorf(p.With(name), "%v", err)
		}
	}
	return nil
}

// Set validates a setting's value and stores the value in s, as the server would. A nil value
// removes the setting.
func Set(s *setting.Settings, name string, value any) error {
	change, err := setting.Of(name, value)
	if err == nil {
		err = s.Apply(change)
	}
	if err != nil {
		return errors.New(control.Reason(err))
	}
	return nil
}

// validateSetting checks the value of one setting in isolation. For a list, the error names the
// first invalid item.
func (f *File) validateSetting(name string, value any, p Path) error {
	check := func(value any) error {
		change, err := setting.Of(name, value)
		if err == nil {
			err = change.Validate()
		}
		return err
	}

	err := check(value)
	if err == nil {
		return nil
	}

	if list := reflect.ValueOf(value); list.Kind() == reflect.Slice && !isTags(list.Type()) {
		for i := range list.Len() {
			if err := check(list.Slice(i, i+1).Interface()); err != nil {
				return f.Errorf(p.With(strconv.Itoa(i)), "%s", control.Reason(err))
			}
		}
	}
	return f.Errorf(p, "%s", control.Reason(err))
}

// completeLifecycleRule gives the i-th rule an id, and a filter that S3 clients can read back.
func completeLifecycleRule(r *setting.LifecycleRule, i int) error {
	count := func(given ...bool) int { return len(slices.DeleteFunc(given, func(g bool) bool { return !g })) }
	if count(r.ExpireAfterDays != 0, !r.ExpireAt.IsZero(), r.ExpireMarkers != nil) > 1 {
		return errors.New("a rule has only one of expireAfterDays, expireAt and expireMarkers")
	}
	r.ID = cmp.Or(r.ID, "rule-"+strconv.Itoa(i+1))
	if len(r.Tags)+count(r.Prefix != "", r.LargerThan != nil, r.SmallerThan != nil) > 1 {
		r.Form = "and"
	}
	return nil
}
