package natsd_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/runtime/natsd"
)

// TestServerReportsItsStatus: the server's own process can connect under every kind of authentication.
// Clients in the same NATS account can list the server and its problems.
func TestServerReportsItsStatus(t *testing.T) {
	users := filepath.Join(t.TempDir(), "users.conf")
	if err := os.WriteFile(users, []byte(`accounts { A { users: [{user: a, password: b}] }, B { jetstream: enabled, users: [{user: c, password: d}] } }`), 0o600); err != nil {
		t.Fatal(err)
	}

	for name, o := range map[string]natsd.Options{
		"for everybody": {},
		"with a token":  {Token: "secret"},
		"with accounts": {UsersFile: users, Account: "A"},
	} {
		t.Run(name, func(t *testing.T) {
			o.Dir = t.TempDir()
			s := start(t, o)
			nc, err := s.Connect()
			if err != nil {
				t.Fatal(err)
			}
			defer nc.Close()

			if trouble := s.Trouble(); trouble != "" {
				t.Errorf("a sound server says: %s", trouble)
			}
			if _, err := nodeapi.RegisterNATS(nc, nodeapi.Node{Hostname: "box"}, func() nodeapi.Status { return nodeapi.Status{Failing: "full"} }); err != nil {
				t.Fatal(err)
			}

			ask, err := s.Connect()
			if err != nil {
				t.Fatal(err)
			}
			defer ask.Close()

			var all []nodeapi.Node
			for deadline := time.Now().Add(20 * time.Second); err == nil && len(all) == 0 && time.Now().Before(deadline); {
				all, _, err = nodeapi.List(t.Context(), ask, nodeapi.Window) // a busy machine answers late
			}

			if err != nil || len(all) != 1 || all[0].Service != nodeapi.ServiceNATS || all[0].Failing != "full" {
				t.Errorf("it is seen as %+v, %v", all, err)
			}
		})
	}
}
