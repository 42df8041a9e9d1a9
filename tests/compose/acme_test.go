//go:build compose

package compose

import (
	"crypto/tls"
	"io"
	"net"
	"net/url"
	"os"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/acmecert/acmetest"
)

// forward relays the connections to a free port of a host to the target, and returns its address.
func forward(t *testing.T, host, target string) string {
	l := require.Value(new(net.ListenConfig).Listen(t.Context(), "tcp", host+":0"))(t)
	t.Cleanup(func() { l.Close() })
	relay := func(from net.Conn) {
		defer from.Close()
		to, err := new(net.Dialer).DialContext(t.Context(), "tcp", target)
		if err != nil {
			return // the client sees a closed connection
		}
		defer to.Close()
		go func() { _, _ = io.Copy(to, from) }() // likewise
		_, _ = io.Copy(from, to)
	}

	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go relay(conn)
		}
	}()
	return l.Addr().String()
}

// TestDeploymentGetsAndRenewsCertificates uses Pebble, which reaches only the S3 port.
func TestDeploymentGetsAndRenewsCertificates(t *testing.T) {
	const domain = "s3.hangar.test"
	d := newHosts(t, 1)[0]
	public := forward(t, "127.0.0.1", d.hostIP+":3900")
	pebble := acmetest.Start(t, acmetest.Options{HTTPAddr: "127.0.0.1:" + freePort(t), TLSAddr: public, Lifetime: 2 * time.Minute})

	// The certificate of Pebble's own API names example.com.
	directory := require.Value(url.Parse(pebble.Directory))(t)
	_, port, err := net.SplitHostPort(forward(t, clientIP, directory.Host))
	require.NoError(t, err)
	directory.Host = "example.com:" + port
	override := `services: {gateway: {extra_hosts: ["example.com:` + clientIP + `"]}}`
	require.NoError(t, os.WriteFile(d.file("compose.override.yaml"), []byte(override), 0o600))
	d.run("install", "-m", "644", pebble.CAFile, d.file("secrets/shared/acme.crt"))

	d.makeUp("HANGAR_S3_BIND=0.0.0.0", "HANGAR_TLS_DOMAIN="+domain, "HANGAR_ACME_DIRECTORY="+directory.String(), "HANGAR_ACME_CA=/secrets/shared/acme.crt")
	dialer := tls.Dialer{Config: &tls.Config{ServerName: domain, RootCAs: pebble.Roots}}
	serials := map[string]bool{}
	require.Eventually(t, "the balancer has served a certificate and its renewal", func() error {
		conn, err := dialer.DialContext(t.Context(), "tcp", public)
		if err != nil {
			return err
		}
		defer conn.Close()
		serials[conn.(*tls.Conn).ConnectionState().PeerCertificates[0].SerialNumber.String()] = true
		return require.That(len(serials) > 1, "it has served only one")
	}, require.Every(time.Second), require.Within(5*time.Minute))
}
