package require

import (
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"testing"
)

func TestClosingAnotherServerDoesNotBreakARequest(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer server.Close()
	var reused []bool
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{
		GotConn: func(info httptrace.GotConnInfo) { reused = append(reused, info.Reused) },
		// The transport calls this before it delivers the response.
		PutIdleConn: func(error) { httptest.NewServer(nil).Close() },
	})
	for range 2 {
		request := Value(http.NewRequestWithContext(ctx, http.MethodPost, server.URL, nil))(t)
		NoError(t, Value(http.DefaultClient.Do(request))(t).Body.Close())
	}
	if len(reused) != 2 || !reused[1] {
		t.Errorf("reuse of connections: got %v, want the second request on the first connection", reused)
	}
}
