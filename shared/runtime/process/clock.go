package process

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/runtime/process/internal/clockguard"
	"hangar.example/hangar.git/shared/runtime/telemetry"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// Variables with which a test makes the wall clock of a process wrong. They
// are no settings: nobody else has a use for them.
const (
	// clockOffset is added to the wall clock: "+5m", "-300ms".
	clockOffset = "HANGAR_TEST_CLOCK_OFFSET"
	// clockFile names a file that holds such an offset. It is read whenever
	// the clock is, so that the clock can jump. The test replaces it atomically.
	clockFile = "HANGAR_TEST_CLOCK_FILE"
)

// Clock is the wall clock of this process, the one place where it is read for
// anything that others see or that decides what is old: tags of rows, times in
// what is stored, signatures, the expiry of keys and claims. It is time.Now
// unless a test says otherwise.
//
// A wrong clock differs from a wrong machine in two ways: deadlines, timers and
// measured durations stay right, and where this clock jumps the difference of
// two of its times jumps too.
func Clock(log *slog.Logger) (func() time.Time, error) {
	if simtime.Enabled() {
		log.Warn("THIS PROCESS SKIPS TIME ON PURPOSE: a test has set " + simtime.Variable)
	}

	text, path := os.Getenv(clockOffset), os.Getenv(clockFile)
	if text == "" && path == "" {
		return simtime.Now, nil
	}
	offset, err := parseOffset(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", clockOffset, err)
	}
	log.Warn("THE WALL CLOCK OF THIS PROCESS IS WRONG ON PURPOSE: a test has set "+clockOffset+" or "+clockFile,
		"offset", offset, "file", path)
	if path == "" {
		return func() time.Time { return simtime.Now().Add(offset) }, nil
	}
	var last atomic.Int64 // holds while the file cannot be read
	last.Store(int64(offset))
	return func() time.Time {
		if b, err := os.ReadFile(path); err == nil {
			if d, err := parseOffset(strings.TrimSpace(string(b))); err == nil {
				last.Store(int64(d))
			}
		}
		return simtime.Now().Add(time.Duration(last.Load()))
	}, nil
}

func parseOffset(s string) (time.Duration, error) {
	if s == "" {
		return 0, nil
	}
	return time.ParseDuration(s)
}

// ClockGuard compares the wall clock with the time that a majority of the nodes confirms.
type ClockGuard = clockguard.Guard

// The errors with which a ClockGuard refuses an irreversible step.
var (
	ErrClockPaused  = clockguard.ErrPaused
	ErrClockInDoubt = clockguard.ErrInDoubt
	ErrClockBehind  = clockguard.ErrBehind
)

// GuardClock starts the guard of a process's wall clock. The connection is that of the given
// service, whose NATS permissions decide which nodes it can ask for the time.
func GuardClock(g *lifecycle.Group, t *telemetry.Instance, wall func() time.Time, layouts Layouts, service string, conn *rpc.Conn) *ClockGuard {
	asked, voters := "meta", Rings{layouts}.Ring
	switch service {
	case "admin":
		asked = ""
	case "blocks":
		asked, voters = service, Rings{layouts}.Blocks
	}
	guard := clockguard.New(clockguard.Options{
		Wall: wall, Voters: voters, Self: conn.Node(), Log: t.Logger, Jobs: t.Jobs,
		Poll: func(ctx context.Context, receive func(clockguard.Reading) bool) error {
			return nodeapi.Poll(ctx, conn.NATS(), asked, func(n nodeapi.Node) bool {
				return receive(clockguard.Reading{Node: n.ID, Clock: n.Clock, Jumped: n.ClockJumped, Jump: n.ClockJump})
			})
		},
	})
	t.Health.Warn("clock", guard.Warnings)
	g.Go("clock guard", guard.Run)
	return guard
}

const (
	// dateTolerance is how far in the future a file's modification time may be.
	dateTolerance = time.Minute
	// dateWarningPeriod is how long after startup the process warns about files with a modification
	// time in the future. The period is limited because a clock that was once ahead also leaves such
	// files.
	dateWarningPeriod = 24 * time.Hour
)

// WarnOfDates registers a health warning for a wall clock that is behind the newest file in dirs,
// as on a machine with a dead clock battery. Call WarnOfDates before the process writes to the
// directories. Empty directory names are skipped.
func WarnOfDates(h *telemetry.Health, now func() time.Time, dirs ...string) {
	started, newest, where := time.Now(), time.Time{}, ""
	for _, dir := range dirs {
		if dir == "" {
			continue
		}
		if t := clockguard.NewestFile(dir); t.After(newest) {
			newest, where = t, dir
		}
	}
	h.Warn("dates", func() []string {
		clock := now()
		if !newest.After(clock.Add(dateTolerance)) || time.Since(started) > dateWarningPeriod {
			return nil
		}
		return []string{fmt.Sprintf("the clock says %s, but files in %s are dated %s: set the clock if it is behind; if it was ahead once, this warning ends a day after the start",
			clock.UTC().Format(time.DateTime), where, newest.UTC().Format(time.DateTime))}
	})
}
