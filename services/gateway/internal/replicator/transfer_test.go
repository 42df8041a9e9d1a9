package replicator

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"
)

func TestUploadThatArrivesDuringAReconfigurationIsCounted(t *testing.T) {
	g := newFixture(t)
	g.saveState(comparedAt(time.Now()))
	r := g.replicator()
	arrived, respond := make(chan struct{}), make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		g.fakeStore.ServeHTTP(w, req)
		if req.Method == http.MethodPut && req.URL.Path == "/copy/key" {
			close(arrived)
			<-respond
		}
	}))
	t.Cleanup(server.Close)
	g.bucket.Load().Remotes[0].Endpoint = server.URL

	g.put(g.run(r), "key")
	<-arrived
	changed := *g.bucket.Load()
	changed.Remotes = slices.Clone(changed.Remotes)
	changed.Remotes[0].KeyID = "other"
	g.bucket.Store(&changed)

	// The session stops renewing its lease when it sees the change.
	beat, since := g.status().Beat, time.Now()
	g.await("the end of the renewals", func() bool {
		if now := g.status().Beat; now != beat {
			beat, since = now, time.Now()
		}
		return time.Since(since) > 5*r.timing.renewal
	})
	close(respond)

	g.awaitIdle()
	g.wantStored("key", 1)
	if got := g.status().Versions; got != 1 {
		t.Errorf("got %d copied versions, want 1", got)
	}
}
