package control

import (
	"errors"
	"testing"

	"github.com/nats-io/nats.go"
)

// TestUnansweredRequestIsResent checks that an unanswered request is sent again, and that a non-final response is
// returned only after the other requests were answered or have timed out.
func TestUnansweredRequestIsResent(t *testing.T) {
	b := startBroker(t)
	asker, server := b.connect(), b.connect()
	for name, c := range map[string]struct {
		answers []string // the response to each request in turn; empty for no response
		want    string
		lost    int
	}{
		"at once":                   {[]string{"yes"}, "yes", 0},
		"to the second request":     {[]string{"", "yes"}, "yes", 1},
		"no, and that is all":       {[]string{"no"}, "no", 0},
		"no, and one was not heard": {[]string{"", "no"}, "no", 1},
	} {
		n := 0
		sub, err := server.Subscribe("insist", func(m *nats.Msg) {
			n++
			if n <= len(c.answers) && c.answers[n-1] != "" {
				_ = m.Respond([]byte(c.answers[n-1])) // a failure shows up as a missing response
			}
		})

		if err := errors.Join(err, server.Flush()); err != nil {
			t.Fatal(err)
		}
		got, lost, err := requestWithResend(ctx(t), asker, nats.NewMsg("insist"), func(m *nats.Msg) bool { return string(m.Data) == "yes" })
		if err != nil || string(got.Data) != c.want || lost != c.lost {
			t.Errorf("%s: %v, %d lost, %v", name, got, lost, err)
		}
		if err := errors.Join(sub.Unsubscribe(), server.Flush()); err != nil {
			t.Fatal(err)
		}
	}

	if _, lost, err := requestWithResend(ctx(t), asker, nats.NewMsg("nobody"), nil); !errors.Is(err, nats.ErrNoResponders) || lost != 0 {
		t.Errorf("without anybody who listens: %d lost, %v", lost, err)
	}
}
