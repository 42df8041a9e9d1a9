package httpd

import (
	"context"
	"log/slog"
	"net"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/lifecycle/lifecycletest"
)

func TestShutdownBeforeFirstAccept(t *testing.T) {
	lifecycletest.EndsBeforeItAccepts(t, func() func(context.Context, net.Listener) error {
		return New(Config{Grace: time.Second}, answer{}, slog.New(slog.DiscardHandler)).Serve
	})
}
