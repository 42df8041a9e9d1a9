package httpapi_test

import (
	"context"
	"log/slog"
	"net"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/lifecycle/lifecycletest"
	"hangar.example/hangar.git/services/admin/internal/httpapi"
)

func TestShutdownBeforeFirstAccept(t *testing.T) {
	lifecycletest.EndsBeforeItAccepts(t, func() func(context.Context, net.Listener) error {
		return httpapi.New(httpapi.Options{AdminToken: "t", Log: slog.New(slog.DiscardHandler)}).Serve
	})
}

// TestKeepAliveSurvivesIdlePeriods checks that a keep-alive connection still works after an idle
// period, also for a request with "Expect: 100-continue", which curl sends.
func TestKeepAliveSurvivesIdlePeriods(t *testing.T) {
	const head = " / HTTP/1.1\r\nHost: h\r\nContent-Length: 6\r\n"
	lifecycletest.AnswersAfterPauses(t, func() func(context.Context, net.Listener) error {
		return httpapi.New(httpapi.Options{AdminToken: "t", Log: slog.New(slog.DiscardHandler)}).Serve
	}, []time.Duration{0, 29 * time.Second, 31 * time.Second, 119 * time.Second}, []lifecycletest.Exchange{
		{Name: "a question", Steps: []lifecycletest.Step{{Send: "OPTIONS / HTTP/1.1\r\nHost: h\r\n\r\n", Want: 200}}},
		{Name: "a body", Steps: []lifecycletest.Step{{Send: "OPTIONS" + head + "\r\nabcdef", Want: 200}}},
		{Name: "a body that is asked for", Steps: []lifecycletest.Step{
			{Send: "OPTIONS" + head + "Expect: 100-continue\r\n\r\n", Want: 100}, {Rest: 25 * time.Second, Send: "abcdef", Want: 200},
		}},
	})
}
