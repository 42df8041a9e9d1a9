package items

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"hangar.example/hangar.git/client/k2v"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/shared/runtime/config"
)

const (
	defaultEndpoint = "http://127.0.0.1:3904"
	defaultRegion   = "hangar"
)

// access is how to reach K2V, as far as somebody says it.
type access struct {
	endpoint, region, keyID, secret string
	// ca is a file with the certificate that the endpoint's is signed by; empty:
	// one that the system trusts.
	ca string
}

// or completes a from b. A key and its secret come from the same place.
func (a access) or(b access) access {
	a.endpoint = cmp.Or(a.endpoint, b.endpoint)
	a.region = cmp.Or(a.region, b.region)
	if a.keyID == "" && a.secret == "" {
		a.keyID, a.secret = b.keyID, b.secret
	}
	a.ca = cmp.Or(a.ca, b.ca)
	return a
}

// find completes what flags say from dir, the data directory of a server, if one
// is named, and from environ. If neither says anything it looks into
// adminclient.DataDir.
func (a access) find(dir, ca string, environ []string) (access, error) {
	a.ca = ca
	if dir != "" {
		kept, err := inDir(adminclient.DataDir(dir, environ))
		if errors.Is(err, fs.ErrNotExist) {
			return a, fmt.Errorf("%s is not the data directory of a server: it has no %s", dir, datadir.AccessFile)
		}
		if err != nil {
			return a, err
		}
		a = a.or(kept)
	}
	env, err := inEnvironment(environ)
	if err != nil {
		return a, err
	}
	a = a.or(env)
	if dir == "" && a.endpoint == "" && a.keyID == "" && a.secret == "" {
		kept, err := inDir(adminclient.DataDir("", environ))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return a, err
		}
		a = a.or(kept)
	}
	a = a.or(access{endpoint: defaultEndpoint, region: defaultRegion})
	if !strings.Contains(a.endpoint, "://") {
		a.endpoint = "http://" + a.endpoint
	}
	switch {
	case a.keyID == "" && a.secret == "":
		return a, hint{"no S3 key: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or name the data directory of a server on this machine with --data; hangar key create NAME makes a key, and hangar bucket allow BUCKET NAME --read --write lets it use a bucket", k2v.ErrDenied}
	case a.keyID == "" || a.secret == "":
		return a, wrong("incomplete S3 credentials: set both the access key and the secret key, with flags or environment variables")
	}
	return a, nil
}

func inDir(dir string) (access, error) {
	kept, err := datadir.ReadAccess(dir)
	if err != nil {
		return access{}, err
	}
	a := access{endpoint: kept.K2VEndpoint, region: kept.Region, keyID: kept.AccessKey, secret: kept.SecretKey}
	if kept.CA != "" {
		a.ca = filepath.Join(dir, kept.CA)
	}
	return a, nil
}

func inEnvironment(environ []string) (access, error) {
	var env config.CommandLine
	if err := config.Parse(&env, config.Select(environ, env)); err != nil {
		return access{}, err
	}
	vars := map[string]string{}
	for _, e := range environ {
		name, value, _ := strings.Cut(e, "=")
		vars[name] = value
	}
	a := access{endpoint: env.K2VEndpoint, region: vars["AWS_REGION"], keyID: vars["AWS_ACCESS_KEY_ID"], secret: vars["AWS_SECRET_ACCESS_KEY"]}
	return a.or(access{region: vars["AWS_DEFAULT_REGION"]}), nil
}
