package register

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

var rewriteTranscripts = flag.Bool("update", false, "rewrite the output in testdata/transcripts")

// outputIndent marks the lines of a transcript that a command has printed.
const outputIndent = "    "

// TestTranscripts runs the commands of each transcript against the real Coordinator and Handle, and
// compares the output. docs/internals/protocol.md describes the commands.
func TestTranscripts(t *testing.T) {
	const dir = "testdata/transcripts"
	files, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}

	for _, f := range files {
		t.Run(f.Name(), func(t *testing.T) {
			path := filepath.Join(dir, f.Name())
			recorded, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}

			got := playTranscript(t, string(recorded))
			if *rewriteTranscripts {
				if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
			} else if got != string(recorded) {
				t.Errorf("the output differs (-update rewrites it)\ngot:\n%s\nwant:\n%s", got, recorded)
			}
		})
	}
}

// player runs a transcript. It has one row on the replicas A, B, C..., and the coordinators p, q,
// r... Messages are delivered only on command.
type player struct {
	t       *testing.T
	out     strings.Builder
	now     int64
	cfg     Config
	states  [5]State
	lows    [5]Tag
	clients map[string]*playerClient
}

// playerClient is a coordinator with its latest request.
type playerClient struct {
	*Coordinator
	name        string
	sentRound   int
	sentRequest Request
}

// playTranscript returns a transcript with its output replaced by the actual output.
func playTranscript(t *testing.T, transcript string) string {
	p := &player{t: t, cfg: three, clients: make(map[string]*playerClient)}
	for line := range strings.Lines(transcript) {
		if strings.HasPrefix(line, outputIndent) {
			continue
		}
		p.out.WriteString(line)
		if words := strings.Fields(line); len(words) > 0 && words[0] != "#" {
			p.execute(words[0], words[1:])
		}
	}
	return p.out.String()
}

func (p *player) printf(format string, args ...any) {
	fmt.Fprintf(&p.out, outputIndent+format+"\n", args...)
}

func (p *player) execute(command string, args []string) {
	switch command {
	case "start":
		p.start(args[0], args[1], args[2:])
	case "deliver", "lose-reply":
		p.deliver(p.clients[args[0]], args[1:], command == "lose-reply")
	case "timeout":
		c := p.clients[args[0]]
		p.follow(c, c.Timeout(c.sentRound))
	case "deadline":
		c := p.clients[args[0]]
		p.follow(c, c.Expire())
	case "layout":
		p.setLayout(args)
	case "remove-tombstone":
		for i, st := range p.states[:p.cfg.Members] {
			_, _, p.lows[i] = Handle(&p.states[i], p.lows[i], Request{Kind: Forget, Row: st.Row, Low: st.Promised})
		}
	case "state":
		for i, st := range p.states[:p.cfg.Members] {
			p.printf("%c has %s%s%s", 'A'+i, formatRow(st.Row), labelTag("promise", st.Promised), labelTag("low mark", p.lows[i]))
		}
	default:
		p.t.Fatalf("unknown command %q", command)
	}
}

func (p *player) setLayout(sets []string) {
	p.cfg = Config{Epoch: p.cfg.Epoch + 1}
	for _, names := range sets {
		var set Set
		for _, name := range names {
			set |= 1 << (name - 'A')
			p.cfg.Members = max(p.cfg.Members, int(name-'A')+1)
		}
		p.cfg.Sets = append(p.cfg.Sets, set)
	}
}

func (p *player) start(name, operation string, args []string) {
	p.now += 10
	clock := NewClock(uint64(name[0]), func() time.Time { return time.UnixMicro(p.now) })

	c := &playerClient{name: name}
	switch operation {
	case "get":
		c.Coordinator = NewGet(clock, DefaultTiming())
	case "put":
		c.Coordinator = NewPut(clock, DefaultTiming(), newValue(args[0]))
	case "delete":
		c.Coordinator = NewPut(clock, DefaultTiming(), nil)
	case "copy":
		c.Coordinator = NewRecommit(clock, DefaultTiming())
	case "put-if-absent":
		c.Coordinator = NewUpdate(clock, DefaultTiming(), func(base Row) (*Value, error) {
			if base.Value != nil {
				return nil, errCondition
			}
			return newValue(args[0]), nil
		})
	default:
		p.t.Fatalf("unknown operation %q", operation)
	}

	p.clients[name] = c
	p.follow(c, c.Start(p.cfg))
}

// deliver passes one request to replicas, even if their replies start another round meanwhile.
func (p *player) deliver(c *playerClient, replicas []string, loseReply bool) {
	round, request := c.sentRound, c.sentRequest
	for _, name := range replicas {
		i := int(name[0] - 'A')
		reply, _, _ := Handle(&p.states[i], p.lows[i], request)
		if loseReply {
			p.printf("%s -> %s: %s (lost)", name, c.name, formatReply(reply))
			continue
		}

		p.printf("%s -> %s: %s", name, c.name, formatReply(reply))
		p.follow(c, c.Answer(round, i, &reply))
	}
}

// follow prints and performs a coordinator's effect. A pause ends at once.
func (p *player) follow(c *playerClient, e Effect) {
	switch e.Do {
	case Wait:
		if e.Within > 0 {
			p.printf("%s waits briefly for more replies", c.name)
		}
	case Send:
		c.sentRound, c.sentRequest = e.Round, *e.Request
		p.printf("%s sends %s", c.name, formatRequest(c.sentRequest))
	case Pause:
		p.printf("%s retries", c.name)
		p.follow(c, c.Resume(p.cfg))
	case Finish:
		p.printf("%s returns %s", c.name, formatResult(c.Result()))
	}
}

func formatTag(t Tag) string { return fmt.Sprintf("%d.%c.%d", t.Time, rune(t.Node), t.Seq) }

// labelTag formats an optional tag as a further item of a list.
func labelTag(label string, t Tag) string {
	if t.IsZero() {
		return ""
	}
	return ", " + label + " " + formatTag(t)
}

func formatRow(r Row) string {
	switch {
	case r.Tag.IsZero():
		return "nothing"
	case r.Value == nil:
		return "tombstone@" + formatTag(r.Tag)
	}
	return string(r.Value.Head) + "@" + formatTag(r.Tag)
}

func formatRequest(q Request) string {
	switch q.Kind {
	case Read:
		return "Read"
	case Prepare:
		return "Prepare " + formatTag(q.Ballot) + labelTag("asking about operation", q.AskOp)
	case Swap:
		return "Swap " + formatRow(q.Row) + labelTag("base", q.Ballot)
	}
	return "Apply " + formatRow(q.Row)
}

func formatReply(r Reply) string {
	switch r.Code {
	case Held:
		return "has " + formatRow(r.Row)
	case Promised:
		return "Promised, has " + formatRow(r.Row) + labelTag("accepted the operation under", r.SeenAt)
	case Refused:
		return "Refused" + labelTag("already at", r.High)
	}
	return "Done"
}

func formatResult(r Result) string {
	switch r.Status {
	case OK:
		return "OK: " + formatRow(r.Row)
	case Declined:
		return "Declined: the row has " + formatRow(r.Row)
	case Indeterminate:
		return "Indeterminate"
	case Rejected:
		return "Rejected"
	}
	return "Unavailable"
}
