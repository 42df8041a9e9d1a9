package e2e

import (
	"bytes"
	"context"
	"fmt"
	"os"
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
	v.startMinIO()
	v.admin("mb m/busy")
	put := func(n int) error {
		body := bytes.NewReader(content(uint64(n), 1<<10))
		_, err := v.root.PutObject(t.Context(), &s3.PutObjectInput{Bucket: new("busy"), Key: new(fmt.Sprintf("%03d/%d", n%100, n)), Body: body})
		return err
	}
	var fill errgroup.Group
	fill.SetLimit(16)
	for n := range objects {
		fill.Go(func() error { return put(n) })
	}
	require.NoError(t, fill.Wait())

	source, hangar := "http://"+v.addr, harness.Bin(t, "hangar")
	var to *harness.Server
	var env []string
	for _, tool := range []string{"rclone", "mc", "hangar"} {
		to = harness.Start(t)
		require.Value(harness.SDK(to.S3).CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: new("busy")}))(t)
		env = append(harness.ClientEnv(t.TempDir(), to.S3), importState(to), "AWS_ACCESS_KEY_ID=root-user", "AWS_SECRET_ACCESS_KEY=root-password",
			"RCLONE_CONFIG_OLD_TYPE=s3", "RCLONE_CONFIG_OLD_PROVIDER=Minio", "RCLONE_CONFIG_OLD_ENV_AUTH=true", "RCLONE_CONFIG_OLD_ENDPOINT="+source,
			"MC_HOST_old=http://root-user:root-password@"+v.addr, "MC_HOST_new="+strings.Replace(to.S3, "//", "//"+harness.AccessKey+":"+harness.SecretKey+"@", 1))
		command := map[string][]string{
			"rclone": {"rclone", "sync", "old:busy", "hangar:busy", "--checksum", "--fast-list", "--transfers", "64", "--checkers", "64"},
			"mc":     {"mc", "mirror", "--quiet", "--overwrite", "--remove", "old/busy", "new/busy"},
			"hangar": {hangar, "import", source, "busy", "--delete", "--data", to.Dir},
		}[tool]

		for _, run := range []string{"first copy", "no changes"} {
			began := time.Now()
			harness.Command(t, env, command[0], command[1:]...)
			t.Logf("%s, %s: %s", tool, run, time.Since(began).Round(time.Millisecond))
		}
		if tool != "hangar" {
			to.Stop()
		}
	}

	writing, stopWriting := context.WithCancel(t.Context())
	defer stopWriting()
	var writer errgroup.Group
	writer.Go(func() (err error) {
		for n := objects / 2; err == nil && writing.Err() == nil; n++ {
			err = put(n)
		}
		return err
	})
	args := []string{"import", source, "busy", "--delete", "--data", to.Dir}
	follower := harness.Run(t, env, hangar, append(args, "--follow", "--pause", "0s")...)
	follower.AwaitOutput("Pass 3 ", require.Within(30*time.Minute))

	began := time.Now()
	stopWriting()
	require.NoError(t, writer.Wait())
	follower.Signal(syscall.SIGINT)
	require.Value(follower.Wait(time.Minute))(t)
	harness.Command(t, env, hangar, args...)
	t.Logf("without service, including the proof: %s\n%s", time.Since(began).Round(time.Millisecond), follower.Output())
}
