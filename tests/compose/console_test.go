//go:build compose

package compose

import (
	"encoding/json"
	"net/http"
	"slices"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/consoletest"
)

// TestDeploymentConsole performs a new administrator's first steps in a browser. In the containers
// under test, the console and the S3 endpoint have different certificates.
func TestDeploymentConsole(t *testing.T) {
	d := start(t)
	d.awaitHostAddresses()
	client := &http.Client{Transport: d.sdk.Options().HTTPClient.(counted).client.Transport}
	consoletest.FirstClick(t, d.access.AdminEndpoint, d.access.AdminToken, client)
}

// awaitHostAddresses waits for IPv6 duplicate address detection on the interfaces of new containers.
// Chromium aborts its connections with ERR_NETWORK_CHANGED when the host gains an address.
func (d *deployment) awaitHostAddresses() {
	type link struct {
		State     string     `json:"operstate"`
		Addresses []struct{} `json:"addr_info"`
	}
	require.Until(d.t, "no connected interface has a tentative address", func() bool {
		var links []link
		require.NoError(d.t, json.Unmarshal([]byte(d.run("ip", "-json", "-6", "address", "show", "tentative")), &links))
		return !slices.ContainsFunc(links, func(l link) bool { return l.State == "UP" && len(l.Addresses) > 0 })
	})
}
