package tidy

import (
	"os"
	"path"
	"strings"
	"testing"
)

// TestTheArchitectureNamesEveryPackage checks that docs/ARCHITECTURE.md lists each package of
// services/ and shared/ in the section for its service or layer.
func TestTheArchitectureNamesEveryPackage(t *testing.T) {
	page, err := os.ReadFile(root + "/docs/ARCHITECTURE.md")
	if err != nil {
		t.Fatal(err)
	}

	_, packages, _ := strings.Cut(string(page), "## The services")
	for _, p := range load(t) {
		parts := strings.Split(p.dir, "/")
		var begins, ends string
		switch {
		case parts[0] == "shared":
			begins, ends = "| **"+parts[1]+"**", "\n"
		case parts[0] == "internal", strings.HasPrefix(p.dir, "services/internal/"):
			begins, ends = "## Internal packages", "\n## "
		case parts[0] == "services" && len(parts) > 2 && path.Base(p.dir) != parts[1]:
			begins, ends = "**`services/"+parts[1]+"`**", "\n**`services/"
		default:
			continue
		}

		_, section, _ := strings.Cut(packages, begins)
		section, _, _ = strings.Cut(section, ends)
		section, _, _ = strings.Cut(section, "\n## ")
		if !strings.Contains(section, "`"+path.Base(p.dir)+"`") {
			t.Errorf("docs/ARCHITECTURE.md does not name %s", p.dir)
		}
	}
}
