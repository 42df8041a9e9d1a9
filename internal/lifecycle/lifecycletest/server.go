// Package lifecycletest has conformance tests that every server must pass.
package lifecycletest

import (
	"context"
	"net"
	"testing"
	"time"
)

// EndsBeforeItAccepts checks that a server returns if its context is already canceled when it
// starts. Each call of the function `begin` must return the Serve method of a new server.
func EndsBeforeItAccepts(t *testing.T, begin func() (serve func(context.Context, net.Listener) error)) {
	t.Helper()
	over, end := context.WithCancel(t.Context())
	end()
	for range 20 {
		ln, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}

		serve := begin()
		served := make(chan error, 1)
		go func() { served <- serve(over, ln) }()
		select {
		case err := <-served:
			if err != nil {
				t.Fatal(err)
			}
		case <-time.After(10 * time.Second):
			_ = ln.Close()
			t.Fatal("the server goes on after its end")
		}
	}
}
