package natsd

import (
	"errors"
	"testing"

	"github.com/nats-io/nats.go"
)

func TestPrivateServerRefusesNetworkClients(t *testing.T) {
	s, err := Start(Options{Dir: t.TempDir(), Listen: "127.0.0.1:0", Private: true})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Shutdown()
	if nc, err := nats.Connect(s.ClientURL()); !errors.Is(err, nats.ErrAuthorization) {
		t.Errorf("a client of this machine: %v, %v", nc, err)
	}
	nc, err := nats.Connect("", nats.InProcessServer(s.InProcess()))
	if err != nil {
		t.Fatalf("the process itself: %v", err)
	}
	nc.Close()
}
