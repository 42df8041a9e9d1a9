package lifetime

import (
	"errors"
	"math/rand/v2"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
)

// The number of versions that checkData downloads, on average.
const (
	sample     = 50
	everything = 1 << 30
)

// expiryDelay is how long an expired version may remain: S3 rounds up to midnight, and expiry runs daily.
const expiryDelay = 2 * day

// checkData compares all listed versions and K2V items with the model, and downloads versions.
func (w *world) checkData(downloads int64) {
	w.t.Helper()
	w.paused(func() {
		w.checkListing()
		require.NoError(w.t, w.queue.check(w.t.Context()))
		w.checkContent(downloads)
	})
}

// checkContent needs paused clients.
func (w *world) checkContent(downloads int64) {
	w.t.Helper()
	count, _ := w.live()
	undecided := w.buckets[plainBucket].HasPending() // then a failed write may have replaced a version
	for n, v := range w.versions {
		// This avoids w.rng, because the number of versions depends on timing.
		if rand.Int64N(count) >= downloads {
			continue
		}

		var err error
		if n.bucket == plainBucket && undecided {
			err = w.buckets[n.bucket].CheckObject(w.t.Context(), w.s3, n.key)
		} else {
			err = w.buckets[n.bucket].CheckVersion(w.t.Context(), w.s3, v)
		}
		if errors.Is(err, bucketmodel.ErrWrong) || err != nil && !w.expired(n.bucket, v, w.now()) {
			w.t.Fatalf("expected the acknowledged %v to read back, got: %v", v, err)
		}
	}
}

// checkNoUploads expects that the lifecycle rule has aborted all abandoned multipart uploads.
func (w *world) checkNoUploads() {
	listed := require.Value(w.s3.ListMultipartUploads(w.t.Context(), &s3.ListMultipartUploadsInput{Bucket: new(plainBucket)}))(w.t)
	if len(listed.Uploads) > 0 {
		w.t.Errorf("abandoned uploads: got %d, want none", len(listed.Uploads))
	}
}

// resolveDoubts finds out which failed writes have taken effect. It needs paused clients.
func (w *world) resolveDoubts() {
	for _, b := range w.buckets {
		if b.HasPending() {
			w.checkListing()
			return
		}
	}
}

// checkListing fails unless expiry or a failed write explains each difference between the store and the model,
// and then applies these differences to the model. It needs paused clients.
func (w *world) checkListing() {
	w.t.Helper()
	for _, b := range w.buckets {
		if err := b.Reconcile(w.t.Context(), w.s3, w.landed); err != nil {
			w.t.Fatalf("expected the listing at %v to match the model, got: %v", w.now(), err)
		}
	}

	for n, v := range w.versions {
		if w.lastNight.Sub(w.rulesChanged) > expiryDelay && w.expired(n.bucket, v, w.lastNight.Add(-expiryDelay)) {
			w.lateExpiry.Do(func() {
				w.t.Errorf("%v: version %s of %v is listed at %v, want it expired", n, v.ID, v.Written, w.now())
			})
		}
	}
}
