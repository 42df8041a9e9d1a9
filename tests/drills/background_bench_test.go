package drills

import (
	"flag"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// dailyExpiries is the daily change, which is the same at each size.
var dailyExpiries = flag.Int("daily-expiries", 1000, "objects that BenchmarkBackgroundJobs expires")

// BenchmarkBackgroundJobs counts the requests that each background job sends to a block device, from
// a cold cache. Run it as root with -benchtime 1x. docs/reference/background.md has the results.
func BenchmarkBackgroundJobs(b *testing.B) {
	for _, objects := range []int{10_000, 100_000, 1_000_000} {
		b.Run(fmt.Sprint(objects), func(b *testing.B) {
			s := newFilledServer(b, objects)
			s.measure(b, "expiry", s.expire)
			for _, repair := range []string{"block-refs", "versions", "multipart-uploads", "counters", "tables", "scrub start", "block-rc"} {
				s.measure(b, repair, func(b *testing.B) { s.repair(b, repair) })
			}
		})
	}
}

// filledServer is a server with synthetic objects on a disk of its own.
type filledServer struct {
	*harness.Server
	disk *Disk
	ops  string
}

func newFilledServer(b *testing.B, objects int) filledServer {
	disks, paths := NewDisks(b, 1)
	s := filledServer{disk: disks[0], ops: harness.FreeAddr(b)}
	s.Server = harness.StartOn(b, filepath.Join(paths[0], "data"), "HANGAR_OPS_ADDR="+s.ops,
		"HANGAR_BLOCKS_GC_GRACE=2s", "HANGAR_BLOCKS_GC_UNSAFE=true", "HANGAR_BLOCKS_RESERVE_MIB=256", "HANGAR_META_RESERVE_MIB=256")

	var bucket struct{ ID string }
	s.AdminCall(http.MethodGet, "/v2/GetBucketInfo?globalAlias="+harness.Bucket, nil, &bucket)
	for _, worker := range []string{"expiry", "scrub", "repair-references", "repair-versions", "repair-counters", "repair-tables", "repair-counts"} {
		s.Hangar("worker", "set", worker+"-tranquility", "0")
	}
	s.Stop()

	for service, flags := range map[string][]string{"meta": {"-blocks", "-old-every", fmt.Sprint(objects / *dailyExpiries)}, "blocks": nil} {
		args := []string{"run", "./services/" + service + "/cmd/fill", "-data", filepath.Join(s.Dir, service), "-bucket", bucket.ID, "-objects", fmt.Sprint(objects)}
		fill := exec.Command("go", append(args, flags...)...)
		fill.Dir = harness.Root(b)
		if out, err := fill.CombinedOutput(); err != nil {
			b.Fatalf("fill %s: %v: %s", service, err, out)
		}
	}

	s.Restart()
	s.awaitIdleDisk(b)
	b.Log(harness.Command(b, harness.Environ(), "du", "-sm", filepath.Join(s.Dir, "meta"), filepath.Join(s.Dir, "blocks", "index")))
	return s
}

// measure restarts the server with cold caches, and reports the cost of a job.
func (s filledServer) measure(b *testing.B, name string, job func(*testing.B)) {
	b.Run(name, func(b *testing.B) {
		s.Stop()
		s.disk.run("umount disk")
		s.disk.Mount()
		s.Restart()

		// Read-ahead during the start has cached much of the databases.
		before := s.awaitIdleDisk(b)
		s.disk.run("find disk -name '*.sst' -exec dd if={} iflag=nocache count=0 status=none ';'")
		for b.Loop() {
			job(b)
		}

		for unit, n := range s.diskRequests(b) {
			b.ReportMetric(n-before[unit], unit)
		}
		b.ReportMetric(s.metric(b, "hangar_blocks_gc_verified_total"), "owner-lookups")
	})
}

// repair runs a repair to its end, without the timeout of other commands.
func (s filledServer) repair(b *testing.B, kind string) {
	cmd := exec.CommandContext(b.Context(), harness.Bin(b, "hangar"), append(strings.Fields("repair "+kind), "--wait", "--data", s.Dir)...)
	cmd.Env = harness.Environ()
	if out, err := cmd.CombinedOutput(); err != nil {
		b.Fatalf("repair %s: %v: %s", kind, err, out)
	}
}

// expire deletes the old objects by a lifecycle rule, and waits until their blocks are collected.
func (s filledServer) expire(b *testing.B) {
	rule := types.LifecycleRule{Status: types.ExpirationStatusEnabled, Filter: &types.LifecycleRuleFilter{}, Expiration: &types.LifecycleExpiration{Days: new(int32(30))}}
	require.Value(harness.SDK(s.S3).PutBucketLifecycleConfiguration(b.Context(), &s3.PutBucketLifecycleConfigurationInput{
		Bucket: new(harness.Bucket), LifecycleConfiguration: &types.BucketLifecycleConfiguration{Rules: []types.LifecycleRule{rule}},
	}))(b)

	s.repair(b, "lifecycle")
	require.Until(b, "the blocks of the expired objects are collected", func() bool {
		return s.metric(b, "hangar_blocks_gc_owners_dropped_total") == float64(*dailyExpiries)
	}, require.Every(time.Second))
}

// awaitIdleDisk returns the disk's counters once it has read and written next to nothing for a while.
func (s filledServer) awaitIdleDisk(b *testing.B) (counters map[string]float64) {
	require.Until(b, "the disk is idle", func() bool {
		last := counters
		counters = s.diskRequests(b)
		return last != nil && counters["reads"] == last["reads"] && counters["syncs"]-last["syncs"] <= 2
	}, require.Every(2*time.Second), require.Within(5*time.Minute))
	return counters
}

// diskRequests writes back dirty pages, and reads the kernel's statistics of the device.
func (s filledServer) diskRequests(b *testing.B) map[string]float64 {
	stat := strings.Fields(harness.Command(b, harness.Environ(), "sh", "-ec", `sync -f "$0"; cat "/sys/dev/block/$(mountpoint -d "$0")/stat"`, s.disk.Path))
	field := func(i int) float64 { return require.Value(strconv.ParseFloat(stat[i], 64))(b) }

	const sectorsPerMiB = 2048
	return map[string]float64{"reads": field(0), "read-MiB": field(2) / sectorsPerMiB, "writes": field(4), "written-MiB": field(6) / sectorsPerMiB, "syncs": field(15)}
}

// metric returns the value of a metric that has one series.
func (s filledServer) metric(b *testing.B, name string) float64 {
	response, err := http.Get("http://" + s.ops + "/metrics")
	require.NoError(b, err)
	defer func() { require.NoError(b, response.Body.Close()) }()

	for line := range strings.Lines(string(require.Value(io.ReadAll(response.Body))(b))) {
		if fields := strings.Fields(line); strings.HasPrefix(line, name) {
			return require.Value(strconv.ParseFloat(fields[len(fields)-1], 64))(b)
		}
	}
	b.Fatalf("want the metric %s", name)
	return 0
}
