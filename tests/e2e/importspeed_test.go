package e2e

import (
	"archive/tar"
	"bytes"
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestSwitchOverSpeed measures an import from MinIO beside rclone and mc, and the time without service
// when a bucket with continuous writes is switched. HANGAR_TEST_IMPORT_OBJECTS is the number of objects.
func TestSwitchOverSpeed(t *testing.T) {
	objects, err := strconv.Atoi(os.Getenv("HANGAR_TEST_IMPORT_OBJECTS"))
	if err != nil {
		t.Skip("a measurement: set HANGAR_TEST_IMPORT_OBJECTS, for example to 100000")
	}

	v := newMinIOVolume(t, "d1")
	minio := v.startMinIO()
	v.admin("mb m/busy")
	put := func(n, seed int) error {
		body := bytes.NewReader(content(uint64(seed), speedObjectBytes))
		_, err := v.root.PutObject(t.Context(), &s3.PutObjectInput{Bucket: new("busy"), Key: new(speedKey(n)), Body: body})
		return err
	}
	fillByArchives(t, v, "busy", objects)

	source := "http://" + v.addr
	for _, tool := range []string{"hangar", "mc", "rclone"} {
		to := harness.Start(t)
		require.Value(harness.SDK(to.S3).CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: new("busy")}))(t)
		env := append(harness.ClientEnv(t.TempDir(), to.S3), importState(to), "AWS_ACCESS_KEY_ID=root-user", "AWS_SECRET_ACCESS_KEY=root-password",
			"RCLONE_CONFIG_OLD_TYPE=s3", "RCLONE_CONFIG_OLD_PROVIDER=Minio", "RCLONE_CONFIG_OLD_ENV_AUTH=true", "RCLONE_CONFIG_OLD_ENDPOINT="+source,
			"MC_HOST_old=http://root-user:root-password@"+v.addr, "MC_HOST_new="+strings.Replace(to.S3, "//", "//"+harness.AccessKey+":"+harness.SecretKey+"@", 1))
		command := map[string][]string{
			"rclone": {"rclone", "sync", "old:busy", "hangar:busy", "--checksum", "--fast-list", "--transfers", "64", "--checkers", "64"},
			"mc":     {"mc", "mirror", "--quiet", "--overwrite", "--remove", "old/busy", "new/busy"},
			"hangar": {harness.Bin(t, "hangar"), "import", source, "busy", "--delete", "--data", to.Dir},
		}[tool]
		run := func(name string) {
			report := measureCopy(t, minio.PID(), to.PID())
			p := harness.Run(t, env, command[0], command[1:]...)
			if code := require.Value(p.Wait(time.Hour))(t); code != 0 {
				t.Fatalf("%s, %s: exit code %d", tool, name, code)
			}
			t.Logf("%s, %s: %s", tool, name, report())
		}

		run("first copy")
		run("no changes")
		if tool == "hangar" {
			stopWriting := overwriteContinuously(t, func(n int) error { return put(n%objects, objects+n) })
			follower := harness.Run(t, env, command[0], slices.Concat(command[1:], []string{"--follow", "--pause", "0s"})...)
			follower.AwaitOutput("Pass 3 ", require.Within(30*time.Minute))

			stopped := time.Now()
			stopWriting()
			follower.Signal(syscall.SIGINT)
			require.Value(follower.Wait(time.Minute))(t)
			run("final run with its proof")
			t.Logf("without service: %s\n%s", time.Since(stopped).Round(time.Millisecond), follower.Output())
		}
		to.Stop()
	}
}

const speedObjectBytes = 1 << 10

func speedKey(n int) string { return fmt.Sprintf("%03d/%d", n%100, n) }

// fillByArchives uploads archives that MinIO unpacks, which is several times faster than single uploads.
func fillByArchives(t *testing.T, v *minioVolume, bucket string, objects int) {
	const perArchive = 2000
	for first := 0; first < objects; first += perArchive {
		var archive bytes.Buffer
		w := tar.NewWriter(&archive)
		for n := first; n < min(first+perArchive, objects); n++ {
			require.NoError(t, w.WriteHeader(&tar.Header{Name: speedKey(n), Size: speedObjectBytes, ModTime: time.Now().Add(-time.Hour)}))
			require.Value(w.Write(content(uint64(n), speedObjectBytes)))(t)
		}
		require.NoError(t, w.Close())
		require.Value(v.root.PutObject(t.Context(), &s3.PutObjectInput{
			Bucket: &bucket, Key: new("fill.tar"), Body: bytes.NewReader(archive.Bytes()), Metadata: map[string]string{"Snowball-Auto-Extract": "true"},
		}))(t)
	}
}

// overwriteContinuously calls put with rising numbers, one call at a time.
func overwriteContinuously(t *testing.T, put func(n int) error) (stop func()) {
	writing, cancel := context.WithCancel(t.Context())
	var writer errgroup.Group
	writer.Go(func() (err error) {
		for n := 0; err == nil && writing.Err() == nil; n++ {
			err = put(n)
		}
		return err
	})
	return func() {
		cancel()
		require.NoError(t, writer.Wait())
	}
}

// measureCopy returns a function that reports the wall time since the call, and the CPU time of both
// servers and of the clients that have exited meanwhile.
func measureCopy(t *testing.T, sourcePID, targetPID int) (report func() string) {
	read := func() [3]time.Duration {
		_, clients := cpuTimes(t, os.Getpid())
		source, _ := cpuTimes(t, sourcePID)
		target, _ := cpuTimes(t, targetPID)
		return [...]time.Duration{clients, source, target}
	}

	began, before := time.Now(), read()
	return func() string {
		after := read()
		client, source, target := after[0]-before[0], after[1]-before[1], after[2]-before[2]
		return fmt.Sprintf("%s; CPU time %s (client %s, MinIO %s, Hangar %s)", time.Since(began).Round(time.Millisecond), client+source+target, client, source, target)
	}
}

// cpuTimes returns the CPU time of a Linux process, and that of the children that it has waited for.
func cpuTimes(t *testing.T, pid int) (own, children time.Duration) {
	const tick, utime = 10 * time.Millisecond, 11 // utime is counted from the field after the command name
	stat := string(require.Value(os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid)))(t))
	fields := strings.Fields(stat[strings.LastIndexByte(stat, ')')+1:])
	field := func(i int) time.Duration { return time.Duration(require.Value(strconv.Atoi(fields[i]))(t)) * tick }
	return field(utime) + field(utime+1), field(utime+2) + field(utime+3)
}
