package alerts

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/services/admin/internal/notify/target"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// process is a Sender on the fake clock of synctest, with the messages that it has delivered.
type process struct {
	problems          *atomic.Value
	standby, rejected atomic.Bool
	sender            *Sender
	titles            chan string
	stop              func()
}

func (p *process) Send(_ context.Context, m target.Message) error {
	if p.rejected.Load() {
		return errors.New("rejected")
	}
	_, title, _ := strings.Cut(m.Title, "] ")
	p.titles <- title
	return nil
}

func (*process) Close() {}

func start(t *testing.T, dir string) *process {
	p := &process{problems: new(atomic.Value), titles: make(chan string, 10000)}
	p.problems.Store([]adminv2.Problem{})
	p.sender = &Sender{delay: time.Minute, destinations: []*destination{{target: p, id: "a", stateID: "a"}}}
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup

	wg.Go(func() {
		p.sender.Run(ctx, Source{
			Problems: func() []adminv2.Problem { return slices.Clone(p.problems.Load().([]adminv2.Problem)) },
			Sends:    func(context.Context, string) bool { return !p.standby.Load() }, Dir: dir, Log: slog.New(slog.DiscardHandler),
		})
	})

	p.stop = func() { cancel(); wg.Wait() }
	t.Cleanup(p.stop)
	return p
}

// during lets time pass with the given problems.
func (p *process) during(d time.Duration, problems ...adminv2.Problem) {
	p.problems.Store(problems)
	time.Sleep(d)
	synctest.Wait()
}

func (p *process) want(t *testing.T, want ...string) {
	t.Helper()
	var got []string
	for len(p.titles) > 0 {
		got = append(got, <-p.titles)
	}
	if !slices.Equal(got, want) {
		t.Errorf("got messages %q, want %q", got, want)
	}
}

func down(node int) adminv2.Problem {
	return adminv2.Problem{Name: "node-down", Subject: strconv.Itoa(node), Severity: adminv2.SeverityError}
}

var noQuorum = adminv2.Problem{Name: "no-quorum", Severity: adminv2.SeverityCritical}

func TestMessages(t *testing.T) {
	const began, ended = "Problem: node-down", "Resolved: node-down"
	for name, scenario := range map[string]func(*testing.T, *process){
		"related problems share a message": func(t *testing.T, p *process) {
			p.during(10*time.Second, down(1))
			p.during(time.Hour, down(1), down(2), noQuorum)
			p.during(time.Hour)
			p.want(t, began+", no-quorum", ended+", no-quorum")
		},
		"the death of a node resolves none of its problems": func(t *testing.T, p *process) {
			p.during(time.Hour, adminv2.Problem{Name: "disk-failing", Subject: down(1).Subject})
			p.during(time.Hour, down(1))
			p.want(t, "Problem: disk-failing", began)
		},
		"a rolling restart is silent": func(t *testing.T, p *process) {
			for node := range 30 {
				p.during(45*time.Second, down(node%10))
			}
			p.during(time.Hour)
			p.want(t)
		},
		"fast flapping is one incident": func(t *testing.T, p *process) {
			for range 200 {
				p.during(20*time.Second, down(1))
				p.during(20 * time.Second)
			}
			p.during(time.Hour)
			p.want(t, began, ended)
		},
		"slow flapping is damped": func(t *testing.T, p *process) {
			for range 100 {
				p.during(3*time.Minute, down(1))
				p.during(3 * time.Minute)
			}
			p.during(time.Hour)
			p.want(t, began, ended, began, ended, began, ended)
		},
		"only critical problems exceed the rate limit": func(t *testing.T, p *process) {
			for node := range 31 {
				p.during(2*time.Minute, down(node))
			}
			sent := len(p.titles)
			p.during(70*time.Second, noQuorum)
			if sent > 14 || len(p.titles) != sent+1 {
				t.Errorf("%d messages in an hour, and %d after a critical problem", sent, len(p.titles))
			}
		},
		"only an additional finding repeats a problem": func(t *testing.T, p *process) {
			for _, message := range []string{"1 block", "2 blocks", "2 blocks\nanother disk"} {
				p.during(time.Hour, adminv2.Problem{Name: "node-down", Message: message})
			}
			p.want(t, began, began)
		},
		"failed deliveries are retried": func(t *testing.T, p *process) {
			p.rejected.Store(true)
			p.during(time.Hour, noQuorum)
			p.during(time.Hour, down(1))
			warned := len(p.sender.Warnings())
			p.rejected.Store(false)
			p.during(time.Hour, down(1))
			p.want(t, began+"; Resolved: no-quorum")
			if left := p.sender.Warnings(); warned != 1 || len(left) != 0 {
				t.Errorf("%d warnings during the failure, and %q after it", warned, left)
			}
		},
		"a new lease holder repeats nothing": func(t *testing.T, p *process) {
			p.standby.Store(true)
			p.during(time.Hour, down(1))
			p.standby.Store(false)
			p.during(time.Hour, down(1))
			p.during(time.Hour)
			p.want(t, ended)
		},
		"a former lease holder resolves its own alerts": func(t *testing.T, p *process) {
			p.during(time.Hour, down(1))
			p.standby.Store(true)
			p.during(time.Hour)
			p.want(t, began, ended)
		},
	} {
		t.Run(name, func(t *testing.T) { // in a directory that cannot be written to
			synctest.Test(t, func(t *testing.T) { scenario(t, start(t, filepath.Join(t.TempDir(), "missing"))) })
		})
	}
}

func TestRestartRepeatsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		p := start(t, dir)
		p.during(time.Hour, down(1), noQuorum)
		p.stop()
		p = start(t, dir)
		p.during(time.Hour, down(1))
		p.want(t, "Resolved: no-quorum")
	})
}

// A restart passes the lease to a process that may never have seen the problem.
func TestAnnouncedProblemIsResolvedAfterARestart(t *testing.T) {
	for _, answerLost := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			p := start(t, dir)
			p.rejected.Store(answerLost)
			p.during(2*time.Minute, noQuorum)
			p.stop()

			p = start(t, dir)
			p.standby.Store(true)
			p.during(time.Hour)
			p.want(t, "Resolved: no-quorum")
		})
	}
}

func TestInvalidSettingsRevealNoSecret(t *testing.T) {
	for address, want := range map[string]string{
		"secret":                                  "not a URL",
		"kafka://u:secret@127.0.0.1/t":            "smtp://",
		"smtp://u:secret@127.0.0.1":               "recipient",
		"smtp://u:secret@127.0.0.1?to=a%0D%0AB:c": "mail addresses",
		"smtp://127.0.0.1?to=a@b.test&x=secret":   "no option",
		"ntfy://127.0.0.1 secret":                 "topic",
	} {
		if _, err := New(Config{URL: address, Delay: time.Minute}); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %v, want an error with %q", address, err, want)
		}
	}
}

func TestHangingMailServerEndsWithContext(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()

	s, err := New(Config{URL: "smtp://" + l.Addr().String() + "?to=a@b.test", Delay: time.Minute})
	if err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		conn, err := l.Accept()
		cancel()
		if err == nil {
			io.Copy(io.Discard, conn)
			conn.Close()
		}
	}()

	if results, err := s.Test(ctx); err != nil || !strings.Contains(results[0].Error, "canceled") {
		t.Errorf("got %+v, %v", results, err)
	}
}
