package sso

import (
	"context"
	"errors"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/runtime/work"
)

// CleanUp deletes people's keys that have ended, at start and then hourly, until ctx ends. It also
// revokes the links that people shared as administrators once HANGAR_OIDC_ADMINS no longer gives them
// that role, because gateways do not know the setting. Concurrent runs are harmless.
func (s *Service) CleanUp(ctx context.Context) error {
	when := work.Schedule{Prompt: true, Period: time.Hour, Retry: time.Second, MaxRetry: time.Minute}
	return s.IAM.Jobs.Repeat(ctx, "ended-credentials", when, s.removeEnded)
}

func (s *Service) removeEnded(ctx context.Context) error {
	if err := s.IAM.Mirror.WaitSynced(ctx); err != nil {
		return err
	}
	v, err := s.IAM.Store.Sync(ctx, s.IAM.Mirror)
	if err != nil {
		return err
	}

	var failures []error
	for _, record := range v.People() {
		roles := s.Roles(v, record.ID)
		lostRole := func(l catalog.ShareLink) bool {
			return l.Admin && !slices.ContainsFunc(roles, func(r Role) bool { return r.ID == l.Role })
		}
		if slices.ContainsFunc(record.Person().Links, lostRole) {
			failures = append(failures, s.IAM.RevokeLinks(ctx, record.ID, lostRole))
		}
	}
	failures = append(failures, s.deleteEndedKeys(ctx, v))
	return errors.Join(failures...)
}

func (s *Service) deleteEndedKeys(ctx context.Context, v *control.View) error {
	own := slices.DeleteFunc(slices.Clone(v.Keys()), func(k *catalog.Key) bool { return k.Holder() == nil })
	if len(own) == 0 {
		return nil
	}
	now, err := s.IAM.ConfirmedTime(ctx) // a clock that is ahead would delete valid keys
	if err != nil {
		return err
	}
	return s.IAM.DeleteEndedKeys(ctx, v, own, now)
}
