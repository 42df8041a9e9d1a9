package consoletest

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// nginxConfig forwards each request to the loopback port in its Host header, and refuses other
// hosts. The browser uses it as its HTTP proxy, so the tests keep their URLs, and the servers and
// pages meet nginx as they meet a reverse proxy. Buffering and timeouts have nginx's defaults, and
// everything is compressed, which also weakens ETags.
const nginxConfig = `error_log stderr; pid nginx.pid; daemon off; master_process off; events {}
http {
	access_log off;
	client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;
	map $http_host $port { ~^(?:127\.0\.0\.1|(?:.+\.)?localhost):(\d+)$ $1; }
	server {
		listen %s;
		client_max_body_size 0;
		gzip on; gzip_types *;
		location / {
			if ($port = "") { return 403; }
			proxy_pass http://127.0.0.1:$port;
			proxy_set_header Host $http_host;
			proxy_set_header X-Forwarded-For $remote_addr;
			proxy_set_header X-Forwarded-Proto $scheme;
		}
	}
}
`

// startNginx returns the address of a new proxy. It fails the test if nginx is not installed.
func startNginx(t *testing.T) string {
	t.Helper()
	path, found := harness.FindProgram(t, "nginx")
	if !found {
		t.Fatal("nginx is not installed: install it, or unset HANGAR_BROWSER_PROXY")
	}

	dir := t.TempDir()
	addr := harness.FreeAddr(t)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "nginx.conf"), fmt.Appendf(nil, nginxConfig, addr), 0o600))
	harness.Run(t, nil, path, "-e", "stderr", "-p", dir, "-c", "nginx.conf").Await("nginx listens", func() error {
		conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", addr)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	return addr
}
