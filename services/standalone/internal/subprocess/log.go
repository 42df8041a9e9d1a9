package subprocess

import (
	"bytes"
	"io"
)

const (
	// maxLineBytes is the length after which an unfinished line is passed on.
	maxLineBytes = 1 << 20
	// maxOtherLines shows the cause of a crash, without the stacks of all other goroutines.
	maxOtherLines = 60
)

// Log merges a child's standard error into the parent's log, in whole lines.
type Log struct {
	// Records gets the lines that slog has written, as text or JSON.
	Records io.Writer
	// Other gets the first lines of any other output.
	Other func(line string)

	line   []byte
	others int
}

// Write implements io.Writer. It never fails, because the child would die of a closed pipe.
func (l *Log) Write(p []byte) (int, error) {
	for part := range bytes.Lines(p) {
		l.line = append(l.line, part...)
		if part[len(part)-1] == '\n' || len(l.line) > maxLineBytes {
			l.flush()
		}
	}
	return len(p), nil
}

func (l *Log) flush() {
	switch text := bytes.TrimSpace(l.line); {
	case bytes.HasPrefix(text, []byte("time=")), bytes.HasPrefix(text, []byte(`{"time":`)):
		_, _ = l.Records.Write(l.line) // there is no other place to report to
		l.others = 0
	case len(text) > 0 && l.others < maxOtherLines:
		l.Other(string(text))
		l.others++
	}
	l.line = l.line[:0]
}
