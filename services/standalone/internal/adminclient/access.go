package adminclient

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/shared/runtime/config"
)

// Access is how to reach a cluster.
type Access struct {
	Endpoint, Token string
	// Fallbacks are the addresses of further admin processes, comma separated. Find moves them here from
	// a list in Endpoint.
	Fallbacks string
	// CA is a file with the certificate that the endpoint's is signed by; empty:
	// one that the system trusts.
	CA string
	// Certificate is a file with the only certificate to accept, unless there is a CA.
	Certificate string

	tokenFromFile bool // of HANGAR_ADMIN_TOKEN_FILE, which may change
}

const (
	// DefaultEndpoint is tried when nothing says where the cluster is.
	DefaultEndpoint = "http://127.0.0.1:3903"
	// DefaultDir is looked into when neither endpoint nor token are given.
	DefaultDir = "./data"
)

// Given is what was said on the command line; any of it may be empty.
type Given struct {
	Access
	// Dir is the data directory of a server on this machine.
	Dir string
}

// DataDir is the data directory to look into: the given one, else the one that HANGAR_DATA_LINK
// points at, else DefaultDir. The volume of `hangar minio server` stands for the store within it.
func DataDir(given string, environ []string) string {
	dir := cmp.Or(given, DefaultDir)
	candidates := []string{dir, filepath.Join(dir, datadir.InVolume)}
	for _, e := range environ {
		if link, ok := strings.CutPrefix(e, "HANGAR_DATA_LINK="); ok && link != "" && given == "" {
			candidates = slices.Insert(candidates, 0, link)
		}
	}
	for _, candidate := range candidates {
		if _, err := os.Stat(filepath.Join(candidate, datadir.AccessFile)); err == nil {
			return candidate
		}
	}
	return dir
}

// Find completes what was given from environ (see config.CommandLine) and then
// from a data directory. One that nobody named is only looked into when nothing
// else says where the cluster is or how to be let in: a token is never sent to
// an address that lay about in the current directory.
func Find(g Given, environ []string) (Access, error) {
	var env config.CommandLine
	if err := config.Parse(&env, config.Select(environ, env)); err != nil {
		return Access{}, err
	}
	a := g.Access
	a.Endpoint = cmp.Or(a.Endpoint, env.AdminEndpoint)
	a.tokenFromFile = a.Token == "" && slices.ContainsFunc(environ, func(e string) bool { return strings.HasPrefix(e, "HANGAR_ADMIN_TOKEN_FILE=") })
	a.Token = cmp.Or(a.Token, env.AdminToken)
	dir := ""
	if g.Dir != "" || a.Endpoint == "" && a.Token == "" {
		dir = DataDir(g.Dir, environ)
	}
	if dir == "" && a.Endpoint == "" {
		dir = defaultServerWithTLS(environ)
	}
	if dir != "" && (a.Endpoint == "" || a.Token == "" || a.CA == "") {
		kept, err := datadir.ReadAccess(dir)
		switch {
		case errors.Is(err, fs.ErrNotExist) && g.Dir != "" && (a.Endpoint == "" || a.Token == ""):
			return a, fmt.Errorf("%s is not the data directory of a server: it has no %s", dir, datadir.AccessFile)
		case err != nil && !errors.Is(err, fs.ErrNotExist):
			return a, err
		case kept.Guest && a.Endpoint == "":
			return a, errors.New("this machine has joined a cluster of separate processes and has no Admin API: run the command where you ran hangar invite, or pass --endpoint and --token")
		}
		if a.Endpoint == "" {
			a.Endpoint, a.Certificate = kept.AdminEndpoint, kept.Certificate
			a.Fallbacks = kept.AdminFallbacks
		}
		a.Token = cmp.Or(a.Token, kept.AdminToken)
		if a.CA == "" && kept.CA != "" {
			a.CA = filepath.Join(dir, kept.CA)
		}
	}
	a.Endpoint, a.Fallbacks = splitEndpoints(a.Endpoint + "," + a.Fallbacks)
	if a.Token == "" {
		return a, &Error{Status: 401, Message: fmt.Sprintf("no admin token: pass --token, set HANGAR_ADMIN_TOKEN or HANGAR_ADMIN_TOKEN_FILE, or name the data directory of a server on this machine with --data (it holds %s)", filepath.Join("DIR", datadir.AccessFile))}
	}
	return a, nil
}

// defaultServerWithTLS returns the default data directory if its server has HTTPS on the address of
// DefaultEndpoint, else "". A token then goes to the address that it would go to anyway.
func defaultServerWithTLS(environ []string) string {
	dir := DataDir("", environ)
	if kept, err := datadir.ReadAccess(dir); err != nil || kept.AdminEndpoint != strings.Replace(DefaultEndpoint, "http:", "https:", 1) {
		return ""
	}
	return dir
}
