package joined

import (
	"errors"
	"regexp"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/drills"
	"hangar.example/hangar.git/tests/harness"
)

// The pattern `decided` matches the output of a machine that has read the control state from NATS,
// or has detected that its NATS files are corrupt.
var decided = regexp.MustCompile(`Ctrl-C stops it|NATS holds|NATS has lost|NATS files of this machine are corrupt`)

// TestCorruptControlState corrupts the files of one NATS server, which then holds an election with
// an outdated server that missed the latest changes. Raft elects the corrupt server, unless the
// corrupt server lost more of its log than the outdated server missed. If the outdated server wins,
// neither server has the latest changes.
func TestCorruptControlState(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	for _, files := range []struct {
		name, pattern string
		clean         bool // a clean stop writes snapshots, a crash leaves the log
	}{
		{"stream", "nats-2/jetstream/$G/streams/*/msgs/*.blk", true},
		{"stream after a crash", "nats-2/jetstream/$G/streams/*/msgs/*.blk", false},
		{"raft log", "nats-2/jetstream/$SYS/_js_/*/msgs/*.blk", false},
		{"snapshots", "nats-2/jetstream/$SYS/_js_/*/snapshots/*", true},
	} {
		for how, corrupt := range map[string]func([]byte) []byte{"bit flip": flipBit, "truncation": func(b []byte) []byte { return b[:len(b)/2] }} {
			t.Run(files.name+"/"+how, func(t *testing.T) {
				t.Parallel()
				s := newStore(t, "attic", "parents", "office")
				intact, victim, behind := s.machines[0], s.machines[1], s.machines[2]
				s.write(victim)
				behind.Stop()
				s.write(victim)
				s.write(victim)
				s.awaitExport(victim)
				intact.powerOff()
				if files.clean {
					victim.Stop()
				} else {
					victim.powerOff()
				}

				for _, path := range drills.Glob(t, victim.Dir, files.pattern) {
					drills.Rewrite(t, path, corrupt)
				}
				victim.launch("server")
				behind.launch("server")

				require.Eventually(t, "the two servers have elected a leader, or the corrupt one has noticed", func() error {
					if out := victim.Output(); !decided.MatchString(out) {
						return errors.New(out)
					}
					return nil
				}, require.Within(timeout))

				intact.launch("server")
				for _, m := range s.machines {
					m.awaitReady()
				}

				s.write(intact)
				s.verify("all machines run")
				s.verify("a new machine has read the control state from NATS", s.join("cellar"))
				intact.says("Any one machine may fail")
				intact.powerOff()
				s.write(victim)
				s.verify("the intact server is off", victim, behind)
			})
		}
	}
}

// flipBit flips a bit near the end of a file, where the newest records are.
func flipBit(b []byte) []byte {
	if len(b) > 0 {
		b[len(b)-1-min(len(b)/4, 300)] ^= 1
	}
	return b
}
