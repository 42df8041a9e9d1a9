package simulation

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/consistency"
	"hangar.example/hangar.git/tests/consistency/nemesis"
	"hangar.example/hangar.git/tests/drills"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
	"hangar.example/hangar.git/tests/internal/simcluster"
)

const (
	// realSeeds bounds the seeds that real processes play, because each takes minutes.
	realSeeds              = 3
	realConvergenceTimeout = 2 * time.Minute
)

// smallReserves let a server work on a drills.Disk.
var smallReserves = []string{"HANGAR_BLOCKS_RESERVE_MIB=128", "HANGAR_META_RESERVE_MIB=64", "HANGAR_BLOCKS_SEGMENT_MIB=16"}

// deployment is a store of real processes. Machine or disk number i stands for the nodes number i of a plan.
type deployment interface {
	// inflict plays the fault of one named node, and calls during while it lasts. It skips the
	// faults that this deployment cannot have.
	inflict(e event, node string, during func())
	// hangar runs a command where the named node is.
	hangar(node string, args ...string) (string, error)
	// resume follows the documented steps after the faults, and returns nil once all parts serve.
	resume() error
	// checkWhole returns nil once the store reports that all replicas are complete.
	checkWhole() error
	// refuses returns an error unless every gateway refuses an access key.
	refuses(key accessKey) error
}

type accessKey struct{ AccessKeyID, SecretAccessKey string }

func (k accessKey) checkRefused(ctx context.Context, endpoint string, over *http.Client) error {
	_, err := harness.SDK(endpoint, func(o *s3.Options) {
		o.HTTPClient = over
		o.Credentials = credentials.NewStaticCredentialsProvider(k.AccessKeyID, k.SecretAccessKey, "")
	}).ListBuckets(ctx, nil)
	return require.That(bucketmodel.Denied(err), "a request with a deleted key: got the error %v, want a denial", err)
}

// playOnProcesses plays the first seeds against a real deployment, under the load of the consistency tests.
func playOnProcesses(t *testing.T, start func(*testing.T, plan, *consistency.Run) deployment) {
	harness.Long(t)
	seeds := simcluster.Seeds(t, fixedSeeds)
	for _, seed := range seeds[:min(realSeeds, len(seeds))] {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			p := planOf(seed)
			t.Log(p)
			run := consistency.Run{Load: consistency.Usual, Versioned: p.versioned, Say: t.Logf}
			run.Plan.Seed = seed
			run.Load.Objects = 1 // the disks are small
			run.Load.Think = 300 * time.Millisecond
			run.Evidence = filepath.Join(os.TempDir(), fmt.Sprint("hangar-processes-", seed))

			d := start(t, p, &run)
			run.Script = func(context.Context, *nemesis.Nemesis) error { return p.playOn(t, d) }
			report := require.Value(run.Do(t.Context()))(t)
			t.Log(report.Text)
			require.NoError(t, report.Trouble)
			if !report.OK() {
				t.Error("the clients' history breaks a promise")
			}
		})
	}
}

func (p plan) playOn(t *testing.T, d deployment) error {
	var keys []accessKey
	for _, e := range p.events {
		if e.kind == revoke {
			keys = append(keys, createKey(t, d))
		}
	}
	if p.has(rollBack) {
		time.Sleep(detectableAge)
	}

	var all sync.WaitGroup
	unrevoked := keys
	for _, e := range p.withOneLoss() {
		if e.kind == revoke {
			key := unrevoked[0]
			unrevoked = unrevoked[1:]
			all.Go(func() {
				time.Sleep(e.at)
				_, err := d.hangar(simcluster.NATS, "key", "delete", key.AccessKeyID, "--yes")
				t.Logf("revocation: error %v", err)
			})
		}
		if e.lasting {
			e.length = p.length() - e.at
		}
		for _, node := range e.nodes {
			all.Go(func() {
				time.Sleep(e.at)
				over := time.Now().Add(e.length)
				during := func() {
					t.Logf("%s: %s %s", time.Now().Format(time.TimeOnly), e.kind, node)
					time.Sleep(time.Until(over))
				}
				d.inflict(e, node, during)
			})
		}
	}
	all.Wait()

	for _, step := range []func() error{d.resume, d.checkWhole} { // while the clients still write
		if err := require.Poll(t.Context(), step, require.Within(realConvergenceTimeout), require.Every(convergencePoll)); err != nil {
			return err
		}
	}
	return checkRevocations(d, keys)
}

// withOneLoss keeps only the first event that destroys data, because a machine or disk loses both its nodes.
func (p plan) withOneLoss() []event {
	destroys := func(e event) bool { return slices.Contains([]kind{wipe, rollBack, corrupt}, e.kind) }
	next := slices.IndexFunc(p.events, destroys) + 1
	return slices.Concat(p.events[:next], slices.DeleteFunc(slices.Clone(p.events[next:]), destroys))
}

func createKey(t *testing.T, d deployment) (key accessKey) {
	output := require.Value(d.hangar(simcluster.NATS, "key", "create", rand.Text(), "--json"))(t)
	require.NoError(t, json.Unmarshal([]byte(output), &key))
	return key
}

// checkRevocations repeats each revocation that has not taken effect, and expects the key to be refused.
func checkRevocations(d deployment, keys []accessKey) error {
	listed, err := d.hangar(simcluster.NATS, "key", "list")
	if err != nil {
		return err
	}

	for _, key := range keys {
		if strings.Contains(listed, key.AccessKeyID) {
			if _, err := d.hangar(simcluster.NATS, "key", "delete", key.AccessKeyID, "--yes"); err != nil {
				return err
			}
		}
		if err := d.refuses(key); err != nil {
			return err
		}
	}
	return nil
}

// restartIfExited does what systemd does. A server may exit if its disks fail, but not with a panic.
func restartIfExited(t *testing.T, s *harness.Server) {
	if !s.Process.Exited() {
		return
	}

	t.Logf("the server on %s has exited:\n%s", s.Dir, s.Output())
	if strings.Contains(s.Output(), "goroutine ") {
		t.Error("the server has crashed")
	}
	s.Launch(nil, "server")
}

// splitName returns the service and the number of a node. NATS has the number 0.
func splitName(node string) (service string, number int) {
	service = strings.TrimRight(node, "0123456789")
	if number, err := strconv.Atoi(node[len(service):]); err == nil {
		return service, number
	}
	return service, 0
}

// whileFull calls during while a disk has less free space than smallReserves.
func whileFull(t *testing.T, d *drills.Disk, during func()) {
	d.LeaveFree(32)
	during()
	require.NoError(t, os.Remove(filepath.Join(d.Path, "filler")))
}

// tablesOf returns the directory of a storage service's database in a data directory or on a disk.
func tablesOf(dir, service string) string {
	return filepath.Join(dir, map[string]string{simcluster.Meta: "meta/rows", simcluster.Blocks: "blocks/index"}[service])
}
