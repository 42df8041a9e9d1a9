package e2e

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
)

// fileAction is an action of the file browser that writes. It starts in a folder with seedFiles.
type fileAction struct {
	// buttons are the texts of all buttons that start the action.
	buttons []string
	// steps lead to the write, which the last one causes. "Label=value" fills a field, "?text" waits
	// for a text, and any other step clicks a control.
	steps []string
	// subject is a file that the action writes or deletes.
	subject string
	// announcement appears if somebody else has written the subject before the last step.
	announcement string
	// changes are the new contents by name. A deleted file has the content gone.
	changes map[string]string
}

const gone = "(gone)"

var seedFiles = map[string]string{"a": "second", "dir/x": "x", "dir/empty/": ""}

var fileActions = map[string]fileAction{
	"upload": {
		[]string{"Upload files", "Upload a folder", "Choose files"}, []string{"Upload files"},
		"new", "already exists", map[string]string{"new": "uploaded"},
	},
	"new folder": {
		[]string{"New folder"}, []string{"New folder", "Name=made", "Create"},
		"made/", "No files yet", map[string]string{"made/": ""},
	},
	"rename": {
		[]string{"Rename"}, []string{"Rename a", "Name=new", "Rename"},
		"new", "already exists", map[string]string{"a": gone, "new": "second"},
	},
	"move": {
		[]string{"Move"}, []string{"Select dir/", "Move", "Name=to", "Move"},
		"to/x", "would be merged", map[string]string{"dir/x": gone, "dir/empty/": gone, "to/x": "x", "to/empty/": ""},
	},
	"copy": {
		[]string{"Copy"}, []string{"Select a", "Copy", "Name=new", "Copy"},
		"new", "already exists", map[string]string{"new": "second"},
	},
	"delete a file": {
		[]string{"Delete"}, []string{"a", "Delete", "?Delete the file?", "Delete"},
		"a", "changed meanwhile", map[string]string{"a": gone},
	},
	"delete a folder": {
		nil, []string{"Select dir/", "Delete", "?Delete 2 files?", "Delete"},
		"dir/x", "changed meanwhile", map[string]string{"dir/x": gone, "dir/empty/": gone},
	},
	"restore a version": {
		[]string{"Restore"}, []string{"a", "Versions", "?current", "Restore"},
		"a", "changed meanwhile", map[string]string{"a": "first"},
	},
	"undelete": {
		nil, []string{"Deleted files", "?deleted1", "Restore"},
		"deleted1", "changed meanwhile", map[string]string{"deleted1": "1"},
	},
	"undelete all": {
		[]string{"Restore all"}, []string{"Deleted files", "Restore all", "?Restore 2 deleted files?", "Restore"},
		"deleted1", "changed meanwhile", map[string]string{"deleted1": "1", "deleted2": "2"},
	},
	"tags": {
		[]string{"Change"}, []string{"a", "Change tags", "One tag per line, such as team=maps=tag", "Save"},
		"a", "changed meanwhile", nil,
	},
	"lock": {
		nil, []string{"a", "Change Object Lock", "Retention: days from now for which the file cannot be deleted=1", "Next", "Save"},
		"a", "changed meanwhile", nil,
	},
	"rewind": {
		[]string{"Rewind"}, []string{"Rewind", "Restore the files as they were at=START", "Preview", "?dir/x", "Rewind"},
		"a", "kept, because", map[string]string{"a": gone, "dir/x": gone, "dir/empty/": gone},
	},
}

// readingButtons change no file.
var readingButtons = []string{
	"Name", "Size", "Modified", "Calculate", "Size of this folder", "Show more", "Download", "Download as ZIP", "Share",
	"a", "Previous", "Next", "Versions", "Deleted files", "Close", "Done",
}

// actionTrial runs actions, each in a new folder of a bucket with versioning and Object Lock.
type actionTrial struct {
	fileBrowser
	// start is a second at whose end the bucket was empty.
	start  time.Time
	folder string
}

func newActionTrial(t *testing.T) *actionTrial {
	b := openFileBrowser(t, nil)
	hangarOn(t, b.server, 0, "bucket", "set", b.bucket, "--versioning", "on", "--lock", "on")
	start := time.Now()
	b.intercept()
	require.Until(t, "the next second", func() bool { return time.Now().Unix() > start.Unix() })
	return &actionTrial{fileBrowser: b, start: start}
}

func (b fileBrowser) intercept() {
	b.Eval(string(require.Value(os.ReadFile("testdata/intercept.js"))(b.t)))
}

func (r *actionTrial) put(name, content string) {
	putTexts(r.t, r.server, r.bucket, map[string]string{r.folder + name: content})
}

// openFolder shows a new folder with seedFiles, an old version of "a", and two deleted files.
func (r *actionTrial) openFolder(name string) {
	r.t.Helper()
	r.folder = name + "/"
	putTexts(r.t, r.server, r.bucket, r.inFolder(map[string]string{"a": "first", "deleted1": "1", "deleted2": "2"}))
	putTexts(r.t, r.server, r.bucket, r.inFolder(seedFiles))
	for _, name := range []string{"deleted1", "deleted2"} {
		require.Value(r.s3().DeleteObject(r.t.Context(), &s3.DeleteObjectInput{Bucket: &r.bucket, Key: new(r.folder + name)}))(r.t)
	}

	r.Eval(`for (const e of document.querySelectorAll('.note')) e.remove();
		for (const e of document.querySelectorAll('.transfers .end button:last-child')) e.click();
		location.hash = location.hash.replace(/files.*/, 'files/' + encodeURIComponent(args[0] + '/'));
		await until(() => document.querySelector('h1')?.innerText === args[0] && document.querySelector('tbody input'));`, name)
}

func (r *actionTrial) inFolder(files map[string]string) map[string]string {
	prefixed := map[string]string{}
	for name, content := range files {
		if content != gone {
			prefixed[r.folder+name] = content
		}
	}
	return prefixed
}

func (r *actionTrial) perform(steps ...string) {
	r.t.Helper()
	for _, step := range steps {
		text, awaits := strings.CutPrefix(step, "?")
		equals := strings.LastIndexByte(step, '=')
		switch {
		case awaits:
			r.Eval(`await until(() => top().innerText.includes(args[0]));`, text)
		case equals >= 0:
			r.Fill(step[:equals], strings.Replace(step[equals+1:], "START", r.start.Format("2006-01-02T15:04:05"), 1))
		default:
			r.Eval(`(await find('a, button, input', args[0])).click();`, step)
		}
	}
}

// prepare performs all steps of an action but the last, in a new folder, and returns the last.
func (r *actionTrial) prepare(folder string, a fileAction) string {
	r.t.Helper()
	r.openFolder(folder)
	last := len(a.steps) - 1
	r.perform(a.steps[:last]...)
	r.Eval(`await find('button', args[0]); Object.assign(writes, { count: 0, held: null, lose: 0 });`, a.steps[last])
	return a.steps[last]
}

// settle declines every question of a transfer, and waits until nothing is being written.
func (r *actionTrial) settle() {
	r.t.Helper()
	r.Eval(`await until(() => {
		const running = document.querySelector('.transfers .running');
		if (running && top() !== document.body) top().querySelector('.row button:last-child').click();
		return !running && writes.open === 0;
	});`)
}

func (r *actionTrial) expectSubjectKept(a fileAction) {
	r.t.Helper()
	r.settle()
	if got := require.Value(r.files(r.folder))(r.t)[r.folder+a.subject]; got != "rival" {
		r.t.Errorf("%s%s has the content %q, want that of the other writer", r.folder, a.subject, got)
	}
}

func TestConsoleOverwritesNothingUnannounced(t *testing.T) {
	t.Parallel()
	r := newActionTrial(t)
	r.checkActionsAreListed()

	for name, a := range fileActions {
		last := r.prepare(name+" on an old view", a)
		r.put(a.subject, "rival")
		r.perform(last)
		r.Shows(a.announcement)
		r.expectSubjectKept(a)

		last = r.prepare(name+" in a race", a)
		r.Eval(`writes.held = new Promise((resume) => { window.release = resume; });`)
		r.perform(last)
		r.Eval(`await until(() => writes.count > 0);`)
		r.put(a.subject, "rival")
		r.Eval(`release();`)
		r.expectSubjectKept(a)
	}
}

// checkActionsAreListed fails for a button that is in neither fileActions nor readingButtons. It also
// checks each place with buttons at the width of a phone.
func (r *actionTrial) checkActionsAreListed() {
	known := slices.Clone(readingButtons)
	for _, a := range fileActions {
		known = append(known, a.buttons...)
	}

	for place, steps := range map[string][]string{
		"selection": {"Select a", "?1 selected"}, "file": {"a", "?Object Lock"}, "versions": {"a", "Versions", "?current"}, "deleted": {"Deleted files", "?deleted1"},
	} {
		r.openFolder(place)
		r.perform(steps...)
		r.CheckPage("files-" + place)
		texts := r.Eval(`return [...(document.querySelector('dialog') || document.querySelector('main > :last-child')).querySelectorAll('button')].map((e) => e.textContent).join('\n');`)
		for text := range strings.SplitSeq(texts, "\n") {
			if !slices.Contains(known, text) {
				r.t.Errorf("%s has the button %q: add it to fileActions or readingButtons", place, text)
			}
		}
	}
}

// TestConsoleSurvivesLostResponses loses the response to each write of each action in turn. The
// console must finish, or report the failure; a transfer must name a file, and finish on Retry.
func TestConsoleSurvivesLostResponses(t *testing.T) {
	t.Parallel()
	r := newActionTrial(t)
	for name, a := range fileActions {
		want := maps.Clone(seedFiles)
		maps.Copy(want, a.changes)

		for lose, writes := 1, 1; lose <= writes; lose++ {
			last := r.prepare(fmt.Sprint(name, " ", lose), a)
			r.Eval(`writes.lose = args[0];`, lose)
			r.perform(last)
			outcome := r.Eval(`return until(() => {
				const row = document.querySelector('.transfers li');
				if (row) return row.className !== 'running' && row.className + ' ' + [...row.querySelectorAll('b')].map((e) => e.innerText);
				return writes.count >= writes.lose && writes.open === 0 && (document.body.innerText.includes('cannot be reached') || top() === document.body) && 'ended';
			});`)

			if names, incomplete := strings.CutPrefix(outcome, "incomplete "); incomplete {
				if !strings.HasPrefix(names, r.folder) {
					t.Errorf("%s: the incomplete transfer names %q, want a file", r.folder, names)
				}
				r.Press("Retry")
				r.Eval(`await until(() => document.querySelector('.transfers .complete'));`)
				writes = r.writeCount()
			}
			r.expectFilesIn(r.folder, r.inFolder(want))
		}
	}
}

func (r *actionTrial) writeCount() (n int) {
	require.Value(fmt.Sscan(r.Eval(`return writes.count;`), &n))(r.t)
	return n
}
