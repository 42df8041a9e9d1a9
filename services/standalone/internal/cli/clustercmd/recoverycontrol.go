package clustercmd

import (
	"fmt"
	"slices"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// mergeControl merges the former copies of the control state if no rebuild has to come first, and returns
// the open questions. It precedes the merge of objects, which need their buckets and encryption keys.
func (r *recoveryRun) mergeControl(plan adminv2.RecoveryPlan) (unresolved []string, err error) {
	if plan.Step != adminv2.StepMerge && (plan.Step != "" || plan.LacksQuorum) {
		return nil, nil
	}

	found, err := command.Fetch(r.c, r.cmd, adminclient.MergeControlState(adminv2.ControlMergeOrder{}))
	if err != nil {
		return nil, err
	}
	if err := r.showControlChanges(found); err != nil {
		return nil, err
	}
	r.provisional = r.dryRun && countChanges(found, adminv2.ControlRecover) > 0
	if r.dryRun || found.Plan == "" {
		return r.openControlChanges(found), nil
	}

	// Only its digest confirms a change that widens access. --yes does not.
	order := adminv2.ControlMergeOrder{Plan: found.Plan, AcceptLoss: r.acceptLoss}
	question := `Make the changes that are listed as "revoke" or "recover"?`
	if r.acceptLoss {
		question = `Make the changes that are listed as "revoke" or "recover", and give up the others?`
	}
	switch {
	case found.Consent != "" && slices.Contains(r.consented, found.Consent):
		order.Consent = found.Consent
		r.consented = slices.DeleteFunc(r.consented, func(digest string) bool { return digest == found.Plan }) // the consent includes it
		err = r.confirm(found.Consent, "Make all these changes?")
	case countChanges(found, adminv2.ControlRevoke, adminv2.ControlRecover) > 0, r.acceptLoss && len(found.Changes) > 0:
		err = r.confirm(found.Plan, question)
	}
	if err != nil {
		return nil, err
	}

	left, err := command.Fetch(r.c, r.cmd, adminclient.MergeControlState(order))
	if err != nil {
		return nil, err
	}
	unseen := slices.DeleteFunc(slices.Clone(left.Changes), func(c adminv2.ControlChange) bool { return slices.Contains(found.Changes, c) })
	return r.openControlChanges(left), r.showControlChanges(adminv2.ControlMerge{Changes: unseen})
}

func (r *recoveryRun) showControlChanges(m adminv2.ControlMerge) error {
	p := command.Warnings(r.cmd)
	if len(m.Changes) > 0 {
		p.Line("Changes of keys and buckets that the store has missed:")
	}
	for _, c := range m.Changes {
		p.Line("  ", fmt.Sprintf("%-10s  %s: %s", c.Action, c.Record, c.Text))
	}
	if r.dryRun && len(m.Changes) > 0 && m.Plan != "" {
		p.Line(`To confirm this list without its grants, pass --plan `, m.Plan)
	}
	return p.Flush()
}

func countChanges(m adminv2.ControlMerge, actions ...string) (n int64) {
	for _, c := range m.Changes {
		if slices.Contains(actions, c.Action) {
			n++
		}
	}
	return n
}

// openControlChanges describes the changes that were not made, unless the operator has given them up.
func (r *recoveryRun) openControlChanges(left adminv2.ControlMerge) (all []string) {
	if r.acceptLoss && !r.dryRun {
		return nil
	}

	if n := countChanges(left, adminv2.ControlGrant); n > 0 {
		all = append(all, terminal.Plural(n, "change")+` listed as "grant" may widen access or delete data. `+
			"To confirm that list, run hangar recover --plan "+left.Consent+". To leave it, use --accept-loss")
	}
	if n := countChanges(left, adminv2.ControlManual); n > 0 {
		all = append(all, terminal.Plural(n, "change")+` listed as "manual" cannot be merged. Make those that you want, and then use --accept-loss`)
	}
	if n := countChanges(left, adminv2.ControlRevoke, adminv2.ControlRecover); n > 0 && !r.dryRun {
		all = append(all, "keys or buckets were changed during the merge. Run hangar recover again")
	}
	return all
}
