package terminal

import "hangar.example/hangar.git/internal/ledger"

// Ledger prints the skipped and the failed items of a job, grouped by reason.
func (p *Page) Ledger(r ledger.Report) {
	for _, g := range r {
		switch g.Status {
		case ledger.Done:
			continue
		case ledger.Skipped:
			p.Line(Warn(Count(g.Count) + " " + g.Reason))
		case ledger.Failed:
			p.Line(Bad(Count(g.Count) + " " + g.Reason))
		}
		for _, item := range g.Items {
			p.Line("  ", item.String())
		}
		if more := g.Count - int64(len(g.Items)); more > 0 && len(g.Items) > 0 {
			p.Line("  and ", Count(more), " more")
		}
	}
}
