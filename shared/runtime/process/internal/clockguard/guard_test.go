package clockguard

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

const decade = 3650 * day

// machine is a voter whose clock is wrong by offset. Its Guard is nil while it is offline.
type machine struct {
	*Guard
	t      *testing.T
	dir    string
	opts   Options
	offset time.Duration
	polled int
}

// withMachines runs a test on fake time, with n machines whose clocks are right.
func withMachines(t *testing.T, n int, test func(*testing.T, []*machine)) {
	start := time.Now()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(start.Round(0)))
		ring, all := &layout.Ring{Epoch: 1}, make([]*machine, n)
		for i := range all {
			m := &machine{t: t, dir: t.TempDir()}
			m.opts = Options{
				Self: object.NewNodeID(), Log: slog.New(slog.DiscardHandler),
				Wall:   func() time.Time { return time.Now().Add(m.offset) },
				Voters: func() *layout.Ring { return ring },
				Poll: func(_ context.Context, receive func(Reading) bool) error {
					m.polled++
					for _, peer := range all {
						if peer.Guard != nil && receive(Reading{peer.opts.Self, peer.opts.Wall(), peer.Jumped(), peer.Jump()}) {
							break
						}
					}
					return nil
				},
			}

			all[i], ring.Nodes = m, append(ring.Nodes, m.opts.Self)
			if err := os.WriteFile(filepath.Join(m.dir, "node-id"), nil, 0o600); err != nil {
				t.Fatal(err)
			}
			m.restart(0, 0)
		}
		test(t, all)
	})
}

func (m *machine) restart(downtime, offset time.Duration) {
	if m.Guard != nil {
		m.Save()
	}
	time.Sleep(downtime)
	m.offset = offset
	m.Guard = New(m.opts)
	m.Restore(m.dir)
}

func (m *machine) wantTrueTime() {
	m.t.Helper()
	if got, err := m.Confirm(m.t.Context()); err != nil || !got.Equal(time.Now()) {
		m.t.Errorf("confirmed %v, %v; want %v", got, err, time.Now())
	}
	if got, err := m.Certain(); err != nil || !got.Equal(time.Now()) {
		m.t.Errorf("a lock starts at %v, %v; want %v", got, err, time.Now())
	}
}

func (m *machine) wantNoLock() {
	m.t.Helper()
	if got, err := m.Certain(); !errors.Is(err, ErrInDoubt) {
		m.t.Errorf("a lock starts at %v, %v; want ErrInDoubt", got, err)
	}
}

func (m *machine) wantPaused() {
	m.t.Helper()
	if got, err := m.Confirm(m.t.Context()); !errors.Is(err, ErrPaused) || !m.Confirmed().IsZero() || len(m.Warnings()) != 1 {
		m.t.Errorf("confirmed %v, %v with the warnings %q; want a pause", got, err, m.Warnings())
	}
	m.wantNoLock()
}

func TestJumpPausesUntilTheClockIsCorrected(t *testing.T) {
	for _, jump := range []time.Duration{7 * day, decade, -7 * day, -decade} {
		withMachines(t, 1, func(_ *testing.T, all []*machine) {
			m := all[0]
			m.wantTrueTime()
			m.offset = jump
			m.wantPaused()
			m.restart(time.Minute, jump)
			m.wantPaused()
			time.Sleep(30 * day)
			m.wantPaused()
			m.offset = 0
			m.wantTrueTime()
		})
	}
}

func TestHolidayNeedsNoAttention(t *testing.T) {
	const holiday = 60 * day
	for name, atBoot := range map[string]time.Duration{"battery clock": 0, "time of the shutdown": -holiday, "no date": -5 * decade} {
		t.Run(name, func(t *testing.T) {
			withMachines(t, 1, func(_ *testing.T, all []*machine) {
				m := all[0]
				m.restart(holiday, atBoot)
				time.Sleep(time.Minute)
				m.offset = 0
				m.wantTrueTime()
				time.Sleep(2 * bootPeriod)
				m.offset = 7 * day
				m.wantPaused()
			})
		})
	}
}

func TestResumingNeedsTheDateThatTheClockShows(t *testing.T) {
	withMachines(t, 1, func(t *testing.T, all []*machine) {
		m := all[0]
		m.restart(365*day, decade)
		today := time.Now().Format(time.DateOnly)
		for _, date := range []string{today, "YYYY-MM-DD"} {
			if err := m.Accept(date); !fault.Is(err, fault.Invalid) {
				t.Errorf("Accept(%q) with a wrong clock: %v", date, err)
			}
		}

		m.offset = 0
		m.wantPaused()
		if err := m.Accept(today); err != nil {
			t.Fatal(err)
		}

		m.Guard = nil // a crash
		m.restart(0, 0)
		m.wantTrueTime()
	})
}

func TestClockBehindDoesNotBackdateData(t *testing.T) {
	for _, n := range []int{1, 3} {
		withMachines(t, n, func(t *testing.T, all []*machine) {
			m := all[0]
			m.restart(0, -decade)
			time.Sleep(day)
			m.Confirm(t.Context())
			if got, err := m.Now(), m.CheckNotBehind(); !got.Equal(time.Now()) || !errors.Is(err, ErrBehind) {
				t.Errorf("%d machines: data is dated %v (%v), want %v", n, got, err, time.Now())
			}
		})
	}
}

func TestMajorityOutvotesOneClock(t *testing.T) {
	for _, offset := range []time.Duration{time.Hour, 30 * day, decade, -time.Hour, -decade} {
		withMachines(t, 3, func(_ *testing.T, all []*machine) {
			all[0].restart(0, offset)
			for _, m := range all {
				m.wantTrueTime()
			}
		})
	}
}

func TestMinorityConfirmsNothing(t *testing.T) {
	withMachines(t, 3, func(t *testing.T, all []*machine) {
		all[1].Guard, all[2].Guard = nil, nil
		if got, err := all[0].Confirm(t.Context()); !fault.Is(err, fault.Unavailable) {
			t.Errorf("confirmed %v, %v", got, err)
		}
	})
}

func TestClocksThatJumpTogetherConfirmNothing(t *testing.T) {
	withMachines(t, 3, func(_ *testing.T, all []*machine) {
		all[0].offset, all[1].offset = decade, decade
		all[0].wantPaused()
	})
}

func TestPeerConfirmsLongDowntime(t *testing.T) {
	withMachines(t, 2, func(t *testing.T, all []*machine) {
		m := all[0]
		m.restart(365*day, 0)
		ctx, cancel := context.WithTimeout(t.Context(), day)
		defer cancel()
		m.Run(ctx)
		if m.Jumped() || m.polled != 1 {
			t.Errorf("%d polls in a day, and the warnings %q; want 1 and none", m.polled, m.Warnings())
		}
	})
}

func TestCorruptStateStillDetectsAJump(t *testing.T) {
	withMachines(t, 1, func(t *testing.T, all []*machine) {
		m := all[0]
		m.Guard = nil
		if err := os.WriteFile(filepath.Join(m.dir, stateName), []byte("{"), 0o600); err != nil {
			t.Fatal(err)
		}
		m.restart(0, decade)
		m.wantPaused()
	})
}

func TestVoteThatOverlapsRestoreDoesNotApproveAJump(t *testing.T) {
	withMachines(t, 2, func(t *testing.T, all []*machine) {
		m, opts := all[0], all[0].opts
		m.Save()
		m.offset, all[1].offset = decade, decade
		var once sync.Once
		opts.Poll = func(ctx context.Context, receive func(Reading) bool) error {
			defer once.Do(func() { m.Restore(m.dir) })
			return m.opts.Poll(ctx, receive)
		}
		m.Guard = New(opts)
		m.Confirm(t.Context())
		m.wantPaused()
	})
}

func TestCorrectionUndoesAClockThatWasAheadAtBoot(t *testing.T) {
	for name, correct := range map[string]func(*machine){
		"at once": func(m *machine) { m.offset = 0 },
		"a week later": func(m *machine) {
			time.Sleep(7 * day)
			m.offset = 0
		},
		"while switched off": func(m *machine) { m.restart(day, 0) },
		"after a second wrong boot": func(m *machine) {
			m.restart(time.Hour, 120*day)
			m.offset = 0
		},
	} {
		t.Run(name, func(t *testing.T) {
			withMachines(t, 1, func(_ *testing.T, all []*machine) {
				m := all[0]
				m.restart(20*day, 0)
				m.restart(time.Hour, 60*day)
				correct(m)
				m.wantTrueTime()

				m.restart(time.Minute, 0)
				m.wantTrueTime()
			})
		})
	}
}

func TestClockSetBackAfterAHolidayIsAJump(t *testing.T) {
	for _, offset := range []time.Duration{-30 * day, -70 * day} {
		withMachines(t, 1, func(_ *testing.T, all []*machine) {
			m := all[0]
			m.restart(60*day, 0)
			m.offset = offset
			m.wantPaused()
		})
	}
}

func TestOnlyALongDowntimeDelaysScheduledDeletions(t *testing.T) {
	withMachines(t, 1, func(t *testing.T, all []*machine) {
		m := all[0]
		for downtime, want := range map[time.Duration]time.Duration{2 * day: 0, 60 * day: settlePeriod} {
			m.restart(downtime, 0)
			if got := m.Settling(); got != want {
				t.Errorf("delay after a downtime of %v: got %v, want %v", downtime, got, want)
			}
		}
	})
}

func TestTwoClocksThatDisagreeStartNoLock(t *testing.T) {
	withMachines(t, 2, func(t *testing.T, all []*machine) {
		all[0].restart(0, 60*day)
		all[0].wantNoLock()
		for _, m := range all {
			if got, err := m.Confirm(t.Context()); err != nil || !got.Equal(time.Now()) {
				t.Errorf("confirmed %v, %v; want the earlier clock, %v", got, err, time.Now())
			}
			m.wantNoLock()
		}

		all[0].offset = 0
		time.Sleep(2 * precision)
		for _, m := range all {
			m.wantTrueTime()
		}
	})
}

func TestCorrectionToTheConfirmedTimeNeedsNoVote(t *testing.T) {
	withMachines(t, 3, func(t *testing.T, all []*machine) {
		m := all[0]
		m.offset = decade
		m.Guard = New(m.opts) // a gateway has no stored state
		m.wantTrueTime()

		m.offset = 0
		if got := m.Now(); !got.Equal(time.Now()) {
			t.Errorf("data is dated %v, want %v", got, time.Now())
		}
	})
}

func TestGatewayThatBootsWithAWrongClockLearnsOfTheJump(t *testing.T) {
	for _, offset := range []time.Duration{-5 * decade, -100 * day, decade} {
		withMachines(t, 1, func(t *testing.T, all []*machine) {
			node := all[0]
			node.restart(0, offset)
			opts := node.opts
			opts.Self = object.NewNodeID()
			gateway := &machine{Guard: New(opts), t: t}

			gateway.wantPaused()
			if got, want := gateway.Now(), node.Now(); !got.Equal(want) {
				t.Errorf("offset %v: new data is dated %v, want %v", offset, got, want)
			}

			node.offset = 0
			gateway.wantTrueTime()
		})
	}
}
