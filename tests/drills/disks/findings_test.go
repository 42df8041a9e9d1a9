package disks

import (
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/tests/drills"
)

// wantProblem reads health once: a command's findings must be there when it returns.
func (m *machine) wantProblem(text string) {
	m.t.Helper()
	if out, err := m.try("health", "--strict"); err == nil || !strings.Contains(out, text) {
		m.t.Fatalf("health: got error %v, want a failure that reports %q:\n%s", err, text, out)
	}
}

func TestHealthShowsTheFindingsOfAScrubAtOnce(t *testing.T) {
	t.Parallel()
	for name, disks := range map[string]int{"one directory": 0, "mirror": 2} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			paths := directories(t, disks)
			m := start(t, setting(paths))
			if disks == 0 {
				paths = []string{m.Dir}
			}
			m.writeBlocks(2)
			for _, path := range paths {
				drills.CorruptContent(t, filepath.Join(path, "blocks/segments"), m.facts.Objects()["photo-001"][:64])
			}

			m.hangar("repair", "scrub", "start", "--wait")
			m.wantProblem("data is lost")
		})
	}
}

func TestHealthShowsTheResultOfAReplacementAtOnce(t *testing.T) {
	t.Parallel()
	paths := directories(t, 2)
	m := start(t, setting(paths))
	m.writeBlocks(2)
	drills.CorruptContent(t, filepath.Join(paths[0], "blocks/segments"), m.facts.Objects()["photo-001"][:64])
	unplug(t, paths[1])

	m.hangar("disk", "replace", paths[1])
	out, err := m.try("health")
	if err == nil || !strings.Contains(out, "data is lost") || strings.Contains(out, "disk-offline") {
		t.Errorf("got error %v, want a failure that reports lost data and no offline disk:\n%s", err, out)
	}
}
