package migrate

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"hangar.example/hangar.git/shared/domain/threeway"
	"hangar.example/hangar.git/shared/wire/remote"
)

// hasBase reports whether an object without versions can be compared with an agreed state. Otherwise
// the modification times decide, as in the first run.
func (o *objectSync) hasBase() bool {
	return !o.versioned && (len(o.pairs) > 0 || o.state.isComplete())
}

// syncCurrent compares an object without versions with the agreed state. The parameter w is nil if the
// target lacks the object.
func (o *objectSync) syncCurrent(ctx context.Context, v version, w *version) {
	verdict, err := o.judgeCurrent(ctx, v, w)
	switch {
	case err != nil:
		o.fail(o.key, v, err)
	case verdict == threeway.Equal:
		o.reportPresent(ctx, v, *w)
	case verdict.FollowsSource() || o.o.Overwrite:
		o.copyVersion(ctx, v, w)
	case verdict == threeway.DestinationDeleted:
		o.report(o.key, v, ResultTargetDeleted, "")
	case verdict == threeway.DestinationWrote:
		o.report(o.key, v, ResultChanged, "")
	default:
		o.report(o.key, v, ResultConflict, "")
	}
}

// judgeCurrent returns the verdict for syncCurrent. If that is Equal, the two versions are a pair.
func (o *objectSync) judgeCurrent(ctx context.Context, v version, w *version) (threeway.Verdict, error) {
	var last pair
	if n := len(o.pairs); n > 0 {
		last = o.pairs[n-1]
	}
	base := threeway.Base[uint64]{Source: last.Source, Destination: last.Target}
	if last.Headers != 0 && last.Source == v.stamp {
		head, err := o.from.Head(ctx, o.key, "")
		switch {
		case err != nil:
			return "", err
		case head == nil:
		case headerDigest(head) != last.Headers:
			base.Source = last.Headers // any other value
		case !isFresh(head):
			o.pairs[len(o.pairs)-1].Headers = 0
		}
	}

	if w == nil {
		return threeway.Compare(base, v.stamp, 0), nil
	}
	if base.Source == v.stamp {
		return threeway.Compare(base, v.stamp, w.stamp), nil
	}

	different, err := o.differ(ctx, o.key, v, *w)
	if err != nil {
		return "", err
	}
	if !different {
		agreed := pair{Source: v.stamp, Target: w.stamp}
		if w.stamp == last.Target {
			agreed.Guards = last.Guards
		}
		o.agree(agreed)
		return threeway.Equal, nil
	}

	untouched, err := o.isUntouchedCopy(ctx, *w)
	if untouched {
		return threeway.SourceWrote, err
	}
	return threeway.Conflict, err
}

// isFresh reports whether the object could be written again under the same modification time, which
// counts in whole seconds.
func isFresh(h *remote.Head) bool {
	now, err := http.ParseTime(h.Header.Get("Date"))
	return err == nil && now.Sub(h.Modified).Abs() <= time.Second
}

func headerDigest(h *remote.Head) uint64 { return shortDigest(fmt.Sprint(comparableHeaders(h))) }
