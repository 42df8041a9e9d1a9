package relay

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// link simulates the network between two machines. Writes never block, as with large kernel
// buffers.
type link struct {
	rate   atomic.Int64 // bytes per second; 0 is unlimited
	cut    atomic.Bool
	bytes  atomic.Int64
	writes atomic.Int64
}

func (l *link) pass(from, to net.Conn) {
	queue := make(chan []byte, 1<<16)
	go func() {
		defer close(queue)
		buf := make([]byte, 1400)
		for {
			n, err := from.Read(buf)
			if err != nil {
				return
			}
			l.bytes.Add(int64(n))
			l.writes.Add(1)
			queue <- bytes.Clone(buf[:n])
		}
	}()

	for packet := range queue {
		if rate := l.rate.Load(); rate > 0 {
			time.Sleep(time.Duration(len(packet)) * time.Second / time.Duration(rate))
		}
		if !l.cut.Load() {
			to.Write(packet)
		}
	}
}

// server is a fake NATS server at one end of a route. The fake sends pings like a real server.
type server struct {
	conn  net.Conn
	ended chan error // the result of Carry

	mu    sync.Mutex
	heard []heard
}

type heard struct {
	raw string
	at  time.Time
}

func (s *server) say(raw string) { io.WriteString(s.conn, raw) }

func (s *server) run(pinned bool) {
	go func() {
		for {
			time.Sleep(2 * time.Second)
			if _, err := io.WriteString(s.conn, "PING\r\n"); err != nil {
				return
			}
		}
	}()

	var is atomic.Bool
	is.Store(pinned)
	in := bufio.NewReaderSize(s.conn, maxLineBytes)
	for {
		m, err := readMessage(in, &is)
		if err != nil {
			return
		}
		s.mu.Lock()
		s.heard = append(s.heard, heard{string(m.raw), time.Now()})
		s.mu.Unlock()
	}
}

// times returns the arrival times of a message.
func (s *server) times(raw string) (at []time.Time) {
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, h := range s.heard {
		if h.raw == raw {
			at = append(at, h.at)
		}
	}
	return at
}

// repeat sends a message twice a second for the given duration.
func (s *server) repeat(raw string, lasts time.Duration) {
	for end := time.Now().Add(lasts); time.Now().Before(end); time.Sleep(500 * time.Millisecond) {
		s.say(raw)
	}
}

// connect creates a route that server a has dialed to server b, and returns after the route's
// warmup period.
func connect(t *testing.T, l *link, machines *[2]Peer, pinned bool) (a, b *server) {
	var ends [2]*server
	var wires [2]net.Conn
	for i := range ends {
		own, local := net.Pipe()
		remote, wire := net.Pipe()
		s := &server{conn: own, ended: make(chan error, 1)}
		ends[i], wires[i] = s, wire
		go s.run(pinned)
		go func() { s.ended <- machines[i].Carry(t.Context(), local, remote, i == 0) }()
	}

	go l.pass(wires[0], wires[1])
	go l.pass(wires[1], wires[0])
	t.Cleanup(func() { time.Sleep(time.Hour) }) // lets all sleeping goroutines end

	ends[1].say("INFO {}\r\n")
	if pinned {
		ends[0].say(`INFO {"route_account":"$SYS"}` + "\r\n")
	} else {
		ends[0].say("INFO {}\r\n")
		ends[0].say(`INFO {"route_account":"$SYS"}` + "\r\n") // gossip about another route
	}
	time.Sleep(warmup + 3*time.Second)
	return ends[0], ends[1]
}

func publish(to, payload string) string {
	return fmt.Sprintf("RMSG %s %d\r\n%s\r\n", to, len(payload), payload)
}

func heartbeat(commit byte) string {
	return publish("$NRG.AE.group $NRG.R.inbox", "leader-1"+strings.Repeat(string(commit), 32)+"\x00\x00\x00")
}

var (
	entry = publish("$NRG.AE.group $NRG.R.inbox", "leader-1"+strings.Repeat("1", 32)+"\x01\x00entry")
	agree = publish("$NRG.R.inbox", strings.Repeat("1", 24)+"\x01")
	deny  = publish("$NRG.R.inbox", strings.Repeat("1", 24)+"\x00")
)

func longestGap(at []time.Time) (gap time.Duration) {
	for i := 1; i < len(at); i++ {
		gap = max(gap, at[i].Sub(at[i-1]))
	}
	return gap
}

func TestHeartbeatsAreReplayedLocally(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l link
		a, b := connect(t, &l, new([2]Peer), true)
		before := l.writes.Load()
		go b.repeat(agree, time.Minute)
		a.repeat(heartbeat('1'), time.Minute)
		if n := l.writes.Load() - before; n > 2*30+4 {
			t.Errorf("%d packets in a minute, want a pulse and its answer in two seconds", n)
		}

		for what, at := range map[string][]time.Time{"heartbeats": b.times(heartbeat('1')), "answers": a.times(agree), "pongs": a.times("PONG\r\n")} {
			most := time.Second
			if what == "pongs" {
				most = 2 * time.Second
			}
			if len(at) < 30 || longestGap(at) > most {
				t.Errorf("%d %s, up to %v apart", len(at), what, longestGap(at))
			}
		}

		stopped := time.Now()
		time.Sleep(time.Minute)
		if at := b.times(heartbeat('1')); at[len(at)-1].Sub(stopped) > activeFor+replayFor {
			t.Errorf("a heartbeat is repeated %v after the leader has stopped", at[len(at)-1].Sub(stopped))
		}
	})
}

// TestNewRaftMessageStopsHeartbeatReplay: any new Raft message arrives at once, and stops the replay of the
// previous heartbeat.
func TestNewRaftMessageStopsHeartbeatReplay(t *testing.T) {
	for name, c := range map[string]struct{ old, next string }{
		"an entry":          {heartbeat('1'), entry},
		"a further commit":  {heartbeat('1'), heartbeat('2')},
		"a vote":            {heartbeat('1'), publish("$NRG.V.group $NRG.R.votes", "vote")},
		"a follower denies": {agree, deny},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a, b := connect(t, new(link), new([2]Peer), true)
				a.repeat(c.old, 5*time.Second)
				said := time.Now()
				a.say(c.next)
				time.Sleep(10 * time.Second)
				old, next := b.times(c.old), b.times(c.next)
				if len(next) == 0 || !next[0].Equal(said) || old[len(old)-1].After(said) {
					t.Errorf("said at %v, came at %v; the old message came last at %v", said, next, old[len(old)-1])
				}
				if len(next) > 1 && c.next != heartbeat('2') {
					t.Errorf("came %d times", len(next))
				}
			})
		})
	}
}

func TestPartitionClosesAllRoutes(t *testing.T) {
	for phase := time.Duration(0); phase < pulseInterval; phase += 300 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			var l link
			machines := new([2]Peer)
			a, b := connect(t, &l, machines, true)
			c, d := connect(t, &l, machines, false)
			go a.repeat(heartbeat('1'), time.Minute)
			time.Sleep(5*time.Second + phase)
			d.say(publish("$G subject", "last"))
			synctest.Wait()
			l.cut.Store(true)
			cut := time.Now()
			if err := <-a.ended; !errors.Is(err, ErrSilent) {
				t.Errorf("ends because %v", err)
			}

			<-b.ended
			<-c.ended
			<-d.ended
			if took := time.Since(cut); took > silenceTimeout {
				t.Errorf("the routes end %v after the cut", took)
			}
			if at := b.times(heartbeat('1')); at[len(at)-1].Sub(cut) > replayFor {
				t.Errorf("a heartbeat is repeated %v after the cut", at[len(at)-1].Sub(cut))
			}
		})
	}
}

func TestRouteWithoutKeepalives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l link
		a, b := connect(t, &l, new([2]Peer), false)
		before := l.bytes.Load()
		time.Sleep(time.Hour)
		if n := l.bytes.Load() - before; n > 0 {
			t.Errorf("%d bytes in an hour without any message", n)
		}

		l.rate.Store(100_000)
		large := publish("$G subject", strings.Repeat("x", 4<<20))
		a.say(large)
		a.say(publish("$G subject", "behind"))
		time.Sleep(time.Minute)
		if len(b.times(large)) != 1 || len(b.times(publish("$G subject", "behind"))) != 1 || len(a.ended)+len(b.ended) > 0 {
			t.Fatal("a message that takes 40 s ends the route")
		}
		if gap := longestGap(b.times("PONG\r\n")); gap > 2*time.Second {
			t.Errorf("pings wait %v behind it", gap)
		}

		l.cut.Store(true)
		cut := time.Now()
		a.say(publish("$G subject", "lost"))
		if err := <-a.ended; !errors.Is(err, ErrSilent) || time.Since(cut) > silenceTimeout {
			t.Errorf("after %v: %v", time.Since(cut), err)
		}
	})
}

// TestOnlyPeriodicMessagesAreCompressed checks that only the periodic messages of an idle cluster are compressed.
// See isRoutine for the reason.
func TestOnlyPeriodicMessagesAreCompressed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l link
		a, b := connect(t, &l, new([2]Peer), false)
		var text strings.Builder
		for i := range 500 {
			fmt.Fprint(&text, i*i*7919, " ")
		}

		cost := func(subject string, round int) int64 {
			before, inbox := l.bytes.Load(), fmt.Sprint("_INBOX.", subject, round)
			question := publish("$G "+subject+" "+inbox, "")
			answer := publish("$G "+inbox, text.String())
			a.say(question)
			time.Sleep(time.Second / 10)
			b.say(answer)
			time.Sleep(time.Minute)
			if len(b.times(question)) != 1 || len(a.times(answer)) != 1 {
				t.Fatalf("round %d of %s has not arrived as it was sent", round, subject)
			}
			return l.bytes.Load() - before
		}

		var routine, other []int64
		for round := range 200 { // more than the compression window holds
			routine, other = append(routine, cost("$SRV.STATS", round)), append(other, cost("$JS.API.DIRECT.GET", round))
		}

		if most := slices.Max(routine[1:]); most > 200 {
			t.Errorf("the same again costs up to %d bytes", most)
		}
		if least := slices.Min(other); least < int64(text.Len()) {
			t.Errorf("%d bytes of a record of the control state crossed as %d", text.Len(), least)
		}
	})
}

func TestAddress(t *testing.T) {
	for line, want := range map[string][2]string{
		"RMSG $G a 5": {"a", ""}, "RMSG $G a b 5": {"a", "b"}, "HMSG $G a 2 5": {"a", ""}, "HMSG $G a b 2 5": {"a", "b"},
		"RMSG $G a + b q r 5": {"a", "b"}, "RMSG $G a | q 5": {"a", ""}, "RMSG 5": {}, "HMSG $G 2 5": {},
	} {
		if subject, reply := address(line, false); [2]string{subject, reply} != want {
			t.Errorf("%s: %q and %q", line, subject, reply)
		}
	}
}

func TestBadFramesEndTheRoute(t *testing.T) {
	for name, frame := range map[string]string{
		"unknown kind": "\x63\x00", "too large": "\x00\xff\xff\xff\xff\x7f", "no slot": "\x02\x00", "no marks": "\x05\x00", "not packed": "\x03\x03\x05ab",
	} {
		synctest.Test(t, func(t *testing.T) {
			_, local := net.Pipe()
			remote, wire := net.Pipe()
			go io.WriteString(wire, frame)
			began := time.Now()
			if err := new(Peer).Carry(t.Context(), local, remote, false); err == nil || time.Since(began) > 0 {
				t.Errorf("%s: after %v %v", name, time.Since(began), err)
			}
		})
	}
}
