package acmecert

import (
	"crypto/tls"
	"os"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

func TestExportFollowsRenewalsAndReportsFailures(t *testing.T) {
	c := newCluster(t, nil)
	m := c.manager(HTTP01)
	m.o.ExportDir = filepath.Join(t.TempDir(), "certificates")
	c.refresh(m)
	c.wantWarning(m, "HANGAR_ACME_EXPORT_DIR")

	require.NoError(t, os.Mkdir(m.o.ExportDir, 0o700))
	file := filepath.Join(m.o.ExportDir, testDomain+".pem")
	for orders := 1; orders <= 2; orders++ {
		c.refresh(m)
		c.wantOrders(orders)
		exported := require.Value(tls.LoadX509KeyPair(file, file))(t)
		if served := m.domains[0].certificate.Load(); !exported.Leaf.Equal(served.Leaf) || len(exported.Certificate) != len(served.Certificate) {
			t.Fatalf("order %d: the file does not have the served chain", orders)
		}
		c.advance(61 * day)
	}
}
