package process

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io/fs"
	"log/slog"
	"net/url"
	"time"

	"golang.org/x/time/rate"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/wire/rpc"
)

const (
	// dialAttempt is the length of one round of connection attempts, and the delay of the first warning.
	dialAttempt = 3 * time.Second
	// dialWarningInterval is the time between further warnings.
	dialWarningInterval = 30 * time.Second
)

// Dial connects to NATS. While no server is reachable, it logs warnings and keeps trying until ctx
// ends. Refused credentials fail at once, and other wrong settings after connectTimeout, because a
// certificate may be issued while the process starts.
func Dial(ctx context.Context, o rpc.Options) (*rpc.Conn, error) {
	began := time.Now()
	warnings := rate.Sometimes{Interval: dialWarningInterval}
	timedOut := false
	retry := patience.Retry{
		If: func(err error) bool { return timedOut && (time.Since(began) < connectTimeout || !misconfigured(err)) },
		Notify: func(err error, _ time.Duration) {
			warnings.Do(func() {
				cmp.Or(o.Logger, slog.Default()).WarnContext(ctx, "cannot reach NATS; still trying", "error", err)
			})
		},
	}

	conn, err := patience.RetryValue(ctx, retry, func() (*rpc.Conn, error) {
		attempt, cancel := context.WithTimeout(ctx, dialAttempt)
		defer cancel()
		conn, err := rpc.Connect(attempt, o)
		timedOut = attempt.Err() != nil
		return conn, err
	})
	if err != nil {
		return nil, errors.Join(err, ctx.Err()) // a shutdown during the wait is no failure
	}
	return conn, nil
}

// misconfigured reports whether a connection has failed because of a malformed URL, an unreadable
// file or an untrusted certificate.
func misconfigured(err error) bool {
	return errors.As(err, new(*url.Error)) || errors.As(err, new(*fs.PathError)) || errors.As(err, new(*tls.CertificateVerificationError))
}
