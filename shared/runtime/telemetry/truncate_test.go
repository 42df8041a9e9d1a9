package telemetry

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"
)

func TestLongValuesAreTruncated(t *testing.T) {
	long := "first" + strings.Repeat("é", 100_000) + "last"
	for _, format := range []string{"text", "json"} {
		var out bytes.Buffer
		log, err := newLogger(&out, Config{LogFormat: format})
		if err != nil {
			t.Fatal(err)
		}

		for name, write := range map[string]func(){
			"message": func() { log.Warn(long) },
			"string":  func() { log.Warn("m", "key", long) },
			"error":   func() { log.Warn("m", "error", errors.New(long)) },
			"list":    func() { log.Warn("m", "keys", []string{long}) },
			"group":   func() { log.Warn("m", slog.Group("g", "key", long)) },
			"With":    func() { log.With("key", long).Warn("m") },
		} {
			out.Reset()
			write()
			line := out.String()
			if len(line) > maxValueBytes+200 || !strings.Contains(line, "first") || !strings.Contains(line, "last") || !strings.Contains(line, "bytes omitted") {
				t.Errorf("%s, %s: %d bytes: %.200s", format, name, len(line), line)
			}
		}

		out.Reset()
		key, stack := strings.Repeat("k", 1024), strings.Repeat("s", 10_000)
		log.Warn("m", "key", key, "stack", stack)
		if !strings.Contains(out.String(), key) || !strings.Contains(out.String(), stack) {
			t.Errorf("%s: an object key or a stack trace was truncated", format)
		}
	}
}
