package recovery

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
	"hangar.example/hangar.git/tests/internal/simcli"
	"hangar.example/hangar.git/tests/internal/simcluster"
)

const (
	// reactionTime passes between a change of the hardware and the operator's next command.
	reactionTime     = 8 * time.Second
	operatorPatience = 30 * time.Second
	maxRuns          = 10
	exitUnavailable  = 3
	exitPartial      = 6
)

// The advice that the operator understands.
var (
	adviceRecover = regexp.MustCompile(`(?i)run:? hangar recover`)
	adviceSpace   = regexp.MustCompile(`(?i)free space`)
	adviceAttach  = regexp.MustCompile(`Attach (every|any)`)
	adviceReplace = regexp.MustCompile(`(replace the|Add a) disk or machine`)
	advicePlan    = regexp.MustCompile(`To confirm .* --plan (\w+)`)
	adviceConfirm = regexp.MustCompile(`(Read the list above, and|To confirm it,) add --plan`)
	adviceRepeat  = regexp.MustCompile(`(?i)run hangar recover again|is safe to repeat`)
)

// result is the outcome of a command.
type result struct {
	output   string
	exitCode int
}

func (s *story) startRecover(flags ...string) <-chan result {
	done := make(chan result, 1)
	go func() {
		output, exitCode := simcli.Run(s.c, append([]string{"recover", "--yes"}, flags...)...)
		done <- result{output, exitCode}
	}()
	return done
}

// await waits for a command. If it takes long, the operator reads the status, and frees space if told to.
func (s *story) await(command <-chan result) result {
	select {
	case r := <-command:
		return r
	case <-time.After(operatorPatience):
	}

	if adviceSpace.MatchString(s.status()) {
		s.freeSpace()
	}
	return <-command
}

// withPlans adds the digests that a dry run with the same flags shows.
func (s *story) withPlans(flags ...string) []string {
	output, _ := simcli.Run(s.c, append([]string{"recover", "--dry-run"}, flags...)...)
	for _, match := range advicePlan.FindAllStringSubmatch(output, -1) {
		flags = append(slices.Clip(flags), "--plan", match[1])
	}
	return flags
}

// runRecover runs hangar recover, and checks the promises that hold after every run.
func (s *story) runRecover(flags ...string) result {
	s.noteMembers()
	r := s.await(s.startRecover(flags...))
	for runs := 0; runs < maxRuns && adviceConfirm.MatchString(r.output); runs++ { // collected tombstones change a plan
		r = s.await(s.startRecover(s.withPlans(flags...)...))
	}
	return s.checkRun(r, flags...)
}

// acceptLossUnread accepts the loss as a script would, which must not drop a conflict.
func (s *story) acceptLossUnread() {
	s.noteMembers()
	r := s.await(s.startRecover("--accept-loss"))
	if adviceConfirm.MatchString(r.output) {
		s.checkRun(r)
	} else {
		s.checkRun(r, "--accept-loss")
	}
}

func (s *story) checkRun(r result, flags ...string) result {
	s.checkMembers()
	if s.keyWorks() {
		s.t.Fatal("VIOLATION: a revoked key is accepted")
	}

	s.lossAccepted = s.lossAccepted || slices.Contains(flags, "--accept-loss")
	if slices.Contains(flags, "--revive") {
		s.allowRevival(r.output)
	}
	if r.exitCode == 0 {
		if s.lossAccepted { // the user has then agreed that deletions may be undone
			s.repeatDeletions(r.output)
		}
		s.check("exit code 0 only without loss", s.owed)
	}
	return r
}

// owed reports whether a complete recovery has to include a write.
func (s *story) owed(w *write) bool { return w.acknowledged && !s.lossAccepted || survives(w) }

// followAdvice runs hangar recover until it succeeds, and does only what its output says.
func (s *story) followAdvice() (lastOutput string) {
	var flags []string
	for range maxRuns {
		r := s.runRecover(flags...)
		if r.exitCode == 0 {
			return r.output
		}

		revived := slices.Contains(flags, "--revive")
		flags = nil
		switch {
		case s.repeatDeletions(r.output):
		case s.changeHardware(r.output), adviceRepeat.MatchString(r.output):
			time.Sleep(reactionTime)
		case strings.Contains(r.output, "--revive") && !revived:
			s.checkDeletionsExcept(s.outdatedWithConsent(r.output))
			s.allowRevival(r.output)
			flags = []string{"--revive"}
		case strings.Contains(r.output, "has no versioning, enable it") && s.lossAccepted: // an open loss keeps the evidence
			s.enableVersioning(harness.Bucket)
			flags = []string{"--revive"}
		case strings.Contains(r.output, "--accept-loss"):
			s.checkSurvivors()
			flags = []string{"--accept-loss"}
		default:
			s.t.Fatal("VIOLATION: the command has failed without advice that can be followed")
		}
	}
	s.t.Fatalf("VIOLATION: the recovery is not complete after %d runs", maxRuns)
	return ""
}

// listed returns the records that a merge has listed for a reason.
func (s *story) listed(output, reason string) (all []*record) {
	for _, r := range s.records {
		line := regexp.MustCompile(fmt.Sprintf(` %s +%s *%s +\(%s `, r.bucket, r.key, aws.ToString(r.version), reason))
		if line.MatchString(output) {
			all = append(all, r)
		}
	}
	return all
}

// outdatedWithConsent returns the records that may show a deleted write while their conflict is open. Once a
// loss is accepted, re-encryption rewrites the survivor's outdated objects, which then count as written.
func (s *story) outdatedWithConsent(output string) []*record {
	if !s.lossAccepted || s.encryption == nil {
		return nil
	}
	return s.listed(output, adminv2.ConflictBothWritten)
}

// repeatDeletions deletes the kept versions that should be gone, and reports whether there were any.
func (s *story) repeatDeletions(output string) (deleted bool) {
	for _, r := range s.listed(output, adminv2.ConflictDeletedThere) {
		if r.deleted() {
			require.NoError(s.t, s.send(r, bucketmodel.Deletion))
			deleted = true
		}
	}
	return deleted
}

// allowRevival records that the operator agrees to the listed versions, even if they were deleted.
func (s *story) allowRevival(output string) {
	for _, r := range s.listed(output, adminv2.ConflictMaybeDeleted) {
		if !r.deleted() {
			continue
		}
		for _, w := range slices.Backward(r.writes) {
			r.writes = append(r.writes, &write{batch: s.batches, content: w.content})
		}
	}
}

// changeHardware follows the first advice about machines that is possible, and reports whether there was any.
func (s *story) changeHardware(advice string) bool {
	return adviceSpace.MatchString(advice) && s.freeSpace() ||
		adviceAttach.MatchString(advice) && s.attachMachine() ||
		adviceReplace.MatchString(advice) && s.replaceMachines()
}

func (s *story) freeSpace() (changed bool) {
	for _, m := range s.machines {
		if m.full {
			s.c.Logf("the operator frees space on %s", m)
			m.meta.Disk.Heal()
			m.blocks.Disk.Heal()
			m.full = false
			changed = true
		}
	}
	return changed
}

func (s *story) replaceMachines() (changed bool) {
	for _, m := range s.machines {
		if m.offline && !m.replaced {
			zone := m.meta.Zone
			s.machines = append(s.machines, &machine{meta: s.c.Add(simcluster.Meta, zone), blocks: s.c.Add(simcluster.Blocks, zone)})
			m.replaced = true
			changed = true
		}
	}
	return changed
}

// attachMachine brings one machine back. Clients have used the store in its absence.
func (s *story) attachMachine() bool {
	i := slices.IndexFunc(s.machines, func(m *machine) bool { return m.returns })
	if i < 0 {
		return false
	}
	s.writeBatch()
	s.machines[i].launch()
	return true
}

// status describes the cluster's problems with their next steps. It omits the count of past disk errors.
func (s *story) status() (text string) {
	for _, p := range s.c.Health().Problems {
		if p.Name != "disk-errors" {
			text += fmt.Sprintf("%s: %s. %s\n", p.Name, p.Message, p.NextStep)
		}
	}
	s.c.Logf("problems: %s", cmp.Or(text, "none"))
	return text
}

// followStatus follows the status until it shows no problem.
func (s *story) followStatus() {
	for range maxRuns {
		advice := s.status()
		if advice == "" {
			return
		}
		if !s.changeHardware(advice) && adviceRecover.MatchString(advice) {
			s.followAdvice()
		}
		time.Sleep(reactionTime)
	}
	s.t.Fatal("VIOLATION: the advice of the status does not end its problems")
}
