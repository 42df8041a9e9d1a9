package backup

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/object"
)

func encryptWith(t *testing.T, p Repository, keys string) (Repository, error) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(file, []byte(keys), 0o600); err != nil {
		t.Fatal(err)
	}
	return Encrypt(p, file)
}

func newEncrypted(t *testing.T) (raw, p Repository) {
	t.Helper()
	raw, err := OpenRepository(filepath.Join(t.TempDir(), "usb"), nil)
	if err == nil {
		p, err = encryptWith(t, raw, sealkey.New().Text())
	}
	if err == nil {
		err = initialize(t.Context(), p)
	}
	if err != nil {
		t.Fatal(err)
	}
	return raw, p
}

func TestEncryptedFilesAreBoundToHiddenNames(t *testing.T) {
	raw, p := newEncrypted(t)
	ctx := t.Context()
	names := []string{blockFile(object.Hash{0, 1}), blockFile(object.Hash{0, 2})}
	if err := errors.Join(p.Write(ctx, names[0], []byte("first secret")), p.Write(ctx, names[1], []byte("second secret"))); err != nil {
		t.Fatal(err)
	}
	if listed, err := listNames(ctx, p, "blocks/00"); err != nil || !slices.Equal(listed, names) {
		t.Errorf("listed %q, %v", listed, err)
	}

	stored, err := listNames(ctx, raw, "blocks/00")
	if err != nil || len(stored) != 2 {
		t.Fatalf("stored %q, %v", stored, err)
	}

	sealed, err := raw.Read(ctx, stored[0])
	if err != nil || strings.Contains(string(sealed), "secret") || strings.Contains(stored[0], "00000000") {
		t.Fatalf("%s holds %q, %v", stored[0], sealed, err)
	}
	if err := raw.Write(ctx, stored[1], sealed); err != nil {
		t.Fatal(err)
	}

	_, first := p.Read(ctx, names[0])
	_, second := p.Read(ctx, names[1])
	if first != nil && second != nil || !errors.Is(errors.Join(first, second), errCorrupt) {
		t.Errorf("after one file was copied over the other: %v, %v", first, second)
	}
}

func TestWrongBackupKeyIsRefused(t *testing.T) {
	raw, _ := newEncrypted(t)
	plain, err := OpenRepository(t.TempDir(), nil)
	if err == nil {
		err = initialize(t.Context(), plain)
	}
	if err != nil {
		t.Fatal(err)
	}

	other := sealkey.New().Text()
	for _, c := range []struct {
		place      Repository
		keys, want string
	}{
		{raw, other, "--key-file has key"}, {plain, other, "not encrypted"},
		{raw, "", "exactly one key"}, {raw, other + "\n" + sealkey.New().Text(), "exactly one key"},
	} {
		p, err := encryptWith(t, c.place, c.keys)
		if err == nil {
			err = initialize(t.Context(), p)
		}
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %q", err, c.want)
		}
	}

	if err := initialize(t.Context(), raw); err == nil || !strings.Contains(err.Error(), "--key-file") {
		t.Errorf("without the key: %v", err)
	}
}
