package natsd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
)

// natsLog passes the server's warnings and errors to slog and the first fatal
// one to whoever started the server. The rest is noise, but for the notices of
// messages that were lost.
type natsLog struct {
	out   *slog.Logger
	fatal chan error
	// relayed says that something stands between the servers which knows, and tells people,
	// when the other one is away.
	relayed bool
}

func newLog(out *slog.Logger) *natsLog {
	out = cmp.Or(out, slog.Default())
	return &natsLog{out: out.With("component", "nats"), fatal: make(chan error, 1)}
}

func (l *natsLog) Debugf(string, ...any) {}
func (l *natsLog) Tracef(string, ...any) {}

func (l *natsLog) Noticef(format string, v ...any) {
	if strings.Contains(format, "Slow Consumer") {
		l.log(slog.LevelWarn, format, v)
	}
}

func (l *natsLog) Warnf(format string, v ...any) {
	// A payload a little above the server's advice is our choice.
	if strings.HasPrefix(format, "Maximum payloads over") || strings.HasPrefix(format, "TLS certificate chain and hostname of solicited routes") { // Cluster.TLS verifies by itself
		return
	}
	l.log(slog.LevelWarn, format, v)
}

func (l *natsLog) Errorf(format string, v ...any) {
	level := slog.LevelError
	if text := fmt.Sprintf(format, v...); l.relayed && (strings.Contains(text, "TLS route handshake error") || strings.Contains(text, "TLS handshake timeout") || strings.HasPrefix(text, "Error trying to connect to route")) {
		level = slog.LevelDebug
	}
	l.log(level, format, v)
}

func (l *natsLog) Fatalf(format string, v ...any) {
	select {
	case l.fatal <- errors.New("nats: " + lower(fmt.Sprintf(format, v...))):
	default:
		l.log(slog.LevelError, format, v)
	}
}

func (l *natsLog) log(level slog.Level, format string, v []any) {
	l.out.Log(context.Background(), level, fmt.Sprintf(format, v...))
}

func lower(s string) string {
	if s == "" {
		return s
	}
	return strings.ToLower(s[:1]) + s[1:]
}
