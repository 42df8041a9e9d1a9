package upgrade

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// comparedReleases maps each release whose jobs must keep working to its commit.
var comparedReleases = map[string]string{"1.0": "78a1c6f", "1.1": release11, "1.2": previous}

// intendedDifferences gives the reason for each RELEASE/JOB that ends differently with this build,
// unless the job marks the lines that differ.
var intendedDifferences = map[string]string{
	"1.2/apply-unrelated-1.1": "1.2 deleted the key of another piped file",
	"1.2/minio-deny-1.1":      "1.2 applied the Deny to no user",
	"1.2/minio-slashes-1.1":   "1.2 hid jobs from the listing, and destroyed another object",

	"1.0/apply-two-files":      "1.0 deleted the keys of another file",
	"1.0/apply-export":         "1.0 kept access that had left the file",
	"1.0/undelete-key":         "1.0 also exposed other deleted objects with the prefix",
	"1.0/backup-mistakes":      "1.0 reported success for a restore of nothing, and let any store displace the backups",
	"1.1/apply-hand-made":      "1.1 removed protections that the file had not created",
	"1.1/undelete-prefix":      "1.1 restored nothing",
	"1.1/backup-append-only":   "1.1 was refused by the lock of its previous run",
	"1.1/import-with-warnings": "1.1 failed although all data was copied",

	"1.1/clone-denials-1.1":     "1.1 let a key read in the clone what the source denies",
	"1.1/rewind-import-1.1":     "1.1 kept versions that were imported later",
	"1.1/rewind-incomplete-1.1": "1.1 reported success although the earlier state was not restored",
	"1.2/clone-own-key-1.1":     "1.2 refused reads that the key's policy allows and no policy denies",
	"1.2/rewind-same-state-1.1": "1.2 failed although the bucket was as it had been",
}

// TestJobsKeepTheirEffects runs each script of testdata/jobs with an earlier release and with this
// build, and compares exit codes, JSON output and the state of the store. A script whose name ends in
// a release number needs at least that release.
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
			compareReleases(t, name, script)
		})
	}
}

func compareReleases(t *testing.T, name, script string) {
	current := harness.Bin(t, "hangar")
	oldest := regexp.MustCompile(`\d\.\d+$`).FindString(name)
	var got []result
	matches := 0

	for release, commit := range comparedReleases {
		if release < oldest {
			continue
		}
		old := filepath.Join(released(t, commit), "hangar")
		if strings.Contains(script, "\nupgrade\n") {
			got = runJob(t, script, old, current)
		} else if got == nil {
			got = runJob(t, script, current, current)
		}

		differences := compareResults(release, got, runJob(t, script, old, old))
		switch reason := intendedDifferences[release+"/"+name]; {
		case reason == "" && len(differences) > 0:
			t.Errorf("this build differs from release %s:\n%s", release, strings.Join(differences, "\n"))
		case reason == "":
			matches++
		case len(differences) == 0:
			t.Errorf("this build behaves like release %s, but should not: %s", release, reason)
		}
	}

	if matches == 0 {
		t.Error("the job must end as with at least one release, or mark the lines that differ")
	}
	for _, r := range got {
		if (r.code != 0) != strings.HasPrefix(r.line, "! ") {
			t.Errorf("%s: ended with %d, but exactly the lines with ! should fail:\n%s", r.line, r.code, r.text)
		}
	}
}

// compareResults describes the lines that differ from a release without a mark, and the marked lines
// that do not differ.
func compareResults(release string, got, want []result) (differences []string) {
	for i, old := range want {
		err := compareJSON(got[i].value, old.value, strings.HasPrefix(old.line, "~ "))
		if got[i].code != old.code {
			err = fmt.Errorf("got the code %d, want %d\n%s%s", got[i].code, old.code, got[i].text, old.text)
		}
		if slices.Contains(old.differsFrom, release) {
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
