package recovery

import (
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/tests/internal/simcli"
)

// beforeRequest calls fault before each request for an operation of the Admin API.
type beforeRequest struct {
	next      http.RoundTripper
	operation string
	fault     func()
}

func (b beforeRequest) RoundTrip(r *http.Request) (*http.Response, error) {
	if strings.HasSuffix(r.URL.Path, "/"+b.operation) {
		b.fault()
	}
	return b.next.RoundTrip(r)
}

// A fault can show after the last survey, for example if the check is the first to read a corrupt table.
func TestFaultDuringTheFinalCheckHasAdvice(t *testing.T) {
	play(t, 3, func(s *story) {
		time.Sleep(replicationTime)
		s.expectAdviceAfterFault("ListLostObjects", exitPartial, func() {
			s.inflict(dead, s.machines[0])
			s.inflict(dead, s.machines[1])
		})

		time.Sleep(reactionTime)
		s.followAdvice()
	})
}

// A node can stop between the survey and the next request, for example when it restarts after being given
// up. That request asks for former data, or confirms the plan to give up corrupt rows, which is then outdated.
func TestNodeStopsDuringTheSurvey(t *testing.T) {
	for name, corruptNodes := range map[string]int{"healthy": 0, "corrupt": 2} {
		t.Run(name, func(t *testing.T) {
			play(t, 3, func(s *story) {
				time.Sleep(replicationTime)
				for _, m := range s.machines[:corruptNodes] {
					s.corruptIndexes(m)
				}
				for _, m := range s.machines[:corruptNodes] {
					bringBack(m.meta)
				}

				node := s.machines[0].meta
				exitCode, reason := exitUnavailable, ": "+node.Dir+" on "
				if corruptNodes > 0 {
					exitCode, reason = 1, "the plan is outdated"
				}
				output := s.expectAdviceAfterFault("PlanRecovery", exitCode, func() { time.AfterFunc(nodeapi.Window/2, node.Stop) })
				if !strings.Contains(output, reason) {
					s.t.Fatalf("the error does not contain %q", reason)
				}
				bringBack(node)
			})
		})
	}
}

// expectAdviceAfterFault runs hangar recover, with a fault before its first request for an operation.
func (s *story) expectAdviceAfterFault(operation string, wantExitCode int, fault func()) (output string) {
	client := &http.Client{Transport: beforeRequest{s.c.HTTP.Transport, operation, sync.OnceFunc(fault)}}
	output, exitCode := simcli.RunWith(s.c, client, "recover", "--yes")
	if exitCode != wantExitCode || !adviceRepeat.MatchString(output) {
		s.t.Fatalf("got exit code %d, want %d and the advice to repeat the command", exitCode, wantExitCode)
	}
	return output
}
