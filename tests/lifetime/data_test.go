package lifetime

import (
	"errors"
	"math/rand/v2"
	"slices"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/require"
	"hangar.example/hangar.git/tests/drills"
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
	for n, o := range w.objects {
		for _, v := range o.versions {
			// This avoids w.rng, because the number of versions depends on timing.
			if v.content == deletion || rand.Int64N(count) >= downloads {
				continue
			}

			_, err := w.read(w.s3, n, &v.id, v.content)
			if errors.Is(err, drills.ErrWrong) || err != nil && !w.expired(n, v, w.now()) {
				w.t.Fatalf("expected the acknowledged version %s to read back, got: %v", v.id, err)
			}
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
	for _, o := range w.objects {
		if len(o.doubts) > 0 {
			w.checkListing()
			return
		}
	}
}

// checkListing fails unless expiry or a doubt explains each difference between the store and the model,
// and then applies these differences to the model. It needs paused clients.
func (w *world) checkListing() {
	listed := w.list()
	for n := range listed {
		if w.objects[n] == nil {
			w.t.Fatalf("%v is listed, want no such key", n)
		}
	}

	for n, o := range w.objects {
		*o = object{versions: w.reconcile(n, o, listed[n])}
		if len(o.versions) == 0 {
			delete(w.objects, n)
		}
	}
}

func (w *world) reconcile(n name, o *object, listed []identity) (versions []version) {
	missing := map[identity]version{}
	for _, v := range o.versions {
		missing[v.identity] = v
	}

	for i, id := range listed {
		v, known := missing[id]
		delete(missing, id)
		if !known {
			v = w.adopt(n, id, o.doubts)
		}

		switch current := i == len(listed)-1; {
		case current && !v.superseded.IsZero():
			w.t.Fatalf("%v: the superseded version %s is current, want the last write", n, v.id)
		case !current && v.superseded.IsZero():
			v.superseded = w.landed
		case w.lastNight.Sub(w.rulesChanged) > expiryDelay && w.expired(n, v, w.lastNight.Add(-expiryDelay)):
			w.lateExpiry.Do(func() {
				w.t.Errorf("%v: version %s of %v is listed at %v, want it expired", n, v.id, v.written, w.now())
			})
		}
		versions = append(versions, v)
	}

	for _, v := range missing {
		replaced := n.bucket == plainBucket && (len(listed) > 0 || slices.Contains(o.doubts, deletion))
		// Expiry removes a delete marker that hides no version.
		hidesNothing := v.content == deletion && !slices.ContainsFunc(versions, func(older version) bool { return older.written.Before(v.written) })
		if !replaced && !hidesNothing && !w.expired(n, v, w.now()) {
			w.t.Fatalf("%v: version %s of %v is missing at %v, want it listed", n, v.id, v.written, w.now())
		}
	}
	return versions
}

// adopt returns the model of a version that was not acknowledged. It must be one of the doubts.
func (w *world) adopt(n name, id identity, doubts []content) version {
	v := version{identity: id, written: w.landed}
	if id.etag != "" {
		v.content = require.Value(w.read(w.s3, n, &id.id, doubts...))(w.t)
	} else if !slices.Contains(doubts, deletion) {
		w.t.Fatalf("%v: got the delete marker %s, want none that no client has written", n, id.id)
	}
	return v
}
