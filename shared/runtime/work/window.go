package work

import (
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
)

const (
	// windowLength is the duration of the maintenance window. Jobs start at random times within the
	// window, so that nodes do not all start at once.
	windowLength = 30 * time.Minute
	windowLayout = "15:04"
	// windowName is the name of the worker variable that holds the maintenance window.
	windowName = "maintenance-window"
)

// Window is the maintenance window: the local time of day at which daily and less frequent jobs
// start, so that idle disks can sleep for the rest of the day. With the zero Window, jobs start at
// any time.
type Window struct {
	set          bool
	hour, minute int
}

// ParseWindow reads a time such as 03:00, or "off". Errors: Invalid.
func ParseWindow(s string) (Window, error) {
	if s == off {
		return Window{}, nil
	}
	t, err := time.Parse(windowLayout, s)
	if err != nil {
		return Window{}, fault.New(fault.Invalid, "%q is neither a time of day like 03:00 nor %q", s, off)
	}
	return Window{true, t.Hour(), t.Minute()}, nil
}

// String returns the form that ParseWindow reads.
func (w Window) String() string {
	if !w.set {
		return off
	}
	return time.Date(1, 1, 1, w.hour, w.minute, 0, 0, time.UTC).Format(windowLayout)
}

// MarshalText implements encoding.TextMarshaler.
func (w Window) MarshalText() ([]byte, error) { return []byte(w.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (w *Window) UnmarshalText(text []byte) (err error) {
	*w, err = ParseWindow(string(text))
	return err
}

// nearest returns the start of the window nearest to t.
func (w Window) nearest(t time.Time) (begin time.Time) {
	t = t.Local()
	for day := t.Day() - 1; day <= t.Day()+1; day++ {
		at := time.Date(t.Year(), t.Month(), day, w.hour, w.minute, 0, 0, time.Local)
		if begin.IsZero() || t.Sub(at).Abs() < t.Sub(begin).Abs() {
			begin = at
		}
	}
	return begin
}

// align moves the scheduled start of a job into the nearest maintenance window. The result depends
// only on the scheduled start and the window.
func (w Window) align(t time.Time) time.Time {
	if !w.set || t.IsZero() {
		return t
	}
	return w.nearest(t).Add(time.Duration(t.Unix()) * time.Second % windowLength)
}

// Next returns the start of the first window after t, or a day after t for the zero Window.
func (w Window) Next(t time.Time) time.Time {
	if !w.set {
		return t.Add(day)
	}
	if begin := w.nearest(t); begin.After(t) {
		return begin
	}
	return w.nearest(t.Add(day * 3 / 4))
}

// Due reports whether a periodic job should start now, given the time since its last start and its
// interval. Daily and less frequent jobs start in the maintenance window, or one day late if the
// machine is off during the window.
func (w Window) Due(now time.Time, ago, every time.Duration) bool {
	if !w.set || every < day {
		return ago >= every
	}
	past := now.Sub(w.nearest(now))
	return ago >= every-every/6 && past >= 0 && past < windowLength || ago >= every+day
}

// window holds the current Window of a Set. Safe for concurrent use.
type window struct{ now atomic.Pointer[Window] }

func (w *window) get() Window { return *w.now.Load() }

// Window returns the Set's current maintenance window.
func (s *Set) Window() Window { return s.window.get() }

// setWindow changes the window, and makes all tasks recompute their next start.
func (s *Set) setWindow(value string) error {
	w, err := ParseWindow(value)
	if err != nil {
		return err
	}
	s.window.now.Store(&w)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range s.tasks {
		t.look()
	}
	return nil
}
