package remote

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"strconv"
	"time"

	"hangar.example/hangar.git/internal/patience"
)

// Outlast repeats a request while the store is unreachable, busy or failing, for up to the given
// time. It waits at least as long as the store's Retry-After asks, and announces each wait to the
// callback. Errors that need an operator, such as a full store, are returned at once.
func Outlast(ctx context.Context, outage time.Duration, waiting func(err error, pause time.Duration), request func() error) error {
	return patience.Retry{
		Delay: time.Second, MaxDelay: 30 * time.Second, Within: max(outage, time.Nanosecond),
		If:         func(err error) bool { return Transient(err) && !asError(err).needsOperator() },
		RetryAfter: func(err error) time.Duration { return asError(err).retryAfter },
		Notify:     waiting,
	}.Do(ctx, request)
}

// needsOperator reports whether the store is full, or its address or certificate is wrong.
func (e *Error) needsOperator() bool {
	_, plainHTTP := errors.AsType[tls.RecordHeaderError](e.cause)
	lookup, ok := errors.AsType[*net.DNSError](e.cause)
	return e.Full() || Untrusted(e) || plainHTTP || ok && lookup.IsNotFound
}

// parseRetryAfter reads the header Retry-After, which holds seconds or a date.
func parseRetryAfter(h http.Header) time.Duration {
	if seconds, err := strconv.ParseUint(h.Get("Retry-After"), 10, 32); err == nil {
		return time.Duration(seconds) * time.Second
	}
	until, err := http.ParseTime(h.Get("Retry-After"))
	if err != nil {
		return 0
	}
	if now, err := http.ParseTime(h.Get("Date")); err == nil { // the store's clock may differ from ours
		return until.Sub(now)
	}
	return time.Until(until)
}
