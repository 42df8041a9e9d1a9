package joined

import (
	"os"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestFirstOfTwoDies powers off the first of two machines. With or without a restart, the surviving
// machine must report its state correctly, serve stale reads, and print the command that restores
// full service.
func TestFirstOfTwoDies(t *testing.T) {
	t.Parallel()
	for name, restarted := range map[string]bool{"running": false, "restarted": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if !restarted {
				harness.Long(t)
			}
			s := newStore(t, "attic", "parents")
			attic, parents := s.machines[0], s.machines[1]
			s.write(parents)
			parents.Hangar("bucket", "set", harness.Bucket, "--stale-reads", "on")
			parents.says("No machine may fail")
			parents.refuses("attic answers", "recover", "--lost", "attic", "--yes")
			attic.powerOff()
			if restarted {
				parents.Stop()
				parents.launch("server")
			}
			const command = "hangar recover --lost attic"
			status := parents.says(command)
			// The default zone belongs in the table, and the advice names the machine.
			if !strings.Contains(status, "waiting for attic") || strings.Count(status, "local") != 1 || strings.Contains(status, "DOWN") {
				t.Errorf("hangar status:\n%s", status)
			}
			parents.refuses(command, "layout", "config", "--copies", "1")
			require.Eventually(t, "the survivor sees its own services", func() error { return servicesUp(parents, 4) }, require.Within(timeout))
			parents.s3("stale reads", s.CheckObjects)

			if plan := parents.Hangar("recover", "--lost", "attic", "--dry-run"); !strings.Contains(plan, "Nothing was changed") {
				t.Errorf("hangar recover --dry-run:\n%s", plan)
			}
			parents.Hangar(append(strings.Fields(command)[1:], "--yes")...)
			s.forget(attic)
			s.verify("the first machine was removed")
			s.write(parents)
			s.awaitHealthy()
			if status := parents.Hangar("status"); strings.Contains(status, "attic") || strings.Contains(status, "Warning") {
				t.Errorf("hangar status:\n%s", status)
			}
		})
	}
}

// TestAnyMachineMayFailAfterApply destroys the first machine as soon as hangar layout apply reports
// that any one machine may fail. The machine is replaced, and then each machine loses power in
// turn.
func TestAnyMachineMayFailAfterApply(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	s := newStore(t, "attic")
	attic, parents, office := s.machines[0], s.join("parents"), s.join("office")
	if said := s.setCopies(3); !strings.Contains(said, "Any one machine may fail") {
		t.Fatalf("hangar layout apply --wait:\n%s", said)
	}

	attic.powerOff()
	require.NoError(t, os.RemoveAll(attic.Dir))
	s.write(parents)
	s.verify("the first machine is destroyed", office)
	s.replace(attic, "cellar")

	for i, off := range s.machines {
		other := s.machines[(i+1)%len(s.machines)]
		off.powerOff()
		s.write(other)
		off.start()
		s.awaitHealthy()
		other.says("Any one machine may fail")
	}
	s.verify("each machine has lost power")
}

// TestOnlyRelayCannotBeRemoved checks that a machine that relays traffic between two other machines
// cannot be removed until these two can connect directly.
func TestOnlyRelayCannotBeRemoved(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	s := newStore(t, "attic")
	attic, parents, office := s.machines[0], s.join("parents", closedPort), s.join("office", closedPort)
	const warning = "office and parents reach each other only through attic"
	if said := s.setCopies(3); !strings.Contains(said, warning) || !strings.Contains(said, "port 3901") || strings.Contains(said, "Any one machine may fail") {
		t.Errorf("hangar layout apply --wait:\n%s", said)
	}
	if list := parents.Hangar("machine", "list"); strings.Contains(list, "offline") {
		t.Errorf("a relayed machine is not up:\n%s", list)
	}

	parents.Hangar("layout", "config", "--copies", "2")
	parents.refuses(warning, "machine", "remove", "attic", "--yes")
	parents.refuses(warning, "machine", "remove", "attic", "--lost", "--yes")
	s.verify("the removal was refused")
	office.Stop()
	office.Env = nil
	office.start()
	parents.says("Any one machine may fail")
	parents.Hangar("machine", "remove", "attic", "--yes")
	attic.powerOff()
	s.forget(attic)
	s.write(office)
	s.verify("the first machine was removed")
}
