package e2e

import "testing"

// TestConsoleRedundancyAdvice checks the console's redundancy advice for a single server, and
// the capacity planner's advice for two machines.
func TestConsoleRedundancyAdvice(t *testing.T) {
	t.Parallel()
	p := openConsole(t, sharedServer(t))
	p.shows("One copy on one machine: a dead disk loses data. A second machine would")
	p.script(`location.hash = '#/layout'`)
	p.shows("can be used")
	p.shows("One copy on one machine")
	p.script(`location.hash = '#/plan'`)
	p.shows("TB usable")
	p.script(`const disks = document.querySelector('input.large'); disks.value = 'home:4, parents:4'; disks.dispatchEvent(new Event('input'))`)
	p.shows("With a witness, a small machine in another zone: any one machine")
}
