package sso

import (
	"context"
	"errors"
	"slices"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
)

// Up to release 1.3, the claim policy named access keys by default. People's records may therefore list
// keys that the operator never granted. Gateways read that list, so the migration corrects it.

// ungrantedKeys returns the ids of the access keys in p that a sign-in would not give.
func (s *Service) ungrantedKeys(v *control.View, p *catalog.Person) []string {
	return slices.DeleteFunc(slices.Clone(p.Keys), func(id string) bool {
		k := v.Key(id)
		if k == nil { // it may be imported or restored
			return s.Provider.GrantsKeys()
		}
		return s.Provider.CanSelect(k)
	})
}

// HasUngrantedKeys reports whether WithdrawUngrantedKeys has a key to withdraw. s may be nil.
func (s *Service) HasUngrantedKeys(v *control.View) bool {
	return s != nil && slices.ContainsFunc(v.People(), func(k *catalog.Key) bool { return len(s.ungrantedKeys(v, k.Person())) > 0 })
}

// WithdrawUngrantedKeys takes the access keys that a sign-in would not give from all people. It
// continues after a failure.
func (s *Service) WithdrawUngrantedKeys(ctx context.Context) error {
	v, err := s.IAM.Store.Sync(ctx, s.IAM.Mirror)
	if err != nil {
		return err
	}

	var failures []error
	for _, record := range v.People() {
		if ids := s.ungrantedKeys(v, record.Person()); len(ids) > 0 {
			failures = append(failures, s.IAM.WithdrawKeys(ctx, record.ID, ids))
		}
	}
	return errors.Join(failures...)
}
