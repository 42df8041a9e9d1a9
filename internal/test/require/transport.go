package require

import "net/http"

// Closing an httptest.Server closes the idle connections of http.DefaultTransport. That breaks
// requests of parallel tests: the connection of a response without a body counts as idle before
// the response is delivered. So the default transport delegates to a pool that nothing closes.
// This is done here because the tests of every package with parallel servers import this one.
func init() {
	shared := http.DefaultTransport.(*http.Transport)
	shared.RegisterProtocol("http", shared.Clone())
}
