package upgrade

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/consistency"
	"hangar.example/hangar.git/tests/consistency/nemesis"
	"hangar.example/hangar.git/tests/consistency/workload"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/fleet"
)

// previous is the only release that the tests run. tests/released.sh builds it.
const previous = release13

// released returns the directory with the binaries of a commit.
func released(t *testing.T, commit string) string {
	t.Helper()
	dir := filepath.Join(harness.Root(t), ".tools", commit)
	if _, err := os.Stat(filepath.Join(dir, "hangar")); err != nil {
		if os.Getenv("HANGAR_TEST_REQUIRE_RELEASED") != "" {
			t.Fatalf("%v: run tests/released.sh", err)
		}
		t.Skipf("%v: run tests/released.sh", err)
	}
	return dir
}

// keepVersions enables versioning on the test bucket through a gateway.
func keepVersions(ctx context.Context, gateway string) error {
	_, err := harness.SDK(gateway).PutBucketVersioning(ctx, &s3.PutBucketVersioningInput{
		Bucket: aws.String(harness.Bucket), VersioningConfiguration: &types.VersioningConfiguration{Status: types.BucketVersioningStatusEnabled},
	})
	return err
}

// suffer runs client load while the fault script of r executes, and checks that the clients'
// history is consistent.
func suffer(ctx context.Context, t *testing.T, r consistency.Run) {
	t.Helper()
	r.Load = consistency.Load{Registers: 4, Readers: 1, Keys: 3, Writers: 2, Listers: 1, Objects: 2, Items: 2, Think: 30 * time.Millisecond}
	r.Evidence, r.Say = filepath.Join(os.TempDir(), "hangar-upgrade"), t.Logf
	rep, err := r.Do(ctx)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%s", rep.Text)
	if !rep.OK() || rep.Trouble != nil {
		t.Errorf("the cluster broke its promise: %v", rep.Trouble)
	}
}

// replace restarts a process with the binaries in the directory bin.
func replace(ctx context.Context, c *fleet.Fleet, name, bin string) error {
	if err := c.Install(name, bin); err != nil {
		return err
	}
	if err := c.Kill(name); err != nil {
		return err
	}
	if err := c.Start(name); err != nil {
		return err
	}
	return c.AwaitHealthy(ctx, name)
}

// TestRollingUpgradeKeepsVersions kills and replaces each process three times: it upgrades a cluster,
// rolls it back, and upgrades it again. The bucket has versions, tags and legal holds.
func TestRollingUpgradeKeepsVersions(t *testing.T) {
	t.Parallel()
	old, now := released(t, previous), filepath.Dir(harness.Bin(t, "hangar"))
	held := map[string][]string{fleet.Admin: {holdLevel}}
	c := require.Value(consistency.Start(t, consistency.Shape{Meta: 3, Blocks: 3, Gateways: 2, Bin: old, Env: held}))(t)

	suffer(harness.Context(t), t, consistency.Run{Cluster: c, Versioned: true, Script: func(ctx context.Context, _ *nemesis.Nemesis) error {
		for i, bin := range []string{now, old, now} {
			if i == 2 {
				c.SetEnv(fleet.Admin, releaseLevel)
			}
			for _, m := range c.Members() {
				if err := replace(ctx, c, m.Name, bin); err != nil {
					return err
				}
			}
		}
		return nil
	}})
}

// TestRollingUpgradeDeliversEvents checks that event targets receive every write in order while all
// processes of three zones are upgraded, including their NATS servers.
func TestRollingUpgradeDeliversEvents(t *testing.T) {
	t.Parallel()
	old := released(t, previous)
	now := filepath.Dir(harness.Bin(t, "hangar"))
	listener := new(workload.Listener)
	c, err := consistency.Start(t, consistency.Shape{Meta: 3, Blocks: 3, Gateways: 2, Hosts: true, Bin: old, Listener: listener})
	if err != nil {
		t.Fatal(err)
	}

	ctx := harness.Context(t)
	suffer(ctx, t, consistency.Run{Cluster: c, Listener: listener, Script: func(ctx context.Context, _ *nemesis.Nemesis) error {
		for _, m := range c.Members() {
			if err := replace(ctx, c, m.Name, now); err != nil {
				return err
			}
		}

		// Keep the load running while the feature level rises, and afterwards.
		for level := 0; level != newest && ctx.Err() == nil; {
			if err := listener.AwaitEvents(ctx, 10); err != nil {
				return err
			}
			if level, err = c.Layouts().Level(ctx); err != nil {
				return err
			}
		}
		return listener.AwaitEvents(ctx, 500)
	}})

	if level, err := c.Layouts().Level(ctx); err != nil || level != newest {
		t.Errorf("the feature level is %d, want %d: %v", level, newest, err)
	}
}
