package standalone

import (
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/standalone/internal/minio"
)

func TestDefaultPasswordOnlyOnLoopback(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	const local = "--address 127.0.0.1:9000"
	for _, c := range []struct {
		flags, environ string
		refused        bool
	}{
		{"", "", true},
		{"--address 192.0.2.1:9000", "", true},
		{local + " --console-address :9001", "", true},
		{local, "HANGAR_K2V_ADDR=:3904", true},
		{local, "", false},
		{"--address localhost:9000 --console-address [::1]:9001", "", false},
		{"", "MINIO_ROOT_USER=minioadmin MINIO_ROOT_PASSWORD=minioadmin", false},
		{"", "MINIO_ACCESS_KEY=minioadmin MINIO_SECRET_KEY=minioadmin", false},
		{"", "MINIO_API_ROOT_ACCESS=off", false},
	} {
		args := append([]string{"server", t.TempDir()}, strings.Fields(c.flags)...)
		start := require.Value(minio.Read(args, strings.Fields(c.environ)))(t)
		cfg := require.Value(parseMinIO(start))(t)

		_, err := cfg.onDrives(start)
		if (err != nil) != c.refused || err != nil && !strings.Contains(err.Error(), "set MINIO_ROOT_USER") {
			t.Errorf("%q with %q: got %v, want refused = %t", c.flags, c.environ, err, c.refused)
		}
	}
}
