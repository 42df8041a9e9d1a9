package consistency

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/consistency/nemesis"
	"hangar.example/hangar.git/tests/consistency/plan"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/fleet"
)

// rootKey creates a root key, and returns the settings that give it to gateways and admin processes.
func rootKey(t *testing.T) map[string][]string {
	file := filepath.Join(t.TempDir(), "seal.key")
	harness.Command(t, nil, harness.Bin(t, "hangar"), "seal", "key", "new", file)
	setting := []string{"HANGAR_SEAL_KEY_FILE=" + file}
	return map[string][]string{fleet.Admin: setting, fleet.Gateway: setting}
}

func endure(t *testing.T, r Run, length time.Duration) {
	t.Helper()
	r.Evidence = evidence(t, r.Plan.Seed)
	r.Say = t.Logf
	r.Versioned = r.Plan.Seed%2 == 1
	ctx, cancel := context.WithTimeout(t.Context(), length+5*time.Minute)
	defer cancel()

	rep, err := r.Do(ctx)
	if err != nil {
		t.Fatal(err)
	}

	t.Logf("%s", rep.Text)
	if !rep.OK() || rep.Trouble != nil {
		t.Errorf("seed %d: the cluster broke its promise: %v", r.Plan.Seed, rep.Trouble)
	}
}

// TestEncryptionUnderFaults is like TestFaults, in a cluster that has encryption at rest from the
// start.
func TestEncryptionUnderFaults(t *testing.T) {
	t.Parallel()
	c, err := Start(t, Shape{Meta: 3, Blocks: 3, Gateways: 2, Bin: bin(t), Env: rootKey(t)})
	if err != nil {
		t.Fatal(err)
	}
	length := harness.Length(t, harness.Size(shortRun/2, shortRun))
	endure(t, Run{Cluster: c, Plan: plan.New(seed(t), length, nemesis.Kinds(c, true)), Load: Usual}, length)
}

// TestOldDataEncryptionUnderFaults adds a root key to a cluster under load, and kills processes while
// the existing data is being encrypted.
func TestOldDataEncryptionUnderFaults(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	env := rootKey(t)
	c, err := Start(t, Shape{Meta: 3, Blocks: 3, Gateways: 2, Bin: bin(t), Brokers: true})
	if err != nil {
		t.Fatal(err)
	}

	s, admin := seed(t), ""
	for _, m := range c.Members() {
		if m.Service == fleet.Admin {
			admin = m.API
		}
	}

	restart := func(ctx context.Context, names ...string) error {
		for _, do := range []func(string) error{c.Kill, c.Start, func(name string) error { return c.AwaitHealthy(ctx, name) }} {
			for _, name := range names {
				if err := do(name); err != nil {
					return err
				}
			}
		}
		return nil
	}

	script := func(ctx context.Context, n *nemesis.Nemesis) error {
		rng := rand.New(rand.NewPCG(s, 33))
		if err := awaitObjects(ctx, admin, 100); err != nil { // stored in plaintext
			return err
		}

		for service, setting := range env {
			c.SetEnv(service, setting...)
		}
		if err := restart(ctx, append(n.Named(fleet.Gateway), "admin-1")...); err != nil {
			return err
		}

		for _, victim := range []string{"gateway-1", "admin-1", "meta-2", "gateway-2", "blocks-3"} {
			time.Sleep(time.Duration(rng.Int64N(int64(2 * time.Second)))) // a random moment
			n.Say("%s is killed", victim)
			if err := restart(ctx, victim); err != nil {
				return err
			}
		}
		return awaitSealed(ctx, admin, n)
	}
	load := Load{Registers: 4, Readers: 1, Keys: 3, Writers: 2, Listers: 1, Objects: 3, Items: 2, Think: 30 * time.Millisecond}
	endure(t, Run{Cluster: c, Plan: plan.Plan{Seed: s}, Load: load, Script: script}, 10*time.Minute)
}

// awaitObjects waits until the test bucket has n objects.
func awaitObjects(ctx context.Context, admin string, n int) error {
	return require.Poll(ctx, func() error {
		var bucket struct{ Objects int }
		err := harness.AdminCallWith(ctx, http.DefaultClient, admin, http.MethodGet, "/v2/GetBucketInfo?globalAlias="+harness.Bucket, nil, &bucket)
		if err != nil {
			return require.Permanent(err)
		}
		return require.That(bucket.Objects >= n, "got %d objects, want %d", bucket.Objects, n)
	})
}

// awaitSealed waits until the secrets are encrypted and one encryption pass over the existing data
// has ended. A pass may skip uploads that the injected faults interrupted.
func awaitSealed(ctx context.Context, admin string, n *nemesis.Nemesis) error {
	return require.Poll(ctx, func() error {
		var status struct {
			SecretsSealed bool
			OldData       struct {
				Finished, Waiting bool
				Sealed, Left      int
				Problem           string
			}
		}

		err := harness.AdminCall(admin, http.MethodGet, "/v2/GetSealStatus", nil, &status)
		if err == nil && status.SecretsSealed && (status.OldData.Finished || status.OldData.Waiting) {
			n.Say("old data: %+v", status.OldData)
			return nil
		}
		return errors.Join(fmt.Errorf("not sealed: %+v", status), err)
	})
}
