package standalone

import (
	"fmt"

	"hangar.example/hangar.git/internal/host"
	"hangar.example/hangar.git/services/internal/minioconfig"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
)

// MinIO's default password is public. Other machines can use it only if the operator has set it.

// exposedAPI returns an address on which other machines can use an access key, or "".
func (c *Config) exposedAPI() string {
	for _, addr := range []string{c.Gateway.S3Addr, c.Gateway.K2VAddr, c.Admin.Addr} {
		if host.IsExposed(addr) {
			return addr
		}
	}
	return ""
}

// checkDefaultPassword limits a `hangar minio server` without credentials to loopback.
func (c *Config) checkDefaultPassword() error {
	addr := c.exposedAPI()
	if addr == "" {
		return nil
	}
	return fmt.Errorf("no root password is set, and anybody who reaches %s could use the well-known default, %s: "+
		"set MINIO_ROOT_USER and MINIO_ROOT_PASSWORD, or listen only on loopback, as with --address 127.0.0.1:9000", addr, minioconfig.DefaultCredential)
}

// checkStoredPassword does the same for a `hangar server` on a store in which `hangar minio server`
// has left the default password. saved is the store's access file.
func (s *server) checkStoredPassword(saved datadir.Access) error {
	const name = minioconfig.DefaultCredential
	addr := s.c.exposedAPI()
	if saved.Owners == "" || addr == "" || s.c.SecretKey == name {
		return nil
	}

	root := s.mirror.View().Key(name)
	if root == nil || root.Secret != name || root.Expired(s.now()) {
		return nil
	}
	return fmt.Errorf("the key %s still has MinIO's well-known password, which anybody who reaches %s could use: "+
		"start the server on loopback, and run hangar key rotate %[1]s --keep 0", name, addr)
}
