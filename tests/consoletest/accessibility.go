package consoletest

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// CheckPage is like CheckLayout, and also fails the test if axe finds an accessibility violation.
func (b *Browser) CheckPage(name string) {
	b.t.Helper()
	b.CheckLayout(name)

	if b.Eval(`return 'axe' in window;`) == "false" {
		source, err := os.ReadFile(filepath.Join(harness.Root(b.t), "tests/clients/js/node_modules/axe-core/axe.min.js"))
		if errors.Is(err, fs.ErrNotExist) {
			b.t.Skip("axe-core is not installed: run `make clients`")
		}
		require.NoError(b.t, err)
		require.Value(b.tab.evaluate(string(source) + "\n;''"))(b.t)
	}

	violations := b.Eval(`return (await axe.run({ preload: false })).violations.map((v) => v.help + ': ' + v.nodes[0].html).join('\n');`)
	if violations != "" {
		b.t.Errorf("%s: want no accessibility violations, got:\n%s", name, violations)
	}
}
