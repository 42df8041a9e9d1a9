package features

import (
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/tests/harness"
)

func TestSingleServer(t *testing.T) {
	t.Parallel()
	r := Listen(t, "127.0.0.1:0")
	key, web := filepath.Join(t.TempDir(), "root.key"), harness.FreeAddr(t)
	harness.Command(t, nil, harness.Bin(t, "hangar"), "seal", "key", "new", key)
	env := []string{"HANGAR_SEAL_KEY_FILE=" + key, "HANGAR_WEB_ADDR=" + web, "HANGAR_EVENT_TARGETS=" + EventTargets(r.Addr)}
	for name, value := range TraceSettings(r.Addr) {
		env = append(env, name+"="+value)
	}
	Run(t, r, Deployment{Data: harness.Start(t, env...).Dir, Web: "http://" + web, ClientIP: "127.0.0.1"})
}
