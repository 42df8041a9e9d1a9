// Package logtest collects the log of the code under test.
package logtest

import (
	"log/slog"
	"strings"
	"sync"
)

// Log holds records in slog's text format. The zero value is empty. It is safe for concurrent use.
type Log struct {
	mu      sync.Mutex
	records []string
}

// Logger returns a logger that adds records of level Info and above.
func (l *Log) Logger() *slog.Logger {
	return slog.New(slog.NewTextHandler(l, nil))
}

// Write adds one record.
func (l *Log) Write(record []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.records = append(l.records, string(record))
	return len(record), nil
}

// Containing returns the records that contain text, oldest first.
func (l *Log) Containing(text string) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var found []string
	for _, record := range l.records {
		if strings.Contains(record, text) {
			found = append(found, record)
		}
	}
	return found
}
