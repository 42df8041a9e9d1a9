package main

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// alias is a server with credentials, as in mc's config.json.
type alias struct {
	URL       string `json:"url"`
	AccessKey string `json:"accessKey"`
	SecretKey string `json:"secretKey"`
}

type mcConfig struct {
	Version string           `json:"version"`
	Aliases map[string]alias `json:"aliases"`
}

func (c *mcCall) readConfig() (config mcConfig, err error) {
	config = mcConfig{Version: "10", Aliases: map[string]alias{}}
	text, err := os.ReadFile(filepath.Join(c.configDir, "config.json"))
	if errors.Is(err, fs.ErrNotExist) {
		return config, nil
	}
	err = cmp.Or(err, json.Unmarshal(text, &config))
	return config, err
}

var errNoAlias = errors.New("no such alias: create it with mc alias set")

// alias resolves a name through the variable MC_HOST_NAME, then through the configuration file. The
// name "local" defaults to the server in this container.
func (c *mcCall) alias(name string) (alias, error) {
	if text := os.Getenv("MC_HOST_" + name); text != "" {
		scheme, rest, _ := strings.Cut(text, "://")
		at := strings.LastIndexByte(rest, '@') // passwords are not escaped here
		a := alias{URL: scheme + "://" + rest[at+1:]}
		a.AccessKey, a.SecretKey, _ = strings.Cut(rest[:max(at, 0)], ":")
		return a, nil
	}

	config, err := c.readConfig()
	if a, ok := config.Aliases[name]; ok || err != nil {
		return a, err
	}
	if name != "local" {
		return alias{}, fmt.Errorf("%s: %w", name, errNoAlias)
	}
	return alias{"http://localhost:" + cmp.Or(os.Getenv("MINIO_API_PORT_NUMBER"), "9000"), os.Getenv("MINIO_ROOT_USER"), os.Getenv("MINIO_ROOT_PASSWORD")}, nil
}

// transport trusts the system's CAs and the CAs in certs/CAs below the configuration directory.
func (c *mcCall) transport() (*http.Transport, error) {
	roots, err := x509.SystemCertPool()
	if err != nil {
		return nil, err
	}

	dir := filepath.Join(c.configDir, "certs", "CAs")
	files, err := os.ReadDir(dir)
	if err != nil && !os.IsNotExist(err) && !os.IsPermission(err) { // the home directory may be another user's
		return nil, err
	}

	for _, file := range files {
		pem, err := os.ReadFile(filepath.Join(dir, file.Name()))
		if err != nil {
			return nil, err
		}
		roots.AppendCertsFromPEM(pem)
	}
	return &http.Transport{DisableCompression: true, TLSClientConfig: &tls.Config{RootCAs: roots, InsecureSkipVerify: c.insecure}}, nil //nolint:gosec // asked for by --insecure
}

func (c *mcCall) client(a alias, attempts int) (*minio.Client, error) {
	u, err := url.Parse(a.URL)
	if err != nil || u.Host == "" {
		return nil, errors.New("the alias has no URL such as http://localhost:9000")
	}
	transport, err := c.transport()
	if err != nil {
		return nil, err
	}
	return minio.New(u.Host, &minio.Options{Creds: credentials.NewStaticV4(a.AccessKey, a.SecretKey, ""), Secure: u.Scheme == "https", Transport: transport, MaxRetries: attempts})
}

// target is ALIAS/BUCKET/KEY; bucket and key may be empty.
type target struct {
	*minio.Client
	bucket, key string
}

func (c *mcCall) target(path string) (t target, err error) {
	const attempts = 10
	name, rest, _ := strings.Cut(path, "/")
	t.bucket, t.key, _ = strings.Cut(rest, "/")
	a, err := c.alias(name)
	if err == nil {
		t.Client, err = c.client(a, attempts)
	}
	return t, err
}

// setAlias stores an alias. It fails while the server is down or refuses the credentials, because
// scripts repeat the command to wait for the server.
func setAlias(c *mcCall) error {
	a := alias{URL: strings.TrimSuffix(c.args[1], "/")}
	if len(c.args) >= 4 {
		a.AccessKey, a.SecretKey = c.args[2], c.args[3]
	}

	client, err := c.client(a, 1)
	if err != nil {
		return err
	}
	if c.api == "" && a.AccessKey != "" {
		if _, err := client.ListBuckets(c.ctx); err != nil && minio.ToErrorResponse(err).Code != "AccessDenied" {
			return err
		}
	}

	config, err := c.readConfig()
	if err != nil {
		return err
	}

	config.Aliases[c.args[0]] = a
	text, err := json.Marshal(config)
	if err = cmp.Or(err, os.MkdirAll(c.configDir, 0o700)); err != nil {
		return err
	}

	// Replace the file atomically: health checks run this command while start scripts read the file.
	temporary := filepath.Join(c.configDir, fmt.Sprint("config.json.", os.Getpid()))
	if err := os.WriteFile(temporary, text, 0o600); err != nil {
		return err
	}
	if err := os.Rename(temporary, filepath.Join(c.configDir, "config.json")); err != nil {
		return err
	}
	return c.say("Added `%s` successfully.", c.args[0])
}
