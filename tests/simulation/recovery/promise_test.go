package recovery

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
)

// check expects each record to show its last binding write, or a later one.
func (s *story) check(promise string, binding func(*write) bool) {
	var all sync.WaitGroup
	for _, r := range s.records {
		all.Go(func() {
			if err := s.checkRecord(r, binding); err != nil {
				s.t.Errorf("VIOLATION of %q: %s %v. Its writes: %v", promise, r.key, err, r.writes)
			}
		})
	}
	all.Wait()
	if s.t.Failed() {
		s.t.FailNow()
	}
}

func (s *story) checkRecord(r *record, binding func(*write) bool) error {
	var allowed []*write
	for i, w := range r.writes {
		if binding(w) {
			allowed = r.writes[i:]
		}
	}
	if len(allowed) == 0 {
		return nil
	}

	ctx, cancel := context.WithTimeout(s.t.Context(), requestTimeout)
	defer cancel()
	body, _, err := bucketmodel.Client{S3: s.s3, Bucket: r.bucket}.Get(ctx, r.key, r.version)
	absent := slices.Contains([]string{"NoSuchKey", "NoSuchVersion"}, bucketmodel.ErrorCode(err))
	matches := func(w *write) bool {
		if w.content == bucketmodel.Deletion {
			return absent
		}
		return err == nil && bytes.Equal(body, w.content.Bytes())
	}

	switch {
	case slices.ContainsFunc(allowed, matches):
		return nil
	case err == nil:
		return fmt.Errorf("has the content of write %d", slices.IndexFunc(r.writes, matches))
	case !absent && slices.ContainsFunc(allowed[1:], isAcknowledged):
		return nil // a later write has lost its blocks, or has released those of the binding one
	}
	return fmt.Errorf("cannot be read: %w", err)
}

func (s *story) checkDeletionsExcept(exempt []*record) {
	s.check("nothing deleted returns unasked", func(w *write) bool {
		isExempt := slices.ContainsFunc(exempt, func(r *record) bool { return slices.Contains(r.writes, w) })
		return !isExempt && survives(w) && w.content == bucketmodel.Deletion
	})
}

func (s *story) checkSurvivors() { s.check("intact versions come back", survives) }

// keyWorks reports whether the access key that the story revokes is accepted.
func (s *story) keyWorks() bool {
	client := s.c.S3(0, func(o *s3.Options) {
		o.Credentials = credentials.NewStaticCredentialsProvider(s.key.AccessKeyID, s.key.SecretAccessKey, "")
	})
	_, err := client.ListBuckets(s.t.Context(), nil)
	return !bucketmodel.Denied(err)
}

func (s *story) layout() (l adminv2.ClusterLayout) {
	require.NoError(s.t, s.c.Admin("GetClusterLayout", nil, &l))
	return l
}

// roles reports for the id of each serving storage node whether it has a role.
func (s *story) roles() map[string]bool {
	l := s.layout()
	all := map[string]bool{}
	for _, n := range slices.Concat(s.c.Meta, s.c.Blocks) {
		if id := n.ID().Long(); n.Serving() {
			all[id] = slices.ContainsFunc(l.Roles, func(r adminv2.LayoutRole) bool { return r.ID == id })
		}
	}
	return all
}

// noteMembers records the nodes that serve and have a role.
func (s *story) noteMembers() {
	roles := s.roles()
	for _, m := range s.machines {
		m.members = nil
		for _, n := range m.nodes() {
			if id := n.ID().Long(); roles[id] {
				m.members = append(m.members, id)
			}
		}
	}
}

// checkMembers expects the noted nodes to have their roles still, unless a fault has stopped them.
func (s *story) checkMembers() {
	roles := s.roles()
	for _, m := range s.machines {
		if slices.ContainsFunc(m.members, func(id string) bool { return !roles[id] }) {
			s.t.Fatalf("VIOLATION: a node of %s answered, and was expelled", m)
		}
	}
}

// checkRedundancy expects the recovered store to work without the machine that it was rebuilt from.
func (s *story) checkRedundancy(survivor *machine) {
	if s.needsRepair {
		for _, repair := range []any{map[string]string{"scrub": "start"}, "blocks"} {
			require.NoError(s.t, s.c.Admin("LaunchRepairOperation?node=*", map[string]any{"repairType": repair}, nil))
		}
		time.Sleep(reactionTime)
	}

	s.c.Kill(survivor.nodes()...)
	s.check("the replicas are rebuilt", s.owed)
	client := bucketmodel.Client{S3: s.s3, Bucket: harness.Bucket}
	require.Value(client.Put(s.t.Context(), "last", bucketmodel.Seeded{Size: blockBytes}))(s.t)
}
