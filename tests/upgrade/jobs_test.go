package upgrade

import (
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestJobsKeepTheirEffects runs each script of testdata/jobs with the previous release and with this
// build, and compares exit codes, JSON output and the state of the store.
func TestJobsKeepTheirEffects(t *testing.T) {
	t.Parallel()
	for _, file := range require.Value(os.ReadDir("testdata/jobs"))(t) {
		name := strings.TrimSuffix(file.Name(), ".txt")
		script := string(require.Value(os.ReadFile("testdata/jobs/" + file.Name()))(t))
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if strings.Contains(script, "\n# long form\n") {
				harness.Long(t)
			}
			compareReleases(t, script)
		})
	}
}

func compareReleases(t *testing.T, script string) {
	old, current := hangarOf(t, previous), harness.Bin(t, "hangar")
	before := current
	if strings.Contains(script, "\nupgrade\n") {
		before = old
	}

	got := runJob(t, script, before, current)
	if differences := compareResults(got, runJob(t, script, old, old)); len(differences) > 0 {
		t.Errorf("this build differs from the previous release:\n%s", strings.Join(differences, "\n"))
	}
	for _, r := range got {
		if (r.code != 0) != strings.HasPrefix(r.line, "! ") {
			t.Errorf("%s: ended with %d, but exactly the lines with ! should fail:\n%s", r.line, r.code, r.text)
		}
	}
}

// compareResults describes the lines that differ from the previous release without a mark, and the
// marked lines that do not differ.
func compareResults(got, want []result) (differences []string) {
	for i, old := range want {
		err := compareJSON(got[i].value, old.value, strings.HasPrefix(old.line, "~ "))
		if got[i].code != old.code {
			err = fmt.Errorf("got the code %d, want %d\n%s%s", got[i].code, old.code, got[i].text, old.text)
		}
		if old.changed {
			err = require.That(err != nil, "the line is marked, but does not differ\n%s", old.text)
		}
		if err != nil {
			differences = append(differences, fmt.Sprintf("line %d, %s: %v", i+1, old.line, err))
		}
	}
	return differences
}

// proseFields hold text for people, which may change.
var proseFields = []string{"notices", "reason", "detail", "message", "why", "Why"}

// compareJSON fails unless got has all fields and values of want. Lists may have any order, because
// many are sorted by random ids. With typesOnly, values and the lengths of lists may differ.
func compareJSON(got, want any, typesOnly bool) error {
	if want == nil {
		return nil
	}
	if reflect.TypeOf(got) != reflect.TypeOf(want) {
		return fmt.Errorf("got %#v, want %#v", got, want)
	}

	switch want := want.(type) {
	case map[string]any:
		fields, _ := got.(map[string]any)
		for name, value := range want {
			if err := compareJSON(fields[name], value, typesOnly); err != nil && !slices.Contains(proseFields, name) {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
		return nil
	case []any:
		items, _ := got.([]any)
		return compareLists(slices.Clone(items), want, typesOnly)
	}
	return require.That(typesOnly || got == want, "got %v, want %v", got, want)
}

func compareLists(got, want []any, typesOnly bool) error {
	if !typesOnly && len(got) != len(want) {
		return fmt.Errorf("got %v, want %v", got, want)
	}

	for _, item := range want {
		i := slices.IndexFunc(got, func(other any) bool { return compareJSON(other, item, typesOnly) == nil })
		if i < 0 && len(got) > 0 {
			return fmt.Errorf("no item matches; the first one: %w", compareJSON(got[0], item, typesOnly))
		}
		if !typesOnly {
			got = slices.Delete(got, i, i+1)
		}
	}
	return nil
}

func TestCompareJSONAllowsOnlyAdditions(t *testing.T) {
	t.Parallel()
	decode := func(text string) (value any) {
		require.NoError(t, json.Unmarshal([]byte(text), &value))
		return value
	}

	old := decode(`{"n": 1, "keys": ["a", "b"]}`)
	for text, want := range map[string]struct{ values, types bool }{
		`{"n": 1, "keys": ["b", "a"], "new": 1}`: {true, true},
		`{"n": 2, "keys": ["a", "b"]}`:           {false, true},
		`{"n": 1, "keys": ["a", "a"]}`:           {false, true},
		`{"n": 1, "keys": ["a", "b", "c"]}`:      {false, true},
		`{"n": 1, "keys": [1, 2]}`:               {false, false},
		`{"keys": ["a", "b"]}`:                   {false, false},
	} {
		values := compareJSON(decode(text), old, false)
		types := compareJSON(decode(text), old, true)
		if (values == nil) != want.values || (types == nil) != want.types {
			t.Errorf("%s: got %v and %v, want equal %+v", text, values, types, want)
		}
	}
}
