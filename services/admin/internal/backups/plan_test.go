package backups

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

var noon = time.Date(2027, 1, 10, 12, 0, 0, 0, time.UTC)

// scheduler applies polls to plans, on a clock that the test sets.
type scheduler struct {
	*testing.T
	plans
	reading
}

func daily(location string) adminv2.BackupActivity {
	return adminv2.BackupActivity{BackupSettings: adminv2.BackupSettings{Location: location, EverySeconds: 86400}}
}

// expect polls, and checks the number of orders.
func (s *scheduler) expect(want int, process string, all ...adminv2.BackupActivity) {
	s.Helper()
	for _, p := range s.ByLocation {
		p.expire(s.now)
	}
	orders := require.Value(s.poll(adminv2.BackupPoll{Process: process, Host: process, Destinations: all}, s.reading))(s)
	if len(orders) != want {
		s.Fatalf("%s after %v: got the orders %+v, want %d", process, s.now.Sub(noon), orders, want)
	}
}

// run expects an order, and reports its end.
func (s *scheduler) run(process string, a adminv2.BackupActivity, failure string) {
	s.Helper()
	s.expect(1, process, a)
	a.Ended = true
	a.Error = failure
	a.Next = s.now.Add(day)
	s.expect(0, process, a)
}

func (s *scheduler) pass(d time.Duration) { s.now = s.now.Add(d) }

func (s *scheduler) request(host string) {
	job := adminv2.BackupJob{Request: adminv2.BackupRequest{Host: host}, State: adminv2.BackupJobQueued, Updated: s.now}
	require.Value(s.ByLocation["/usb"].enqueue(job))(s)
}

func TestScheduling(t *testing.T) {
	usb := daily("/usb")
	for name, scenario := range map[string]func(*scheduler){
		"each machine's destination gets its backups": func(s *scheduler) {
			s.run("b", daily("/far"), "")
			s.pass(day)
			s.expect(1, "a", usb)
			s.expect(1, "b", daily("/far"))
		},
		"a shared destination is taken over after an hour": func(s *scheduler) {
			s.pass(day)
			s.expect(0, "b", usb)
			s.pass(time.Hour)
			s.expect(1, "b", usb)
			s.expect(0, "a", usb)
			s.pass(time.Hour) // b is silent
			s.expect(1, "a", usb)
		},
		"a long run keeps its claim": func(s *scheduler) {
			s.pass(day)
			s.expect(1, "a", usb)
			running := usb
			running.Running = true
			for range 10 {
				s.pass(time.Hour / 2)
				s.expect(0, "b", usb)
				s.expect(0, "a", running)
			}
		},
		"a request survives a restart, and leaves the schedule alone": func(s *scheduler) {
			s.pass(time.Hour)
			s.request("b")
			s.request("b")
			s.expect(0, "a", usb)
			s.expect(1, "b", usb)
			s.run("b", usb, "")
			s.expect(0, "b", usb)
			s.pass(23 * time.Hour)
			s.expect(1, "a", usb)
		},
		"a failed request is retried after the pause": func(s *scheduler) {
			paused := usb
			paused.Paused = true
			s.request("")
			s.run("a", paused, "unplugged")
			s.expect(0, "a", paused)
			s.expect(1, "a", usb)
		},
		"a request expires": func(s *scheduler) {
			s.request("")
			s.pass(2 * jobTimeout)
			s.expect(0, "a", usb)
		},
		"a clock in doubt starts nothing, and leaves no trace": func(s *scheduler) {
			for _, years := range []int{-57, -1, 10} {
				s.reading = reading{noon.AddDate(years, 0, 0), false}
				s.expect(0, "a", usb)
			}
			s.reading = reading{noon, true}
			s.expect(0, "a", usb)
		},
		"a corrected clock does not postpone backups": func(s *scheduler) {
			s.pass(-60 * day)
			s.expect(1, "a", usb)
		},
		"one hangar autobackup does not withdraw the destination of another": func(s *scheduler) {
			s.run(autobackupProcess, daily("/near"), "")
			s.run(autobackupProcess, daily("/far"), "")
			if !s.ByLocation["/near"].watched() {
				s.Error("the first destination is no longer watched")
			}
		},
		"a removed destination is not watched": func(s *scheduler) {
			s.expect(0, "a")
			if s.ByLocation["/usb"].watched() {
				s.Error("the destination is still watched")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := &scheduler{t, plans{ByLocation: map[string]*plan{}}, reading{noon, true}}
			s.run("a", usb, "")
			s.expect(0, "a", usb)
			scenario(s)
		})
	}
}

func recordRuns(s *adminv2.BackupStatus, location, result string, days ...int) {
	for _, n := range days {
		apply(s, &adminv2.BackupRun{BackupReport: adminv2.BackupReport{Destination: location, Result: result}, Ended: noon.AddDate(0, 0, n)})
	}
}

func TestWhichDestinationsCanBeOverdue(t *testing.T) {
	var records adminv2.BackupStatus
	recordRuns(&records, "/january", adminv2.BackupComplete, -3, -2, -1)
	recordRuns(&records, "/february", adminv2.BackupComplete, 0)
	recordRuns(&records, "/typo", adminv2.BackupFailed, 0, 0)
	stored := func(text string) (all plans) {
		require.NoError(t, json.Unmarshal([]byte(`{"revision":1,"destinations":`+text+`}`), &all))
		return all
	}

	for name, c := range map[string]struct {
		plans
		want string
	}{
		"the newest backup": {plans{}, "[/february 192h0m0s]"},
		"declared":          {stored(`{"/january":{"declaredSeconds":86400}}`), "[/january 24h0m0s]"},
		"configured":        {stored(`{"/new":{"runners":[{"process":"a"}],"next":"2027-01-10T12:00:00Z"}}`), "[/new 3h0m0s]"},
		"watched by 1.2":    {plans{ByLocation: inheritedPlans(records, adminv2.BackupSchedule{})}, "[/january 168h0m0s]"},
	} {
		status := records
		status.Destinations = slices.Clone(records.Destinations)
		addPlans(&status, c.plans, noon)

		var got []any
		for _, d := range status.Destinations {
			if !d.Deadline.IsZero() {
				got = append(got, d.Location, d.Deadline.Sub(noon))
			}
		}
		if fmt.Sprint(got) != c.want {
			t.Errorf("%s: got the deadlines %v, want %s", name, got, c.want)
		}
	}
}

func TestWatchedAndNewestRecordsAreNotEvicted(t *testing.T) {
	var s adminv2.BackupStatus
	recordRuns(&s, "/watched", adminv2.BackupComplete, 0)
	recordRuns(&s, "/newest", adminv2.BackupComplete, 1)
	for i := range 100 {
		recordRuns(&s, fmt.Sprint("/typo", i), adminv2.BackupFailed, 2)
	}

	evict(&s, plans{ByLocation: map[string]*plan{"/watched": {DeclaredSeconds: 3600}}})
	if len(s.Destinations) != maxDestinations+2 || indexOf(&s, "/watched") < 0 || indexOf(&s, "/newest") < 0 {
		t.Errorf("got %d records, want both working destinations and %d others", len(s.Destinations), maxDestinations)
	}
}
