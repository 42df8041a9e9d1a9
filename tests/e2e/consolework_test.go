package e2e

import (
	"strings"
	"testing"

	"hangar.example/hangar.git/tests/harness"
)

func TestConsoleShowsTheErrorsOfNodes(t *testing.T) {
	t.Parallel()
	s := harness.Start(t)
	p := openConsole(t, s)
	p.shows("Nodes")
	p.script(`location.hash = '#/work'`)
	p.shows("Show idle workers")
	p.press("Settings")
	p.shows("expiry-interval")
	p.script(`document.querySelector('[aria-label="Change expiry-interval"]').click()`)

	p.script(`document.querySelector('dialog input').value = 'soon'`)
	p.press("Save")
	p.shows("is neither a time like 30d")

	p.script(`document.querySelector('dialog input').value = '2d'`)
	s.Hangar("worker", "set", "expiry-interval", "3d")
	p.press("Save")
	p.shows("this was not saved, because expiry-interval was changed to 3d")
	p.press("Cancel")
	p.shows("expiry-interval\t3d")
	p.tab.CheckLayout("work-settings")

	p.tab.Press("Change expiry-interval")
	p.tab.Fill("Value", "2d")
	p.press("Save")
	p.shows("expiry-interval is 2d.")
	if got := s.Hangar("worker", "get", "expiry-interval"); !strings.Contains(got, " 2d\n") {
		t.Errorf("got the interval %q, want 2d", got)
	}
}
