package acmecert

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"path/filepath"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/internal/smallfile"
)

// export writes the domain's certificate chain and key to Options.ExportDir, unless the file is current.
// Several processes may share the directory.
func (m *Manager) export(d *domain) error {
	cert := d.certificate.Load()
	if m.o.ExportDir == "" || cert == nil {
		return nil
	}

	key, err := x509.MarshalPKCS8PrivateKey(cert.PrivateKey)
	if err != nil {
		return err
	}
	var content []byte
	for _, der := range cert.Certificate {
		content = append(content, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
	}
	content = append(content, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)

	path := filepath.Join(m.o.ExportDir, d.name+".pem")
	if stored, err := smallfile.Read(path); err == nil && bytes.Equal(stored, content) {
		return nil
	}
	if err := atomicfile.Write(path, content); err != nil {
		return fmt.Errorf("HANGAR_ACME_EXPORT_DIR: %w", err)
	}
	return nil
}
