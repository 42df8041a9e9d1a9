package apply

import (
	"hangar.example/hangar.git/services/standalone/internal/apply/applyfile"
	"hangar.example/hangar.git/shared/domain/setting"
)

// The lifecycle rules of a bucket are two parts, so that a file can own the history without the others.
const (
	lifecyclePart = "lifecycle"
	historyPart   = "history"
)

// diffLifecycle returns the changes to the lifecycle rules, and the rules after them.
func (b *bucketPlan) diffLifecycle() (changes []Change, rules setting.Lifecycle) {
	want := b.want.Lifecycle
	if b.want.History != "" {
		want = want.WithHistory(b.want.HistoryDays)
	}
	haveHistory, haveOthers := b.have.Lifecycle.SplitHistory()
	wantHistory, wantOthers := want.SplitHistory()

	declared := b.file.Has(b.path.With(lifecyclePart))
	ownerOfHistory := historyPart
	// Release 1.3 recorded a history as the part "lifecycle", so that entry says nothing about other rules.
	onlyHistory := !declared && haveHistory != nil && b.applied[historyPart]+b.applied[adoptedPrefix+historyPart] == ""
	if onlyHistory && b.want.History == "" {
		ownerOfHistory = lifecyclePart
	}

	if !onlyHistory {
		if c, differs := b.diff(lifecyclePart, describeRules(haveOthers), describeRules(wantOthers), declared); differs {
			changes = append(changes, c)
			haveOthers = wantOthers
		}
	}
	if c, differs := b.diff(ownerOfHistory, describeRules(haveHistory), describeRules(wantHistory), declared || b.want.History != ""); differs {
		changes = append(changes, c)
		haveHistory = wantHistory
	}

	if declared { // the file's list replaces a history that is set by hand, too
		b.live[historyPart] = true
		if haveHistory == nil {
			b.adopt(historyPart)
		}
		return changes, want
	}
	return changes, append(haveOthers, haveHistory...)
}

func describeRules(rules setting.Lifecycle) string {
	if len(rules) == 0 {
		return ""
	}
	return applyfile.Inline(lifecyclePart, rules)
}
