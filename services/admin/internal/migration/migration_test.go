package migration

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/admin/internal/ops/opstest"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/feature"
)

var errCrash = errors.New("crash")

// store is a migration whose steps record their names, and fail at one of them.
type store struct {
	Migration
	done    []string
	crashAt string
}

// newStore returns a store whose cluster record is that of an earlier release.
func newStore(t *testing.T, level feature.Level) *store {
	cluster, conn := opstest.New(t)
	js := require.Value(jetstream.New(conn.NATS()))(t)
	kv := require.Value(js.KeyValue(t.Context(), control.BucketName))(t)
	record := fmt.Sprintf(`{"format":%d,"data":{"id":"one","region":"r","replicationFactor":1,"partitionBits":1}}`, level)
	require.Value(kv.PutString(t.Context(), "cluster", record))(t)

	s := new(store)
	step := func(name string) func(context.Context) error {
		return func(context.Context) error {
			if name == s.crashAt {
				return errCrash
			}
			s.done = append(s.done, name)
			return nil
		}
	}
	s.Migration = Migration{Cluster: cluster, CheckProcesses: step("check"), Steps: []Step{
		{Run: step("always")}, {Below: 19, Run: step("below 19")}, {Below: 20, Run: step("below 20")},
	}}
	return s
}

// migrate runs the migration to its end, and checks the steps.
func (s *store) migrate(t *testing.T, want ...string) {
	t.Helper()
	s.done = nil
	s.crashAt = ""
	require.NoError(t, s.Run(t.Context()))
	if !slices.Equal(s.done, want) {
		t.Errorf("steps: got %q, want %q", s.done, want)
	}
	if c := s.View().Cluster; c.Level != feature.Oldest || c.NeedsMigration() {
		t.Errorf("cluster: got %+v, want a migrated one at level 20", c)
	}
}

func TestStepsFollowTheFormerLevel(t *testing.T) {
	for level, want := range map[feature.Level][]string{
		1:  {"check", "always", "below 19", "below 20"},
		18: {"check", "always", "below 19", "below 20"},
		19: {"check", "always", "below 20"},
		20: {"always"},
	} {
		s := newStore(t, level)
		s.migrate(t, want...)
		s.migrate(t, "always")
	}
}

func TestMigrationResumesAfterACrash(t *testing.T) {
	for _, step := range []string{"always", "below 19", "below 20"} {
		s := newStore(t, 18)
		s.crashAt = step
		if err := s.Run(t.Context()); !errors.Is(err, errCrash) {
			t.Fatalf("crash at %s: got %v", step, err)
		}
		if c := s.View().Cluster; c.Level != feature.Oldest || !c.NeedsMigration() {
			t.Errorf("crash at %s: got %+v, want level 20 and an unfinished migration", step, c)
		}
		if _, err := s.Store.RaiseLevel(t.Context(), feature.Newest); err == nil {
			t.Errorf("crash at %s: the level rose above the unfinished migration", step)
		}

		s.migrate(t, "always", "below 19", "below 20")
	}
}

func TestRefusedMigrationChangesNothing(t *testing.T) {
	s := newStore(t, 18)
	before := require.Value(s.Store.Sync(t.Context(), s.Mirror))(t).Revision
	s.crashAt = "check"
	if err := s.Run(t.Context()); !errors.Is(err, errCrash) {
		t.Fatalf("got %v, want the refusal", err)
	}

	after := require.Value(s.Store.Sync(t.Context(), s.Mirror))(t).Revision
	if after != before || len(s.done) > 0 {
		t.Errorf("got revision %d and the steps %q, want %d and none", after, s.done, before)
	}
}
