package command

import (
	"os"
	"path/filepath"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
)

// hostDataDir is set if the command runs in a container, and its user outside: see config.CommandLine.
const hostDataDir = "HANGAR_HOST_DATA_DIR"

// UserPath returns the path at which the user finds a file of the data directory.
func (c *CLI) UserPath(name string) (string, error) {
	switch dir := os.Getenv(hostDataDir); {
	case dir == "":
		return filepath.Abs(filepath.Join(adminclient.DataDir(c.Dir(), os.Environ()), name))
	case filepath.IsAbs(dir):
		return filepath.Join(dir, name), nil
	default:
		return filepath.Join(os.Getenv("PWD"), dir, name), nil
	}
}

// UserEndpoint returns the URL at which the user reaches the admin process that last answered api.
func (c *CLI) UserEndpoint(api *adminclient.Client) (string, error) {
	access := api.Access
	if os.Getenv(hostDataDir) != "" {
		published, err := datadir.ReadAccess(adminclient.DataDir(c.Dir(), os.Environ()))
		if err != nil {
			return "", err
		}
		access = adminclient.Access{Endpoint: published.AdminEndpoint, Fallbacks: published.AdminFallbacks}
	}

	endpoints := access.Endpoints()
	return endpoints[min(api.Preferred(), len(endpoints)-1)], nil
}
