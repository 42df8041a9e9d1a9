package objects

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/blockstream"
	"hangar.example/hangar.git/services/internal/seal"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockcodec"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

const oldMark = "in plain"

// keyring returns a keyring with a root key, the default key and a key named "payroll".
func keyring(t testing.TB) *seal.Ring {
	t.Helper()
	root := sealkey.New()
	lines := []sealkey.Line{{ID: root.ID(), Key: &root}}
	stored, err := sealkey.Open(lines, nil).Change(time.Now(), func(d *sealkey.Draft) error { return d.Begin(false) })
	if err == nil {
		stored, err = sealkey.Open(lines, stored).Change(time.Now(), func(d *sealkey.Draft) error { return d.Create("payroll") })
	}
	if err != nil {
		t.Fatal(err)
	}
	ring := sealkey.Open(lines, stored)
	return seal.Follow(func() *sealkey.Ring { return ring })
}

// oldWorld stores every kind of version in plaintext, and then adds a keyring.
func oldWorld(t *testing.T, mode *Versioning, versions int) *world {
	t.Helper()
	w := newWorld(t, func(c *testConfig) {
		c.BlockBytes, c.InlineBytes, c.WriteMemory, c.ReadMemory = 100, 20, 6400, 6400
		c.Versioning = func(object.BucketID) Versioning { return *mode }
	})
	marks := func(n int) []byte { return []byte(strings.Repeat(oldMark, n)) }

	put := func(key string, n int, a Attributes) {
		in := PutInput{Location: w.at(key), Body: summedBody(marks(n), SHA256), Metadata: Metadata{User: map[string]string{"a": oldMark}}, Attributes: a}
		if _, err := w.Put(t.Context(), in); err != nil {
			t.Fatal(err)
		}
		w.pass(time.Second)
	}

	tagged := Attributes{Tags: []Tag{{Key: oldMark, Value: "1"}, {Key: "b", Value: oldMark}}}
	want := *mode
	*mode = Unversioned
	put("empty", 0, Attributes{})
	put("inline", 2, tagged)
	put("listed, then paged", 45, Attributes{})
	put("history", 10, tagged)
	*mode = want
	id := w.create(t, "parts", func(in *CreateUploadInput) { in.Checksum = SHA256 })
	if _, err := w.finishUpload("parts", id, w.part(t, "parts", id, 1, marks(15), SHA256), w.part(t, "parts", id, 3, marks(1), SHA256)); err != nil {
		t.Fatal(err)
	}

	if _, err := w.Copy(t.Context(), CopyInput{Source: w.at("parts"), Target: w.at("copy")}); err != nil {
		t.Fatal(err)
	}
	for n := range versions {
		put("history", 1+n%2*4, Attributes{Tags: tagged.Tags, Hold: Held, Retention: Retention{Mode: Compliance, Until: w.clock().Add(time.Hour)}})
	}

	w.cfg.Seals = keyring(t)
	w.use(New(w.rows, w.blocks, slog.New(slog.DiscardHandler), w.cfg))
	return w
}

// clientView returns the metadata and content of each version, as clients see them.
func (w *world) clientView(t *testing.T) map[string]string {
	t.Helper()
	l, err := w.ListVersions(t.Context(), ListVersionsInput{Bucket: w.bucket, Limit: 1000})
	if err != nil {
		t.Fatal(err)
	}

	all := map[string]string{}
	for _, v := range l.Versions {
		info, r, err := w.Get(t.Context(), GetInput{Location: v.Location, AllParts: true})
		if err != nil {
			t.Fatalf("%v: %v", v.Location, err)
		}
		content, err := io.ReadAll(r)
		if err = errors.Join(err, r.Close()); err != nil {
			t.Fatalf("%v: %v", v.Location, err)
		}
		info.Sealed, info.Version = false, object.VersionID{}
		all[v.Key+" "+v.VersionID] = fmt.Sprintf("%s %+v %s", v.ETag, info, content)
	}
	return all
}

// collect deletes each block that the metadata shows to be garbage, as block nodes would.
func (w *world) collect(t *testing.T) {
	t.Helper()
	for _, b := range w.blocks.Contents() {
		hash, alive := blockcodec.Hash(b), false
		for _, j := range w.verifier.VerifyMany(t.Context(), w.blocks.Owners(hash)) {
			alive = alive || j.Err != nil || j.Verdict != blockapi.Dead
		}
		if !alive {
			w.blocks.Lose(hash)
		}
	}
}

// sealAll encrypts all objects, and returns the number of versions encrypted.
func (w *world) sealAll(t *testing.T) (sealed int, err error) {
	t.Helper()
	page, err := w.rows.Scan(t.Context(), metaapi.Range{Table: metaapi.Objects, Bucket: w.bucket, Limit: 100})
	for _, e := range page.Entries {
		pace := Pace{Rest: func(context.Context) error { return nil }, Sealed: func(int64) { sealed++ }}
		err = errors.Join(err, w.SealOld(t.Context(), w.at(e.Key), e.Head, pace))
	}
	return sealed, err
}

func (w *world) allSealed(t *testing.T, want map[string]string) {
	t.Helper()
	if _, err := w.sealAll(t); err != nil {
		t.Fatal(err)
	}
	w.pass(3 * blockstream.ClaimLife)
	w.sweepAll(t)
	w.collect(t)
	if got := w.clientView(t); !maps.Equal(got, want) {
		t.Fatalf("clients see\n%v\ninstead of\n%v", got, want)
	}
	if n, err := w.sealAll(t); n != 0 || err != nil {
		t.Errorf("another round seals %d versions: %v", n, err)
	}
}

func TestOldVersionsAreEncrypted(t *testing.T) {
	for mode, versions := range map[Versioning]int{Unversioned: 0, Enabled: 150} { // enough versions that the older ones move into separate rows
		w := oldWorld(t, &mode, versions)
		if !bytes.Contains(w.stored(t), []byte(oldMark)) {
			t.Fatal("there is nothing to seal")
		}
		w.allSealed(t, w.clientView(t))
		if bytes.Contains(w.stored(t), []byte(oldMark)) {
			t.Errorf("mode %d: something stays in plain", mode)
		}
	}
}

// The gateway crashes before each write of the re-encryption in turn, and garbage is collected
// immediately after each crash.
func TestInterruptedReencryption(t *testing.T) {
	for n, died := 0, true; died; n++ {
		mode := Enabled
		w := oldWorld(t, &mode, 2)
		want, left := w.clientView(t), make(chan struct{}, n)
		for range n {
			left <- struct{}{}
		}

		w.rows.spoil(func(op string, _ metaapi.RowKey) error {
			if op == "get" {
				return nil
			}
			select {
			case <-left:
				return nil
			default:
				return errBroken
			}
		})

		_, err := w.sealAll(t)
		w.rows.spoil(nil)
		died = err != nil
		w.pass(3 * blockstream.ClaimLife)
		w.sweepAll(t)
		w.collect(t)
		if got := w.clientView(t); !maps.Equal(got, want) {
			t.Fatalf("after %d writes clients see\n%v\ninstead of\n%v", n, got, want)
		}
		w.allSealed(t, want)
	}
}

// A client changes the object before each step of the encryption in turn. The client's change
// always survives.
func TestReencryptionLosesNoWrite(t *testing.T) {
	tags := []Tag{{Key: "later", Value: "yes"}}
	changes := map[string]func(w *world) error{
		"put": func(w *world) error {
			_, err := w.Put(t.Context(), PutInput{Location: w.at("parts"), Body: bodyOf(content0(150))})
			return err
		},
		"delete": func(w *world) error {
			info, err := w.Head(t.Context(), w.at("parts"))
			if err == nil {
				_, err = w.Delete(t.Context(), info.Location, WriteConditions{})
			}
			return err
		},
		"tags": func(w *world) error {
			_, err := w.Alter(t.Context(), w.at("parts"), Alteration{Tags: &tags, Hold: new(Held)})
			return err
		},
		"another sealing": func(w *world) error { _, err := w.sealAll(t); return err },
	}

	for name, change := range changes {
		for _, modes := range [][2]Versioning{{Unversioned, Unversioned}, {Unversioned, Enabled}, {Enabled, Enabled}} {
			for n := 0; ; n++ {
				mode := modes[0]
				w := oldWorld(t, &mode, 0)
				mode = modes[1]
				want := w.changeDuringSealing(t, n, func() {
					if err := change(w); err != nil {
						t.Fatalf("%s at step %d: %v", name, n, err)
					}
				})
				if want == nil {
					break
				}
				w.collect(t)
				w.allSealed(t, want)
			}
		}
	}
}

// changeDuringSealing encrypts the object named "parts", and calls the given function before the
// nth access to that object's rows. The result is the state that clients see right after that call,
// or nil if there were fewer than n accesses.
func (w *world) changeDuringSealing(t *testing.T, n int, change func()) (after map[string]string) {
	t.Helper()
	row, err := w.rows.Get(t.Context(), record.ObjectKey(w.bucket, "parts"))
	if err != nil {
		t.Fatal(err)
	}

	steps := make(chan bool, n+1)
	for i := range n + 1 {
		steps <- i == n
	}

	close(steps)
	w.rows.spoil(func(op string, key metaapi.RowKey) error {
		if (key.Table == metaapi.Objects || key.Table == metaapi.Parts || op == "update") && <-steps {
			change()
			after = w.clientView(t)
			w.collect(t)
		}
		return nil
	})
	defer w.rows.spoil(nil)
	_ = w.SealOld(t.Context(), w.at("parts"), row.Value.Head, Pace{Rest: func(context.Context) error { return nil }, Sealed: func(int64) {}})
	return after
}

func TestFailedVerificationKeepsPlaintext(t *testing.T) {
	mode := Enabled
	w := oldWorld(t, &mode, 0)
	want, old := w.clientView(t), map[object.Hash]bool{}
	for _, b := range w.blocks.Contents() {
		old[blockcodec.Hash(b)] = true
	}

	w.rows.spoil(func(op string, key metaapi.RowKey) error {
		if op == "put" && key.Table == metaapi.Parts { // this row protects the new blocks, so they have been written
			for _, b := range w.blocks.Contents() {
				if h := blockcodec.Hash(b); !old[h] {
					w.blocks.Lose(h)
				}
			}
		}
		return nil
	})

	if _, err := w.sealAll(t); err == nil {
		t.Error("lost blocks were not noticed")
	}
	w.rows.spoil(nil)
	w.collect(t)
	w.allSealed(t, want)
}

func TestNamedKeysAndEncryptedTags(t *testing.T) {
	mode := Unversioned
	w := oldWorld(t, &mode, 0)
	for _, key := range []string{"inline", "history"} { // the plaintext tags of these objects get encrypted
		info, err := w.Copy(t.Context(), CopyInput{Source: w.at(key), Target: w.at(key), Metadata: Metadata{KeyName: "payroll"}})
		if err != nil || info.Metadata.KeyName != "payroll" || len(info.Tags) != 2 {
			t.Fatalf("got %+v, %v; want the key name payroll and 2 tags", info, err)
		}
		to := Location{Bucket: object.NewBucketID(), Key: "copy"}
		if _, err := w.Copy(t.Context(), CopyInput{Source: w.at(key), Target: to}); err != nil {
			t.Fatal(err)
		}
		_, named := w.read(t, GetInput{Location: w.at(key)})
		if _, copied := w.read(t, GetInput{Location: to}); named.Metadata.KeyName != "payroll" || copied.Metadata.KeyName != "" || copied.Tags[0].Key != oldMark {
			t.Errorf("got %+v\n%+v; want the key name payroll, and a copy with tags but no key name", named, copied)
		}
	}

	if _, err := w.Put(t.Context(), PutInput{Location: w.at("k"), Body: bodyOf(nil), Metadata: Metadata{KeyName: "other"}}); !errors.Is(err, sealkey.ErrUnknown) {
		t.Error(err)
	}
	if _, err := w.Alter(t.Context(), w.at("empty"), Alteration{Tags: &[]Tag{{Key: "private"}}}); err != nil {
		t.Fatal(err)
	}

	keyless := sealkey.Open(nil, w.cfg.Seals.Keys().Stored())
	w.cfg.Seals = seal.Follow(func() *sealkey.Ring { return keyless })
	if _, err := w.Head(t.Context(), w.at("empty")); !errors.Is(err, seal.ErrNoKey) {
		t.Errorf("a policy would see an object without its tags: %v", err)
	}
	if _, err := w.Put(t.Context(), PutInput{Location: w.at("k"), Body: bodyOf(nil)}); !errors.Is(err, seal.ErrNoKey) || !fault.Is(err, fault.Invalid) {
		t.Errorf("a gateway without the key stores in plain: %v", err)
	}
}
