package upgrade

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/tests/consistency"
	"hangar.example/hangar.git/tests/consistency/nemesis"
	"hangar.example/hangar.git/tests/consistency/workload"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/fleet"
)

// The commits that the tests upgrade from.
const (
	first = release01
	// previous is the newest release. tests/released.sh must build it.
	previous = release12
)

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

// TestRollingUpgrade replaces the processes of a first-release cluster one at a time under load.
// The clients' history must stay consistent. Settings that old processes would drop are refused
// until the last old process is gone. From then on, an old process cannot rejoin.
func TestRollingUpgrade(t *testing.T) {
	t.Parallel()
	old, now := released(t, first), filepath.Dir(harness.Bin(t, "hangar"))
	c, err := consistency.Start(t, consistency.Shape{Meta: 3, Blocks: 3, Gateways: 2, Bin: old})
	if err != nil {
		t.Fatal(err)
	}

	ctx := harness.Context(t)
	s := &store{t: t}
	for _, m := range c.Members() {
		if m.Service == fleet.Admin {
			s.admin = m.API
		}
	}

	var bucket struct{ ID string }
	s.call("GET", "GetBucketInfo?globalAlias="+harness.Bucket, nil, &bucket)
	tag := func() error {
		return harness.AdminCall(s.admin, "POST", "/v2/UpdateBucket?id="+bucket.ID, map[string]any{"settings": map[string]any{"tags": []any{map[string]any{"key": "k", "value": "v"}}}}, nil)
	}
	members := c.Members()

	upgrade := func(ctx context.Context, n *nemesis.Nemesis) error {
		for i, m := range members {
			if err := replace(ctx, c, m.Name, now); err != nil {
				return err
			}
			if i == len(members)-2 { // one old gateway is left
				if err := tag(); err == nil || !strings.Contains(err.Error(), "gateway node") {
					t.Errorf("a setting that an old gateway does not know: %v", err)
				}
				if err := keepVersions(ctx, m.API); err == nil || !strings.Contains(err.Error(), "feature level 3") {
					t.Errorf("versions, which an old gateway does not know: %v", err)
				}
			}
		}
		return nil
	}

	suffer(ctx, t, consistency.Run{Cluster: c, Script: upgrade})
	s.awaitLevel(ctx, newest)
	if err := tag(); err != nil {
		t.Errorf("after the upgrade: %v", err)
	}
	outgrown(ctx, t, c, old, members)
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

// TestRollingUpgradeKeepsVersions upgrades a cluster of the previous release, with a bucket that has
// versions, tags and legal holds. HANGAR_TEST_UPGRADE_FROM selects another starting commit
// by its seven-digit hash.
func TestRollingUpgradeKeepsVersions(t *testing.T) {
	t.Parallel()
	old := released(t, cmp.Or(os.Getenv("HANGAR_TEST_UPGRADE_FROM"), previous))
	now := filepath.Dir(harness.Bin(t, "hangar"))
	c, err := consistency.Start(t, consistency.Shape{Meta: 3, Blocks: 3, Gateways: 2, Bin: old})
	if err != nil {
		t.Fatal(err)
	}

	ctx := harness.Context(t)
	suffer(ctx, t, consistency.Run{Cluster: c, Versioned: true, Script: func(ctx context.Context, _ *nemesis.Nemesis) error {
		for _, m := range c.Members() {
			if err := replace(ctx, c, m.Name, now); err != nil {
				return err
			}
		}
		return nil
	}})
}

// TestRollingUpgradeDeliversEvents checks that event targets receive every write in order while all
// processes of three zones are upgraded, including their NATS servers. HANGAR_TEST_UPGRADE_FROM
// selects another starting commit that has event notifications.
func TestRollingUpgradeDeliversEvents(t *testing.T) {
	t.Parallel()
	from := cmp.Or(os.Getenv("HANGAR_TEST_UPGRADE_FROM"), previous)
	old := released(t, from)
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

// outgrown restarts one gateway, one metadata node and one block node with the first release's
// binaries. None of these processes may become healthy.
func outgrown(ctx context.Context, t *testing.T, c *fleet.Fleet, old string, members []fleet.Member) {
	t.Helper()
	late := map[string]string{}
	for _, m := range members {
		if late[m.Service] != "" || m.Service == fleet.NATS || m.Service == fleet.Admin {
			continue
		}

		late[m.Service] = m.Name
		if err := c.Install(m.Name, old); err != nil {
			t.Fatal(err)
		}
		if err := c.Kill(m.Name); err != nil {
			t.Fatal(err)
		}
		if err := c.Start(m.Name); err != nil {
			t.Fatal(err)
		}
	}

	patience, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()

	for service, name := range late {
		if err := c.AwaitHealthy(patience, name); err == nil {
			t.Errorf("a %s process of the first release serves at feature level %d", service, newest)
		}
	}

	if b, err := json.Marshal(late); err == nil {
		t.Logf("refused: %s", fmt.Sprint(string(b)))
	}
}
