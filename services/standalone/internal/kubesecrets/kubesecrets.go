// Package kubesecrets stores a folder of secrets, as created by package secrets, in the Secrets of
// a Kubernetes namespace. Each service has its own Secret, so that a pod receives no other
// service's credentials.
//
//	NAME-credentials  ca.crt, ca.key, credentials.json: for operators
//	NAME-nats         the folder nats, and so on for gateway, meta, blocks and admin
//	NAME-s3           the first access key, as the variables that S3 clients read
package kubesecrets

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"hangar.example/hangar.git/services/standalone/internal/datadir"
)

// folders lists the Secrets in the order in which they are written. The CA's key is written first:
// if the key were lost after signing a certificate, no service would trust that certificate. NATS
// must know new passwords before the other services present them.
var folders = []struct{ name, dir string }{
	{"credentials", "."}, {"nats", "nats"}, {"admin", "admin"}, {"meta", "meta"}, {"blocks", "blocks"}, {"gateway", "gateway"},
}

// Edit downloads the Secrets with the given name prefix into a temporary folder, runs the
// callback on that folder, and uploads the Secrets that have changed. Each Secret changes
// atomically, and an interrupted Edit can be repeated. Edit fails if another client
// concurrently changes a Secret that Edit needs to write.
func Edit(ctx context.Context, api *API, name string, change func(dir string) error) error {
	dir, err := os.MkdirTemp("", "secrets-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()

	before := map[string]*Secret{}
	for _, f := range folders {
		s, err := api.get(ctx, name+"-"+f.name)
		if err == nil {
			before[f.name] = s
			err = s.write(filepath.Join(dir, f.dir))
		}
		if err != nil {
			return fmt.Errorf("secret %s-%s: %w", name, f.name, err)
		}
	}

	if err := change(dir); err != nil {
		return err
	}
	for _, f := range folders {
		data, err := read(filepath.Join(dir, f.dir))
		if err == nil {
			err = api.putIfChanged(ctx, before[f.name], data)
		}
		if err != nil {
			return fmt.Errorf("secret %s-%s: %w", name, f.name, err)
		}
	}
	return nil
}

// Update is like Edit, and then stores the first access key in NAME-s3. A pod that uses this Secret
// as its environment can access the cluster.
func Update(ctx context.Context, api *API, name string, change func(dir string) error) error {
	var a datadir.Access
	err := Edit(ctx, api, name, func(dir string) (err error) {
		if err = change(dir); err == nil {
			a, err = datadir.ReadAccess(dir)
		}
		return err
	})
	if err != nil {
		return err
	}

	s, err := api.get(ctx, name+"-s3")
	if err != nil {
		return err
	}

	return api.putIfChanged(ctx, s, map[string][]byte{
		"AWS_ACCESS_KEY_ID": []byte(a.AccessKey), "AWS_SECRET_ACCESS_KEY": []byte(a.SecretKey),
		"AWS_DEFAULT_REGION": []byte(a.Region), "AWS_REGION": []byte(a.Region), "AWS_ENDPOINT_URL": []byte(a.S3Endpoint),
	})
}

// write stores each entry of a Secret as a file in dir.
func (s *Secret) write(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	for name, content := range s.Data {
		if !filepath.IsLocal(name) || filepath.Base(name) != name {
			return fmt.Errorf("%q is not a file name", name)
		}
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			return err
		}
	}
	return nil
}

// read returns the regular files of a folder, without its subfolders.
func read(dir string) (map[string][]byte, error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	data := map[string][]byte{}
	for _, e := range entries {
		if !e.Type().IsRegular() {
			continue
		}
		if data[e.Name()], err = os.ReadFile(filepath.Join(dir, e.Name())); err != nil {
			return nil, err
		}
	}
	return data, nil
}
