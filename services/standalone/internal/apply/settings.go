package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/apply/applyfile"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/setting"
)

// permanentSettings are never pruned. They cannot be removed, or define how keys and policies are read.
var permanentSettings = []string{"versioning", "objectLock", "denyScope", "leadingSlash"}

// planSettings plans the bucket's settings as one update, which the store makes atomically.
func (b *bucketPlan) planSettings() error {
	want, err := b.boundSettings()
	skipLogging := errors.Is(err, errSkipped)
	if err != nil && !skipLogging {
		return err
	}
	if !b.file.Has(b.path.With(policyPart)) {
		want.Policy, err = b.prunedPolicy(b.have.Policy)
		if err != nil {
			return fmt.Errorf("%s: %w", b.label, err)
		}
	}

	var changes []Change
	values, result := map[string]any{}, b.stored.Info.Settings
	for _, kind := range setting.Kinds() {
		name, value := kind.About().Name, kind.Value(&want)
		declared := b.file.Has(b.path.With(name))
		if name == applyfile.ReplicationSetting || name == "logging" && skipLogging || !declared && slices.Contains(permanentSettings, name) {
			b.live[name] = true
			continue
		}

		var found []Change
		if name == lifecyclePart {
			found, want.Lifecycle = b.diffLifecycle()
			value = kind.Value(&want)
		} else if c, differs := b.diff(name, applyfile.Inline(name, kind.Value(&b.have.Settings)), applyfile.Inline(name, value), declared); differs {
			found = []Change{c}
		}
		if found == nil {
			continue
		}
		if err := applyfile.Set(&result, name, value); err != nil {
			return b.file.Errorf(b.path.With(name), "invalid setting for this bucket: %v", err)
		}
		if err := b.checkSupport(name); err != nil {
			return err
		}
		changes = append(changes, found...)
		values[name] = value
	}
	if len(changes) > 0 {
		b.add(phaseConfigure, b.updateSettings(values), changes...)
	}
	return nil
}

func (b *bucketPlan) updateSettings(values map[string]any) func(context.Context) error {
	return func(ctx context.Context) error {
		update, err := adminclient.Settings(values)
		if err == nil {
			_, err = b.post(ctx, adminclient.UpdateBucket(update).With("id", b.id).Request)
		}
		return err
	}
}

// boundSettings checks the settings' references to keys and buckets, and fills in the ids of the
// referenced keys and buckets. It returns errSkipped if logging refers to a missing one.
func (b *bucketPlan) boundSettings() (s setting.Settings, err error) {
	s = b.want.Settings
	if s.Policy != nil {
		for _, id := range s.Policy.Principals() {
			if b.isDeletedPrincipal(id) {
				b.notice("%s: the policy names the deleted key %s", b.label, id)
			} else if err := b.useKey(id, b.path.With("policy")); err != nil && !errors.Is(err, errSkipped) {
				return s, err
			}
		}
	}

	if s.Logging == nil {
		return s, nil
	}
	var id adminv2.BucketID
	if id, err = b.useBucket(s.Logging.Bucket, b.path.With("logging", "bucket")); err != nil {
		return s, err
	}

	logging := *s.Logging
	logging.BucketID, s.Logging = string(id), &logging
	return s, b.useKey(logging.Key, b.path.With("logging", "key"))
}

// isDeletedPrincipal reports whether the stored policy names a key that no longer exists. An export
// keeps such a statement, so it is not a typo.
func (b *bucketPlan) isDeletedPrincipal(id string) bool {
	return b.store.keys[id] == nil && b.file.Keys[id] == nil && b.have.Policy != nil && slices.Contains(b.have.Policy.Principals(), id)
}

// checkSupport refuses a setting that the store's configuration does not support.
func (b *bucketPlan) checkSupport(name string) error {
	switch e := b.want.Encryption; {
	case name == "encryption" && e != nil && e.Algorithm != "" && !b.store.HasRootKey:
		return b.file.Errorf(b.path.With(name), "the store has no root key to encrypt with: see docs/reference/encryption.md")
	case name == "notifications":
		for i, n := range b.want.Notifications {
			if t, _, err := setting.ParseTarget(n.ARN); err != nil || !slices.Contains(b.store.EventTargets, t.String()) {
				return b.file.Errorf(b.path.With(name, strconv.Itoa(i), "arn"), "the store has no such event target: add it to HANGAR_EVENT_TARGETS")
			}
		}
	}
	return nil
}
