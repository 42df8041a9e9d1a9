package joined

import (
	"context"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/tests/drills"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
)

// TestLostMachinesReturnToAStaleSurvivor follows the printed advice after two of three machines are lost,
// and again when they return.
func TestLostMachinesReturnToAStaleSurvivor(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	s := newStore(t, "attic", "barn", "cellar")
	attic, barn, survivor := s.machines[0], s.machines[1], s.machines[2]
	s.write(attic)
	s.awaitExport(survivor)
	survivor.Stop()
	const missedBucket = "missed-bucket"
	content := bucketmodel.Seeded{Size: 100_000}
	attic.s3("a bucket that the survivor misses", func(ctx context.Context, c *s3.Client) error {
		if err := new(drills.Facts).CreateBucket(ctx, c, missedBucket); err != nil {
			return err
		}
		_, err := bucketmodel.Client{S3: c, Bucket: missedBucket}.Put(ctx, "photo", content)
		return err
	})
	s.put(attic, "missed inline", "small")
	s.put(attic, "missed block", strings.Repeat("large", 20_000))
	attic.powerOff()
	barn.powerOff()

	survivor.launch("server")
	survivor.says("run: hangar recover")
	survivor.refuses("no running machine has", "recover", "--lost", "attic", "--yes")
	survivor.refuses("stop Hangar on this machine only", "recover", "--yes")
	survivor.Stop()
	survivor.refuses("the control state is restored", "recover", "--yes")
	survivor.start()
	survivor.refuses("writes may be missing", "recover", "--yes")
	survivor.refuses("may have writes", "recover", "--lost", "attic", "--yes")
	s.write(survivor)

	attic.start()
	barn.start()
	survivor.says(filepath.Join(attic.Dir, "meta", "before-"))
	survivor.says(filepath.Join(barn.Dir, "meta", "before-"))
	out, err := survivor.TryHangar("recover", "--yes")
	consent := regexp.MustCompile(`run hangar recover --plan (\w+)`).FindStringSubmatch(out)
	if err == nil || consent == nil {
		t.Fatalf("hangar recover: got %v, want a request for consent to the bucket's permission:\n%s", err, out)
	}
	s.verify("the merge")

	survivor.Hangar("recover", "--yes", "--plan", consent[1])
	survivor.s3("the recovered bucket", func(ctx context.Context, c *s3.Client) error {
		_, err := bucketmodel.Client{S3: c, Bucket: missedBucket}.Read(ctx, "photo", nil, content)
		return err
	})
	survivor.says("Any one machine may fail")
}

// A rebuild leaves the dead machine a member, so the recovery is complete only when it is declared lost.
func TestDeadHostOfFourIsReplaced(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	s, attic, barn, _, _ := newStoreOfFour(t)
	attic.powerOff()
	s.forget(attic)
	barn.says("run: hangar recover --lost attic")
	barn.refuses("still one of the hosts", "recover", "--yes")
	barn.Hangar("recover", "--lost", "attic", "--yes")
	barn.says("Any one machine may fail")
	s.verify("the recovery")
}
