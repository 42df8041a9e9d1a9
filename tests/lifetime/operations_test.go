package lifetime

import (
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"reflect"
	"runtime"
	"slices"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/tests/harness"
)

// operation is an event of a store's life. It draws from w.rng independently of timing, so that a seed
// repeats its story.
type operation func(*world)

func (o operation) name() string {
	return path.Ext(runtime.FuncForPC(reflect.ValueOf(o).Pointer()).Name())[1:]
}

// operations are listed under the topology that plays them in the short form.
var operations = [...][]operation{
	singleServer:  {(*world).changeRules, (*world).rewind, (*world).purgeProtectedHistory, (*world).restoreObjects, (*world).restoreElsewhere, (*world).fillDisks, (*world).powerOff},
	threeDisks:    {(*world).rot, (*world).loseDisk},
	threeMachines: {(*world).restart},
}

// longOperations are played only in the long form, and topologyOperations only by their topology too.
var (
	longOperations = []operation{(*world).backUpUnattended, (*world).rotDatabases, (*world).bootIn1970, (*world).bootLastYear, (*world).bootTenYearsAhead}

	topologyOperations = [...][]operation{
		threeDisks: {
			(*world).hangDisks, (*world).rotDisk, (*world).growFullArray, (*world).powerOffWhileCatchingUp, (*world).splitMirror,
			(*world).replaceTwoDisks, (*world).recoverOnOneDisk, (*world).recoverBeforeDisksReturn,
		},
		threeMachines: {(*world).loseFirstMachine, (*world).addFourthMachine, (*world).powerOffWhileCatchingUp},
	}
)

// needsRedundancy reports whether the operation itself corrupts, stops or removes a disk.
func (o operation) needsRedundancy() bool {
	faults := append(slices.Concat(topologyOperations[:]...), (*world).rot, (*world).rotDatabases, (*world).loseDisk)
	return slices.ContainsFunc(faults, func(other operation) bool { return other.name() == o.name() })
}

const projectFiles = 12

func projectFile(bucket string, i int) name { return name{bucket, fmt.Sprint(projectPrefix, i)} }

// changeRules sets the length of the history and the lifetime of logs.
func (w *world) changeRules() {
	historyDays := pick(w.rng, []int32{2, 7, 30})
	w.hangar("bucket", "set", historyBucket, "--history", fmt.Sprint(historyDays, "d"), "--yes")

	logDays := pick(w.rng, []int32{1, 7, 30})
	w.record("mc ilm rule add hangar/%s --prefix %s --expire-days %d", plainBucket, logPrefix, logDays)
	rules := []types.LifecycleRule{{
		Status: types.ExpirationStatusEnabled, Filter: &types.LifecycleRuleFilter{Prefix: new(logPrefix)},
		Expiration: &types.LifecycleExpiration{Days: &logDays},
	}, {
		Status: types.ExpirationStatusEnabled, Filter: &types.LifecycleRuleFilter{Prefix: new("")},
		AbortIncompleteMultipartUpload: &types.AbortIncompleteMultipartUpload{DaysAfterInitiation: new(int32(1))},
	}}
	require.Value(w.s3.PutBucketLifecycleConfiguration(w.t.Context(), &s3.PutBucketLifecycleConfigurationInput{
		Bucket: new(plainBucket), LifecycleConfiguration: &types.BucketLifecycleConfiguration{Rules: rules},
	}))(w.t)

	w.history = time.Duration(historyDays) * day
	w.logLifetime = time.Duration(logDays) * day
	w.rulesChanged = w.now()
}

func (w *world) editProject(bucket string) {
	w.record("# overwrite and delete objects in %s/%s", bucket, projectPrefix)
	for range projectFiles {
		require.NoError(w.t, w.write(projectFile(bucket, w.rng.IntN(projectFiles)), drawEdit(w.rng, 100_000)))
	}
}

// expectProject checks the current objects as soon as a command has reported success.
func (w *world) expectProject(bucket string, want map[name]content) {
	w.t.Helper()
	for i := range projectFiles {
		n := projectFile(bucket, i)
		w.allow(n, want[n])
	}

	w.paused(w.checkListing)
	if got := w.snapshot(bucket, projectPrefix); !maps.Equal(got, want) {
		w.t.Fatalf("current objects: got %v, want %v", got, want)
	}
}

// rewind undoes yesterday's edits, and then undoes the rewind.
func (w *world) rewind() {
	w.editProject(historyBucket)
	want := w.snapshot(historyBucket, projectPrefix)
	moment := w.now().Add(time.Minute)
	w.pass(2 * time.Minute)

	w.editProject(historyBucket)
	w.passDays(1)
	edited := w.snapshot(historyBucket, projectPrefix)
	out := w.hangar("bucket", "rewind", historyBucket, "--prefix", projectPrefix, "--to", moment.Format(time.RFC3339), "--yes", "--json")
	w.expectProject(historyBucket, want)

	var rewound struct{ Job string }
	require.NoError(w.t, json.Unmarshal([]byte(out), &rewound))
	w.hangar("bucket", "rewind", historyBucket, "--undo", rewound.Job, "--yes")
	w.expectProject(historyBucket, edited)
}

func (w *world) backUp() {
	args := []string{"backup", w.backupDir, "--keep", "30d"}
	if w.backedUp == nil {
		args = append(args, "--new")
	}

	w.backedUp = w.snapshot(historyBucket, archivePrefix)
	maps.Copy(w.backedUp, w.snapshot(plainBucket, projectPrefix))
	w.hangar(args...)
}

// restoreObjects undoes edits in the bucket without versions, after their blocks have been collected.
func (w *world) restoreObjects() {
	w.editProject(plainBucket)
	saved := w.snapshot(plainBucket, projectPrefix)
	w.backUp()

	w.editProject(plainBucket)
	w.passDays(1)
	want := w.snapshot(plainBucket, projectPrefix)
	maps.Copy(want, saved)

	w.hangar("restore", w.backupDir, "--bucket", plainBucket, "--prefix", projectPrefix, "--overwrite")
	w.expectProject(plainBucket, want)
}

// restoreElsewhere is a disaster recovery drill on a new server.
func (w *world) restoreElsewhere() {
	w.editProject(plainBucket)
	w.backUp()
	w.restoreOnSpare(w.backupDir, w.backedUp)
}

func (w *world) restoreOnSpare(backupDir string, want map[name]content) {
	spare := w.newServer(w.t.TempDir())
	w.start(spare)
	w.hangarOn(spare, "restore", backupDir)

	restored := connect(spare)
	for n, c := range want {
		require.Value(w.read(restored, n, nil, c))(w.t)
	}
	w.stop(spare)
}

// restart stops or kills one server.
func (w *world) restart() {
	s := pick(w.rng, w.servers)
	end := pick(w.rng, []func(*harness.Server){w.stop, w.kill})
	w.duringOutage(func() {
		end(s)
		w.start(s)
	})
}

// powerOff switches the whole store off for days or weeks.
func (w *world) powerOff() { w.powerOffFor(pick(w.rng, []time.Duration{2 * day, 60 * day})) }

func (w *world) powerOffFor(downtime time.Duration) {
	w.duringOutage(func() {
		w.paused(func() {
			for _, s := range w.servers {
				w.kill(s)
			}
			w.skip(downtime)
		})

		w.start(w.servers...)
		if r := w.awaitReport("the store serves", func(r report) bool { return r.Readable }); r.has("job-overdue") {
			w.t.Errorf("expected downtime to make no job overdue, got: %v", r)
		}
	})
}

// upgrade replaces the previous release, one server at a time.
func (w *world) upgrade() {
	w.binary = w.currentBinary()
	for _, s := range w.servers {
		w.duringOutage(func() {
			w.stop(s)
			s.Binary = w.binary
			w.start(s)
		})
	}

	w.await("the feature level rises", func() error {
		var status adminv2.ClusterStatus
		if err := w.query("GetClusterStatus", &status); err != nil {
			return err
		}
		return require.That(status.FeatureLevel == feature.Newest, "it is %d", status.FeatureLevel)
	})
}

// deleteEverything deletes all versions. The clients have stopped.
func (w *world) deleteEverything() {
	buckets := map[string][]types.ObjectIdentifier{}
	for n, v := range w.versions {
		buckets[n.bucket] = append(buckets[n.bucket], types.ObjectIdentifier{Key: &n.key, VersionId: &v.ID})
	}

	for bucket, versions := range buckets {
		w.record("mc rm --recursive --versions --force hangar/%s", bucket)
		for batch := range slices.Chunk(versions, 1000) {
			require.Value(w.s3.DeleteObjects(w.t.Context(), &s3.DeleteObjectsInput{Bucket: &bucket, Delete: &types.Delete{Objects: batch}}))(w.t)
		}
	}

	w.resetModel()
	w.checkListing()
}
