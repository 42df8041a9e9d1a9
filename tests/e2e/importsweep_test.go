package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/faultsweep"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestImportFaultSweep injects a fault at each S3 request of an import, and repeats the command
// unless it has succeeded. The bucket has suspended versioning and a rule for noncurrent versions.
func TestImportFaultSweep(t *testing.T) {
	t.Parallel()
	from, to := sharedServer(t), harness.Start(t)
	old := harness.SDK(from.S3)
	runs := 0
	faultsweep.Run(t, harness.Size(2, 0), func(t *testing.T, in *faultsweep.Injector) {
		runs++
		ctx, bucket := harness.Context(t), fmt.Sprintf("sweep-%d-%d", to.PID(), runs)
		_, err := old.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: &bucket})
		require.NoError(t, err)
		fillSuspended(ctx, t, old, bucket, "x")
		running, kill := context.WithCancel(ctx)
		defer kill()

		proxy := func(side, endpoint string) string { return faultyProxy(t, in, side, endpoint, kill) }
		first := exec.CommandContext(running, harness.Bin(t, "hangar"), "import", proxy("source", from.S3), bucket, "--s3", proxy("target", to.S3), "--data", to.Dir)
		first.Env = append(harness.Environ(), importState(to), "AWS_ACCESS_KEY_ID="+harness.AccessKey, "AWS_SECRET_ACCESS_KEY="+harness.SecretKey)
		out, err := first.CombinedOutput()
		if err != nil {
			moveFrom(t, from.S3, to, 0, bucket, "--s3", to.S3)
		}

		hangarOn(t, to, 0, "bucket", "allow", bucket, harness.AccessKey, "--read", "--owner")
		if got, want := suspendedState(ctx, t, harness.SDK(to.S3), bucket), suspendedState(ctx, t, old, bucket); got != want {
			t.Errorf("got\n%s\nwant\n%s\nthe first run: %v\n%s", got, want, err, out)
		}
	})
}

// faultyProxy announces each request to the injector, and acts out the fault.
func faultyProxy(t *testing.T, in *faultsweep.Injector, side, endpoint string, kill func()) string {
	backend, err := url.Parse(endpoint)
	require.NoError(t, err)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		proxy := httputil.NewSingleHostReverseProxy(backend)
		content := strings.HasSuffix(r.URL.Path, "/k") && !r.URL.Query().Has("tagging")
		faults := []faultsweep.Fault{faultsweep.Kill, faultsweep.Unavailable}
		if r.Method == http.MethodPut {
			faults = append(faults, faultsweep.NoSpace)
		} else if content && r.Method == http.MethodGet {
			faults = append(faults, faultsweep.IOError, faultsweep.FlippedByte, faultsweep.MissingFile)
		}

		switch in.At(fmt.Sprint(side, " ", r.Method, slices.Sorted(maps.Keys(r.URL.Query()))), faults...) {
		case faultsweep.Kill:
			kill()
			panic(http.ErrAbortHandler)
		case faultsweep.Unavailable:
			w.WriteHeader(http.StatusServiceUnavailable)
		case faultsweep.NoSpace: // in a form that the client does not retry
			http.Error(w, "<Error><Code>QuotaExceeded</Code></Error>", http.StatusForbidden)
		case faultsweep.IOError:
			w.WriteHeader(http.StatusUnprocessableEntity)
		case faultsweep.MissingFile:
			w.WriteHeader(http.StatusNotFound)
		case faultsweep.FlippedByte:
			proxy.ModifyResponse = func(resp *http.Response) error {
				defer resp.Body.Close()
				body, err := io.ReadAll(resp.Body)
				body[0] ^= 1
				resp.Body = io.NopCloser(bytes.NewReader(body))
				return err
			}
			fallthrough
		default:
			proxy.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(s.Close)
	return s.URL
}

// fillSuspended writes three versions and a delete marker, adds a rule that expires none of them yet,
// and suspends versioning.
func fillSuspended(ctx context.Context, t *testing.T, c *s3.Client, bucket, body string) {
	keepVersions(ctx, t, c, bucket)
	for i := range 2 {
		_, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: aws.String("k"), Body: strings.NewReader(fmt.Sprint(body, i))})
		require.NoError(t, err)
	}
	letters(ctx, t, c, bucket, "k", "-c")
	_, err := c.PutBucketLifecycleConfiguration(ctx, &s3.PutBucketLifecycleConfigurationInput{Bucket: &bucket, LifecycleConfiguration: &types.BucketLifecycleConfiguration{
		Rules: []types.LifecycleRule{{ID: aws.String("old"), Status: "Enabled", Filter: &types.LifecycleRuleFilter{},
			NoncurrentVersionExpiration: &types.NoncurrentVersionExpiration{NoncurrentDays: aws.Int32(30)}}}}})
	require.NoError(t, err)
	_, err = c.PutBucketVersioning(ctx, &s3.PutBucketVersioningInput{Bucket: &bucket, VersioningConfiguration: &types.VersioningConfiguration{Status: "Suspended"}})
	require.NoError(t, err)
}

func suspendedState(ctx context.Context, t *testing.T, c *s3.Client, bucket string) string {
	versioning, err := c.GetBucketVersioning(ctx, &s3.GetBucketVersioningInput{Bucket: &bucket})
	require.NoError(t, err)
	rules, err := c.GetBucketLifecycleConfiguration(ctx, &s3.GetBucketLifecycleConfigurationInput{Bucket: &bucket})
	require.NoError(t, err)
	return fmt.Sprint(states(ctx, t, c, bucket), versioning.Status, *rules.Rules[0].NoncurrentVersionExpiration.NoncurrentDays)
}

// spoilFiles announces each file of MinIO that a step reads, and applies the fault. For a kill, the
// file becomes a named pipe: `reached` waits for its reader. The result `repair` is nil without a fault.
func (v *minioVolume) spoilFiles(in *faultsweep.Injector, step string) (reached, repair func()) {
	for _, pattern := range []string{"docs/k/*/part.1", "docs/k/xl.meta", ".minio.sys/buckets/docs/.metadata.bin/xl.meta"} {
		faults := []faultsweep.Fault{faultsweep.FlippedByte}
		if strings.HasSuffix(pattern, "part.1") { // an object without xl.meta is a deleted object
			faults = append(faults, faultsweep.MissingFile, faultsweep.IOError, faultsweep.Kill)
		}

		files, err := glob.In(v.drives, pattern)
		require.NoError(v.t, err)
		for _, file := range files {
			fault := in.At(step+" "+pattern, faults...)
			if fault == faultsweep.None {
				continue
			}

			content, err := os.ReadFile(file)
			require.NoError(v.t, errors.Join(err, os.Rename(file, v.mc+"/intact")))
			switch fault {
			case faultsweep.FlippedByte:
				content[len(content)/2] ^= 1
				require.NoError(v.t, os.WriteFile(file, content, 0o600))
			case faultsweep.IOError:
				require.NoError(v.t, os.Symlink(file, file))
			case faultsweep.Kill:
				harness.Command(v.t, nil, "mkfifo", file)
				reached = func() {
					pipe, err := os.OpenFile(file, os.O_WRONLY, 0)
					require.NoError(v.t, err)
					v.t.Cleanup(func() { pipe.Close() })
				}
			}
			return reached, func() { require.NoError(v.t, os.Rename(v.mc+"/intact", file)) }
		}
	}
	return nil, nil
}

// copyOfVolume returns a volume with a copy of the files of v.
func (v *minioVolume) copyOfVolume(t *testing.T) *minioVolume {
	other := newMinIOVolume(t, filepath.Base(v.drives))
	require.NoError(t, os.CopyFS(other.dir, os.DirFS(v.dir)))
	return other
}

const hangarReady = "Hangar is ready"

// TestTakeoverSecondAttempts starts from one volume of the real MinIO in each subtest.
func TestTakeoverSecondAttempts(t *testing.T) {
	t.Parallel()
	original := newMinIOVolume(t, "d1")
	p := original.startMinIO()
	original.admin("mb m/docs")
	fillSuspended(original.ctx, t, original.root, "docs", strings.Repeat("x", 200_000))
	want := suspendedState(original.ctx, t, original.root, "docs")
	p.Stop()

	check := func(v *minioVolume) {
		v.t.Helper()
		if got := suspendedState(v.ctx, v.t, v.root, "docs"); got != want {
			v.t.Errorf("got\n%s\nwant\n%s", got, want)
		}
	}

	t.Run("fault sweep", func(t *testing.T) {
		faultsweep.Run(t, harness.Size(1, 0), func(t *testing.T, in *faultsweep.Injector) {
			v, injected := original.copyOfVolume(t), false
			attempt := func(step string, start func() *harness.Process) {
				if injected {
					return
				}

				reached, repair := v.spoilFiles(in, step)
				if injected = repair != nil; !injected {
					return
				}
				defer repair()

				if p := start(); reached != nil {
					reached()
					p.Kill()
				} else if code, err := p.Wait(2 * time.Minute); code == 0 || err != nil {
					t.Fatalf("the %s has not noticed the fault: %v\n%s", step, err, p.Output())
				}
			}

			attempt("takeover", func() *harness.Process { return v.startHangar() })
			v.awaitLog(v.startHangar(), hangarReady)
			attempt("cleanup", func() *harness.Process {
				return harness.Run(t, v.env, harness.Bin(t, "hangar"), "minio", "cleanup", "--yes", "--accept-missing")
			})
			v.hangar(0, "3 versions identical", "minio", "cleanup", "--yes")
			check(v)
		})
	})

	t.Run("never copied", func(t *testing.T) {
		v := original.copyOfVolume(t)
		parts, err := glob.In(v.drives, "docs/k/*/part.1")
		require.NoError(t, errors.Join(err, os.Rename(parts[0], v.mc+"/part")))
		v.awaitLog(v.startHangar("HANGAR_MINIO_TAKEOVER=partial"), hangarReady)
		require.NoError(t, os.Rename(v.mc+"/part", parts[0]))
		v.hangar(6, "was never copied", "minio", "cleanup", "--yes", "--accept-missing")
		v.hangar(0, "", "import", v.drives, "docs")
		check(v)
	})

	t.Run("the store is never hidden", func(t *testing.T) {
		v := original.copyOfVolume(t)
		v.env = append(v.env, "HANGAR_MINIO_TAKEOVER=again")
		p := v.awaitLog(v.startHangar(), hangarReady)
		v.hangar(0, "", "minio", "cleanup", "--yes")
		p.Stop()
		v.startMinIO().Stop()
		v.awaitLog(v.startHangar(), hangarReady)
		check(v)
	})

	t.Run("taken over by 1.0", func(t *testing.T) {
		v := original.copyOfVolume(t)
		p := v.awaitLog(v.startHangar(), hangarReady)
		v.admin("admin user add m anna anna-secret\nadmin group add m former anna\nadmin group disable m former\nrm --force --versions m/docs/k")
		_, err := v.root.PutBucketPolicy(v.ctx, &s3.PutBucketPolicyInput{Bucket: aws.String("docs"),
			Policy: aws.String(`{"Statement":{"Effect":"Allow","Principal":{"AWS":"anna"},"Action":"s3:*","Resource":"arn:aws:s3:::docs/*"}}`)})
		require.NoError(t, err)

		v.hangar(0, "3 versions copied, and deleted", "minio", "cleanup", "--dry-run", "--accept-missing")
		p.Stop()
		file := v.drives + "/.hangar/takeover.json"
		state, err := os.ReadFile(file)
		require.NoError(t, errors.Join(err, os.WriteFile(file, bytes.Replace(state, []byte("audited"), []byte("unknown"), 1), 0o600)))
		v.awaitLog(v.awaitLog(v.startHangar(), "anna (group former)"), "than they did in MinIO: docs")
		v.hangar(6, "perhaps never copied", "minio", "cleanup", "--yes", "--accept-missing")
	})
}
