package control

import (
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// trustFileName is the name of the file in which the signature verifier saves its state. The file
// is in the same directory as the export of the control state.
const trustFileName = "control.trust"

// trustFile is the state that the signature verifier keeps across restarts. The export of the
// control state is not enough, because the export copies the stream with any forged records. The
// trust file is saved before a change can reach the export. The JSON encoding of trustFile is a
// stored format.
type trustFile struct {
	// Cluster is the id of the cluster; empty until the process has seen a cluster.
	Cluster string `json:"cluster,omitempty"`
	// Required is true once the process has seen that the cluster requires signatures.
	Required bool `json:"required,omitempty"`
	// Floor is the newest revision of a deletion whose delete marker has been removed. A deleted
	// record that reappears is a replay if its signature carries a revision below Floor.
	Floor catalog.Revision `json:"floor,omitempty"`
	// Kept maps the key of each record that failed verification to the record's last trusted version.
	// The value is empty if no version was ever trusted.
	Kept map[string]packedRecord `json:"kept,omitempty"`

	file  string // empty if the state is kept in memory only
	bound bool   // see bindCluster
	dirty bool
}

// MarshalJSON implements json.Marshaler, for the trust file.
func (s packedRecord) MarshalJSON() ([]byte, error) {
	if s == "" {
		return []byte("null"), nil
	}
	return json.Marshal(s.exportLine())
}

// UnmarshalJSON implements json.Unmarshaler, for the trust file.
func (s *packedRecord) UnmarshalJSON(b []byte) (err error) {
	var l exportLine
	if err := json.Unmarshal(b, &l); err != nil || l.Key == "" {
		return err
	}
	flags := byte(isMarker)
	if !l.Deleted {
		flags, _, err = indexRecord(l.Key, l.Value)
	}
	*s = packRecord(l.Key, flags, l.Revision, l.Value)
	return err
}

// RequireAuthentication records in the data directory of a joining machine that the cluster
// requires signatures. A forged keyring then cannot turn verification off, even at the machine's
// first start.
func RequireAuthentication(dir string) error {
	l := trustFile{Required: true, file: filepath.Join(dir, trustFileName)}
	if _, err := os.Stat(l.file); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return l.write()
}

// readTrustFile reads the trust file beside an export file. If the export path is empty, the
// verifier's state is kept in memory only.
func readTrustFile(export string, log *slog.Logger) trustFile {
	if export == "" {
		return trustFile{}
	}

	l := trustFile{file: filepath.Join(filepath.Dir(export), trustFileName)}
	text, err := os.ReadFile(l.file)
	if errors.Is(err, fs.ErrNotExist) {
		return l
	}
	if err == nil {
		err = json.Unmarshal(text, &l)
	}
	if err != nil {
		log.Error("cannot read the trust file of the control state, starting a new one", "file", l.file, "error", err)
		return trustFile{Required: true, file: l.file}
	}
	return l
}

func (l *trustFile) write() error {
	text, err := json.Marshal(l)
	if err != nil {
		return err
	}
	return atomicfile.Write(l.file, text)
}

// save writes the trust file if it has changed. After a failure, the next call tries again.
func (l *trustFile) save(log *slog.Logger) {
	if !l.dirty || l.file == "" {
		return
	}
	if err := l.write(); err != nil {
		log.Error("cannot save the trust file of the control state", "file", l.file, "error", err)
		return
	}
	l.dirty = false
}

// bindCluster binds the trust file to the first cluster that the process sees, and reports whether
// the file is bound to a cluster. bindCluster discards trust data that an earlier cluster left in
// the directory.
func (l *trustFile) bindCluster(cluster string) bool {
	if !l.bound && cluster != "" {
		if l.Cluster != "" && l.Cluster != cluster {
			*l = trustFile{file: l.file}
		}
		l.Cluster, l.bound = cluster, true
	}
	return l.bound
}

func (l *trustFile) require() { l.Required, l.dirty = true, l.dirty || !l.Required }

func (l *trustFile) raiseFloor(to catalog.Revision) { l.Floor, l.dirty = to, l.dirty || to != l.Floor }

func (l *trustFile) retain(key string, trusted packedRecord) {
	if was, ok := l.Kept[key]; ok && was == trusted {
		return
	}
	if l.Kept == nil {
		l.Kept = map[string]packedRecord{}
	}
	l.Kept[key], l.dirty = trusted, true
}

func (l *trustFile) release(key string) {
	if _, ok := l.Kept[key]; ok {
		delete(l.Kept, key)
		l.dirty = true
	}
}

func (l *trustFile) clear() {
	l.dirty = l.dirty || l.Floor != 0 || len(l.Kept) > 0
	l.Floor, l.Kept = 0, nil
}
