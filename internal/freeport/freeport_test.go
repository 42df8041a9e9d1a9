package freeport_test

import (
	"net"
	"testing"

	"hangar.example/hangar.git/internal/freeport"
)

func TestAddressesAreFreeAndDiffer(t *testing.T) {
	seen := map[string]bool{}
	for range 100 {
		addr, err := freeport.Addr(t.Context())
		if err != nil || seen[addr] {
			t.Fatalf("%q again, or %v", addr, err)
		}
		seen[addr] = true
		l, err := net.Listen("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
	}
}
