package machines

import (
	"context"
	"crypto/rand"
	"slices"
	"sync"
	"time"

	"hangar.example/hangar.git/shared/domain/feature"
)

// A link stays open for minutes after a power cut, and a machine that is reached through a relay
// has no link at all. The liveness of a machine is therefore checked by pings. Pings are sent only
// on demand, to keep idle links silent.
const (
	pingTimeout = 2 * time.Second
	// linkTimeout is how long a ping may stay unanswered before its link is closed.
	linkTimeout = 10 * time.Second
)

// Report is the status that a machine sends in answer to a ping.
type Report struct {
	// HostedEdition is the version number of the control group if the machine runs a NATS server of
	// that group and the machine's services use that server. Otherwise HostedEdition is 0.
	HostedEdition uint64 `json:"hosts,omitempty"`
	// Revision is the newest revision of the control state that the machine has seen.
	Revision uint64 `json:"revision,omitempty"`
	// Starting is set while the machine's storage nodes do not serve yet.
	Starting bool `json:"starting,omitempty"`
	// Level is the highest feature level that the machine supports. It is 0 for release 1.3 and earlier.
	Level feature.Level `json:"level,omitempty"`
}

// Presence describes a machine that is up.
type Presence struct {
	ID ID `json:"id"`
	Report
	links []ID
}

// Survey holds the machines that are up, including the local machine.
type Survey map[ID]Presence

// Has reports whether a machine is up.
func (s Survey) Has(id ID) bool {
	_, up := s[id]
	return up
}

// pendingPing is a ping that awaits its answer.
type pendingPing struct {
	answer chan []Presence
	expiry *time.Timer // closes the link
}

// Survey finds the machines that the local machine can reach now, directly or through one other
// machine. Survey takes up to twice pingTimeout while the link to a dead machine is still open.
func (n *Network) Survey(ctx context.Context) Survey {
	n.retryLinks()
	found := Survey{}
	self := n.presence()
	answers := n.pingAll(ctx, true)
	for _, answer := range answers {
		for _, p := range answer[1:] {
			found[p.ID] = p
		}
	}

	for _, answer := range answers {
		neighbor := answer[0]
		for _, p := range answer[1:] {
			neighbor.links = append(neighbor.links, p.ID)
		}
		found[neighbor.ID] = neighbor
		self.links = append(self.links, neighbor.ID)
	}
	found[n.self] = self
	return found
}

// HasLink reports whether a machine has a link to this one, even if it answers no ping.
func (n *Network) HasLink(id ID) bool { return n.linkTo(id) != nil }

// linked reports whether two machines have a direct link.
func (s Survey) linked(a, b ID) bool {
	return slices.Contains(s[a].links, b) || slices.Contains(s[b].links, a)
}

// Dependents returns the machines that can reach some other machine only through the given relaying
// machine.
func (s Survey) Dependents(relay ID) (ids []ID) {
	for a := range s {
		for b := range s {
			if a != b && a != relay && b != relay && !s.linked(a, b) && slices.Equal(s.relays(a, b), []ID{relay}) {
				ids = append(ids, a)
				break
			}
		}
	}
	return ids
}

// relays returns the machines that have a link to both of the given machines.
func (s Survey) relays(a, b ID) (ids []ID) {
	for id := range s {
		if id != a && id != b && s.linked(a, id) && s.linked(id, b) {
			ids = append(ids, id)
		}
	}
	return ids
}

func (n *Network) presence() Presence { return Presence{ID: n.self, Report: n.o.Report()} }

// pingAll pings all links at once. Each answer begins with the Presence of the answering machine.
// If the parameter `survey` is true, each answer also lists the machines that the answering machine
// could ping.
func (n *Network) pingAll(ctx context.Context, survey bool) (answers [][]Presence) {
	timeout := pingTimeout
	if survey {
		timeout *= 2
	}

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	var pinging sync.WaitGroup
	var mu sync.Mutex // guards answers
	n.mu.Lock()
	for _, l := range n.links {
		pinging.Go(func() {
			if answer := l.ping(ctx, survey); len(answer) > 0 {
				mu.Lock()
				defer mu.Unlock()
				answers = append(answers, answer)
			}
		})
	}
	n.mu.Unlock()
	pinging.Wait()
	return answers
}

// ping returns the answer of the other machine, or nil if no answer arrived before ctx ended.
func (l *link) ping(ctx context.Context, survey bool) []Presence {
	select {
	case answer := <-l.sendPing(survey):
		return answer
	case <-l.ended:
	case <-ctx.Done():
	}
	return nil
}

// sendPing sends a ping, and returns the channel for its answer. The link is closed unless the
// answer arrives within linkTimeout.
func (l *link) sendPing(survey bool) <-chan []Presence {
	token := rand.Text()
	p := pendingPing{answer: make(chan []Presence, 1), expiry: time.AfterFunc(linkTimeout, l.abort)}
	l.pings.Store(token, p)
	go func() { // a write to a dead link may block until the link is closed
		if l.send(message{Ping: token, Survey: survey}) != nil {
			l.abort()
		}
	}()
	return p.answer
}

// receivePong hands an answer to the ping that awaits it.
func (l *link) receivePong(msg message) {
	stored, _ := l.pings.LoadAndDelete(msg.Pong)
	if p, ok := stored.(pendingPing); ok {
		p.expiry.Stop()
		p.answer <- msg.Present
	}
}

// answerPing responds to a ping with this machine's Presence. If the ping asks for a survey,
// answerPing pings the linked machines and adds their answers.
func (n *Network) answerPing(ctx context.Context, l *link, msg message) {
	present := []Presence{n.presence()}
	if msg.Survey && !n.snapshot().hasJoinServers() {
		n.retryLinks()
		for _, answer := range n.pingAll(ctx, false) {
			present = append(present, answer[0])
		}
	}
	if l.send(message{Pong: msg.Ping, Present: present}) != nil {
		l.abort()
	}
}

// retryLinks ends the backoff of missing links: the operator may just have opened a port.
func (n *Network) retryLinks() {
	n.mu.Lock()
	defer n.mu.Unlock()
	close(n.retry)
	n.retry = make(chan struct{})
}
