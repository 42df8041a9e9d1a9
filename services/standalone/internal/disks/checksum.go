package disks

import (
	"bytes"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"math/bits"
	"os"
	"path/filepath"
	"slices"
)

// checksumField begins the last field of a manifest, which covers all bytes before it.
const checksumField = `,"checksum":`

func appendChecksum(fields []byte) []byte {
	return fmt.Appendf(slices.Clip(fields), "%s%d}", checksumField, crc32.ChecksumIEEE(fields))
}

// encode returns the content of the manifest's file.
func (m *manifest) encode() ([]byte, error) {
	text, err := json.Marshal(m)
	return appendChecksum(bytes.TrimSuffix(text, []byte("}"))), err
}

// readManifest returns the manifest in a directory, or nil if it is missing, unreadable or corrupt.
func readManifest(dir string) *manifest {
	var m manifest
	text, err := os.ReadFile(filepath.Join(dir, manifestFile))
	if err != nil || json.Unmarshal(text, &m) != nil || m.Format == 0 {
		return nil
	}

	if end := bytes.LastIndex(text, []byte(checksumField)); end >= 0 {
		if !bytes.Equal(bytes.TrimSpace(text), appendChecksum(text[:end])) {
			return nil
		}
		return &m
	}

	// Only release 1.1 writes no checksum, so a format that is one bit off is not that of a newer release.
	if bits.OnesCount(uint(m.Format^format)) == 1 {
		return nil
	}

	// The marker has a second copy of the store's id.
	var id marker
	if m.Format == format && readJSON(dir, markerFile, &id) == nil && id.Store != m.Store {
		return nil
	}
	return &m
}
