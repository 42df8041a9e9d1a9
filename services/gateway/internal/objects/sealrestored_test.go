package objects

import (
	"bytes"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// The release at commit aa9e205f restored a version from a backup under a new id, with the content
// id of its original and without a separate row that describes the content. Such versions get
// encrypted, whether or not their original still exists.
func TestVersionsRestoredByEarlierReleasesAreEncrypted(t *testing.T) {
	for _, named := range []bool{true, false} {
		mode := Enabled
		w := oldWorld(t, &mode, 0)
		originals := map[string]string{}
		for _, key := range []string{"parts", "copy", "inline"} {
			f, err := w.storage.versions.Latest(t.Context(), w.at(key).object())
			if err != nil {
				t.Fatal(err)
			}

			originals[key] = f.Name().String()
			if key == "copy" { // the original of this version is gone
				w.deleteByID(t, key, originals[key])
			}

			w.pass(time.Hour)
			f.Attributes = record.Attributes{Named: named}
			_, err = w.storage.versions.Update(t.Context(), w.at(key).object(), func(c *versions.Change) error { return c.Put(f.ObjectHead, f.Content) })
			if err != nil {
				t.Fatal(err)
			}
		}
		w.allSealed(t, w.clientView(t))
		if bytes.Contains(w.stored(t), []byte(oldMark)) {
			t.Errorf("named %v: something stays in plaintext", named)
		}

		if _, err := w.Put(t.Context(), PutInput{Location: w.at("parts"), Body: bodyOf([]byte("newer"))}); err != nil {
			t.Fatal(err)
		}
		want := w.clientView(t)
		delete(want, "parts "+originals["parts"])
		w.deleteByID(t, "parts", originals["parts"])
		w.allSealed(t, want)
	}
}

func (w *world) deleteByID(t *testing.T, key, id string) {
	t.Helper()
	at := w.at(key)
	at.VersionID = id
	if _, err := w.Delete(t.Context(), at, WriteConditions{}); err != nil {
		t.Fatal(err)
	}
}
