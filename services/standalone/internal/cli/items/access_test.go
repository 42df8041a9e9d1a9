package items

import (
	"os"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/services/standalone/internal/datadir"
)

func TestCredentialsAreFoundInAMinIOVolume(t *testing.T) {
	volume := t.TempDir()
	dir := filepath.Join(volume, datadir.InVolume)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := datadir.WriteAccess(dir, datadir.Access{AccessKey: "GK1", SecretKey: "secret", AdminToken: "token"}); err != nil {
		t.Fatal(err)
	}
	for flag, environ := range map[string][]string{volume: nil, "": {"HANGAR_DATA_LINK=" + dir}} {
		if got, err := (access{}).find(flag, "", environ); err != nil || got.keyID != "GK1" {
			t.Errorf("--data %q with %v: key %q, %v", flag, environ, got.keyID, err)
		}
	}
}
