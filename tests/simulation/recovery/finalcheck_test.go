package recovery

import (
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"hangar.example/hangar.git/tests/internal/simcli"
)

// beforeFinalCheck calls fault before each request of the check for lost objects.
type beforeFinalCheck struct {
	next  http.RoundTripper
	fault func()
}

func (b beforeFinalCheck) RoundTrip(r *http.Request) (*http.Response, error) {
	if strings.HasSuffix(r.URL.Path, "/ListLostObjects") {
		b.fault()
	}
	return b.next.RoundTrip(r)
}

// A fault can show after the last survey, for example if the check is the first to read a corrupt table.
func TestFaultDuringTheFinalCheckHasAdvice(t *testing.T) {
	play(t, 3, func(s *story) {
		time.Sleep(replicationTime)
		loseQuorum := sync.OnceFunc(func() {
			s.inflict(dead, s.machines[0])
			s.inflict(dead, s.machines[1])
		})

		client := &http.Client{Transport: beforeFinalCheck{s.c.HTTP.Transport, loseQuorum}}
		output, exitCode := simcli.RunWith(s.c, client, "recover", "--yes")
		if exitCode != exitPartial || !adviceRepeat.MatchString(output) {
			s.t.Fatalf("got exit code %d, want %d and the advice to repeat the command", exitCode, exitPartial)
		}

		time.Sleep(reactionTime)
		s.followAdvice()
	})
}
