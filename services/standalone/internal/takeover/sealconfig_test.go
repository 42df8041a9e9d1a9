package takeover

import (
	"encoding/base64"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/internal/minioconfig"
	"hangar.example/hangar.git/services/standalone/internal/minio"
)

func TestStoredCredentialsNeedTheMasterKey(t *testing.T) {
	const token = "token-of-the-hook"
	key := "name:" + base64.StdEncoding.EncodeToString(make([]byte, 32))
	v := Volume{Store: t.TempDir(), MasterKey: key}
	require.NoError(t, v.saveConfig(state{Format: stateFormat, Phase: phaseServing, Config: &minio.Stored{Applied: true, Values: minioconfig.Values{
		minioconfig.RootAccess: "off", "MINIO_NOTIFY_WEBHOOK_ENABLE": "on", "MINIO_NOTIFY_WEBHOOK_ENDPOINT": "http://hook.test/" + token,
	}}}, nil))
	if text := require.Value(os.ReadFile(filepath.Join(v.Store, stateFile)))(t); strings.Contains(string(text), token) {
		t.Errorf("want no token in the state file:\n%s", text)
	}

	for _, v.MasterKey = range []string{"", key} {
		start, problems, err := v.Configure(require.Value(minio.Read([]string{"server", v.Store}, nil))(t), nil)
		require.NoError(t, err)

		hasTarget := strings.Contains(strings.Join(start.Environ, " "), token)
		if want := v.MasterKey == key; hasTarget != want || (len(problems) == 0) != want || !start.RootDisabled {
			t.Errorf("key %q: target %t, problems %q, root disabled %t; want the target with the key, a problem without, and no root", v.MasterKey, hasTarget, problems, start.RootDisabled)
		}
	}
}
