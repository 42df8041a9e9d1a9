package recovery

import (
	"slices"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
	"hangar.example/hangar.git/tests/internal/simcluster"
	"hangar.example/hangar.git/tests/internal/simnet"
)

// loseMajority takes the first two machines offline, with the only copies of a batch.
func (s *story) loseMajority() {
	survivor := s.writeWithoutSurvivor()
	s.inflict(returns, s.machines[0])
	s.inflict(returns, s.machines[1])
	survivor.launch()
	time.Sleep(reactionTime)
}

func (s *story) expectExit(want int, flags ...string) {
	s.t.Helper()
	if got := s.runRecover(flags...).exitCode; got != want {
		s.t.Fatalf("exit code: got %d, want %d", got, want)
	}
}

// interrupt runs hangar recover, and kills the admin process once a condition holds.
func (s *story) interrupt(moment string, reached func() bool) {
	admin := s.c.Admins[0]
	speedUp := s.c.Net.Inject(simnet.Fault{From: simcluster.IPs(admin), To: simcluster.IPs(s.c.Nodes()...), Delay: repairLatency})
	command := s.startRecover()

	require.Until(s.t, moment, reached, require.Every(2*repairLatency), require.Within(3*time.Minute))
	admin.Kill()
	speedUp()
	if s.await(command).exitCode == 0 {
		s.t.Fatal("the interrupted command has succeeded")
	}
	admin.Start()
}

func TestInterruptedRecoveryContinues(t *testing.T) {
	harness.Long(t)
	play(t, 3, func(s *story) {
		s.loseMajority()
		s.interrupt("the rebuild begins", func() bool { return s.layout().Change != nil })
		s.expectExit(exitPartial)

		s.attachMachine()
		time.Sleep(reactionTime)
		missing := s.records[slices.IndexFunc(s.records, func(r *record) bool { return s.checkRecord(r, isAcknowledged) != nil })]
		s.interrupt("the merge begins", func() bool { return s.checkRecord(missing, isAcknowledged) == nil })
	})
}

// Deleting the only version that the store knows leaves a tombstone, which says nothing about lost versions.
func TestLostVersionOutlivesItsDeletedSuccessor(t *testing.T) {
	play(t, 3, func(s *story) {
		s.loseMajority()
		s.expectExit(exitPartial)

		successor := &record{bucket: versionedBucket, key: keyName(versionedBucket, 1<<(s.batches-1))}
		require.NoError(s.t, s.send(successor, bucketmodel.Text("successor")))
		require.NoError(s.t, s.send(successor, bucketmodel.Deletion))
	})
}

func TestVersionDeletedWhileLostStaysDeleted(t *testing.T) {
	play(t, 3, func(s *story) {
		s.loseMajority()
		s.expectExit(exitPartial)

		isLost := func(r *record) bool {
			return r.version != nil && !r.deleted() && s.checkRecord(r, isAcknowledged) != nil
		}
		lost := s.records[slices.IndexFunc(s.records, isLost)]
		require.NoError(s.t, s.send(lost, bucketmodel.Deletion))
		survivor := s.machines[2:]
		lost.writes = append(lost.writes, &write{batch: s.batches, acknowledged: true, rows: survivor, blocks: survivor})
	})
}

// The survivor gets an object's row from a later write, but none of the pages that the row refers to.
func TestLostPagesOfAHistoryReturn(t *testing.T) {
	play(t, 3, func(s *story) {
		const versionsWithPage = 70
		addVersion := func() *record {
			w := &write{batch: s.batches, content: bucketmodel.Seeded{Seed: s.random.Uint64(), Size: inlineBytes}, acknowledged: true}
			w.rows = s.machines[:2]
			w.blocks = s.machines[:2]
			r := &record{bucket: versionedBucket, key: "long history", writes: []*write{w}}
			require.NoError(s.t, s.send(r, w.content))
			s.records = append(s.records, r)
			return r
		}

		survivor := s.machines[2]
		s.powerOff(survivor)
		for range versionsWithPage {
			addVersion()
		}
		s.inflict(returns, s.machines[0])
		survivor.launch()
		survivor.meta.Start()
		newest := addVersion()
		s.inflict(returns, s.machines[1])

		time.Sleep(reactionTime)
		s.expectExit(exitPartial)
		require.NoError(s.t, s.checkRecord(newest, isAcknowledged))
		if _, err := (bucketmodel.Client{S3: s.s3, Bucket: versionedBucket}).List(s.t.Context()); err == nil {
			s.t.Fatal("the survivor has all pages, so the story shows nothing")
		}
	})
}

func TestRolledBackRowsDoNotDisproveALoss(t *testing.T) {
	play(t, 3, func(s *story) {
		time.Sleep(detectableAge)
		pair{3, stale, dead}.strikeDuringRepair(s)
		s.expectExit(exitPartial)
	})
}

func TestReadOnlyRecoveryComesFirst(t *testing.T) {
	harness.Long(t)
	play(t, 3, func(s *story) {
		s.loseMajority()
		if got := s.await(s.startRecover("--read-only")).exitCode; got != 0 {
			s.t.Fatalf("exit code: got %d, want 0", got)
		}
		time.Sleep(reactionTime)
		s.checkSurvivors()
	})
}

func TestMachinesReturnAfterLossIsAccepted(t *testing.T) {
	harness.Long(t)
	play(t, 3, func(s *story) {
		s.loseMajority()
		s.expectExit(0, "--accept-loss")
	})
}

// With this seed, overwrites in the unversioned bucket are doubtful, and return only with versioning.
func TestDoubtfulOverwritesReturnAfterLossIsAccepted(t *testing.T) {
	playSeed(t, 1364668511, 3, func(s *story) {
		s.loseMajority()
		s.expectExit(0, "--accept-loss")
	})
}

func TestAllReplicasAreLostAndReturn(t *testing.T) {
	harness.Long(t)
	play(t, 5, func(s *story) {
		for _, m := range s.machines[:4] {
			s.inflict(returns, m)
		}
	})
}

func TestMachinesReturnDuringRebuild(t *testing.T) {
	harness.Long(t)
	play(t, 3, func(s *story) {
		s.loseMajority()
		s.interrupt("the rebuild begins", func() bool { return s.layout().Change != nil })
		s.machines[0].launch()
		s.machines[1].launch()
	})
}
