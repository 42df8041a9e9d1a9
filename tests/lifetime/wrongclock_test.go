package lifetime

import (
	"context"
	"net/http"
	"path/filepath"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
)

const year = 365 * day

func (w *world) bootIn1970() { w.bootWithClock(time.Unix(0, 0).Sub(w.now())) }

func (w *world) bootLastYear() { w.bootWithClock(-year) }

func (w *world) bootTenYearsAhead() { w.bootWithClock(10 * year) }

// bootWithClock cuts the power, starts all servers with a wrong clock, and lets NTP correct it later.
func (w *world) bootWithClock(offset time.Duration) {
	w.clockWasAhead = w.clockWasAhead || offset > 0
	file := filepath.Join(w.t.TempDir(), "offset")
	setClock := func(offset time.Duration) {
		w.record("date -s %s", w.now().Add(offset).Format(time.RFC3339))
		w.replaceFile(file, offset.String())
	}

	w.duringOutage(func() {
		for _, s := range w.servers {
			w.kill(s)
		}

		w.paused(func() { // the signatures of other machines are refused anyway
			setClock(offset)
			w.startWith([]string{"HANGAR_TEST_CLOCK_FILE=" + file}, w.servers...)
			w.awaitReport("health reports the clock", func(r report) bool { return r.Readable && r.has("clock-jump") })
			w.uploadWithClock(offset)
			w.applyLifecycleRules()
			setClock(0)
		})
	})
	w.checkData(sample)
}

// applyLifecycleRules runs the expiry on every node that is up.
func (w *world) applyLifecycleRules() {
	w.record("hangar repair lifecycle --wait")
	out, err := harness.TryCommand(w.t, w.env, w.binary, "--data", w.servers[0].Dir, "repair", "lifecycle", "--wait")
	if err != nil && (!w.degraded || !strings.Contains(err.Error(), "exit status 6")) {
		w.t.Fatalf("expected the lifecycle rules to be applied, got: %v\n%s", err, out)
	}
}

// uploadWithClock writes as a client on the server's machine. No object may be backdated, because it
// would expire when the clock is corrected.
func (w *world) uploadWithClock(offset time.Duration) {
	local := harness.SDK(w.servers[0].S3, func(o *s3.Options) {
		o.HTTPSignerV4 = offsetSigner{w.skipped() + offset}
		o.Retryer = aws.NopRetryer{}
	})

	n := name{harness.Bucket, "boot.log"}
	c := drawContent(w.rng, 100, 1000)
	w.await("a bucket without rules accepts uploads", func() error {
		_, err := w.putOn(local, n, c)
		return err
	})
	head := require.Value(local.HeadObject(w.t.Context(), &s3.HeadObjectInput{Bucket: &n.bucket, Key: &n.key}))(w.t)
	if got, want := *head.LastModified, w.now().Add(-2*day); got.Before(want) { // the nodes save the date daily
		w.t.Errorf("date of a new object: got %v, want at least %v", got, want)
	}
	if offset > 0 {
		return
	}

	if _, err := w.putOn(local, name{plainBucket, logPrefix + n.key}, c); bucketmodel.ErrorCode(err) != "ServiceUnavailable" {
		w.t.Fatalf("upload to a bucket with lifecycle rules: got %v, want ServiceUnavailable", err)
	}
	w.awaitReport("health reports the refusals", func(r report) bool { return r.Status != "healthy" && r.has("clock-refusal") })
}

// offsetSigner signs with a clock that differs from the real one.
type offsetSigner struct{ offset time.Duration }

func (s offsetSigner) SignHTTP(ctx context.Context, key aws.Credentials, r *http.Request, payload, service, region string, _ time.Time, opts ...func(*v4.SignerOptions)) error {
	return v4.NewSigner().SignHTTP(ctx, key, r, payload, service, region, time.Now().Add(s.offset), opts...)
}
