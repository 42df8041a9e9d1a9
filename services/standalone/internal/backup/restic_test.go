package backup_test

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/crypto/poly1305" //nolint:staticcheck // restic's key files use the bare MAC
	"golang.org/x/crypto/scrypt"

	"hangar.example/hangar.git/internal/test/require"
)

// restic runs the restic command against a REST repository in memory that counts its traffic.
type restic struct {
	t                  *testing.T
	url, source, cache string

	mu                   sync.Mutex
	files                map[string][]byte // guarded by mu
	uploaded, downloaded int               // guarded by mu
}

func newRestic(t *testing.T) *restic {
	r := &restic{t: t, source: t.TempDir(), cache: t.TempDir(), files: map[string][]byte{}}
	server := httptest.NewServer(r)
	t.Cleanup(server.Close)
	r.url = server.URL

	r.run("init")
	r.useCheapKey(r.run("cat", "masterkey"))
	return r
}

// useCheapKey replaces the key file, whose scrypt parameters cost each command half a second.
func (r *restic) useCheapKey(master []byte) {
	salt, nonce := []byte(noise(64)), []byte(noise(aes.BlockSize))
	derived := require.Value(scrypt.Key([]byte(secret), salt, 16, 1, 1, 64))(r.t)
	cipher.NewCTR(require.Value(aes.NewCipher(derived[:32]))(r.t), nonce).XORKeyStream(master, master)

	var macKey [32]byte
	var mac [16]byte
	copy(macKey[:], derived[48:])
	require.Value(aes.NewCipher(derived[32:48]))(r.t).Encrypt(macKey[16:], nonce)
	poly1305.Sum(&mac, master, &macKey)
	file := require.Value(json.Marshal(map[string]any{"kdf": "scrypt", "N": 16, "r": 1, "p": 1, "salt": salt, "data": slices.Concat(nonce, master, mac[:])}))(r.t)

	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.files, func(name string, _ []byte) bool { return strings.HasPrefix(name, "/keys/") })
	r.files[fmt.Sprintf("/keys/%x", sha256.Sum256(file))] = file
}

func (r *restic) run(args ...string) []byte {
	cmd := exec.CommandContext(r.t.Context(), "restic", append(args, "--quiet", "--repo", "rest:"+r.url, "--cache-dir", r.cache)...)
	cmd.Dir = r.source
	cmd.Env = append(cmd.Environ(), "RESTIC_PASSWORD="+secret)
	cmd.Stderr = r.t.Output()
	return require.Value(cmd.Output())(r.t)
}

// mirror applies the added and deleted objects to the source directory.
func (r *restic) mirror(before, after model) {
	for name := range before {
		if after[name] == "" {
			require.NoError(r.t, os.Remove(filepath.Join(r.source, path.Base(name))))
		}
	}
	for name, content := range after {
		if before[name] == "" {
			require.NoError(r.t, os.WriteFile(filepath.Join(r.source, path.Base(name)), []byte(content), 0o600))
		}
	}
}

func (r *restic) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	body, err := io.ReadAll(request.Body)
	name := request.URL.Path
	r.mu.Lock()
	defer r.mu.Unlock()

	switch {
	case request.Method == http.MethodPost:
		r.files[name] = body
		r.uploaded += len(body)
	case request.Method == http.MethodDelete:
		delete(r.files, name)
	case strings.HasSuffix(name, "/"):
		entries := []map[string]any{}
		for file, data := range r.files {
			if strings.HasPrefix(file, name) {
				entries = append(entries, map[string]any{"name": path.Base(file), "size": len(data)})
			}
		}
		w.Header().Set("Content-Type", "application/vnd.x.restic.rest.v2")
		err = json.NewEncoder(w).Encode(entries)
	case r.files[name] == nil:
		http.NotFound(w, request)
	default:
		http.ServeContent(w, request, "", time.Time{}, bytes.NewReader(r.files[name]))
		if request.Method == http.MethodGet {
			var sent int
			_, err = fmt.Sscan(w.Header().Get("Content-Length"), &sent)
			r.downloaded += sent
		}
	}

	if err != nil {
		r.t.Errorf("%s %s: %v", request.Method, name, err)
	}
}

func (r *restic) String() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	stored := 0
	for _, data := range r.files {
		stored += len(data)
	}
	return fmt.Sprintf("%d bytes stored, %d uploaded, %d downloaded", stored, r.uploaded, r.downloaded)
}
