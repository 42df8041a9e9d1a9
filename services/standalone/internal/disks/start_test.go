package disks

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func TestNoFlippedBitChangesAManifest(t *testing.T) {
	inTempDir(t)
	require.Value(open(Options{}, "a,b,c"))(t)
	good := require.Value(os.ReadFile("a/disks.json"))(t)
	f := require.Value(os.OpenFile("a/disks.json", os.O_WRONLY, 0))(t)

	for bit := range 8 * len(good) {
		bad := bytes.Clone(good)
		bad[bit/8] ^= 1 << (bit % 8)
		require.Value(f.WriteAt(bad, 0))(t)
		if m := readManifest("a"); m != nil && !bytes.Equal(require.Value(m.encode())(t), good) {
			t.Fatalf("a corrupt manifest was accepted: %s", bad)
		}
	}
	require.NoError(t, f.Close())

	require.NoError(t, os.WriteFile("a/disks.json", bytes.Replace(good, []byte(`"format":1`), []byte(`"format":3`), 1), 0o600))
	s := require.Value(open(Options{}, "a,b,c"))(t)
	if readManifest("a") == nil || len(s.Warnings()) > 0 {
		t.Errorf("got the warnings %q, want none and a repaired manifest", s.Warnings())
	}
}

func TestFlippedFormatWithoutChecksumIsRepaired(t *testing.T) {
	inTempDir(t)
	require.Value(open(Options{}, "a,b,c"))(t)

	for bit := range 8 {
		text := require.Value(json.Marshal(readManifest("a")))(t) // as release 1.1 writes it
		text[len(`{"format":`)] ^= 1 << bit
		require.NoError(t, os.WriteFile("a/disks.json", text, 0o600))

		s := require.Value(open(Options{}, "a,b,c"))(t)
		if readManifest("a") == nil || len(s.Warnings()) > 0 {
			t.Fatalf("bit %d: got the warnings %q, want none and a repaired manifest", bit, s.Warnings())
		}
	}
}

func TestOnlyAChangedSettingLowersTheCopies(t *testing.T) {
	inTempDir(t)
	s := require.Value(open(Options{Copies: 2}, "a,b,c"))(t)
	require.NoError(t, s.change(t.Context(), adminv2.DiskUpdate{Copies: 3}))
	require.Value(s.save())(t)

	for _, start := range []struct{ setting, copies, notices int }{{2, 3, 1}, {2, 3, 1}, {0, 3, 0}, {2, 2, 1}, {3, 3, 0}} {
		s = require.Value(open(Options{Copies: start.setting}, "a,b,c"))(t)
		if got := s.Plan("").Copies; got != start.copies || len(s.Notices) != start.notices {
			t.Errorf("got %d copies and the notices %q, want %+v", got, s.Notices, start)
		}
	}
}

func TestStoreStartsWithoutItsLastListedDisk(t *testing.T) {
	inTempDir(t)
	before := require.Value(open(Options{}, "a,b"))(t)
	before.m.Disks = before.m.Disks[1:]
	for _, added := range []string{"c", "d"} {
		path := require.Value(filepath.Abs(added))(t)
		before.m.Disks = append(before.m.Disks, require.Value(before.mark(path))(t))
	}
	require.Value(before.save())(t)

	require.NoError(t, errors.Join(os.RemoveAll("a"), os.RemoveAll("b")))
	s := require.Value(open(Options{}, "a,b"))(t)
	if online := s.count((*disk).online); s.ID() != before.ID() || online != 2 || osfile.MayExist("b") {
		t.Errorf("got the store %s on %d disks, want %s on the 2 added ones", s.ID(), online, before.ID())
	}

	require.NoError(t, errors.Join(os.RemoveAll("c"), os.RemoveAll("d")))
	if require.Value(open(Options{}, "a,b"))(t).ID() == before.ID() {
		t.Error("got the old store after all its disks were wiped, want a new one")
	}
}
