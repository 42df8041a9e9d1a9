package policy

import (
	"encoding/json"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

func TestOnlyWritersOfAFolderAbortUploads(t *testing.T) {
	for _, f := range []Folder{{Read: true}, {Write: true}, {Read: true, Write: true}} {
		f.Part = Part{"photos", "in/"}
		d := require.Value(f.Document())(t)
		r := Request{Action: "s3:AbortMultipartUpload", Principal: "k", Buckets: []string{"photos"}, Key: "in/a", Facts: AllJudged("k")}
		if got := d.Judge(&r) == Allowed; got != f.Write {
			t.Errorf("%+v may abort uploads: got %t, want %t", f, got, f.Write)
		}
	}
}

func TestFolderIsStoredWithItsPolicy(t *testing.T) {
	want := Folder{Part{"photos", "<R&D>/ü"}, true, true}
	stored := string(require.Value(json.Marshal(require.Value(want.Document())(t)))(t))

	var d Document
	require.NoError(t, json.Unmarshal([]byte(stored), &d))
	if got, ok := d.Folder(); !ok || got != want {
		t.Errorf("got the folder %+v, %t; want %+v", got, ok, want)
	}

	// Release 1.3 replaces the text, and keeps the field that it does not know.
	require.NoError(t, json.Unmarshal([]byte(strings.Replace(stored, "s3:GetObject*", "s3:GetObject", 1)), &d))
	if got, ok := d.Folder(); ok {
		t.Errorf("an edited policy stands for the folder %+v", got)
	}
	if got, ok := require.Value(ForKey(want.Policy()))(t).Folder(); ok {
		t.Errorf("a user's text stands for the folder %+v", got)
	}
}
