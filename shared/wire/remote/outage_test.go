package remote

import (
	"cmp"
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

func TestRetriesOutlastTemporaryErrors(t *testing.T) {
	const noon, later = "Mon, 01 Jan 2024 12:00:00 GMT", "Mon, 01 Jan 2024 12:01:30 GMT"
	for name, c := range map[string]struct {
		err        error
		lasts      time.Duration
		firstPause time.Duration
		recovers   bool
	}{
		"Retry-After in seconds": {parseError(503, http.Header{"Retry-After": {"10"}}, nil), 10 * time.Second, 10 * time.Second, true},
		"Retry-After as a date":  {parseError(429, http.Header{"Retry-After": {later}, "Date": {noon}}, nil), time.Minute, 90 * time.Second, true},
		"outage of minutes":      {transportError(io.ErrUnexpectedEOF), 8 * time.Minute, time.Second, true},
		"outage of an hour":      {parseError(502, nil, nil), time.Hour, time.Second, false},
		"full store":             {parseError(507, nil, nil), time.Second, 0, false},
		"access denied":          {parseError(403, nil, nil), time.Second, 0, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			began, firstPause := time.Now(), time.Duration(0)
			err := Outlast(t.Context(), 10*time.Minute, func(_ error, pause time.Duration) { firstPause = cmp.Or(firstPause, pause) }, func() error {
				if time.Since(began) < c.lasts {
					return c.err
				}
				return nil
			})
			if (err == nil) != c.recovers || firstPause != c.firstPause || time.Since(began) > 10*time.Minute {
				t.Errorf("%s: %v after %s, with a first pause of %s", name, err, time.Since(began), firstPause)
			}
		})
	}
}
