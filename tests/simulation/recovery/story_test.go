package recovery

import (
	"hash/crc32"
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/internal/simcluster"
	"hangar.example/hangar.git/tests/internal/simdisk"
)

const replicationFactor = 3

// story is a cluster, and the test's own records of its data.
type story struct {
	t      *testing.T
	c      *simcluster.Cluster
	s3     *s3.Client
	random *rand.Rand

	machines     []*machine
	records      []*record
	batches      int
	key          struct{ AccessKeyID, SecretAccessKey string } // revoked after the snapshots
	lossAccepted bool
	encryption   *simcluster.Encryption // nil without
	// needsRepair is set if a block node keeps its role with gaps, which the periodic repairs fill.
	needsRepair bool
}

// play fills a cluster, lets the plot damage it, and recovers it. The plot must leave the last machine
// intact. The seed follows from the test's name and HANGAR_TEST_SEEDS.
func play(t *testing.T, machines int, plot func(*story)) {
	playSeed(t, uint64(crc32.ChecksumIEEE([]byte(t.Name()+os.Getenv("HANGAR_TEST_SEEDS")))), machines, plot)
}

func playSeed(t *testing.T, seed uint64, machines int, plot func(*story)) {
	t.Parallel()
	options := simcluster.Options{Seed: seed, Storage: machines, Copies: replicationFactor}
	simcluster.Run(t, options, func(t *testing.T, c *simcluster.Cluster) {
		s := &story{t: t, c: c, s3: c.S3(0), random: rand.New(rand.NewPCG(seed, 0))}
		for i := range machines {
			s.machines = append(s.machines, &machine{meta: c.Meta[i], blocks: c.Blocks[i]})
		}
		s.fill()
		plot(s)

		time.Sleep(reactionTime)
		output := s.followAdvice()
		for s.attachMachine() || s.changeHardware(output) {
			time.Sleep(reactionTime)
			output = s.followAdvice()
		}
		s.followStatus()
		if s.encryption != nil {
			s.finishEncryption()
		}
		s.check("a store without problems has all its data", s.owed)
		s.checkRedundancy(s.machines[machines-1])
	})
}

// fill writes two batches. Between them it takes the snapshots for stale machines, and revokes an access key.
func (s *story) fill() {
	t := s.t
	require.Value(s.s3.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: new(versionedBucket)}))(t)
	s.enableVersioning(versionedBucket)
	require.NoError(t, s.c.Admin("CreateKey", struct{}{}, &s.key))
	if !s.keyWorks() {
		t.Fatal("a new access key is refused")
	}

	s.writeBatch()
	for _, r := range s.records {
		if w := r.writes[0]; len(w.rows) != replicationFactor || len(w.blocks) != replicationFactor {
			t.Fatalf("copies of %s in the files: got %v, want %d of each", r.key, w, replicationFactor)
		}
	}

	for _, m := range s.machines[:2] {
		m.snapshots = map[*simcluster.Node]simdisk.Image{m.meta: m.meta.Snapshot(), m.blocks: m.blocks.Snapshot()}
	}
	require.NoError(t, s.c.Admin("DeleteKey?id="+s.key.AccessKeyID, nil, nil))
	s.writeBatch()
}

func (s *story) enableVersioning(bucket string) {
	require.Value(s.s3.PutBucketVersioning(s.t.Context(), &s3.PutBucketVersioningInput{
		Bucket: &bucket, VersioningConfiguration: &types.VersioningConfiguration{Status: types.BucketVersioningStatusEnabled},
	}))(s.t)
}

// writeWithoutSurvivor leaves the last machine offline and behind the others.
func (s *story) writeWithoutSurvivor() *machine {
	survivor := s.machines[len(s.machines)-1]
	s.powerOff(survivor)
	s.writeBatch()
	return survivor
}
