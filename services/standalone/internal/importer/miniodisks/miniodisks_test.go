package miniodisks

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/minio/highwayhash"
)

var all4 = []int{0, 1, 2, 3}

// show lists each object of a bucket with the first bytes of each version, or "lost" or "deleted".
func show(d *Disks) string {
	var all strings.Builder
	for o, err := range d.Walk("b", "", "") {
		if err != nil {
			return err.Error()
		}

		fmt.Fprint(&all, o.Key)
		for _, v := range d.Object("b", o.Key) {
			text, err := "", v.Lost
			if err == nil && !v.Marker {
				text, err = read(d, &v)
			}
			switch {
			case err != nil:
				text = "lost"
			case v.Marker:
				text = "deleted"
			}
			fmt.Fprint(&all, " ", text[:min(8, len(text))])
		}
		fmt.Fprintln(&all)
	}
	return all.String()
}

func read(d *Disks, v *Version) (string, error) {
	r, err := d.Content(v, -1, 0)
	if err != nil {
		return "", err
	}
	defer r.Close()
	b, err := io.ReadAll(r)
	return string(b), err
}

func expect(t *testing.T, d *Disks, want string) {
	t.Helper()
	if got := show(d); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

// TestKeysAreListedInS3Order checks that keys come in S3's order, and that directories of parts are
// not listed.
func TestKeysAreListedInS3Order(t *testing.T) {
	drives, open := newDrives(t)
	for _, key := range []string{"b/a", "b/a/b", "b/a.txt", "b/a-/c", "b/a" + dirSuffix, "b/é", "b/a/b/c/d"} {
		put(t, drives, all4, key, written{at: 1, content: "x"})
	}

	d := open(0, 1, 2, 3)
	want := []string{"a", "a-/c", "a.txt", "a/", "a/b", "a/b/c/d", "é"}
	keys := func(prefix, after string) (all []string) {
		for o, err := range d.Walk("b", prefix, after) {
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, o.Key)
		}
		return all
	}

	if got := keys("", ""); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
	for i, key := range want {
		if got := keys("", key); !slices.Equal(got, want[i+1:]) {
			t.Errorf("after %q come %q", key, got)
		}
	}

	if got := keys("a/b", "a/"); !slices.Equal(got, want[4:6]) {
		t.Errorf("by prefix: %q", got)
	}
}

// TestMissingDrives checks that objects are readable while enough drives are present, and that
// missing drives are reported.
func TestMissingDrives(t *testing.T) {
	drives, open := newDrives(t)
	long := strings.Repeat("0123456789", 523)
	put(t, drives, all4, "b/k", written{id: 3, at: 3, marker: true}, written{id: 2, at: 2, content: long}, written{id: 1, at: 1, content: "small", inline: true})
	const whole = "k deleted 01234567 small\n"
	for _, on := range [][]int{{0, 1, 2, 3}, {2, 3}, {0, 3}, {1, 2, 0}} {
		d := open(on...)
		expect(t, d, whole)
		if v := d.Object("b", "k")[1]; v.Size != int64(len(long)) {
			t.Errorf("the size is %d", v.Size)
		}
		if (len(on) < len(drives)) != (len(d.Missing) > 0) || len(d.Lost) > 0 {
			t.Errorf("%v: away %q, lost %q", on, d.Missing, d.Lost)
		}
	}

	if d := open(2); len(d.Lost) == 0 {
		t.Error("one drive of four is taken for enough")
	}
	for n := 0; n < len(long); n += 999 {
		d := open(1, 3)
		r, err := d.Content(&d.Object("b", "k")[1], 0, int64(n))
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(r)
		if err != nil || string(got) != long[n:] {
			t.Errorf("from %d on: %d bytes, %v", n, len(got), err)
		}
	}
}

// TestCorruptShardsAreReconstructed checks that corrupt blocks are reconstructed from other shards,
// and are never returned.
func TestCorruptShardsAreReconstructed(t *testing.T) {
	drives, open := newDrives(t)
	long := strings.Repeat("0123456789", 523)
	put(t, drives, all4, "b/k", written{id: 2, at: 2, content: long})
	part := "b/k/" + uuid([16]byte{15: 2}) + "/part.1"
	for n, at := range []int{40, 700, 1300} { // each offset is in a different block
		drives[n][part].Data[at] ^= 1
	}

	expect(t, open(0, 1, 2, 3), "k 01234567\n")
	expect(t, open(0, 3), "k lost\n")
	drives[3][part].Data = drives[3][part].Data[:100]
	d := open(0, 3)
	if _, err := read(d, &d.Object("b", "k")[0]); err == nil || !strings.Contains(err.Error(), "drive 0: "+errBitRot.Error()) || !strings.Contains(err.Error(), "too short") {
		t.Errorf("it does not say what is damaged: %v", err)
	}

	meta := drives[1]["b/k/"+metaFile]
	for at := range meta.Data[:len(meta.Data)-10] {
		meta.Data[at] ^= 0x40
		if got := show(open(1, 2)); got != "k lost\n" {
			t.Errorf("with byte %d of its metadata changed on one of two drives: %s", at, got)
		}
		meta.Data[at] ^= 0x40
	}
}

// TestDeletedWhileDriveWasOffline checks that a version counts as deleted if a majority of the drives lack it.
// If too few drives are present to decide, the version is reported as lost.
func TestDeletedWhileDriveWasOffline(t *testing.T) {
	drives, open := newDrives(t)
	put(t, drives, []int{0}, "b/deleted", written{at: 1, content: "x"})
	put(t, drives, []int{0}, "b/old", written{at: 1, content: "old"})
	put(t, drives, []int{1, 2, 3}, "b/old", written{at: 2, content: "new"})
	put(t, drives, []int{0, 1}, "b/two", written{at: 2, content: "two"})
	expect(t, open(0, 1, 2, 3), "old new\ntwo two\n")
	expect(t, open(0, 1), "deleted lost\nold lost\ntwo two\n")
}

// TestUnreadableIsNotAbsent corrupts the only copy of an object's metadata.
func TestUnreadableIsNotAbsent(t *testing.T) {
	drive := fstest.MapFS{
		system + "/format.json": {Data: []byte(`{"version":"1","format":"xl-single","id":"x","xl":{"version":"3","this":"a","sets":[["a"]]}}`)},
		"b/k/" + metaFile:       {Data: []byte("XL2 nonsense")},
		"b/empty/" + metaFile:   {},
	}
	d, err := Open([]Drive{{"one", drive}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	expect(t, d, "empty lost\nk lost\n")
}

// TestSumKey derives sumKey from its definition.
func TestSumKey(t *testing.T) {
	const pi = "1415926535897932384626433832795028841971693993751058209749445923078164062862089986280348253421170679"
	for _, digits := range []string{pi, "3." + pi, "3" + pi} {
		if sum := highwayhash.Sum([]byte(digits), make([]byte, 32)); bytes.Equal(sum[:], sumKey) {
			return
		}
	}
	t.Error("the key is another one")
}

// FuzzJournal checks that no input causes a panic, or inline data beyond the end of the file.
func FuzzJournal(f *testing.F) {
	drives, _ := newDrives(f)
	put(f, drives, []int{0}, "b/k", written{id: 3, at: 3, marker: true}, written{id: 1, at: 1, content: "small", inline: true})
	f.Add(drives[0]["b/k/"+metaFile].Data)
	f.Add([]byte("XL2 1   \x81\xa8Versions\x91\x82\xa4Type\x02\xa6DelObj\x81\xa5MTime\x01"))
	f.Fuzz(func(t *testing.T, b []byte) {
		r := bytes.NewReader(b)
		j, err := readJournal(r, int64(len(b)))
		if err != nil {
			return
		}
		for _, e := range j.versions {
			_, _ = decode(e.raw)
			if at, n, err := j.content(r, int64(len(b)), versionID(e.id)); err == nil && n >= 0 && at+n > int64(len(b)) {
				t.Errorf("content from %d to %d of %d bytes", at, at+n, len(b))
			}
		}
	})
}
